// `rast register`: keeps a key while a command runs, for service discovery (cli.md).
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

struct RegisterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "register",
        abstract: "Register a service while a command runs.",
        usage: "rast register [<options>] <key> <value> -- <command> ...",
        discussion: """
            Stores the key with a lease, runs COMMAND, and deletes the key when the command exits. If the \
            machine fails, the key expires after --ttl. Signals are forwarded to the command.

            The command keeps running during cluster outages. If the key expires or is deleted, it is \
            registered again automatically, but a value written by another client is not overwritten.

            With --check, the key is stored after the first successful check, deleted after three failed \
            checks in a row, and stored again after two successful ones. The command keeps running.

            Manual: docs/guide/programs.md

            EXAMPLES:
              rast register services/web/$HOSTNAME http://$HOSTNAME:8080 -- ./server
              rast register services/web/a 10.0.0.1:8080 --wait-for 8080 -- ./server
              rast register services/web/a a:80 --check http://a/health -- ./server
              rast list services/web/                 the running instances

            EXIT STATUS: COMMAND's status (128 + N if killed by signal N), or 1 request rejected, 2 invalid \
            usage, 3 cluster unavailable at startup, 126 or 127 COMMAND could not be run.
            """)

    @Argument(help: .value("key", "The key that identifies this instance."))
    var key: String
    @Argument(help: .value("value", "The value to store, such as the instance's address."))
    var value: String
    @OptionGroup var program: CommandArguments
    @Option(help: .time("How soon the key expires if this machine stops responding, 2s to 1h."))
    var ttl = "10s"
    @Option(help: .value("[host:]port", "Store the key only once this TCP port is open."))
    var waitFor: String?
    @Option(
        help: .value("url", "Keep the key only while a GET of this URL returns 2xx. Checked every second."))
    var check: String?
    @Option(
        help: .time(
            """
            On SIGTERM, SIGINT or SIGQUIT, delete the key and wait this long before forwarding the \
            signal. A second signal is forwarded immediately.
            """))
    var drain: String?
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        var job = try JobOptions(program.command, program.stop)
        let key = try keyBytes(key, isWritten: true)
        let (value, term) = (try argumentBytes(value, "VALUE"), try LeaseTerm(ttl))
        let drain = try drain.map { try timeOption("--drain", $0) }
        let port = try waitFor.map { try ServicePort($0) }
        let check = try check.map { try ServiceCheck($0, timeoutNanoseconds: term.ttl / 4) }
        let client = try options.client()
        // A cluster that does not answer delays the signal by the time of one request.
        job.stopDelayMax = drain.map { $0 + client.timeoutNanoseconds }
        try CommandRunner.run(job, as: DrainTitle.title(drain: drain)) { runner in
            let isReady = port == nil && check == nil
            let registration = Locked(KeyRegistration(client, key: key, value: value, term, isReady: isReady))
            defer { registration.withLock { $0.end() } }
            try registration.withLock { state in Result { try state.begin() } }.get()
            try runner.start()
            try Thread(named: "registration") {
                while true {
                    usleep(UInt32(term.waitingInterval / 1_000))
                    registration.withLock { $0.refresh() }
                }
            }.detach()
            // Probes have their own thread and hold no lock, so that one that hangs delays no renewal.
            if !isReady {
                try Thread(named: "readiness") {
                    if let port { Self.wait(for: port, before: key) }
                    guard let check else { return registration.withLock { $0.offer() } }
                    Self.follow(check, key: key, registration)
                }.detach()
            }
            while runner.commandEnd == nil, drain == nil || !runner.isStopping { runner.wait() }
            registration.withLock { $0.end() }
            if let drain, runner.commandEnd == nil {
                printError("\(runner.name) is being stopped: \(quoted(key)) is no longer registered.")
                runner.releaseStopSignal(at: bootNanoseconds() + drain)
            }
            return runner.waitForEnd()
        }
    }

    private static let probeMicroseconds: UInt32 = 100_000
    private static let patienceNanoseconds: UInt64 = 10_000_000_000

    private static func wait(for port: ServicePort, before key: [UInt8]) {
        let overdueAt = bootNanoseconds() + patienceNanoseconds
        var delay = OutageReport()
        while !port.isOpen() {
            if bootNanoseconds() >= overdueAt {
                delay.failed(
                    "\(quoted(key)) is not registered yet, because \(port) is not accepting connections.")
            }
            usleep(probeMicroseconds)
        }
        delay.succeeded("\(port) accepts connections now.")
    }

    private static func follow(_ check: ServiceCheck, key: [UInt8], _ registration: Locked<KeyRegistration>) {
        var health = ServiceHealth()
        var delay = OutageReport()
        while true {
            let failure = check.failure()
            let reason = "its health check fails (\(failure ?? ""))"
            switch health.record(isSuccess: failure == nil) {
            case .healthy:
                delay.succeeded("the health check succeeds now.")
                registration.withLock { $0.offer() }
            case .sick: registration.withLock { $0.withdraw(because: reason) }
            case .overdue: delay.failed("\(quoted(key)) is not registered yet, because \(reason).")
            case nil: break
            }
            usleep(UInt32(ServiceHealth.pauseNanoseconds / 1_000))
        }
    }
}

