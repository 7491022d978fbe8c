// Clients of single keys: each makes one call at a time, follows redirects, and records the outcome.
internal import RaftCore
internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

/// A client that reads and writes single keys. Its calls are recorded in the history.
final class KeyClient {
    let index: Int
    /// The node that it calls next.
    var node: Int
    var random: Random
    /// The number of its current call in the history.
    var call: Int?
    var tries = 0
    /// The call has an idempotency key, so it can be repeated.
    var hasIdempotencyKey = false
    /// An earlier attempt had no response, so it may have been applied.
    var mayBeApplied = false
    /// The highest revision that any client had received when the call began.
    var revisionAtStart = Revision.empty
    /// By key: the last result.
    var seen: [ObservedRecord?] = Array(repeating: nil, count: SimulatedCluster.keys.count)
    /// Calls with a response since the last fault.
    var callsSinceFaults = 0

    init(index: Int, node: Int, random: Random) {
        self.index = index
        self.node = node
        self.random = random
    }
}

/// One request of a client to one node. Its number is also the ticket.
struct CallAttempt {
    let client: Int
    let call: Int
    let node: Int
    /// The log entry of the request, if the node was the leader.
    var proposed: EntryID?
    var isDone = false
}

/// A response that reaches a client.
enum SimulatedResponse {
    case replied(Reply, Revision)
    case read(ObservedRecord?, at: Revision)
    case failed(ServiceFailure)
    /// Whether the lease exists.
    case keepAlive(Bool)
    case accounts([Account?], Revision)
    /// A page of a list, as an HTTP response.
    case page([UInt8])
    /// The node is down.
    case unreachable
    /// There will be no response.
    case lost
    /// A result that answers another kind of request.
    case unexpected

    init(_ result: ServiceResult) {
        switch result {
        case .written(let reply, let revision): self = .replied(reply, revision)
        case .record(let record, let revision, _): self = .read(record.map(ObservedRecord.init), at: revision)
        case .failed(let failure): self = .failed(failure)
        default: self = .unexpected
        }
    }
}

extension ObservedRecord {
    init(_ record: Record) {
        // A value that no call has written becomes a number that no call uses.
        self.init(
            value: SimulatedCluster.value(of: record.value) ?? UInt64(UInt32.max), revision: record.revision,
            createdRevision: record.createdRevision, version: record.version)
    }
}

extension SimulatedCluster {
    static let keys = ["a", "b/1", "b/2", "key \"quoted\"\n", "ключ"].map { Array($0.utf8) }

    /// Starts one or several calls at once, by idle clients, and schedules the next ones.
    func beginCalls() {
        let count = 1 + random.index(Int(profile.burstMax))
        for _ in 0..<count {
            let start = random.index(clients.count)
            for index in clients.indices {
                let client = clients[(start + index) % clients.count]
                guard client.call == nil, now < runEnd || client.callsSinceFaults < 2 else { continue }
                begin(client)
                break
            }
        }
        queue.add(.startCalls, at: after(random.draw(1...2 * Self.callPause * UInt64(count))))
    }

    private func begin(_ client: KeyClient) {
        let key = client.random.index(Self.keys.count)
        let number = history.calls.count
        var action = CallAction.read
        var condition = CallCondition.none
        let draw = client.random.index(100)
        let readsMax = availability.isActive && availability.isReadMostly ? 98 : 45
        if hasFaults || client.callsSinceFaults > 1 ? draw >= readsMax : client.callsSinceFaults == 0 {
            action = draw >= 93 ? .delete : .put(value: UInt64(number))
            if draw % 4 == 1 { condition = .isAbsent }
            if draw % 4 == 2, let seen = client.seen[key] {
                condition = .isAt(seen.revision, value: seen.value)
            }
        }
        if action == .delete, condition == .isAbsent { condition = .none }
        logicalTime += 1
        history.calls.append(
            RecordedCall(
                key: key, action: action, condition: condition, invoked: logicalTime, returned: nil,
                outcome: .unknown))
        client.call = number
        client.revisionAtStart = highestReceived
        client.tries = 0
        client.hasIdempotencyKey = action != .read && client.random.happens(300_000)
        client.mayBeApplied = false
        if client.random.happens(150_000) { client.node = anyNode(&client.random) }
        if availability.isActive { availability.calls.append((number, now)) }
        attempt(client)
    }

