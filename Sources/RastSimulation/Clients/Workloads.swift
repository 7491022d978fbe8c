// Workload clients: their requests for leases, transactions, lists and local reads, and checks of the
// replies.
internal import RaftCore
internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

/// All clients of a run.
final class Workloads: SimulationPart {
    var clients: [KeyClient] = []
    var etcdClients: [EtcdClient] = []
    var workloadClients: [WorkloadClient] = []
    var watchers: [SimulatedWatcher] = []
    var history = CallHistory()
    var workloadAttempts: [WorkloadAttempt] = []
    /// In the order in which clients learned of them.
    var leasesSeen: [UInt64] = []
    /// The highest revision that any client has received.
    var highestReceived = Revision.empty
    /// Store limits of all nodes; nil: each start draws its own.
    var limits: Store.HistoryLimits?
    /// Logical time of calls and returns. Each value is used once.
    var logicalTime: UInt64 = 0

    static let accountsCount = 4
    static let accountKeys = (0..<accountsCount).map { Array("~bank/\($0)".utf8) }
    private static let moneyAtFirst = 100

    /// Sends the client's next request, or repeats the last one.
    func workloadStep(_ client: WorkloadClient) {
        guard client.workloadAttempt == nil, now < cluster.runEnd else { return }
        if client.request == nil {
            client.request = nextRequest(client)
            client.requestNumber += 1
            client.tries = 0
            client.hasIdempotencyKey = client.random.happens(700_000)
            client.revisionAtStart = highestReceived
        }
        run(client)
    }

    private func nextRequest(_ client: WorkloadClient) -> WorkloadRequest {
        let draw = client.random.index(100)
        switch client.workload {
        case .leases: break
        case .lists: return nextListRequest(client)
        case .contestedLeases: return nextContestedRequest(client)
        case .localReads:
            if draw < 30 { return .putWithTTL(ttlMilliseconds: client.random.draw(1_000...3_000)) }
            // Reads the node's current revision, or the highest one that any client has received.
            return .localRead(
                key: client.random.index(Self.keys.count), atLeast: draw < 60 ? highestReceived : .empty,
                age: draw % 2 == 0 ? nil : .milliseconds(client.random.draw(20...600)))
        case .accounts:
            guard client.accounts[0] != nil else { return .openAccounts }
            if draw < 30 { return .readAccounts }
            let from = client.random.index(Self.accountsCount)
            let to = (from + 1 + client.random.index(Self.accountsCount - 1)) % Self.accountsCount
            if draw < 60 { return nextThirdFormatRequest(client, from: from, to: to) }
            return .transfer(from: from, to: to, 1 + client.random.index(20))
        }
        guard client.lease != nil else { return .grant(ttlMilliseconds: client.random.draw(1_000...3_000)) }
        if !client.holdsKey { return .putWithLease }
        if draw < 80 { return .keepAlive }
        if draw < 88 { return .revoke }
        // The client abandons its lease, which must expire.
        client.lease = nil
        return .grant(ttlMilliseconds: client.random.draw(1_000...3_000))
    }

    private func run(_ client: WorkloadClient) {
        client.tries += 1
        if client.random.happens(100_000) { client.node = client.random.index(nodes.count) }
        let number = workloadAttempts.count
        workloadAttempts.append(WorkloadAttempt(client: client.index, node: client.node))
        client.workloadAttempt = number
        let patience = client.random.draw(800 * millisecond...3_000 * millisecond)
        queue.add(.workloadResponse(number, .lost), at: after(patience))
        guard !isClientMessageLost else { return }
        queue.add(.workloadRequest(number), at: after(client.random.longTailed(profile.messageTime)))
    }

    /// The request reaches the node.
    func arrive(workloadAttempt number: Int, _ event: SimulationEvent) throws(Violation) {
        let node = nodes[workloadAttempts[number].node]
        guard node.isUp else {
            queue.add(.workloadResponse(number, .unreachable), at: after(profile.messageTime))
            return
        }
        guard cluster.isAwake(node, generation: node.generation, else: event) else { return }
        cluster.updateClock(of: node)
        let client = workloadClients[workloadAttempts[number].client]
        guard client.workloadAttempt == number, let request = client.request else { return }
        workloadAttempts[number].arrival = node.clock(at: now)
        let operation = operation(request, of: client, arrival: workloadAttempts[number].arrival)
        try cluster.execute(operation, for: TicketOwner.workloadClient.ticket(number), on: node)
        try cluster.endIterationSoon(node)
    }

