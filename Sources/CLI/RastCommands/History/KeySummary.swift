// Names many keys in one line.
internal import RastClientCore

enum KeySummary {
    private static let namesMax = 20
    /// A folder with more keys is only counted.
    private static let namedKeysMax = 5

    /// Names sorted keys. Folders with many of them are only counted, and come last, so that thousands of
    /// counters do not hide a single key.
    static func text(of keys: [[UInt8]]) -> String {
        let groups = groups(of: keys[...], sharing: 0)
        let ordered = groups.filter { $0.count == 1 } + groups.filter { $0.count > 1 }
        return list(
            ordered.map { $0.count == 1 ? quoted($0.name) : "\($0.count) keys in \(quoted($0.name))" })
    }

    /// Divides keys with a common prefix among its subfolders, unless that gives too many groups.
    private static func groups(
        of keys: ArraySlice<[UInt8]>, sharing length: Int
    ) -> [(name: [UInt8], count: Int)] {
        guard keys.count > namedKeysMax, let first = keys.first else { return keys.map { ($0, 1) } }
        var (own, inner) = ([[UInt8]](), [(name: [UInt8], count: Int)]())
        var (rest, subfolderCount) = (keys, 0)
        while let key = rest.first {
            guard let end = key[length...].firstIndex(where: "/:".utf8.contains) else {
                own.append(rest.removeFirst())
                continue
            }
            let members = rest.prefix { $0.starts(with: key[...end]) }
            inner += groups(of: members, sharing: end + 1)
            rest = rest.dropFirst(members.count)
            subfolderCount += 1
        }
        let folder = Array(first[..<length])
        if subfolderCount > namesMax, length > 0 { return [(folder, keys.count)] }
        return (own.count > namedKeysMax ? [(folder, own.count)] : own.map { ($0, 1) }) + inner
    }

    static func list(_ names: [String]) -> String {
        let rest = names.count > namesMax ? " and \(names.count - namesMax) more" : ""
        return names.prefix(namesMax).joined(separator: ", ") + rest
    }
}
