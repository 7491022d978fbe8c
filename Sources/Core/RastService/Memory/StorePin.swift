// The claim of a response on an old state of the store.

public import RastKeyValue
internal import Synchronization

/// Accompanies a copy of the store, or records of it, for as long as a response needs them.
///
/// The service's ``PinLedger`` counts the memory that the copy keeps alive until the last reference to its
/// pin is gone. The frontend that has the response describes it here.
public final class StorePin: Sendable {
    private let size: Atomic<Int>
    private let past = Atomic(UInt64.max)
    private let waited = Atomic<UInt64>(0)
    private let blockedSince = Atomic(UInt64.max)
    private let revoked = Atomic(false)
    private let withPast = Atomic(false)

    init(bytesMax: Int) { size = Atomic(bytesMax) }

    /// The memory of everything that the response refers to.
    public var bytesMax: Int {
        get { size.load(ordering: .relaxed) }
        set { size.store(newValue, ordering: .relaxed) }
    }

    /// The response also has records that were replaced after this revision.
    public var pastRevision: Revision? {
        get {
            let number = past.load(ordering: .relaxed)
            return number == .max ? nil : Revision(number)
        }
        set { past.store(newValue?.rawValue ?? .max, ordering: .relaxed) }
    }

    /// Whether the copy includes the watch history and the versions, which the store drops as it is written.
    public var holdsPast: Bool {
        get { withPast.load(ordering: .relaxed) }
        set { withPast.store(newValue, ordering: .relaxed) }
    }

    /// Whether the response must end, because its memory is needed.
    public var isRevoked: Bool { revoked.load(ordering: .relaxed) }

    public func revoke() { revoked.store(true, ordering: .relaxed) }

    /// The kernel takes no more bytes of the response.
    public func noteBlocked(at now: UInt64) {
        _ = blockedSince.compareExchange(expected: .max, desired: now, ordering: .relaxed)
    }

    /// The kernel has everything that was written so far.
    public func noteSent(at now: UInt64) {
        let since = blockedSince.exchange(.max, ordering: .relaxed)
        waited.add(now - min(now, since), ordering: .relaxed)
    }

    /// The nanoseconds for which the response has waited for its client.
    func waitedTime(at now: UInt64) -> UInt64 {
        waited.load(ordering: .relaxed) + now - min(now, blockedSince.load(ordering: .relaxed))
    }
}
