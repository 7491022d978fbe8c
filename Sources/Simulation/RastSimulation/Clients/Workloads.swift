// Workload clients over HTTP: their requests for leases, transactions, lists and local reads, and the checks.
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode

/// All clients of a run.
final class Workloads: RequestOwner {
    let plan: SimulationPlan
    let nodes: [Machine]
    let world: SimulatedWorld
    let oracle: Oracle
    let availability: Availability
    let network: SimulatedNetwork

    var clients: [KeyClient] = []
    var etcdClients: [EtcdClient] = []
    var lockClients: [LockClient] = []
    private(set) lazy var lockCheck = LockCheck(nodes, world, oracle)
    var tokenClients: [TokenClient] = []
    var tokenPlan = TokenPlan()
    var workloadClients: [WorkloadClient] = []
    var watchers: [SimulatedWatcher] = []
    var probers: [NodeProber] = []
    private(set) lazy var greedy = GreedyClient(network)
    /// The clients of keys begin calls until this time.
    lazy var callsEnd = world.runEnd
    var history = CallHistory()
    /// In the order in which clients learned of them.
    var leasesSeen: [UInt64] = []
    /// The highest revision that any client has received.
    var highestReceived = Revision.empty
    /// Store limits of all nodes; nil: each start draws its own.
    var limits: Store.HistoryLimits?
    /// Logical time of calls and returns. Each value is used once.
    var logicalTime: UInt64 = 0

    static let accountsCount = 4
    private static let accounts = 0..<accountsCount
    static let accountKeys = accounts.map { Array("~bank/\($0)".utf8) }
    private static let moneyAtFirst = 100

    init(
        _ plan: SimulationPlan, _ nodes: [Machine], _ world: SimulatedWorld, _ oracle: Oracle,
        _ availability: Availability, _ network: SimulatedNetwork
    ) {
        self.plan = plan
        self.nodes = nodes
        self.world = world
        self.oracle = oracle
        self.availability = availability
        self.network = network
    }

    func take(_ end: RequestEnd, for client: SimulatedConnection.ConnectionOwner) throws(Violation) {
        switch client {
        case .keyClient(let index): try take(end, for: clients[index])
        case .etcdClient(let index): try take(end, for: etcdClients[index])
        case .lockClient(let index): try take(end, for: lockClients[index])
        case .workloadClient(let index): try take(end, for: workloadClients[index])
        case .tokenClient(let index): try take(end, for: tokenClients[index])
        case .prober(let index): probers[index].take(end)
        case .watcher, .intruder, .call, .stream, .link:
            preconditionFailure("no client waits for its response")
        }
    }

    /// Sends the client's next request, or repeats the last one.
    func workloadStep(_ client: WorkloadClient) {
        guard client.connection?.isWaiting != true, world.now < world.runEnd else { return }
        if client.request == nil {
            client.request = nextRequest(client)
            client.requestNumber += 1
            client.tries = 0
            client.discardedBody = nil
            client.idempotencyKey.take()?.end()
            if client.random.happens(700_000), !awaitsFirstToken {
                let ordinary = "\(client.index)/\(client.requestNumber)"
                client.idempotencyKey = client.process.beginWrite(ordinary: ordinary, &client.random)
            }
            client.revisionAtStart = highestReceived
        }
        guard let request = client.request else { return }
        client.tries += 1
        if client.random.happens(100_000) { client.node = client.random.index(nodes.count) }
        network.send(
            bytes(of: request, client), on: &client.connection, to: client.node,
            for: .workloadClient(client.index), patience: client.random.draw(800...3_000) * millisecond)
    }