/// Carries out the steps of a `RegistrationPlan`.
private struct KeyRegistration {
    private var client: ClusterClient
    private let key: [UInt8]
    private let value: [UInt8]
    private let term: LeaseTerm
    private var plan: RegistrationPlan<String>
    private var hasEnded = false
    private var members = MemberRefresh()

    init(_ client: ClusterClient, key: [UInt8], value: [UInt8], _ term: LeaseTerm, isReady: Bool) {
        self.client = client
        self.key = key
        self.value = value
        self.term = term
        plan = RegistrationPlan(key: key, isReady: isReady) { text, _ in printError(text) }
    }

    /// Checks the grants. Unless the service is ready, the key is left to ``offer()``.
    mutating func begin() throws {
        // A token that may only write would never see whether the key still exists.
        let found = try client.send(.read(keyPath(key)))
        if found.isDenied { throw Self.refusal(found) }
        if plan.firstStep != nil { try runRound() } else { try checkWriteGrant() }
        members.runIfDue(&client, beside: term)
    }

    /// No key has the revision 1, so this deletes nothing.
    private mutating func checkWriteGrant() throws {
        var request = ClientRequest.repeatable(.delete, keyPath(key))
        WriteCondition.revision(1).apply(to: &request)
        let response = try client.send(request)
        if response.isDenied { throw Self.refusal(response) }
    }

    mutating func offer() {
        plan.noteReady()
        refresh()
    }

    mutating func withdraw(because reason: String) {
        // A service that is being stopped fails its checks too.
        if hasEnded { return }
        plan.withdraw(because: reason)
        refresh()
    }

    /// Extends the lease, or stores or deletes the key.
    mutating func refresh() {
        if hasEnded { return }
        do {
            try runRound()
            members.runIfDue(&client, beside: term)
        } catch {
            plan.noteFailure(error)
        }
    }

    private mutating func runRound() throws {
        var next = plan.firstStep
        while let step = next {
            let outcome = try perform(step)
            next = plan.next(after: outcome)
        }
    }

    private mutating func perform(
        _ step: RegistrationPlan<String>.Step
    ) throws -> RegistrationPlan<String>.Outcome {
        switch step {
        case .grantLease: return .granted(try term.grant(by: &client))
        case .store(let lease, let replaces):
            try store(lease: lease, replaces: replaces)
            return .stored
        case .renew(let lease): return .renewed(hasKey: try keepAlive(lease))
        case .read: return .read(isPresent: try client.send(.read(keyPath(key))).isSuccess)
        case .revoke(let lease):
            try revoke(lease)
            return .revoked
        }
    }

    /// Each write has a condition, so that a delayed copy cannot overwrite a later process's value.
    private mutating func store(lease: String, replaces: Bool) throws {
        var condition = WriteCondition.absent
        while true {
            var request = ClientRequest.repeatable(.put, keyPath(key))
            request.add("lease", lease)
            request.body = value
            condition.apply(to: &request)
            let response = try client.send(request)
            if response.isSuccess { return }
            guard response.status == 412 else { throw Self.refusal(response) }
            let found = try client.send(.read(keyPath(key)))
            if found.hasLease(lease) { return }
            guard found.isSuccess || found.status == 404 else { throw Self.refusal(found) }
            guard replaces else { throw Self.refusal(response) }
            condition = (found.isSuccess ? found.keyRevision : nil).map(WriteCondition.revision) ?? .absent
        }
    }

    /// Returns whether the lease exists and has the key.
    private mutating func keepAlive(_ lease: String) throws -> Bool {
        let request = ClientRequest.repeatable(.post, "/leases/\(lease)/keepalive".utf8)
        // A short first attempt leaves time to turn to other members if the node hangs.
        let response = try (try? client.send(request, within: term.ttl / 4)) ?? client.send(request)
        if response.status == 404 { return false }
        guard response.isSuccess else { throw Self.refusal(response) }
        return JSONValue(response.body)?["keys"]?.elements?.contains { $0.bytes == key } == true
    }

    mutating func end() {
        hasEnded = true
        guard let lease = plan.takeLease() else { return }
        do { try revoke(lease) } catch { plan.noteUndeletedKey() }
    }

    private mutating func revoke(_ lease: String) throws {
        let response = try client.send(.repeatable(.delete, "/leases/\(lease)".utf8))
        guard response.isSuccess || response.status == 404 else { throw Self.refusal(response) }
    }

    private static func refusal(_ response: ClientResponse) -> CommandError {
        CommandError(description: "\(response.endpoint): \(response.errorText)", exitStatus: 1)
    }
}
