// Drops the unselected entries of JSON lines while a file is read, so that they take no memory (files.md).
internal import RastBlockingClient

/// A text in which each line that is a valid entry outside a prefix is empty. So errors keep their lines.
package struct LineSelection {
    private let prefix: [UInt8]
    package private(set) var text: [UInt8] = []
    private var lineStart = 0
    /// The first two entries stay, because they show the format. Nil once a line shows another one.
    private var entryCount: Int? = 0

    package init(prefix: [UInt8]) {
        self.prefix = prefix
        if prefix.isEmpty { entryCount = nil }
    }

    package mutating func append(_ chunk: ArraySlice<UInt8>) {
        var rest = chunk
        while let count = entryCount, let end = rest.firstIndex(of: 0x0A) {
            text += rest[..<end]
            rest = rest[(end + 1)...]
            let hasMark = lineStart == 0 && text.starts(with: [0xEF, 0xBB, 0xBF])
            let line = Array(text[(hasMark ? 3 : lineStart)...])
            if let entry = JSONValue(line).flatMap({ try? FileEntry(listed: $0) }) {
                if count >= 2, !entry.key.starts(with: prefix) { text.removeLast(line.count) }
                entryCount = count + 1
            } else if line.contains(where: { $0 > 0x20 }), count == 0 {
                entryCount = nil
            }
            text.append(0x0A)
            lineStart = text.count
        }
        text += rest
    }
}
