// The folders of formats 4 to 9, which end only with a slash.

/// The prefix of the innermost folder that has this key; empty outside of folders.
func slashFolder(of key: some BidirectionalCollection<UInt8>) -> [UInt8] {
    key.lastIndex(of: UInt8(ascii: "/")).map { Array(key[...$0]) } ?? []
}

/// The same, but at most `depthMax` levels deep.
func folder(of key: [UInt8], depthMax: Int) -> [UInt8] {
    var (depth, count) = (0, 0)
    for index in key.indices where key[index] == UInt8(ascii: "/") && depth < depthMax {
        (depth, count) = (depth + 1, index + 1)
    }
    return Array(key[..<count])
}
