// Reads and verifies a backup file, and describes it.
internal import ArgumentParser
internal import Glibc
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
package import RastSnapshot
package import RastWire

/// A backup that is verified up to its last byte.
package struct BackupFile {
    package let content: SnapshotDecoder.Decoded
    package let label: BackupLabel
    /// The compressed size.
    package let bytes: UInt64

    /// Verifies the end of a backup.
    init(_ decoder: consuming BackupDecoder) throws(BackupError) {
        (label, bytes) = (decoder.label, decoder.bytes)
        content = try decoder.finish()
    }

    /// Reads a file, or standard input for `-`. `consequence` ends the message about an invalid one.
    /// `check` gets the header before the keys take memory.
    package static func read(
        _ path: String, keepsRecords: Bool, consequence: String = "",
        check: (SnapshotHead) throws -> Void = { _ in }
    ) throws -> BackupFile {
        let raw = path == "-" ? 0 : open(path, O_RDONLY | O_CLOEXEC)
        guard raw >= 0 else { throw failed("\(path): \(String(cString: strerror(errno))).") }
        defer { if raw > 0 { close(raw) } }
        var status = stat()
        let isSized = fstat(raw, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && status.st_size > 0
        var bar = ProgressBar("reading")
        defer { bar.clear() }
        var decoder = BackupDecoder(keepsRecords: keepsRecords, digest: SHA256Digest())
        var chunk = [UInt8](repeating: 0, count: 1 << 20)
        do {
            while true {
                // A full chunk can inflate to a gigabyte.
                let lacksHead = decoder.head == nil
                let count = Glibc.read(raw, &chunk, lacksHead ? 512 : chunk.count)
                if count == 0 { return try BackupFile(decoder) }
                if count < 0 {
                    if errno == EINTR { continue }
                    break
                }
                try decoder.feed(chunk.span.extracting(0..<count))
                if lacksHead, let head = decoder.head { try check(head) }
                bar.show(isSized ? Double(decoder.bytes) / Double(status.st_size) : nil, bytes: decoder.bytes)
            }
        } catch let error as BackupError {
            bar.clear()
            if error.isUncompressed {
                throw failed("\(path) is \(error). \(BackupError.gzipAdvice)\(consequence)")
            }
            throw failed("\(path) is not a complete backup: it is \(error).\(consequence)")
        }
        let advice = errno == EISDIR ? " Specify one of its files." : ""
        throw failed("\(path): \(String(cString: strerror(errno))).\(advice)")
    }

    /// The cluster in the header of a backup; nil for any other file.
    static func cluster(of path: String, followsLink: Bool) -> ClusterID? {
        let raw = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | (followsLink ? 0 : O_NOFOLLOW))
        guard raw >= 0 else { return nil }
        defer { close(raw) }
        var decoder = BackupDecoder(keepsRecords: false)
        var chunk = [UInt8](repeating: 0, count: 1 << 10)
        while decoder.head == nil {
            let count = Glibc.read(raw, &chunk, chunk.count)
            guard count > 0, (try? decoder.feed(chunk.span.extracting(0..<count))) != nil else { break }
        }
        return decoder.head?.cluster
    }

    /// Such as `of cluster 1f…, taken 2027-01-04T09:30:00Z`.
    package var origin: String {
        "of cluster \(content.head.cluster), taken \(label.time?.description ?? "at an unknown time")"
    }

    /// Prints what the file at `path` contains, and which older files were removed.
    package func report(as path: String, removed: [String]? = nil, in output: OutputFormat) throws {
        let head = content.head
        let summary = JSONWriter.line {
            $0.field("keys", head.keys)
            $0.field("revision", head.revision)
            $0.field("bytes", bytes)
            $0.field("cluster", head.cluster.description)
            $0.field("time", label.time?.description)
            $0.field("file", path)
            if let removed { $0.array("removed", removed) { $0.field(nil, $1) } }
        }
        let text =
            "\(path): \(keyCount(head.keys)) at revision \(head.revision), \(readable(bytes: bytes)), "
            + origin
        try output.write(text: text + (removed ?? []).map { "\nRemoved \($0)" }.joined(), json: summary)
    }
}
