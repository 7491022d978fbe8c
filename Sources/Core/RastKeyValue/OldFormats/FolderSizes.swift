// Finds the folder whose older versions take the most memory, in format 5 (rule 40).

/// The exact memory of the older lists of versions, by folder.
///
/// It divides only large folders into their subfolders, on demand. No result depends on which ones are
/// divided, so this is not a part of the replicated state.
struct FolderSizes: Sendable {
    /// Keys that lose their versions in the order of their age. It is valid until the next ``divide(by:)``.
    struct Group {
        fileprivate let folder: Int
        /// It has only the keys that are in no subfolder.
        fileprivate let isFlat: Bool
    }

    private struct DividedFolder: Sendable {
        let prefix: [UInt8]
        let depth: Int
        var bytes = 0
        /// The part of the keys that are in no subfolder.
        var flatBytes = 0
        /// No list of the group is at this slot or before it, in the order of the older lists.
        var cursors: (whole: Int?, flat: Int?) = (nil, nil)

        func contains(_ key: Span<UInt8>) -> Bool {
            key.count >= prefix.count && compareBytes(key.extracting(first: prefix.count), prefix.span) == 0
        }

        /// The length of the prefix of the subfolder that has a key of this folder.
        func subfolderCount(of key: Span<UInt8>) -> Int? {
            guard depth < FolderSizes.depthMax else { return nil }
            return (prefix.count..<key.count).first { key[$0] == UInt8(ascii: "/") }.map { $0 + 1 }
        }
    }

    /// In byte order, so each follows its parent. The first one has all keys.
    private var divided = [DividedFolder(prefix: [], depth: 0)]
    /// A record for each other subfolder of those. Its version is the memory.
    private var undivided = Tree()
    /// No undivided folder has more memory.
    private var undividedBytesMax = 0

    /// Deeper folders are not told apart, because each level takes a pass over its keys.
    static let depthMax = 16

    var bytes: Int { divided[0].bytes }
    /// A folder with more memory is large.
    private var smallBytesMax: Int { bytes / 16 }

    /// Adds a list's memory, or subtracts it.
    mutating func add(_ bytes: Int, of key: Span<UInt8>) {
        var innermost = 0
        for index in divided.indices where divided[index].contains(key) {
            divided[index].bytes += bytes
            innermost = index
        }
        add(bytes, of: key, within: innermost)
    }

    private mutating func add(_ bytes: Int, of key: Span<UInt8>, within folder: Int) {
        guard let count = divided[folder].subfolderCount(of: key) else {
            divided[folder].flatBytes += bytes
            return
        }
        add(bytes, toUndivided: key.extracting(first: count))
    }

    private mutating func add(_ bytes: Int, toUndivided prefix: Span<UInt8>) {
        let sum = Int(undivided.record(prefix)?.version ?? 0) + bytes
        undividedBytesMax = max(undividedBytesMax, sum)
        guard sum > 0 else {
            undivided.remove(prefix)
            return
        }
        undivided.put(
            Record(
                key: prefix, value: Span(), contentType: Span(), revision: .empty, createdRevision: .empty,
                version: UInt64(sum)))
    }

    // Dividing ----------------------------------------------------------------------------------------------

    var isDivisionDue: Bool { undividedBytesMax > smallBytesMax }

    /// Divides all large folders, and joins those that have become small.
    ///
    /// - Parameter forEachList: visits the lists of a range.
    /// - Returns: the number of visits.
    mutating func divide(by forEachList: (KeyRange, (EvictableList) -> Void) -> Void) -> Int {
        for index in divided.indices.dropFirst().reversed() where divided[index].bytes <= smallBytesMax / 4 {
            let folder = divided.remove(at: index)
            for part in undivided.all(in: KeyRange(prefix: folder.prefix)) {
                part.withKey { _ = undivided.remove($0) }
            }
            add(folder.bytes, toUndivided: folder.prefix.span)
        }
        var visits = 0
        while isDivisionDue {
            let (all, limit) = (undivided.all(in: .all), smallBytesMax / 2)
            undividedBytesMax = all.lazy.map { Int($0.version) }.filter { $0 <= limit }.max() ?? 0
            visits += all.count
            for folder in all where Int(folder.version) > limit {
                let prefix = folder.key
                let index =
                    divided.firstIndex { prefix.lexicographicallyPrecedes($0.prefix) } ?? divided.count
                let depth = prefix.count { $0 == UInt8(ascii: "/") }
                divided.insert(
                    DividedFolder(prefix: prefix, depth: depth, bytes: Int(folder.version)), at: index)
                undivided.remove(prefix.span)
                forEachList(KeyRange(prefix: prefix)) { list in
                    visits += 1
                    guard list.isOlder else { return }
                    list.entries[0].withKey { add(list.storedBytes, of: $0, within: index) }
                }
            }
        }
        return visits
    }

    // Groups ------------------------------------------------------------------------------------------------

    /// Descends from all keys into the largest subfolder, while that is large. The keys beside the subfolders
    /// count as a further one.
    ///
    /// - Precondition: no division is due.
    var largestGroup: Group {
        var index = 0
        while true {
            let folder = divided[index]
            var (largest, most) = (index, max(folder.flatBytes, smallBytesMax))
            for other in index + 1..<divided.count
            where divided[other].depth == folder.depth + 1 && divided[other].bytes > most
                && divided[other].prefix.starts(with: folder.prefix)
            {
                (largest, most) = (other, divided[other].bytes)
            }
            if largest == index { return Group(folder: index, isFlat: folder.flatBytes > smallBytesMax) }
            index = largest
        }
    }

    func contains(_ key: Span<UInt8>, in group: Group) -> Bool {
        let folder = divided[group.folder]
        return folder.contains(key) && !(group.isFlat && folder.subfolderCount(of: key) != nil)
    }

    /// A group of many small subfolders spares those with an eighth of their mean size, or less. Nil for a
    /// group without subfolders.
    func sparedBytesMax(in group: Group) -> Int? {
        if group.isFlat { return nil }
        let folder = divided[group.folder]
        var count = undivided.count(in: KeyRange(prefix: folder.prefix)) + (folder.flatBytes > 0 ? 1 : 0)
        for other in divided where other.depth == folder.depth + 1 && other.prefix.starts(with: folder.prefix)
        {
            count += (other.bytes > 0 ? 1 : 0) - undivided.count(in: KeyRange(prefix: other.prefix))
        }
        return folder.bytes / count / 8
    }

    /// The memory of the group's subfolder that has a key. The keys beside the subfolders count as one.
    func subfolderBytes(of key: Span<UInt8>, in group: Group) -> Int {
        let folder = divided[group.folder]
        guard let count = folder.subfolderCount(of: key) else { return folder.flatBytes }
        if let record = undivided.record(key.extracting(first: count)) { return Int(record.version) }
        for other in divided where other.prefix.count == count && other.contains(key) { return other.bytes }
        return 0
    }

    /// The last slot that the search for a group's oldest list has passed.
    subscript(cursorOf group: Group) -> Int? {
        get { group.isFlat ? divided[group.folder].cursors.flat : divided[group.folder].cursors.whole }
        set {
            if group.isFlat {
                divided[group.folder].cursors.flat = newValue
            } else {
                divided[group.folder].cursors.whole = newValue
            }
        }
    }

    /// A slot leaves the order of the older lists.
    mutating func moveCursors(from slot: Int, to previous: Int?) {
        for index in divided.indices {
            if divided[index].cursors.whole == slot { divided[index].cursors.whole = previous }
            if divided[index].cursors.flat == slot { divided[index].cursors.flat = previous }
        }
    }
}