    func attempt(_ client: KeyClient) {
        guard let call = client.call else { return }
        client.tries += 1
        let number = attempts.count
        attempts.append(CallAttempt(client: client.index, call: call, node: client.node))
        trace.begin(now)
        trace.text("client ", UInt64(client.index) + 1)
        trace.text(" calls ", UInt64(client.node) + 1)
        trace.text("  call ", UInt64(call))
        trace.call(history.calls[call])
        trace.end()
        let patience = client.random.draw(800 * Self.millisecond...4_000 * Self.millisecond)
        queue.add(.clientTimeout(attempt: number), at: after(patience))
        guard !isClientMessageLost else { return }
        queue.add(.clientRequest(attempt: number), at: after(client.random.longTailed(profile.messageTime)))
    }

    var isClientMessageLost: Bool {
        guard hasFaults, random.happens(profile.clientLoss) else { return false }
        counts.count(.clientMessageLost)
        return true
    }

    /// The request reaches the node.
    func arrive(attempt number: Int, _ event: SimulationEvent) throws(Violation) {
        let attempt = attempts[number]
        let node = nodes[attempt.node]
        guard node.isUp else {
            queue.add(.clientResponse(attempt: number, .unreachable), at: after(profile.messageTime))
            return
        }
        guard isAwake(node, generation: node.generation, else: event) else { return }
        updateClock(of: node)
        let call = history.calls[attempt.call]
        var idempotencyKey: IdempotencyKey?
        if clients[attempt.client].hasIdempotencyKey {
            idempotencyKey = IdempotencyKey(
                key: Array("call \(attempt.call)".utf8), request: .init(high: UInt64(attempt.call), low: 0))
        }
        attempts[number].proposed = try execute(
            operation(call, idempotencyKey, node), for: Requester.keyClient.ticket(number), on: node)
        if bug == .writeTwice, case .put = call.action, call.condition == .none {
            try execute(operation(call, nil, node), for: Requester.nobody.ticket(number), on: node)
        }
        try endIterationSoon(node)
    }

    private func operation(
        _ call: RecordedCall, _ idempotencyKey: IdempotencyKey?, _ node: SimulatedNode
    ) -> ServiceOperation {
        let key = ByteSlice(Self.keys[call.key])
        var precondition = Precondition.none
        switch call.condition {
        case .none: break
        case .isAbsent: precondition.ifNoneMatch = .any
        case .isAt(let revision, _): precondition.ifMatch = .one(revision)
        }
        switch call.action {
        case .read where bug == .readWithoutRound: return .read(.record(key: key), .local(atLeast: .empty))
        case .read:
            let onFollower = node.random.happens(300_000)
            return .read(.record(key: key), .linearizable(atLeast: .empty, requestsReadIndex: onFollower))
        case .put(let value):
            return .put(
                PutOperation(
                    key: key, value: ByteSlice(Self.bytes(of: value)),
                    contentType: ByteSlice(Self.contentType),
                    precondition: precondition, idempotencyKey: idempotencyKey))
        case .delete: return .delete(key: key, precondition, idempotencyKey)
        }
    }

    private static let contentType = Array("text/plain".utf8)

    /// The value for a number: its digits and padding. Some values are not UTF-8.
    static func bytes(of value: UInt64) -> [UInt8] {
        var bytes = Array("\(value):".utf8)
        var random = Random(seed: value)
        let count = random.happens(20_000) ? 3_000 : random.index(120)
        bytes += repeatElement(UInt8(0x61 + value % 26), count: count)
        if value % 11 == 0 { bytes.append(0xFF) }
        return bytes
    }

    static func value(of bytes: [UInt8]) -> UInt64? {
        guard let colon = bytes.firstIndex(of: 0x3A) else { return nil }
        let value = UInt64(String(decoding: bytes[..<colon], as: UTF8.self))
        return value.flatMap { self.bytes(of: $0) == bytes ? $0 : nil }
    }

    /// Reads a key directly from the store, at the end of the run.
    func finalRead(_ node: SimulatedNode, key: Int) {
        guard let store = node.process?.replica.store else { return }
        logicalTime += 2
        let name = Self.keys[key]
        let found = store.record(name.span).map(ObservedRecord.init)
        history.calls.append(
            RecordedCall(
                key: key, action: .read, invoked: logicalTime - 1, returned: logicalTime,
                outcome: .read(found, at: store.revision)))
    }

    func send(_ response: SimulatedResponse, toAttempt number: Int) {
        guard !isClientMessageLost else { return }
        queue.add(
            .clientResponse(attempt: number, response), at: after(random.longTailed(profile.messageTime)))
    }

