// Decides which changes of the keys restart the command of `rast exec --restart`.
internal import RastBlockingClient
internal import RastClientCore
internal import RastSystem

/// A command that follows its keys, except through changes that look like a mistake.
final class RestartedCommand {
    let runner: CommandRunner
    let follower: KeyFollower
    private var builder: EnvironmentBuilder
    private let allowsEmpty: Bool
    private let fallback: FallbackFile?
    /// The variables of the last start.
    private var applied: CommandVariables
    /// The latest keys that give these variables.
    private(set) var appliedKeys: KeyState
    /// The time of ``bootNanoseconds()`` of the last start.
    private(set) var startedAt = bootNanoseconds()
    /// The cluster that they came from.
    private var cluster: String?
    /// The last keys that had settled and were accepted, with their variables.
    private(set) var wanted: (keys: KeyState, variables: CommandVariables)
    /// Why the latest keys are refused.
    private var refusal: String?

    /// Takes over a command that has started with `variables`, from `keys`.
    init(
        _ runner: CommandRunner, _ follower: KeyFollower, _ builder: EnvironmentBuilder,
        _ keys: KeyState, _ variables: CommandVariables, allowsEmpty: Bool, fallback: FallbackFile?
    ) {
        self.fallback = fallback
        appliedKeys = keys
        self.runner = runner
        self.follower = follower
        self.builder = builder
        self.allowsEmpty = allowsEmpty
        applied = variables
        cluster = keys.cluster
        wanted = (keys, variables)
    }

    /// Reads the keys that have settled. Returns them if the command may start with them now.
    func takeKeys() -> KeyState? {
        let settled = follower.takeSettled()
        if let keys = settled {
            do throws(CommandError) {
                wanted = (keys, try accept(keys))
                if refusal.take() != nil { printError("\(runner.name) is receiving updates again.") }
            } catch {
                if refusal != error.description {
                    printError("\(runner.name) is not restarted: \(error.description)")
                }
                refusal = error.description
            }
        }
        let isSettled = settled != nil || follower.settlesAt == nil
        return isSettled && refusal == nil && !runner.isStopping ? wanted.keys : nil
    }

    /// The same, if they differ from the variables that the command has.
    func takeChange() -> KeyState? {
        guard let keys = takeKeys(), wanted.variables.environment != applied.environment else { return nil }
        return keys
    }

    private func accept(_ keys: KeyState) throws(CommandError) -> CommandVariables {
        let variables = try builder.variables(from: keys.ranges)
        // A cluster with the same values is a restored one.
        if keys.isOfOtherCluster(than: cluster), variables.environment != applied.environment {
            throw CommandError(
                description:
                    "the nodes now belong to a different cluster, with different values. Restart rast to "
                    + "use them. Updates also resume once they match the values in use.",
                exitStatus: 1)
        }
        cluster = keys.cluster ?? cluster
        if !allowsEmpty, variables.isBaseEmpty {
            let prefix = builder.prefixes[0]
            throw CommandError(
                description: "all keys with the prefix \(quoted(prefix)) are gone. Use `rast revert` to "
                    + "restore them, or --no-fail-if-empty to restart without them.",
                exitStatus: 1)
        }
        if variables.environment == applied.environment { (applied, appliedKeys) = (variables, keys) }
        return variables
    }

    /// Asks the command to end for a restart. Returns false if it has ended by itself.
    func stop() -> Bool {
        guard runner.stop() else { return false }
        printError("the keys have changed; restarting \(runner.name).")
        return true
    }

    /// Starts the command with the last keys that were accepted.
    func start() throws {
        (applied, appliedKeys, startedAt) = (wanted.variables, wanted.keys, bootNanoseconds())
        try runner.start(environment: applied.environment)
    }

    /// Keeps the values of the last start for an outage.
    func saveFallback() { fallback?.save(appliedKeys) }

    /// Restarts the command after each change, until it ends by itself.
    func follow() throws {
        while runner.commandEnd == nil {
            if takeChange() == nil {
                runner.wait(until: follower.settlesAt)
            } else if stop() {
                _ = runner.waitForEnd()
                // The keys may have changed again meanwhile.
                _ = takeKeys()
                if runner.isStopping { return }
                fallback?.save(wanted.keys)
                try start()
            }
        }
    }
}
