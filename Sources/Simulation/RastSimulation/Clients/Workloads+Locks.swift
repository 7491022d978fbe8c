// Clients of `POST /lock`: they compete for a lock, and often leave without a word.
internal import RaftCore
internal import RastClientCore
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica

/// A client that makes one attempt after the other to acquire a lock, and holds it for a moment.
final class LockClient {
    enum LockStep { case grant, acquire, renew, overwrite, release }

    let index: Int
    var random: Random
    var node = 0
    var connection: SimulatedConnection?
    var attempt: LockAttempt?
    var step = LockStep.acquire

    init(index: Int, random: Random) {
        self.index = index
        self.random = random
    }
}

/// One contender for a lock, from its first request until it releases the lock or leaves.
final class LockAttempt {
    enum Method {
        /// One request, with a lease that the node grants.
        case nodeLease
        /// Short polls with the client's own lease, on changing nodes.
        case ownLease
        /// A conditional put that ignores the queue.
        case put
    }

    enum End { case answered, unanswered }

    /// The content type of its keys, which identifies the attempt.
    let mark: String
    let keys: LockKeys
    let method: Method
    let ttlMilliseconds: UInt64
    let waits: Bool
    let beganAt: UInt64
    /// The highest revision that any client had received before its first request, and before its latest one.
    let revisionAtStart: Revision
    var revisionAtRequest = Revision.empty
    /// The connection of its latest request for the lock.
    var connection: SimulatedConnection?
    var lease: UInt64?
    var fence: Revision?
    /// Set once its client has given it up.
    var end: End?

    /// It outlasts every run.
    private static let longTTLMilliseconds: UInt64 = 3_600_000

    var hasLongTTL: Bool { ttlMilliseconds == Self.longTTLMilliseconds }

    init(number: Int, at now: UInt64, after revision: Revision, rules: ReplayRules, _ random: inout Random) {
        mark = "text/plain; process=\(number); host=simulator"
        // The second queue has the prefix of the first.
        keys = LockKeys(name: random.happens(850_000) ? "a" : "a/1")
        method = random.happens(100_000) ? .put : random.happens(600_000) ? .nodeLease : .ownLease
        // In format 10, a client that vanishes with its own lease would block the queue for the whole run.
        let mayBeLong = method == .nodeLease || method == .ownLease && rules.endsSilentPlaces
        let isLong = mayBeLong && random.happens(400_000)
        ttlMilliseconds = isLong ? Self.longTTLMilliseconds : random.draw(1_000...3_000)
        waits = method == .put ? false : random.happens(750_000)
        beganAt = now
        revisionAtStart = revision
    }
}

extension Workloads {
    /// Adds three to six clients to every third run.
    func drawLockClients() {
        guard plan.seed % 3 == 0 else { return }
        var random = Random(seed: mix(plan.seed, 0x10C))
        lockClients = (0..<3 + random.index(4)).map { LockClient(index: $0, random: random.fork()) }
        for client in lockClients { schedule(client, after: client.random.draw(0...3_000)) }
        lockCheck.begin()
    }

    private func schedule(_ client: LockClient, after milliseconds: UInt64) {
        world.after(milliseconds * millisecond) { [self] in step(client) }
    }

    private func step(_ client: LockClient) {
        guard world.now < world.runEnd else { return }
        if client.attempt == nil, let holder = lockCheck.strandedHolder.take() {
            return evict(holder, by: client)
        }
        let attempt = client.attempt ?? beginAttempt(client)
        if client.random.happens(300_000) { client.node = availability.anyNode(&client.random) }
        // Requests stop waiting when the run ends, so all keys must expire afterwards.
        let patience = min(client.random.draw(100...6_000) * millisecond, world.runEnd - world.now)
        network.send(
            request(for: attempt, of: client), on: &client.connection, to: client.node,
            for: .lockClient(client.index), patience: patience)
        if client.step == .acquire {
            (attempt.connection, attempt.revisionAtRequest) = (client.connection, highestReceived)
        }
    }

    /// Deletes only the key of a dead holder, as an operator would. That must free the lock.
    private func evict(_ holder: Record, by client: LockClient) {
        let line = "DELETE /kv/\(String(decoding: holder.key, as: UTF8.self))?redirect=no"
        client.node = availability.anyNode(&client.random)
        world.line(nodes[client.node], "gets \(line) of lock client \(client.index)")
        network.send(
            network.request(line, "If-Match: \"\(holder.revision.rawValue)\"\r\n", body: []),
            on: &client.connection, to: client.node, for: .lockClient(client.index),
            patience: 1_000 * millisecond)
    }

    /// The rules of the newest format that a node has applied.
    private var activeRules: ReplayRules {
        ReplayRules(format: nodes.compactMap { $0.process?.replica.store.rules.format }.max() ?? 0)
    }