    // Responses --------------------------------------------------------------------------------------------

    func respond(_ number: Int, _ response: SimulatedResponse) {
        guard !attempts[number].isDone else { return }
        attempts[number].isDone = true
        let client = clients[attempts[number].client]
        guard client.call == attempts[number].call else { return }
        switch response {
        case .lost: unknown(client)
        case .keepAlive, .accounts, .page, .unexpected:
            pendingViolation = Violation("reply: a response to another request")
        case .unreachable: retry(client, at: anyNode(&client.random))
        case .read(let found, let revision):
            client.seen[history.calls[attempts[number].call].key] = found
            finish(client, .read(found, at: revision))
        case .replied(let reply, let revision):
            if case .replayed = reply { counts.count(.writeReplayed) }
            guard let outcome = Self.outcome(of: reply, revision) else {
                pendingViolation = Violation("reply: a write is answered with \(reply)")
                return
            }
            noteWritten(attempts[number])
            finish(client, outcome)
        case .failed(let failure): failed(client, failure)
        }
    }

    private static func outcome(of reply: Reply, _ revision: Revision) -> CallOutcome? {
        switch reply {
        case .written(let created, let own, let createdRevision, let version):
            .written(created: created, revision: own, createdRevision: createdRevision, version: version)
        case .deleted(let count, let own): .deleted(count: count, revision: own)
        case .conditionFailed(let current): .conditionFailed(current: current, at: revision)
        case .replayed(let first, let then): outcome(of: first, then)
        case .transacted, .tooManyKeys, .answerTooLarge, .granted, .leaseExists, .leaseNotFound, .leaseFull,
            .revoked, .keyReused, .keysFull, .leaseForbidden, .failed, .none, .malformed:
            nil
        }
    }

    private func failed(_ client: KeyClient, _ failure: ServiceFailure) {
        switch failure {
        case .notLeader(let leader, _, _): retry(client, at: Int(leader.rawValue) - 1)
        case .noLeader, .storeFull, .refused: retry(client, at: anyNode(&client.random))
        case .timedOut(.unknown):
            if bug == .claimApplied { return claimApplied(client) }
            if bug == .claimNotApplied { return finish(client, .refused) }
            unknown(client)
        case .timedOut(.notApplied):
            if bug == .claimApplied { return claimApplied(client) }
            finish(client, client.mayBeApplied ? .unknown : .refused)
        }
    }

    /// The outcome is unknown. A call with an idempotency key is repeated, and takes effect once.
    private func unknown(_ client: KeyClient) {
        guard client.hasIdempotencyKey, client.tries < 12 else { return finish(client, .unknown) }
        client.mayBeApplied = true
        retry(client, at: anyNode(&client.random))
    }

    private func claimApplied(_ client: KeyClient) {
        guard let call = client.call, case .put = history.calls[call].action else {
            return finish(client, .refused)
        }
        let revision = Revision(UInt64(table.committed.count) + 2)
        finish(client, .written(created: true, revision: revision, createdRevision: revision, version: 1))
    }

    /// The request was certainly not applied. Repeats it on another node, up to a limit.
    private func retry(_ client: KeyClient, at node: Int) {
        guard client.tries < (hasFaults ? 12 : 200) else {
            return finish(client, client.mayBeApplied ? .unknown : .refused)
        }
        client.node = node
        let time =
            client.tries < 2
            ? profile.messageTime : client.random.draw(20 * Self.millisecond...400 * Self.millisecond)
        queue.add(.repeatCall(client.index), at: after(time))
    }

    private func finish(_ client: KeyClient, _ outcome: CallOutcome) {
        guard let call = client.call else { return }
        client.call = nil
        if let position = history.calls[call].with(outcome).position {
            highestReceived = max(highestReceived, position.revision)
            if position.revision < client.revisionAtStart
                || position.isChange && position.revision == client.revisionAtStart
            {
                pendingViolation = Violation(
                    "linearizability: call \(call) is answered at revision \(position.revision), and began "
                        + "when a client had already received \(client.revisionAtStart)")
            }
        }
        logicalTime += 1
        history.calls[call].outcome = outcome
        if outcome != .unknown { history.calls[call].returned = logicalTime }
        trace.begin(now)
        trace.text("client ", UInt64(client.index) + 1)
        trace.text("  call ", UInt64(call))
        trace.outcome(outcome)
        trace.end()
        if !hasFaults, outcome != .unknown, outcome != .refused { client.callsSinceFaults += 1 }
    }
}
