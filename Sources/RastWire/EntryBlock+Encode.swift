// Encodes entries into a block: the caller appends the command between `begin` and `end`.
public import RaftCore
internal import RastJSON

extension EntryBlock {
    /// Begins the line of the next entry. The caller then appends the command to `bytes`, as one JSON object
    /// without a newline, and calls ``end()``.
    ///
    /// - Precondition: `index` follows the last entry of the block, and the block is smaller than 4 GiB.
    public mutating func begin(index: LogIndex, term: Term) {
        precondition(index.rawValue == first.rawValue + UInt64(count), "entries are encoded in order")
        starts.append(UInt32(bytes.count))
        _ = bytes.beginSealed()
        bytes.append(",\"index\":", index.rawValue)
        bytes.append(",\"term\":", term.rawValue)
        bytes.append(literal: ",\"command\":")
    }

    /// Completes the line of the current entry, and writes its checksum.
    public mutating func end() {
        guard let start = starts.last else { return }
        bytes.append(0x7D)
        bytes.seal(digits: Int(start) + 8)
        bytes.append(0x0A)
    }

    /// Appends an entry with this command.
    public mutating func append(index: LogIndex, term: Term, command: Span<UInt8>) {
        begin(index: index, term: term)
        bytes.append(bytes: command)
        end()
    }

    /// The range of the entries from `first` to `last` in ``bytes``.
    ///
    /// - Precondition: both are in the block, and `first ≤ last`.
    public func range(from first: LogIndex, through last: LogIndex) -> Range<Int> {
        let lower = Int(first - self.first)
        let upper = Int(last - self.first) + 1
        return Int(starts[lower])..<(upper < starts.count ? Int(starts[upper]) : bytes.count)
    }
}
