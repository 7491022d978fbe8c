// A merge of versions that any thread may compute, once (rule 40).
internal import Synchronization

/// Lets another thread compute a merge before the store needs it.
///
/// The result does not depend on which thread computes it, or when. The store therefore needs no message from
/// that thread, and copies of the store can share this object.
final class PendingMerge: Sendable {
    private enum Phase {
        case due(VersionMerge)
        case complete(VersionMerge.Result)
    }

    private let phase: Mutex<Phase>
    private let garbage: Mutex<VersionMerge?>

    /// `garbage` is the input of the previous merge. Freeing it would stall the store for milliseconds.
    init(_ merge: VersionMerge, freeing garbage: VersionMerge?) {
        phase = Mutex(.due(merge))
        self.garbage = Mutex(garbage)
    }

    /// Frees the versions that the previous merge has dropped, and computes this one unless that is done.
    func run() {
        garbage.withLock { garbage in
            garbage?.releaseInput()
            garbage = nil
        }
        _ = result()
    }

    /// Returns the result, and waits for it if another thread is computing it.
    func result() -> VersionMerge.Result {
        phase.withLock { phase in
            switch phase {
            case .complete(let result): return result
            case .due(let merge):
                let result = merge.result()
                phase = .complete(result)
                return result
            }
        }
    }
}
