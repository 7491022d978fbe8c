// A client that reads a backup slowly, and the temporary file from which it may be served.
internal import RastKeyValue
internal import RastService
internal import RastSnapshot

final class SlowBackup: SpoolFile {
    let stream: BackupStream
    /// The state that the backup must contain.
    private let expected: (revision: Revision, count: Int)
    /// The size at which the disk refuses the file.
    private let fileBytesMax: Int
    private var file: [UInt8] = []
    private var received: [UInt8] = []
    /// Whether the disk has refused a write. The backup may then be cut off.
    private(set) var wasRefused = false

    init(_ stream: BackupStream, of store: Store, fileBytesMax: Int) {
        (self.stream, expected, self.fileBytesMax) = (stream, (store.revision, store.count), fileBytesMax)
    }

    func write(_ bytes: [UInt8], at offset: UInt64) -> Bool {
        if file.count + bytes.count > fileBytesMax { wasRefused = true }
        guard !wasRefused else { return false }
        file.replaceSubrange(Int(offset)..., with: bytes)
        return true
    }

    func read(_ count: Int, at offset: UInt64) -> [UInt8]? { Array(file[Int(offset)...].prefix(count)) }

    /// Reads one chunk. Returns whether the backup continues.
    func readNext() throws(Violation) -> Bool {
        if let chunk = stream.next() {
            received += chunk
            return true
        }
        stream.cancel()
        if stream.pin.isRevoked {
            guard wasRefused else { throw Violation("backup: a client that keeps reading is cut off") }
            return false
        }
        var decoder = BackupDecoder()
        let bytes = received
        try? decoder.feed(bytes.span)
        guard let store = try? decoder.finish().store, (store.revision, store.count) == expected else {
            throw Violation("backup: the file of revision \(expected.revision) is incomplete or wrong")
        }
        return false
    }
}