    private func operation(
        _ request: WorkloadRequest, of client: WorkloadClient, arrival: Instant
    ) -> ServiceOperation {
        let (key, lease) = (client.idempotencyKey, client.lease ?? 1)
        func write(_ name: [UInt8], _ lifetime: Lifetime) -> ServiceOperation {
            .put(
                PutOperation(
                    key: ByteSlice(name), value: ByteSlice(client.key), lifetime: lifetime,
                    idempotencyKey: key))
        }
        let onFollower = client.requestNumber % 2 == 0
        switch request {
        case .grant(let id, let ttl): return .grant(LeaseRequest(id: id, ttlMilliseconds: ttl), key)
        case .putWithLease: return write(client.key, .lease(lease))
        // Every other client uses the command of format 2, with the prefix of all leased keys.
        case .revoke:
            return .revoke(lease: lease, within: client.index % 2 == 1 ? [Array("~".utf8)] : nil, key)
        case .keepAlive:
            return .read(
                .keepAlive(lease: lease, since: arrival),
                .linearizable(atLeast: .empty, requestsReadIndex: false))
        case .readAccounts: return .query(Self.accountsQuery, requestsReadIndex: onFollower)
        case .localRead(let number, let least, let age):
            return .read(
                .record(key: ByteSlice(Self.keys[number])),
                age.map { .bounded(atLeast: least, age: $0) } ?? .local(atLeast: least))
        case .putWithTTL(let ttl): return write(client.ttlKey, .ttl(milliseconds: ttl))
        case .page: return .read(.store, .linearizable(atLeast: .empty, requestsReadIndex: onFollower))
        case .putListKey(let number): return write(ListTraversal.key(number), .unbounded)
        case .deleteListRange(let tens): return .deleteRange(Self.range(ofTens: tens), key)
        case .add(let from, let to, let money): return .transact(addition(from, to, money), key)
        case .audit(let past): return .transact(audit(at: past), nil)
        case .compact(let first): return .compact(before: first)
        case .openAccounts:
            let missing = Self.accountKeys.map { Comparison(key: $0, .exists(false)) }
            let money = Self.accountKeys.map { put($0, Self.moneyAtFirst) }
            return .transact(
                Transaction(
                    comparisons: missing, then: money, otherwise: [.list(prefix: Self.bank, limit: 9)]), key)
        case .transfer(let from, let to, let money): return .transact(transfer(from, to, money, client), key)
        }
    }

    static let bank = Array("~bank/".utf8)
    /// A transaction that cannot write. A reply from the log would not match its request.
    private static let accountsQuery = Transaction(then: accountKeys.map { .get(key: $0) })

    private func put(_ key: [UInt8], _ money: Int) -> Transaction.Step {
        .put(key: key, value: Array("\(money)".utf8), contentType: [])
    }

    private func transfer(_ from: Int, _ to: Int, _ money: Int, _ client: WorkloadClient) -> Transaction {
        let (giver, taker) = (client.accounts[from], client.accounts[to])
        let asSeen = [(from, giver), (to, taker)].map { index, account in
            Comparison(
                key: Self.accountKeys[index],
                .number(.revision, [.init(.eq, account?.revision.rawValue ?? 0)]))
        }
        let list = Transaction.Step.list(prefix: Self.bank, limit: 9)
        var steps = [put(Self.accountKeys[from], (giver?.money ?? 0) - money)]
        // Only some replies are large, because the store and its snapshots keep them.
        if money < 8 { steps.append(list) }
        steps.append(put(Self.accountKeys[to], (taker?.money ?? 0) + money))
        steps.append(list)
        return Transaction(comparisons: asSeen, then: steps, otherwise: [list])
    }

