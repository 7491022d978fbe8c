// Acquires a lock through a node, and keeps it with a lease (http-api.md §4).
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem

/// A client that acquires a lock and keeps it alive.
///
/// The node keeps the queue. This client repeats one request with its lease, which keeps its place on any
/// node, and returns the same result once the lock is acquired. Revoking the lease gives up both.
struct LockHolder {
    private var client: ClusterClient
    private let name: String
    private let key: [UInt8]
    private let path: [UInt8]
    let term: LeaseTerm
    /// Nanoseconds for which the lock is kept in any case.
    private let hold: UInt64
    var outlastedOutages = Outages.all
    var reportsOutages = true
    /// Whether the holder is still to be named, when this client begins to wait.
    var reportsWait = false
    private var outage = OutageReport()
    private var members = MemberRefresh()
    /// Nil after the lease has ended, because its id can be reused.
    private(set) var lease: String?
    /// The lease is valid at least until this time of ``bootNanoseconds()``. It counts from the sending of
    /// the last keepalive that succeeded.
    private(set) var leaseValidUntil: UInt64 = 0
    /// The lock's key, once this client has created it.
    private var held: LockKey?
    /// When the key was acquired, or last checked.
    private var keySeenAt: UInt64 = 0
    /// The client that last kept this one from the lock, in words; nil if its key names no host.
    private(set) var otherHolder: String?
    /// Whether the lock was free then, and that client was the first waiter.
    private(set) var isReserved = false
    /// Why keepalives fail. A denied one is retried too, because the token's file may be about to change.
    /// Only a response replaces a denial, because the last attempt can have too little time to get one.
    private(set) var keepAliveError = LockError.noAnswer

    /// The longest time between two checks: of signals while it waits, and of the key while it holds the
    /// lock. Deleting the key frees the lock immediately, so that check cannot depend on the TTL.
    private static let checkInterval: UInt64 = 1_000_000_000
    /// The wait after which the holder is named.
    private static let silentWait: UInt64 = 100_000_000

    init(_ client: ClusterClient, name: String, _ term: LeaseTerm, hold: UInt64 = 0) {
        self.client = client
        self.name = name
        let keys = LockKeys(name: name)
        (key, path) = (Array(keys.key.utf8), keys.path)
        self.term = term
        self.hold = hold
    }

    /// The outages that a wait for the lock outlasts.
    enum Outages { case all, afterFirstAnswer, never }

    /// The lease has ended on the server.
    struct LeaseEnded: Error {}

    /// Waits for the lock, also through outages.
    ///
    /// A client whose lease ends while it waits, as after a suspend of its machine, joins the queue again.
    ///
    /// - Parameters:
    ///   - timeout: nanoseconds to wait; nil waits forever.
    ///   - check: is called about once a second, and ends the wait by throwing.
    /// - Returns: the lock's revision; nil after the timeout.
    /// - Throws: `LockError` if a node refuses, and `ClientError` if no node answers at the timeout.
    mutating func acquire(within timeout: UInt64?, check: () throws -> Void) throws -> UInt64? {
        let deadline = timeout.map { bootNanoseconds() + $0 } ?? .max
        while true {
            do {
                return try waitForLock(until: deadline, check: check)
            } catch is LeaseEnded {
                lease = nil
            } catch let error as ClientError {
                let isOutlasted =
                    outlastedOutages == .all || outlastedOutages == .afterFirstAnswer && leaseValidUntil > 0
                guard isOutlasted, bootNanoseconds() < deadline else { throw error }
                if reportsOutages {
                    outage.failed("the cluster is unavailable; retrying", because: error)
                }
                usleep(100_000)
            }
        }
    }

