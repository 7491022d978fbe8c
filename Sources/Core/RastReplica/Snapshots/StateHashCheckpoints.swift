// State hashes at regular log indexes, which members compare.
internal import RaftCore
internal import RastKeyValue
internal import RastWire

/// The state hashes after the last 64 entries whose index is a multiple of `interval` (rule 25).
struct StateHashCheckpoints: Sendable {
    private struct Checkpoint {
        let index: LogIndex
        let hash: UInt64
    }

    static let countMax = 64

    private let mask: UInt64
    private var checkpoints: [Checkpoint] = []
    /// The position of the oldest checkpoint, once the array is full.
    private var oldest = 0

    /// - Parameter interval: a power of two.
    init(every interval: UInt64) {
        precondition(interval > 0 && interval & (interval - 1) == 0)
        mask = interval - 1
    }

    func isCheckpoint(_ index: LogIndex) -> Bool { index.rawValue & mask == 0 }

    /// Adds the state after an entry of this format, which must follow the last checkpoint.
    mutating func add(_ store: borrowing Store, in format: FormatVersion) {
        var hash = store.hash
        if ReplayRules(format: format.rawValue).comparesExtents {
            // They change no key, but decide the results of later entries.
            let extents = [
                store.history.floor.rawValue, UInt64(store.history.count), UInt64(store.storedReplyCount),
            ]
            for number in extents { hash = (hash ^ number) &* 0x9E37_79B9_7F4A_7C15 }
            hash ^= UInt64(store.versions.bytes) &* 0xD6E8_FEB8_6659_FD93
            hash ^= store.slotsHash
            hash ^= UInt64(store.largeReplyBytes) &* 0xC2B2_AE3D_27D4_EB4F
        }
        let checkpoint = Checkpoint(index: LogIndex(store.appliedIndex), hash: hash)
        if checkpoints.count < Self.countMax {
            checkpoints.append(checkpoint)
        } else {
            checkpoints[oldest] = checkpoint
            oldest = (oldest + 1) % Self.countMax
        }
    }

    func hash(at index: LogIndex) -> UInt64? { checkpoints.first { $0.index == index }?.hash }

    var last: LogIndex? {
        checkpoints.isEmpty ? nil : checkpoints[(oldest + checkpoints.count - 1) % checkpoints.count].index
    }
}
