// A data directory in memory, without faults. For crashes, see CrashTests.
import RastJournal
import RastWire

struct FuzzDisk: Storage {
    var files: [File: [UInt8]] = [:]

    func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { names(in: .log) }

    func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { names(in: .snapshot) }

    private func names(in folder: Folder) -> [(file: File, bytes: UInt64)] {
        files.compactMap { file, bytes in file.folder == folder ? (file, UInt64(bytes.count)) : nil }
    }

    func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? {
        guard let bytes = files[file] else { return nil }
        let start = min(Int(offset), bytes.count)
        return Array(bytes[start..<min(start + count, bytes.count)])
    }

    /// Writes bytes into a file, and extends it if needed.
    mutating func put(_ bytes: [UInt8], _ file: File, at offset: Int) {
        let end = offset + bytes.count
        let held = files[file]?.count ?? 0
        if held < end { files[file, default: []] += [UInt8](repeating: 0, count: end - held) }
        files[file, default: []].replaceSubrange(offset..<end, with: bytes)
    }

    mutating func carryOut(_ operation: DiskOperation) {
        switch operation.action {
        case .write(let file, let offset, let slices, _):
            put(slices.flatMap { $0.bytes[$0.range] }, file, at: Int(offset))
        case .prepare(let file, let offset, let count, _):
            if offset == 0, let bytes = files[file] { files[file] = Array(bytes.prefix(Int(count))) }
            put([UInt8](repeating: 0, count: Int(count)), file, at: Int(offset))
        case .rename(let from, let to): files[to] = files.removeValue(forKey: from)
        case .remove(let file): files[file] = nil
        case .keep(let file): if !file.isUsableIfCorrupted { files[file] = nil }
        case .syncFolder: return
        }
    }
}
