// `rast watch PREFIX -- COMMAND`: runs a command with the keys, at the start and after changes.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastSystem

extension WatchCommand {
    private static let retrySecondsMax: UInt64 = 60

    /// A single key may be absent.
    private var mayBeEmpty: Bool { empty.acceptsEmpty || key != nil }

    /// Runs the command until a signal arrives or `--count` is reached.
    func runProgram(_ options: JobOptions, selector: [UInt8]) throws {
        try refuse("COMMAND", with: "--since", if: since != nil)
        try refuse("COMMAND", with: "--output", if: output != .text)
        var job = options
        job.furtherStopSignals = [SIGHUP]
        job.isRepeated = true
        let settle = try timeOption("--settle", settle ?? "0s")
        let (reader, client) = (
            KeyReader(prefix: selector, isExact: key != nil), try self.options.client(read)
        )
        try CommandRunner.run(job, as: "watch-runner") { runner in
            let follower = try KeyFollower([reader], client: client, settle: settle, waker: runner.waker)
            var state = follower.first
            if state.ranges[0].isEmpty {
                guard mayBeEmpty else {
                    throw CommandError(description: EmptyPrefixOption.problem(of: selector), exitStatus: 1)
                }
                warnIfFolder(selector)
            }
            // The input of the last run, if that succeeded.
            var applied: [UInt8]?
            var runs = 0
            // Doubles with each failure of the same keys.
            var retrySeconds: UInt64 = 1
            while true {
                let input = state.jsonLine
                if input != applied {
                    let end = try Self.run(runner, input: input, isFirst: runs == 0)
                    runs += 1
                    applied = end == .exited(0) ? input : nil
                    if runs == count { return end }
                    if applied == nil, !runner.isStopping {
                        printError("\(runner.name) failed with \(end): retrying in \(retrySeconds) s.")
                    }
                }
                let retryAt = applied == nil ? bootNanoseconds() + retrySeconds * 1_000_000_000 : nil
                let next = try nextState(after: state, until: retryAt, follower, runner)
                retrySeconds = next == nil ? min(2 * retrySeconds, Self.retrySecondsMax) : 1
                state = next ?? state
            }
        }
    }

    private static func run(_ runner: CommandRunner, input: [UInt8], isFirst: Bool) throws -> CommandEnd {
        do {
            try runner.start(input: input)
        } catch let error as CommandError where !isFirst && !runner.isStopping {
            // A deployment may replace the command's file just now. At the start, it is a mistake.
            printError(error.description)
            return .exited(error.exitStatus)
        }
        return runner.waitForEnd()
    }

    /// Waits for the keys of the next run. Returns nil if none have changed until the deadline.
    private func nextState(
        after last: KeyState, until deadline: UInt64?, _ follower: KeyFollower, _ runner: CommandRunner
    ) throws -> KeyState? {
        while true {
            try runner.checkStop()
            guard let state = follower.takeSettled() else {
                let settlesAt = follower.settlesAt
                if settlesAt == nil, let deadline, deadline <= bootNanoseconds() { return nil }
                runner.wait(until: settlesAt ?? deadline)
                continue
            }
            guard state.isOfOtherCluster(than: last.cluster) else {
                if mayBeEmpty || !state.ranges[0].isEmpty { return state }
                printError(
                    "all keys with the prefix are gone, so \(runner.name) will not run until a key exists. "
                        + "Use `rast revert` to restore them, or --no-fail-if-empty to run without them.")
                continue
            }
            let text = "the nodes now belong to a different or restored cluster"
            guard state.ranges[0].isEmpty else {
                printError("\(text). \(runner.name) will receive that cluster's keys from now on.")
                return state
            }
            printError("\(text), which has no matching keys. \(runner.name) will not run until a key exists.")
        }
    }
}