    /// The service has replied to a workload client.
    func answer(workloadAttempt number: Int, with result: ServiceResult, _ node: SimulatedNode) {
        let client = workloadClients[workloadAttempts[number].client]
        guard client.workloadAttempt == number, let request = client.request, let process = node.process
        else { return }
        switch (request, result) {
        case (.readAccounts, .store(let store, _)):
            send(.accounts(accounts(store), store.revision), to: number)
        case (.page, .store(let store, _)):
            send(.page(client.traversal?.answer(from: store) ?? []), to: number)
        case (.keepAlive, .leases):
            model.leases.note(
                keepAliveOf: client.lease ?? 1, since: workloadAttempts[number].arrival,
                applied: process.replica.applied, in: process.replica.raft.term)
            send(.keepAlive(true), to: number)
        case (.keepAlive, .leaseNotFound): send(.keepAlive(false), to: number)
        default: send(SimulatedResponse(result), to: number)
        }
    }

    func send(_ response: SimulatedResponse, to workloadAttempt: Int) {
        guard !isClientMessageLost else { return }
        queue.add(
            .workloadResponse(workloadAttempt, response), at: after(random.longTailed(profile.messageTime)))
    }

    private func accounts(_ store: Store) -> [Account?] {
        let reply = store.evaluate(Self.accountsQuery, answerBytesMax: .max, scansMax: .max)
        guard case .transacted(let done) = reply else { return [] }
        return done.results.map { if case .got(let record?) = $0 { account(record) } else { nil } }
    }

    private func account(_ record: Record) -> Account {
        let money = Int(String(decoding: record.value, as: UTF8.self))
        return Account(money: money ?? -1_000_000, revision: record.revision)
    }

    // Responses --------------------------------------------------------------------------------------------

    func respond(workloadAttempt number: Int, _ response: SimulatedResponse) throws(Violation) {
        guard !workloadAttempts[number].isDone else { return }
        workloadAttempts[number].isDone = true
        let client = workloadClients[workloadAttempts[number].client]
        guard client.workloadAttempt == number, let request = client.request else { return }
        client.workloadAttempt = nil
        switch response {
        case .lost, .failed(.timedOut(.unknown)):
            if client.hasIdempotencyKey {
                retry(client, at: client.random.index(nodes.count))
            } else {
                abandon(client)
            }
        case .unreachable: retry(client, at: client.random.index(nodes.count))
        case .failed(.notLeader(let leader, _, _)): retry(client, at: Int(leader.rawValue) - 1)
        case .failed(.refused(let refusal)) where refusal.code == .formatNotActive:
            scheduleNextRequest(client)
        case .failed: retry(client, at: client.random.index(nodes.count))
        case .unexpected: throw Violation("workload: \(request) gets the result of another request")
        case .replied(let reply, let revision): try complete(client, request, reply, revision)
        case .accounts(let accounts, let revision):
            try checkOrder(of: revision, seenBy: client, isChange: false)
            try check(accounts, at: revision)
            client.accounts = accounts
            scheduleNextRequest(client)
        case .page(let bytes):
            try check(page: bytes, for: client)
            scheduleNextRequest(client)
        case .keepAlive(let isAlive):
            if !isAlive { forgetLease(client) }
            scheduleNextRequest(client)
        case .read(let found, let revision):
            try check(localRead: found, at: revision, request)
            scheduleNextRequest(client)
        }
    }

    /// Repeats the request with the same idempotency key, so it takes effect once.
    private func retry(_ client: WorkloadClient, at node: Int) {
        client.node = node
        if client.tries > 30 {
            scheduleNextRequest(client)
        } else {
            scheduleStep(client, after: client.random.draw(20...400))
        }
    }

    /// The request may have taken effect, or may still do so. Forgets everything that it may have changed.
    private func abandon(_ client: WorkloadClient) {
        switch client.request {
        case .revoke: forgetLease(client)
        case .openAccounts, .transfer: client.accounts = Self.accountKeys.map { _ in nil }
        default: break
        }
        scheduleNextRequest(client)
    }

    private func scheduleNextRequest(_ client: WorkloadClient) {
        client.request = nil
        let isContender = client.workload == .contestedLeases
        scheduleStep(client, after: isContender ? timeToContest(client) : client.random.draw(100...1_000))
    }

    private func scheduleStep(_ client: WorkloadClient, after milliseconds: UInt64) {
        queue.add(.workloadStep(client.index), at: self.after(milliseconds * millisecond))
    }

    private func forgetLease(_ client: WorkloadClient) {
        client.lease = nil
        client.holdsKey = false
    }