    private func nextRequest(_ client: WorkloadClient) -> WorkloadRequest {
        let draw = client.random.index(100)
        switch client.workload {
        case .leases: break
        case .lists: return nextListRequest(client)
        case .contestedLeases: return nextContestedRequest(client)
        case .history:
            let undoable = oracle.model.versions.undoableRevisions(through: highestReceived)
            return .history(HistoryRequest(for: client, latest: highestReceived, undoable: undoable))
        case .imports: return .importKey(SimulatedImport(latest: highestReceived, &client.random))
        case .quotas:
            let isFirst = client.requestNumber == 0
            return .quota(QuotaWorkloadRequest(isFirst: isFirst, latest: highestReceived, &client.random))
        case .expiries: return .expiry(ExpiryWorkloadRequest(&client.random))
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

    private func bytes(of request: WorkloadRequest, _ client: WorkloadClient) -> [UInt8] {
        let lease = client.lease ?? 1
        let options = "timeout=\(client.random.draw(300...3_000))ms&redirect=\(client.requestNumber % 2)"
        func read(_ line: String, _ body: String? = nil) -> [UInt8] {
            network.request(line + options, body: body.map { Array($0.utf8) })
        }
        func write(_ line: String, _ body: String? = nil, as token: String = "app") -> [UInt8] {
            network.request(
                line + options, client.idempotencyKey?.field ?? "", body: body.map { Array($0.utf8) },
                as: token)
        }
        switch request {
        case .grant(let id, let ttl):
            return write("POST /leases?", #"{"ttl":"\#(ttl)ms"\#(id.map { #","id":"\#($0)""# } ?? "")}"#)
        case .putWithLease: return write("PUT /kv/~lease/\(client.index)?lease=\(lease)&", "held")
        // A token with a prefix needs the command of format 2.
        case .revoke:
            return write(
                "DELETE /leases/\(lease)?",
                as: client.index % 2 == 1 && plan.hasTokensFile ? "tenant" : "app")
        case .keepAlive: return read("POST /leases/\(lease)/keepalive?", "")
        case .localRead(let key, let least, let age):
            let limit = age.map { "max-staleness=\($0.milliseconds)ms&" } ?? ""
            return read("GET /kv/\(Self.paths[key])?consistency=local&min-revision=\(least)&\(limit)")
        case .putWithTTL(let ttl): return write("PUT /kv/~passing/\(client.index)?ttl=\(ttl)ms&", "passing")
        case .page: return read("GET /kv?\(client.traversal?.query ?? "")&")
        case .putListKey(let number): return write("PUT /kv/~list/\(number / 10)\(number % 10)?", "listed")
        case .deleteListRange(let tens): return write("DELETE /kv?prefix=~list/\(tens)&partial&")
        case .audit(let past): return network.request("POST /v3/kv/txn", body: Array(audit(at: past).utf8))
        case .compact(let first):
            return network.request(
                "POST /v3/kv/compaction", body: Array(#"{"revision":\#(first)}"#.utf8), as: network.admin)
        case .importKey(let sent):
            return network.request("POST /import?" + options, body: sent.body, as: network.admin)
        case .quota(let request): return write(request.line, request.body, as: network.admin)
        case .expiry(let request):
            let (line, body) = request.text(for: client)
            return write(line, body)
        case .history(let request):
            let (line, body) = request.text(value: "\(client.index)/\(client.requestNumber)")
            switch request.action {
            case .put, .repeatedPut, .delete, .revert(_, isDryRun: false), .undo(_, isDryRun: false):
                return write(line, body)
            case .listVersions, .read, .revert, .undo: return read(line, body)
            case .purge: return network.request(line + options, as: network.admin)
            }
        case .add(let from, let to, let money): return write("POST /txn?", addition(from, to, money))
        case .readAccounts: return read("POST /txn?", transaction(then: Self.accounts.map(get)))
        case .openAccounts:
            let missing = Self.accounts.map { #"{"key":"~bank/\#($0)","exists":false}"# }
            let money = Self.accounts.map { put($0, Self.moneyAtFirst) }
            return write("POST /txn?", transaction(if: missing, then: money, else: [Self.listOfAccounts]))
        case .transfer(let from, let to, let money):
            return write("POST /txn?", transfer(from, to, money, client))
        }
    }

    private static let listOfAccounts = #"{"list":{"prefix":"~bank/","limit":9}}"#

    func get(_ account: Int) -> String { #"{"get":{"key":"~bank/\#(account)"}}"# }

    private func put(_ account: Int, _ money: Int) -> String {
        #"{"put":{"key":"~bank/\#(account)","value":"\#(money)"}}"#
    }

    func transaction(if conditions: [String] = [], then: [String], else otherwise: [String] = []) -> String {
        let lists = [conditions, then, otherwise].map { $0.joined(separator: ",") }
        return #"{"if":[\#(lists[0])],"then":[\#(lists[1])],"else":[\#(lists[2])]}"#
    }

    private func transfer(_ from: Int, _ to: Int, _ money: Int, _ client: WorkloadClient) -> String {
        let asSeen = [from, to].map {
            #"{"key":"~bank/\#($0)","revision":\#(client.accounts[$0]?.revision.rawValue ?? 0)}"#
        }
        var steps = [put(from, (client.accounts[from]?.money ?? 0) - money)]
        // Only some replies are large, because the store and its snapshots keep them.
        if money < 8 { steps.append(Self.listOfAccounts) }
        steps += [put(to, (client.accounts[to]?.money ?? 0) + money), Self.listOfAccounts]
        return transaction(if: asSeen, then: steps, else: [Self.listOfAccounts])
    }

    // Responses --------------------------------------------------------------------------------------------

    func take(_ end: RequestEnd, for client: WorkloadClient) throws(Violation) {
        guard let request = client.request else { return }
        switch end {
        case .lost: outcomeIsUnknown(client)
        case .unreachable: retry(client)
        case .response(let response):
            let body = JSONMembers(response.body)
            if body.text("outcome") == "unknown" { return outcomeIsUnknown(client) }
            if [307, 429, 503, 504, 507].contains(response.status), body.text("code") != "quota_exceeded" {
                return retry(client, at: redirect(in: response))
            }
            if response.field("idempotency-replayed") != nil { world.counts.count(.writeReplayed) }
            if try discardsLarge(response, client) { return }
            try complete(client, request, response, body)
            scheduleNextRequest(client)
        }
    }

    /// Treats the first large response to a write as lost, and checks that a retry gets the same one.
    ///
    /// The retry waits long enough for failovers, restarts and snapshots, and goes to any node.
    private func discardsLarge(
        _ response: ReceivedResponse, _ client: WorkloadClient
    ) throws(Violation) -> Bool {
        guard response.status < 300, client.idempotencyKey != nil else { return false }
        if let discarded = client.discardedBody {
            guard response.field("idempotency-replayed") == nil || response.body == discarded else {
                throw Violation("idempotency: a retry gets another response than the first attempt")
            }
            return false
        }
        guard case .expiry = client.request, response.body.count > IdempotencyKey.answerBytesMax else {
            return false
        }
        client.discardedBody = response.body
        client.node = client.random.index(nodes.count)
        scheduleStep(client, after: client.random.draw(20...3_000))
        return true
    }

    /// Repeats the request with the same idempotency key, so it takes effect once.
    private func retry(_ client: WorkloadClient, at node: Int? = nil) {
        client.node = node ?? client.random.index(nodes.count)
        if client.tries > 30 {
            scheduleNextRequest(client)
        } else {
            scheduleStep(client, after: client.random.draw(20...400))
        }
    }

    /// Without an idempotency key, the client forgets everything that the request may have changed.
    private func outcomeIsUnknown(_ client: WorkloadClient) {
        if client.idempotencyKey != nil { return retry(client) }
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
        let pause: ClosedRange<UInt64> =
            [.history, .quotas].contains(client.workload)
            ? 10...300 : client.workload == .imports ? 1_000...5_000 : 100...1_000
        let time = isContender ? timeToContest(client) : client.random.draw(pause)
        scheduleStep(client, after: max(time, restOfQuietPeriod))
    }

    /// In every sixth run, clients begin no request in the last 3 s of each 10 s. In milliseconds.
    private var restOfQuietPeriod: UInt64 {
        let rest = 10_000 - world.now / millisecond % 10_000
        return plan.seed % 6 == 5 && world.hasFaults && !availability.isActive && rest <= 3_000 ? rest : 0
    }

    private func scheduleStep(_ client: WorkloadClient, after milliseconds: UInt64) {
        world.queue.add(.workloadStep(client.index), at: world.after(milliseconds * millisecond))
    }

    private func forgetLease(_ client: WorkloadClient) {
        client.lease = nil
        client.holdsKey = false
    }

    /// Checks a final response. A replayed one has the same meaning.
    private func complete(
        _ client: WorkloadClient, _ request: WorkloadRequest, _ response: ReceivedResponse,
        _ body: JSONMembers
    ) throws(Violation) {
        let revision = body.revision()
        switch (request, response.status < 300 ? nil : body.text("code") ?? "") {
        case (.grant(let id, let ttl), nil):
            // An id that the server chooses must be new.
            guard let lease = body.number("id"), id.map({ $0 == lease }) ?? !leasesSeen.contains(lease),
                body.text("ttl").flatMap(Double.init) == Double(ttl) / 1_000
            else { throw Violation("lease: \(response.text) is granted twice, or with another TTL") }
            leasesSeen.append(lease)
            (client.lease, client.holdsKey) = (lease, false)
        case (.putWithLease, nil), (.putListKey, nil), (.putWithTTL, nil):
            try checkOrder(of: revision, seenBy: client, isChange: true)
            if case .putWithLease = request { client.holdsKey = true }
        case (.deleteListRange(let tens), nil):
            try checkOrder(of: revision, seenBy: client, isChange: body.number("deleted") != 0)
            try checkRangeDelete(Int(body.number("deleted") ?? 0), tens: tens, at: revision)
        case (.putWithLease, "lease_not_found"), (.revoke, "lease_not_found"),
            (.keepAlive, "lease_not_found"):
            forgetLease(client)
        case (.revoke, nil):
            try checkOrder(of: revision, seenBy: client, isChange: body.number("deleted") != 0)
            forgetLease(client)
        case (.openAccounts, nil), (.transfer, nil):
            try checkOrder(of: revision, seenBy: client, isChange: body.isTrue("succeeded"))
            try complete(transfer: body, client)
        case (.readAccounts, nil):
            try checkOrder(of: revision, seenBy: client, isChange: false)
            client.accounts = body["results"].elements.map { Account($0["get"]) }
            try check(client.accounts, at: revision)
        case (.add(let from, let to, let money), nil):
            try checkOrder(of: revision, seenBy: client, isChange: true)
            try check(addition: body, of: money, between: [from, to])
        case (.history(let request), _): try check(response, to: request, of: client)
        case (.quota(let request), let code): try request.check(code: code)
        case (.expiry(let request), let code): try check(response, code: code, to: request, of: client)
        case (.importKey(let sent), nil):
            try checkOrder(of: revision, seenBy: client, isChange: true)
            try check(sent, at: revision)
        case (.page, nil): try check(page: body, for: client)
        case (.localRead, nil), (.localRead, "key_not_found"): try check(localRead: response, request)
        case (.audit(let past), nil): try check(audit: body, at: past)
        case (.grant(.some, _), "lease_exists"), (.keepAlive, nil), (.compact, nil): break
        // etcd's codes: the revision is compacted, or the format is not active.
        case (.audit, "11"), (.compact, "11"), (.audit, "9"), (.compact, "9"): break
        default: throw Violation("workload: \(request) is answered with \(response.status) \(response.text)")
        }
    }

    private func complete(transfer body: JSONMembers, _ client: WorkloadClient) throws(Violation) {
        let opened =
            body.isTrue("succeeded") ? Account(money: Self.moneyAtFirst, revision: body.revision()) : nil
        // An earlier list runs between the two writes of a transfer, so only the last one has the full sum.
        let entries = body["results"].elements.last?["list"]["entries"].elements ?? []
        client.accounts = Self.accountKeys.map { key in
            entries.isEmpty ? opened : entries.first { $0.bytes("key") == key }.flatMap(Account.init)
        }
        try check(client.accounts, at: body.revision())
    }

    /// Transfers must not change the sum of all accounts.
    private func check(_ accounts: [Account?], at revision: Revision) throws(Violation) {
        let open = accounts.compactMap { $0 }
        let sum = open.reduce(0) { $0 + $1.money }
        guard open.isEmpty || open.count == Self.accountsCount && sum == Self.moneyAtFirst * open.count else {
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
        world.trace.begin(world.now)
        world.trace.text("workload client ", UInt64(client.index))
        world.trace.text("  receives revision ", revision.rawValue)
        world.trace.end()
        highestReceived = max(highestReceived, revision)
    }
}