    private func beginAttempt(_ client: LockClient) -> LockAttempt {
        let attempt = LockAttempt(
            number: lockCheck.attempts.count, at: world.now, after: highestReceived, rules: activeRules,
            &client.random)
        lockCheck.attempts[attempt.mark] = attempt
        client.attempt = attempt
        client.step = attempt.method == .nodeLease ? .acquire : .grant
        client.node = availability.anyNode(&client.random)
        return attempt
    }

    private func request(for attempt: LockAttempt, of client: LockClient) -> [UInt8] {
        let (lease, ttl) = (attempt.lease ?? 0, "\(attempt.ttlMilliseconds)ms")
        let options = "timeout=\(client.random.draw(300...3_000))ms&redirect=no"
        let (key, type) = (attempt.keys.key, "Content-Type: \(attempt.mark)\r\n")
        func send(_ line: String, _ fields: String = "", _ body: String = "") -> [UInt8] {
            world.line(nodes[client.node], "gets \(line) of lock client \(client.index)")
            return network.request(line + options, fields, body: Array(body.utf8))
        }
        func wait(_ milliseconds: ClosedRange<UInt64>) -> String {
            attempt.waits ? "wait=\(client.random.draw(milliseconds))ms&" : ""
        }
        // The holder mistakenly writes its key without the lease, or gives it a TTL.
        func overwrite() -> [UInt8] {
            let condition = "If-Match: \"\(attempt.fence?.rawValue ?? 0)\"\r\n"
            if client.random.happens(400_000) { return send("POST /kv/\(key)?ttl=1h&", condition) }
            let expiry = client.random.happens(500_000) ? "ttl=1h&" : ""
            return send("PUT /kv/\(key)?\(expiry)", type + condition, attempt.mark)
        }
        return switch (client.step, attempt.method) {
        case (.grant, _): send("POST /leases?", "", #"{"ttl":"\#(ttl)"}"#)
        case (.acquire, .nodeLease): send("POST /\(key)?ttl=\(ttl)&\(wait(1...12_000))", type, attempt.mark)
        case (.acquire, .ownLease): send("POST /\(key)?lease=\(lease)&\(wait(1...700))", type, attempt.mark)
        case (.acquire, .put):
            send("PUT /kv/\(key)?lease=\(lease)&", type + "If-None-Match: *\r\n", attempt.mark)
        case (.renew, _): send("POST /leases/\(lease)/keepalive?")
        case (.overwrite, _): overwrite()
        case (.release, _): send("DELETE /leases/\(lease)?")
        }
    }

    func take(_ end: RequestEnd, for client: LockClient) throws(Violation) {
        guard let attempt = client.attempt else { return schedule(client, after: 0) }
        let response: ReceivedResponse? = if case .response(let response) = end { response } else { nil }
        let body = JSONMembers(response?.body ?? [])
        if let response, [400, 403, 405, 411].contains(response.status) {
            throw Violation("lock: a request is answered with \(response.status) \(response.text)")
        }
        switch (client.step, response?.status) {
        case (.grant, 201):
            attempt.lease = body.number("id")
            proceed(client, to: .acquire)
        case (.acquire, 201):
            try lockCheck.check(acquired: body, by: attempt)
            highestReceived = max(highestReceived, body.revision())
            // The client acts as if the response was lost, holds the lock beyond a renewal, or releases it.
            var next: LockClient.LockStep =
                attempt.method == .ownLease && client.random.happens(300_000)
                ? .acquire : client.random.happens(300_000) ? .renew : .release
            if activeRules.keepsLocksOnLeases, client.random.happens(150_000) { next = .overwrite }
            proceed(client, to: next, after: client.random.draw(0...600))
        case (.acquire, _) where attempt.method == .ownLease && body.text("code") != "lease_not_found":
            proceed(client, to: attempt.waits ? .renew : .release)
        case (.overwrite, _): proceed(client, to: .release)
        case (.renew, 200):
            let isHolding = attempt.fence != nil
            proceed(
                client, to: isHolding ? .release : .acquire,
                after: isHolding ? client.random.draw(0...900) : 0)
        default: leave(client, isAnswered: response != nil)
        }
    }

    /// At each step, the client may crash instead.
    private func proceed(_ client: LockClient, to step: LockClient.LockStep, after milliseconds: UInt64 = 0) {
        let isLongWait = step == .renew && client.attempt?.hasLongTTL == true && client.attempt?.fence == nil
        if client.random.happens(isLongWait ? 150_000 : 50_000) { return leave(client, isAnswered: true) }
        client.step = step
        schedule(client, after: milliseconds)
    }

    private func leave(_ client: LockClient, isAnswered: Bool) {
        client.attempt.take()?.end = isAnswered ? .answered : .unanswered
        schedule(client, after: client.random.draw(0...2_000))
    }
}
