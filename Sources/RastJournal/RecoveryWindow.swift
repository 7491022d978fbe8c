// The entries that recovery keeps in memory: not yet delivered, or not yet recorded as durable.
internal import RaftCore
internal import RastWire

/// The end of the log during recovery, without gaps.
///
/// Usually the next batch header records a batch as committed and durable, so the window stays small.
struct RecoveryWindow {
    /// Consecutive entries of one batch.
    struct EntryGroup {
        let sequence: UInt64
        var block: EntryBlock
        var lines: [EntryLine]

        /// The group without its first entry.
        var rest: EntryGroup {
            guard block.count > 1 else { return EntryGroup(sequence: sequence, block: block, lines: []) }
            let start = block.starts[1]
            let rest = EntryBlock(
                first: block.first.next, bytes: Array(block.bytes[Int(start)...]),
                starts: block.starts[1...].map { $0 - start })
            return EntryGroup(
                sequence: sequence, block: rest, lines: lines[1...].map { $0.moved(by: -Int(start)) })
        }
    }
    private var groups: [EntryGroup] = []
    /// The position of the first group that is still needed.
    private var begin = 0

    mutating func append(_ group: EntryGroup) { groups.append(group) }

    /// Removes the entries from `index` on.
    mutating func truncate(from index: LogIndex) {
        while groups.count > begin, groups[groups.count - 1].block.last >= index {
            let last = groups.count - 1
            guard groups[last].block.first < index else {
                groups.removeLast()
                continue
            }
            let count = Int(index - groups[last].block.first)
            groups[last].block.bytes.removeSubrange(Int(groups[last].block.starts[count])...)
            groups[last].block.starts.removeSubrange(count...)
            groups[last].lines.removeSubrange(count...)
        }
    }

    /// Releases groups that are both delivered, up to `delivered`, and durable, up to the batch `sequence`.
    mutating func release(delivered: LogIndex, durable sequence: UInt64) {
        while begin < groups.count, groups[begin].sequence <= sequence, groups[begin].block.last <= delivered
        {
            groups[begin].block = EntryBlock(first: .zero)
            groups[begin].lines = []
            begin += 1
        }
        if begin > 64, begin * 2 > groups.count {
            groups.removeFirst(begin)
            begin = 0
        }
    }

    /// Calls `body` for the entries from `first` to `last`, in order.
    func forEach(
        from first: LogIndex, through last: LogIndex,
        _ body: (Span<UInt8>, EntryLine) throws(RecoveryError) -> Void
    ) throws(RecoveryError) {
        var position = position(of: first)
        var index = first
        while index <= last, position < groups.count {
            let lines = groups[position].lines
            let bytes = groups[position].block.bytes
            let skipped = Int(index - groups[position].block.first)
            for line in lines[skipped...] {
                guard index <= last else { return }
                try body(bytes.span, line)
                index = index.next
            }
            position += 1
        }
    }

    /// The entries after `index`.
    func blocks(after index: LogIndex) -> [EntryBlock] {
        var blocks: [EntryBlock] = []
        for group in groups[begin...] where group.block.last > index {
            if group.block.first > index {
                blocks.append(group.block)
            } else {
                let skipped = Int(index - group.block.first) + 1
                let start = Int(group.block.starts[skipped])
                blocks.append(
                    EntryBlock(
                        first: index.next, bytes: Array(group.block.bytes[start...]),
                        starts: group.block.starts[skipped...].map { $0 - UInt32(start) }))
            }
        }
        return blocks
    }

    /// The entries of all batches after `sequence`.
    func blocks(afterSequence sequence: UInt64) -> [EntryBlock] {
        var blocks: [EntryBlock] = []
        for group in groups[begin...] where group.sequence > sequence { blocks.append(group.block) }
        return blocks
    }

    private func position(of index: LogIndex) -> Int {
        var lower = begin
        var upper = groups.count
        while lower < upper {
            let middle = (lower + upper) / 2
            if groups[middle].block.last < index { lower = middle + 1 } else { upper = middle }
        }
        return lower
    }
}
