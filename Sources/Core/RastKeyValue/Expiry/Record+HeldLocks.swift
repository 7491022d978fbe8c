// Keeps the key of a held lock or election on its lease (rule 52).
internal import RastJSON

extension Record {
    /// Whether its key is that of a lock or an election.
    var hasLockName: Bool {
        withKey { matches("lock/", in: $0, at: 0) || matches("election/", in: $0, at: 0) }
    }

    /// Whether this expiry would take a held lock off its lease, or would let a lock or a waiter's place
    /// block the lock permanently.
    func isLockLosingLease(to next: KeyExpiry) -> Bool {
        guard expiry != .none, next != expiry else { return false }
        return next == .none ? hasLockName || leaseOfPlace != nil : lease != 0 && hasLockName
    }

    /// Whether a put is that of `rast lock --hold`, which lets a lock outlive its holder on purpose. It names
    /// the key's revision, repeats the value, has a TTL, and has the content type of that command.
    func isHold(
        value: Span<UInt8>, contentType: Span<UInt8>, matched: Revision?, expiry next: KeyExpiry
    ) -> Bool {
        next.end != nil && matched == revision
            && matches("text/plain; host=", in: contentType, at: 0)
            && withValue { compareBytes($0, value) == 0 }
    }
}
