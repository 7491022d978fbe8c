// Decides the requests that keep a key registered, for `rast register` and for `RastClient`.

/// Keeps a key with a lease of its own, through any outage. It does no input or output.
///
/// The client works in *rounds*. It performs ``firstStep``, and passes each outcome to ``next(after:)`` until
/// that returns nil. A failed request ends the round, and the next round continues from what is known. With a
/// TTL of 9 s, a round begins 3 s after the one before.
///
/// The first round stores the key, and replaces the value of an earlier process. Later rounds renew the
/// lease, whose response lists its keys. If the key is missing there, it has expired, was deleted, or another
/// client has written it. The plan then stores it again with a new lease, but only if it is absent. So two
/// processes with the same key do not overwrite each other for ever.
///
/// While the service is not ready, the key must not exist. Rounds then only revoke the lease. They never
/// renew it, so the key expires even if no revocation arrives.
package struct RegistrationPlan<Lease: Sendable>: Sendable {
    package enum Step {
        case grantLease
        /// Unless it `replaces`, the write has the condition that the key is absent.
        case store(Lease, replaces: Bool)
        case renew(Lease)
        case read
        case revoke(Lease)
    }

    /// The successful result of the step in the same position.
    package enum Outcome {
        case granted(Lease)
        case stored
        /// A lease that has ended has no key.
        case renewed(hasKey: Bool)
        case read(isPresent: Bool)
        case revoked
    }

    private let quotedKey: String
    private let report: @Sendable (_ text: String, _ isProblem: Bool) -> Void
    private var lease: Lease?
    private var wasStored = false
    private var isReady: Bool
    /// Whether the key was withdrawn since it was last stored, so that its absence is no surprise.
    private var wasWithdrawn = false
    private var outage = OutageLatch()

    /// `report` gets one sentence for each kind of problem, and one when the key is registered again.
    package init(
        key: [UInt8], isReady: Bool = true,
        report: @escaping @Sendable (_ text: String, _ isProblem: Bool) -> Void
    ) {
        quotedKey = quoted(key)
        self.isReady = isReady
        self.report = report
    }

    /// Nil if the round has nothing to do.
    package var firstStep: Step? {
        guard isReady else { return lease.map(Step.revoke) }
        guard wasStored else { return .grantLease }
        return lease.map(Step.renew) ?? .read
    }

    /// The next round stores the key.
    package mutating func noteReady() { isReady = true }

    /// The next round deletes the key. `reason` completes "because …".
    package mutating func withdraw(because reason: String) {
        (isReady, wasWithdrawn) = (false, true)
        report("the key \(quotedKey) is being removed, because \(reason).", true)
    }

    package mutating func next(after outcome: Outcome) -> Step? {
        switch outcome {
        case .granted(let granted):
            lease = granted
            return .store(granted, replaces: !wasStored)
        case .stored, .renewed(hasKey: true):
            wasStored = true
            if outage.end() || wasWithdrawn { report("the key \(quotedKey) is registered again.", false) }
            wasWithdrawn = false
            return nil
        case .renewed(hasKey: false):
            // A lease without the key is not reused: in a new cluster, its id may be another client's.
            lease = nil
            return .read
        case .read(isPresent: true):
            note("another client has written \(quotedKey): its value is kept.")
            return nil
        case .read(isPresent: false):
            if !wasWithdrawn { note("the key \(quotedKey) has expired or was deleted.") }
            return .grantLease
        case .revoked:
            lease = nil
            return nil
        }
    }

    package mutating func noteFailure(_ error: some Error) {
        let verb = !isReady ? "deleted" : wasStored ? "renewed" : "stored"
        note(
            "the key \(quotedKey) cannot be \(verb), and rast keeps trying: \(error)", kind: OutageKind(error)
        )
    }

    /// The lease to revoke at the end. That deletes the key, unless another client has written it since.
    package mutating func takeLease() -> Lease? { lease.take() }

    package func noteUndeletedKey() {
        report("the key \(quotedKey) cannot be deleted: it expires with its lease.", true)
    }

    private mutating func note(_ problem: String, kind: OutageKind = .unavailable) {
        if outage.begin(kind) { report(problem, true) }
    }
}
