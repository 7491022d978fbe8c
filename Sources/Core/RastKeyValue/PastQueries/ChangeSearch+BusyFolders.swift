// Finds the folders whose changes would bury all others in a list of changes (rule 40).

/// A folder that more than ``changesMax`` of the selected revisions have changed, such as a job queue.
///
/// A user who looks for a configuration change in `shop/` cannot page through 100,000 changes of
/// `shop/queue/` and `shop/counters/`. The list can leave such folders out, and name them instead.
public struct BusyFolder: Sendable {
    public let prefix: [UInt8]
    /// If false, only the keys directly in the folder are busy.
    public let includesSubfolders: Bool
    /// The number of selected puts and removals.
    public let writeCount: Int

    public static let changesMax = 100

    func contains(_ key: Span<UInt8>) -> Bool {
        key.count >= prefix.count && compareBytes(key.extracting(first: prefix.count), prefix.span) == 0
            && (includesSubfolders || subfolderEnd(in: key, after: prefix.count) == nil)
    }

    func contains(_ gap: KeyGap) -> Bool {
        (includesSubfolders || !gap.spansFolders) && gap.first.withKey { contains($0) }
            && gap.last.withKey { contains($0) }
    }
}

extension [BusyFolder] {
    func hide(_ record: Record) -> Bool { contains { folder in record.withKey { folder.contains($0) } } }
}

/// The length of the key's next folder, which ends with `/` or `:`.
private func subfolderEnd(in key: Span<UInt8>, after start: Int) -> Int? {
    for place in start..<max(start, key.count) where isFolderSeparator(key[place]) {
        return place + 1
    }
    return nil
}

/// The selected writes to some keys.
private struct WriteTally {
    private(set) var writeCount = 0
    /// Limited in size: no revisions are added once the keys count as busy.
    private var seenRevisions: Set<Revision> = []

    var isBusy: Bool { seenRevisions.count > BusyFolder.changesMax }

    mutating func add(_ revision: Revision) {
        writeCount += 1
        if !isBusy { seenRevisions.insert(revision) }
    }

    mutating func add(_ other: WriteTally) {
        writeCount += other.writeCount
        if !isBusy { seenRevisions.formUnion(other.seenRevisions) }
    }
}

/// A folder's writes, divided into the busy folders and the rest.
private struct FolderDivision {
    var busy: [BusyFolder] = []
    var rest = WriteTally()
}

extension ChangeSearch {
    /// These limits bound the memory and the time of a search, and the length of its result.
    private static let talliedSubfoldersMax = 10_000
    private static let dividedFoldersMax = 16
    private static let busyFoldersMax = 50

    /// The busy folders below `prefix`, the busiest first. It is empty if no other change would remain.
    public func busyFolders(below prefix: [UInt8]) -> [BusyFolder] {
        var divisionsLeft = Self.dividedFoldersMax
        func divide(_ folder: [UInt8]) -> FolderDivision {
            divisionsLeft -= 1
            var division = FolderDivision()
            for (name, tally) in tallies(below: folder) {
                if !tally.isBusy {
                    division.rest.add(tally)
                } else if name != folder, divisionsLeft > 0, case let inner = divide(name),
                    inner.rest.writeCount > 0, !inner.rest.isBusy
                {
                    division.busy += inner.busy
                    division.rest.add(inner.rest)
                } else {
                    division.busy.append(
                        BusyFolder(
                            prefix: name, includesSubfolders: name != folder, writeCount: tally.writeCount))
                }
            }
            return division
        }
        let division = divide(prefix)
        guard division.rest.writeCount > 0 else { return [] }
        return Array(division.busy.sorted { $0.writeCount > $1.writeCount }.prefix(Self.busyFoldersMax))
    }

    /// Counts the writes to each subfolder, in byte order. The keys directly in `folder` come first, under
    /// the name of `folder`. The result is empty if there are too many subfolders.
    private func tallies(below folder: [UInt8]) -> [(name: [UInt8], tally: WriteTally)] {
        var tallies: [[UInt8]: WriteTally] = [:]
        var (names, name) = ([[UInt8]](), [UInt8]())
        forEachWrite(in: range.clipped(to: KeyRange(prefix: folder))) { record in
            name.removeAll(keepingCapacity: true)
            record.withKey { key in
                let end = subfolderEnd(in: key, after: folder.count) ?? folder.count
                for place in 0..<end { name.append(key[place]) }
            }
            tallies[name, default: WriteTally()].add(record.revision)
            if tallies.count > names.count { names.append(name) }
            return tallies.count > Self.talliedSubfoldersMax ? .largest : .empty
        }
        guard tallies.count <= Self.talliedSubfoldersMax else { return [] }
        return names.sorted { $0.lexicographicallyPrecedes($1) }.map { ($0, tallies[$0] ?? WriteTally()) }
    }
}

extension KeyRange {
    /// The keys that are also in `bounds`.
    func clipped(to bounds: KeyRange) -> KeyRange {
        KeyRange(
            start: start.lexicographicallyPrecedes(bounds.start) ? bounds.start : start,
            end: [end, bounds.end].compactMap { $0 }.min { $0.lexicographicallyPrecedes($1) })
    }
}