    /// Takes the reply to a write. A replayed reply has the same meaning.
    private func complete(
        _ client: WorkloadClient, _ request: WorkloadRequest, _ reply: Reply, _ revision: Revision
    ) throws(Violation) {
        switch (request, reply) {
        case (_, .replayed(let first, let then)):
            counts.count(.writeReplayed)
            try complete(client, request, first, then)
            return
        case (.grant(let id, let ttl), .granted(let lease, let its)):
            // An id that the server chooses must be new.
            guard its == ttl, id.map({ $0 == lease }) ?? !leasesSeen.contains(lease) else {
                throw Violation("lease: \(lease) is granted twice, or with another TTL")
            }
            leasesSeen.append(lease)
            client.lease = lease
            client.holdsKey = false
        case (.putWithLease, .written(_, let own, _, _)):
            try checkOrder(of: own, seenBy: client, isChange: true)
            client.holdsKey = true
        case (.putListKey, .written(_, let own, _, _)), (.putWithTTL, .written(_, let own, _, _)):
            try checkOrder(of: own, seenBy: client, isChange: true)
        case (.deleteListRange(let tens), .deleted(let count, let own)):
            try checkOrder(of: own, seenBy: client, isChange: count > 0)
            try checkRangeDelete(count, tens: tens, at: own)
        case (.grant(.some, _), .leaseExists): break
        case (.putWithLease, .leaseNotFound), (.revoke, .leaseNotFound): forgetLease(client)
        case (.revoke, .revoked(_, let deleted, let own)):
            try checkOrder(of: own, seenBy: client, isChange: deleted > 0)
            forgetLease(client)
        case (.openAccounts, .transacted(let done)), (.transfer, .transacted(let done)):
            try checkOrder(of: done.revision, seenBy: client, isChange: done.succeeded)
            try complete(client, done)
        case (.add(_, _, let money), .transacted(let done)):
            try checkOrder(of: done.revision, seenBy: client, isChange: true)
            try check(addition: done, of: money)
        case (.audit(let past), .transacted(let done)): try check(audit: done, at: past)
        case (.audit, .failed(.compacted, _)), (.compact, .failed(.compacted, _)), (.compact, .none): break
        default: throw Violation("workload: \(request) is answered with \(reply)")
        }
        scheduleNextRequest(client)
    }

    private func complete(_ client: WorkloadClient, _ done: TransactionReply) throws(Violation) {
        var lists = 0
        for result in done.results {
            guard case .listed(let records, _) = result else { continue }
            lists += 1
            // The first list of a transfer runs between its two writes, so the sum is lower.
            let isHalfway = done.succeeded && lists == 1 && done.results.count > 3
            var accounts: [Account?] = Array(repeating: nil, count: Self.accountsCount)
            for record in records {
                if let index = Self.accountKeys.firstIndex(of: record.key) {
                    accounts[index] = account(record)
                }
            }
            if !isHalfway { try check(accounts, at: done.revision) }
            client.accounts = accounts
        }
        if lists == 0 { client.accounts = Self.accountKeys.map { _ in nil } }
        if lists == 0, done.succeeded {
            client.accounts = Self.accountKeys.map { _ in
                Account(money: Self.moneyAtFirst, revision: done.revision)
            }
        }
    }

    /// Transfers must not change the sum of all accounts.
    private func check(_ accounts: [Account?], at revision: Revision) throws(Violation) {
        let open = accounts.compactMap { $0 }
        let sum = open.reduce(0) { $0 + $1.money }
        guard open.isEmpty || open.count == accounts.count && sum == Self.moneyAtFirst * accounts.count else {
            throw Violation("transaction: at revision \(revision) the accounts are \(accounts)")
        }
    }

    /// Real-time order: a reply must not have a lower revision than a client had received when the request
    /// began.
    func checkOrder(of revision: Revision, seenBy client: WorkloadClient, isChange: Bool) throws(Violation) {
        guard revision > client.revisionAtStart || revision == client.revisionAtStart && !isChange else {
            throw Violation(
                "linearizability: workload client \(client.index) is answered at revision \(revision), and "
                    + "began when a client had already received \(client.revisionAtStart)")
        }
        trace.begin(now)
        trace.text("workload client ", UInt64(client.index))
        trace.text("  receives revision ", revision.rawValue)
        trace.end()
        highestReceived = max(highestReceived, revision)
    }
}
