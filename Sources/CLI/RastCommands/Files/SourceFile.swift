// Reads the file of an import in chunks, and keeps only the selected keys of a backup or a dump.
internal import Glibc
internal import RastClientCore
internal import RastImportExport
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSnapshot

final class SourceFile {
    private let name: String
    private let descriptor: Int32
    /// Not yet consumed. It is empty only at the end of the file.
    private var chunk: [UInt8] = []

    private static let chunkBytes = 256 << 10

    /// `-` is standard input.
    init(_ path: String, named name: String) throws(StartFailure) {
        self.name = name
        descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        try readChunk()
    }

    deinit { if descriptor > STDIN_FILENO { close(descriptor) } }

    var isCompressed: Bool { chunk.starts(with: [0x1F, 0x8B]) }

    var isEtcdSnapshot: Bool {
        var decoder = BackupDecoder(keepsRecords: false)
        let start = Array(chunk.prefix(512))
        do throws(BackupError) {
            try decoder.feed(start.span)
            return false
        } catch {
            return error.problem == .etcdSnapshot
        }
    }

    private func readChunk() throws(StartFailure) {
        func failure() -> StartFailure {
            let reason = String(cString: strerror(errno))
            return StartFailure("Cannot read \(unreadableName(name)): \(reason).")
        }
        if descriptor < 0 { throw failure() }
        chunk = [UInt8](repeating: 0, count: Self.chunkBytes)
        var count = 0
        while count < Self.chunkBytes {
            let read = chunk.withUnsafeMutableBytes {
                Glibc.read(descriptor, $0.baseAddress?.advanced(by: count), Self.chunkBytes - count)
            }
            if read == 0 { break }
            if read < 0, errno != EINTR { throw failure() }
            count += max(read, 0)
        }
        chunk.removeLast(Self.chunkBytes - count)
    }

    /// After a short chunk, a terminal would wait for a second end of its input.
    private func advance() throws(StartFailure) {
        if chunk.count < Self.chunkBytes { chunk = [] } else { try readChunk() }
    }

    /// The entries of a dump that are outside the prefix may be missing.
    func text(selecting prefix: [UInt8]) throws -> SourceText {
        var selection = EntrySelection(prefix: prefix)
        // No text in UTF-8 or UTF-16 has these bytes, so the first chunk is enough for the error.
        let isBinary = chunk.prefix(4_096).contains([0, 0, 0, 0])
        let hasShortLines = [".env", ".properties"].contains(where: name.hasSuffix)
        var lineBytes = 0
        while !chunk.isEmpty {
            lineBytes =
                chunk.contains(UInt8(ascii: "\n")) || chunk.contains(UInt8(ascii: "\r"))
                ? 0 : lineBytes + chunk.count
            // Twice the limit, because the file may be UTF-16.
            if hasShortLines, lineBytes > 2 * (64 << 20) {
                throw EntryError("\(name) has a line longer than 64 MiB.")
            }
            selection.append(chunk)
            if isBinary { break }
            try advance()
        }
        return try selection.source(named: name)
    }

    func backupEntries(below prefix: [UInt8]) throws -> [FileEntry] {
        let store: Store
        do {
            var decoder = BackupDecoder(selecting: prefix)
            while !chunk.isEmpty {
                let bytes = chunk
                try decoder.feed(bytes.span)
                try advance()
            }
            store = try decoder.finish().store
        } catch let error as BackupError {
            throw EntryError("\(name) is not a complete backup: it is \(error).")
        }
        var entries: [FileEntry] = []
        store.forEach(in: KeyRange(prefix: prefix)) { record in
            var entry = FileEntry(key: record.key, value: record.value)
            var type: [UInt8] = []
            record.withContentType { type.append(bytes: $0) }
            entry.contentType =
                type.isEmpty ? MediaType.unspecified.description : String(decoding: type, as: UTF8.self)
            entry.ttl = record.expiry.end?.seconds(from: store.clusterTime)
            entry.lease = record.lease == 0 ? nil : "\(record.lease)"
            entry.statesExpiry = true
            entries.append(entry)
            return true
        }
        return entries
    }
}
