// Resident memory that applied entries enlarge while a relocation is late (rule 51).
internal import RaftCore

struct GrowingHeap {
    private(set) var bytes: Int
    /// When the relocation begins, by the node's clock, which also times its pauses.
    let relocatesAt: Instant
    private var measuredIndex: LogIndex?

    init(bytes: Int, relocatesAt: Instant) { (self.bytes, self.relocatesAt) = (bytes, relocatesAt) }

    /// Grows by one step if entries were applied since the last measurement.
    mutating func measure(applied: LogIndex, stepBytes: Int) {
        if let measuredIndex, measuredIndex != applied { bytes += stepBytes }
        measuredIndex = applied
    }

    /// A snapshot has replaced the store, which is not an entry that a pause could have delayed.
    mutating func noteNewStore() { measuredIndex = nil }
}