    private mutating func waitForLock(until deadline: UInt64, check: () throws -> Void) throws -> UInt64? {
        while true {
            try check()
            // After an outage, the lock may be acquired while its --hold has not begun.
            if held == nil {
                try requestLock(until: deadline)
                outage.succeeded("the cluster is available again.")
            }
            if let held {
                if try hold == 0 || beginHold(of: held.created) { return held.created }
                self.held = nil
                continue
            }
            if bootNanoseconds() >= deadline { return nil }
            if exchange(&reportsWait, with: false) {
                let holder = otherHolder ?? "another client"
                let relation = isReserved ? "reserved for" : "held by"
                printError("waiting for the lock \(quoted(key)), which is \(relation) \(holder).")
            }
            refreshMembers()
        }
    }

    /// Asks a node for the lock, and waits briefly. It sets ``held`` if the lock is acquired.
    private mutating func requestLock(until deadline: UInt64) throws {
        try keepAlive()
        var request = LockKey.naming(ClientRequest.repeatable(.post, path))
        request.add("lease", try lease ?? grant())
        // An earlier attempt leaves no doubt about a refusal: revoking the lease undoes whatever it did.
        request.retryAsRead()
        let left = deadline - min(deadline, bootNanoseconds())
        request.waitNanoseconds = min(left, term.ttl / 4, reportsWait ? Self.silentWait : Self.checkInterval)
        let response = try client.send(request)
        let document = JSONValue(response.body)
        if response.isSuccess, let revision = document?["revision"]?.number {
            held = LockKey(key: key, created: revision, heldUntil: 0, expiry: nil)
            keySeenAt = bootNanoseconds()
            return
        }
        switch response.problem?.code {
        case "lock_held":
            isReserved = document?["holder"] == nil
            otherHolder = (document?["holder"] ?? document?["waiter"]).flatMap(LockKey.holder)
        case "lease_not_found": throw LeaseEnded()
        default: throw LockError.refused(response, lock: name)
        }
    }

    /// Gives the key the TTL of --hold instead of the lease. Returns false if the key is gone.
    private mutating func beginHold(of created: UInt64) throws -> Bool {
        // A shorter TTL could end before a keepalive has attached the key to the lease again.
        let ttl = max(hold, term.ttl)
        var revision = created
        while true {
            let expiry = bootNanoseconds() + ttl
            // If the outcome stays unknown, the command does not run, and ``release()`` removes the TTL.
            held = LockKey(key: key, created: created, heldUntil: 0, expiry: expiry)
            let response = try client.send(LockKey.write(key, with: "ttl", LockKey.ttl(ttl), if: revision))
            if response.isSuccess {
                held = LockKey(
                    key: key, created: created, heldUntil: bootNanoseconds() + hold, expiry: expiry)
                return true
            }
            guard response.status == 412 else { throw LockError.refused(response, lock: name) }
            // The response to an earlier attempt may have been lost.
            let found = try client.send(.read(keyPath(key)))
            guard found.number("Rast-Created-Revision") == created, let current = found.keyRevision else {
                return false
            }
            revision = current
        }
    }

    /// A sentence if the lock has existed for longer than this client's --hold.
    mutating func describeOverrun() -> String? {
        var request = ClientRequest.read(keyPath(key))
        request.add("history")
        guard hold > 0, let response = try? client.send(request),
            let current = JSONValue(response.body)?.list("versions").first,
            let time = current["time"]?.string, let written = Timestamp(time),
            let now = try? client.leaderMilliseconds()
        else { return nil }
        // The key gets its lease once that outlasts the time of --hold.
        let hasLease = current["lease"] != nil
        let expected = hasLease ? min(hold, term.ttl) : hold
        guard Int(now) > (written.seconds + 1) * 1_000 + Int(expected / 1_000_000) else { return nil }
        guard hasLease else {
            return
                "the command is skipped, although the lock \(quoted(key)), acquired at \(time), is "
                + "older than --hold. TTLs are paused while the cluster is down. Delete the key to "
                + "release the lock."
        }
        return "the command is skipped, because \(otherHolder ?? "another client") has held the "
            + "lock \(quoted(key)) for longer than --hold. That job may be stuck."
    }

