// Writing snapshots to disk: order, size of writes, verification.
import RastJournal
import RastKeyValue
import RastSnapshot
import RastWire
import Testing

@Suite struct SnapshotWriterTests {
    private static let writeBytesMin = 128 << 10

    private func store() -> Store {
        var store = Store()
        for size in [1, Self.writeBytesMin - 1, Self.writeBytesMin, 300_000, 3 << 20, 7] {
            store.put("key-\(size)", String(repeating: "v", count: size))
        }
        return store
    }

    /// The file when it gets its name, and the number of bytes between two syncs.
    private func written(
        took nanoseconds: UInt64?, perByte: UInt64 = 0
    ) -> (bytes: [UInt8], syncedRanges: [Int]) {
        let store = store()
        var writer = SnapshotWriter(store.metadata(), of: store)
        var bytes: [UInt8] = []
        var syncedRanges: [Int] = []
        var unsynced = 0
        var isNamed = false
        while let action = next(of: &writer, bytes) {
            switch action {
            case .write(.snapshotDraft(writer.id), let offset, let slices, let isSynced):
                #expect(offset == UInt64(bytes.count) && !isNamed)
                for slice in slices {
                    bytes += slice.bytes[slice.range]
                    unsynced += slice.count
                }
                if isSynced {
                    syncedRanges.append(unsynced)
                    unsynced = 0
                }
            case .rename(.snapshotDraft(writer.id), .snapshot(writer.id)):
                #expect(unsynced == 0)
                isNamed = true
            case .remove(.snapshotDraft(writer.id)): #expect(bytes.isEmpty)
            case .syncFolder(.snapshot): #expect(isNamed)
            default: Issue.record("\(action)")
            }
            if let nanoseconds {
                writer.took(nanoseconds: nanoseconds + perByte * UInt64(syncedRanges.last ?? 0))
            }
        }
        #expect(isNamed)
        return (bytes, syncedRanges)
    }

    /// The next action. Verifies the draft first, if it is written.
    private func next(of writer: inout SnapshotWriter, _ bytes: [UInt8]) -> DiskAction? {
        if writer.isWritten {
            let disk = SingleFileStorage(file: .snapshotDraft(writer.id), bytes: bytes)
            #expect((try? writer.verify(disk))?.bytes == UInt64(bytes.count))
        }
        return writer.next()
    }

    @Test("a draft that differs from the written bytes does not get its name")
    func corruptedDraft() throws {
        let (bytes, _) = written(took: nil)
        let store = store()
        var writer = SnapshotWriter(store.metadata(), of: store)
        while writer.next() != nil {}
        for offset in [0, bytes.count / 2, bytes.count - 1] {
            var disk = SingleFileStorage(file: .snapshotDraft(writer.id), bytes: bytes)
            disk.bytes[offset] ^= 1
            #expect(throws: SnapshotError.self) { try writer.verify(disk) }
            #expect(writer.next() == nil && writer.isWritten)
        }
        #expect(try writer.verify(SingleFileStorage(file: .snapshotDraft(writer.id), bytes: bytes)).bytes > 0)
        #expect(writer.next() != nil)
    }

    @Test("a snapshot is synced every 128 KiB, and less often if syncs are slow")
    func syncs() throws {
        let store = store()
        var encoder = SnapshotEncoder(store.metadata(), of: store)
        var expected: [UInt8] = []
        while let chunk = encoder.next() { expected += chunk }
        for nanoseconds in [nil, 1_000] as [UInt64?] {
            let (bytes, syncedRanges) = written(took: nanoseconds)
            #expect(bytes == expected)
            #expect(syncedRanges.dropLast().allSatisfy { $0 == Self.writeBytesMin })
            #expect(try #require(syncedRanges.last) < Self.writeBytesMin)
        }
        let (bytes, syncedRanges) = written(took: 5_000_000, perByte: 50)
        #expect(bytes == expected)
        #expect(syncedRanges.starts(with: [1, 2, 4, 8, 8].map { $0 * Self.writeBytesMin }))
    }

    @Test("a disk whose syncs take equally long for any size gets more than 1 MiB per sync")
    func distantDisk() {
        let (_, syncedRanges) = written(took: 600_000_000, perByte: 10)
        #expect(syncedRanges.dropLast() == [1, 2, 4, 8].map { $0 * Self.writeBytesMin })
        #expect(syncedRanges.last ?? 0 > 1 << 20)
    }
}

/// A data directory with one file.
private struct SingleFileStorage: Storage {
    let file: File
    var bytes: [UInt8]

    func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { [] }

    func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] {
        [(file, UInt64(bytes.count))]
    }

    func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? {
        guard file == self.file else { return nil }
        let start = min(Int(offset), bytes.count)
        return Array(bytes[start..<min(start + count, bytes.count)])
    }
}
