// State hashes at regular log indexes, which members compare.
internal import RaftCore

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

    /// Adds the state hash after the entry `index`, which must follow the last checkpoint.
    mutating func add(_ index: LogIndex, _ hash: UInt64) {
        let checkpoint = Checkpoint(index: index, hash: hash)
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