    /// Lets another machine run the job, which this one could not.
    mutating func dropHold() {
        held = held.map { LockKey(key: key, created: $0.created, heldUntil: 0, expiry: $0.expiry) }
    }

    mutating func refreshMembers() { members.runIfDue(&client, beside: term) }

    /// Creates a lease, and returns its id.
    private mutating func grant() throws -> String {
        let sent = bootNanoseconds()
        let id = try term.grant(by: &client, lock: name)
        lease = id
        leaseValidUntil = sent + term.ttl
        return id
    }

    /// Extends the lease and checks the key, if it is time for either.
    ///
    /// - Throws: ``LeaseEnded`` if the lease has ended, `LockError` if the lock's key is no longer this
    ///   client's, and `ClientError` if no node answers and the lease may end.
    mutating func keepAlive() throws {
        let now = bootNanoseconds()
        let interval = held == nil ? term.waitingInterval : term.holdingInterval
        let isCheckDue = held != nil && now >= keySeenAt + Self.checkInterval
        guard isCheckDue || now + term.ttl - interval > leaseValidUntil, let lease else { return }
        let request = ClientRequest.repeatable(.post, "/leases/\(lease)/keepalive".utf8)
        // Do not wait for a node beyond the time at which the command must be ended. After that, the lease
        // may still exist, so keep trying.
        let end = leaseValidUntil - min(leaseValidUntil, held == nil ? 0 : term.grace)
        let next = [end, leaseValidUntil].first { $0 > now } ?? now + term.ttl
        let timeout = min(client.timeoutNanoseconds, max(term.ttl / 4, 500_000_000), next - now)
        let usual = exchange(&client.timeoutNanoseconds, with: timeout)
        defer { client.timeoutNanoseconds = usual }
        let kept: ClientResponse
        do throws(ClientError) {
            kept = try client.send(request)
        } catch {
            if let answer = error.failures.first(where: {
                [.noLeader, .failed, .overloaded].contains($0.cause)
            }) {
                keepAliveError = LockError(
                    reason: "\(LockError.noAnswer) \(answer.endpoint) says: \(answer.reason)")
            }
            if case .mixedClusters = error {
                keepAliveError = LockError(reason: "the lock is lost: \(error)")
            }
            // Retry while there is time.
            if bootNanoseconds() < end { return }
            throw error
        }
        keepAliveError = kept.isDenied ? LockError(reason: "the lock is lost: \(kept.errorText)") : .noAnswer
        if kept.isSuccess {
            (leaseValidUntil, keySeenAt) = (now + term.ttl, now)
            try checkKey()
        } else if kept.status == 404 {
            self.lease = nil
            throw LeaseEnded()
        }
    }

    /// Checks the lock's key, and attaches it to the lease once that outlasts the time of --hold.
    private mutating func checkKey() throws {
        defer { leaseValidUntil = min(leaseValidUntil, self.held?.expiry ?? .max) }
        // If no node answers, the lease decides.
        guard let held, let found = try held.check(lease: lease, by: &client), let lease, held.expiry != nil,
            leaseValidUntil >= held.heldUntil
        else { return }
        guard held.rewrite(found, with: "lease", lease, by: &client) else { return }
        self.held = LockKey(key: key, created: held.created, heldUntil: held.heldUntil, expiry: nil)
    }

    /// Releases the lock or the place in the queue, if the cluster can be reached.
    mutating func release() {
        guard let lease else { return }
        self.lease = nil
        let request = ClientRequest.repeatable(.delete, "/leases/\(lease)".utf8)
        // A lease that has ended needs no release, but it may exist for a while after a change of leader.
        let isLost = bootNanoseconds() + term.grace >= leaseValidUntil
        if isLost { client.timeoutNanoseconds = min(client.timeoutNanoseconds, 1_000_000_000) }
        if held?.shorten(lease: lease, by: &client) == false { return }
        guard (try? client.send(request)) == nil, held != nil, !isLost else { return }
        printError("could not release the lock \(quoted(key)). It will expire with its lease.")
    }
}
