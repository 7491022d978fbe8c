// Backups: round trips, compatibility with other gzip programs, corruption (http-api.md §8).
import CRastZlib
import RaftCore
import RastKeyValue
import RastSnapshot
import RastWire
import TestSupport
import Testing

/// The backup of a store.
private func backup(_ store: Store) -> [UInt8] {
    var encoder = BackupEncoder(store.metadata(jointMembership), of: store)
    var file: [UInt8] = []
    while let chunk = encoder.next() { file += chunk }
    return file
}

private func restored(
    _ file: [UInt8], chunkBytes: Int = 1 << 20
) throws(BackupError) -> SnapshotDecoder.Decoded {
    var decoder = BackupDecoder()
    var offset = 0
    while offset < file.count {
        let end = min(offset + chunkBytes, file.count)
        try decoder.feed(file.span.extracting(offset..<end))
        offset = end
    }
    return try decoder.finish()
}

private func backupRefusal(_ file: [UInt8], chunkBytes: Int = 1 << 20) -> BackupError? {
    do throws(BackupError) {
        _ = try restored(file, chunkBytes: chunkBytes)
        return nil
    } catch {
        return error
    }
}

/// Inflates all members of a gzip file with zlib.
private func inflated(_ file: [UInt8]) -> [UInt8] {
    var file = file
    var out = [UInt8](repeating: 0, count: 64 << 20)
    var stream = z_stream()
    inflateInit2_(&stream, 31, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
    defer { inflateEnd(&stream) }
    let capacity = out.count
    var total = 0
    file.withUnsafeMutableBufferPointer { source in
        out.withUnsafeMutableBufferPointer { target in
            stream.next_in = source.baseAddress
            stream.avail_in = UInt32(source.count)
            stream.next_out = target.baseAddress
            stream.avail_out = UInt32(capacity)
            while inflate(&stream, Z_NO_FLUSH) == Z_STREAM_END, stream.avail_in > 0 { inflateReset(&stream) }
            total = capacity - Int(stream.avail_out)
        }
    }
    return Array(out[..<total])
}

/// Compresses these bytes into one gzip member, as other programs do.
private func gzipped(_ bytes: [UInt8]) -> [UInt8] {
    var bytes = bytes
    var out = [UInt8](repeating: 0, count: bytes.count + 1_000)
    var stream = z_stream()
    deflateInit2_(
        &stream, 9, Z_DEFLATED, 31, 9, Z_DEFAULT_STRATEGY, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
    defer { deflateEnd(&stream) }
    let capacity = out.count
    var total = 0
    bytes.withUnsafeMutableBufferPointer { source in
        out.withUnsafeMutableBufferPointer { target in
            stream.next_in = source.baseAddress
            stream.avail_in = UInt32(source.count)
            stream.next_out = target.baseAddress
            stream.avail_out = UInt32(capacity)
            #expect(deflate(&stream, Z_FINISH) == Z_STREAM_END)
            total = capacity - Int(stream.avail_out)
        }
    }
    return Array(out[..<total])
}

private func sampleStore(_ count: Int, valueBytes: Int = 100, seed: UInt64 = 1) -> Store {
    var random = SplitMix64(seed: seed)
    var store = Store()
    for number in 0..<count {
        let isText = number % 3 > 0
        store.put(
            Array("key \(number)".utf8), random.bytes(count: valueBytes, in: isText ? 0x20...0x7E : 0...255),
            type: isText ? Array("text/plain".utf8) : [])
    }
    return store
}

@Suite("Backups")
struct BackupTests {
    @Test("decoding returns the encoded store, for chunks of any size", .needsOptimisation)
    func roundTrip() throws {
        for store in [
            Store(), sampleStore(1), sampleStore(3_000, valueBytes: 500), sampleStore(2, valueBytes: 3 << 20),
        ] {
            let file = backup(store)
            for size in [100_000, 1 << 20, file.count] {
                let decoded = try restored(file, chunkBytes: size)
                var members = jointMembership
                members.roster.format = .oldestServed
                let head = SnapshotHead(store.metadata(members), of: store.forNewCluster())
                #expect(decoded.head == head)
                #expect(decoded.store.rows() == store.rows())
                #expect(decoded.store.hash == store.hash)
                #expect(decoded.store.revision == store.revision)
            }
        }
        let store = sampleStore(30)
        let file = backup(store)
        for size in 1...file.count {
            #expect(try restored(file, chunkBytes: size).store.rows() == store.rows())
        }
    }

    @Test("an inflated backup has a header, a line for each key, and a last line")
    func lines() throws {
        var store = Store()
        store.put("a", "x", type: "text/plain")
        store.put(Array("b".utf8), [0xFF])
        let text = String(decoding: inflated(backup(store)), as: UTF8.self)
        let lines = text.split(separator: "\n")
        #expect(lines.count == 4)
        #expect(lines[0].hasPrefix("{\"snapshot\":{\"sum\":"))
        #expect(
            lines[1] == """
                {"key":"a","value":"x","type":"text/plain","revision":2,"createdRevision":2,"version":1}
                """)
        #expect(
            lines[2]
                == "{\"key\":\"b\",\"base64\":\"/w==\",\"revision\":3,\"createdRevision\":3,\"version\":1}")
        #expect(lines[3].hasPrefix("{\"end\":{\"sum\":"))
        #expect(lines[3].contains("\"keys\":2"))
    }

    @Test("a backup may be recompressed by another program, into one or several members", .needsOptimisation)
    func recompressed() throws {
        let store = sampleStore(5_000, valueBytes: 400)
        let text = inflated(backup(store))
        #expect(text.count > 2 << 20)
        #expect(try restored(gzipped(text)).store.rows() == store.rows())
        #expect(try restored(gzipped(text), chunkBytes: 1_000).store.rows() == store.rows())
        var parts: [UInt8] = []
        for start in stride(from: 0, to: text.count, by: 333_333) {
            parts += gzipped(Array(text[start..<min(start + 333_333, text.count)]))
        }
        #expect(try restored(parts + gzipped([])).store.rows() == store.rows())
    }

    @Test("all output is read if it exactly fills the buffer at the end of the input")
    func fullBuffer() throws {
        // The values are highly compressible, so the last byte of input leads to several buffers of output.
        var store = Store()
        for count in [256 << 10, (256 << 10) - 1, 512 << 10, 1 << 20] {
            store.put("key \(count)", String(repeating: "v", count: count))
            let file = backup(store)
            for size in [1, 7, file.count] {
                #expect(try restored(file, chunkBytes: size).store.rows() == store.rows())
            }
        }
    }

    @Test("a backup with a changed bit is refused, or restores the same store")
    func changedBits() throws {
        let file = backup(sampleStore(12))
        let expected = encoded(try restored(file).store)
        var accepted: [Int] = []
        for offset in file.indices {
            for bit in 0..<8 {
                var changed = file
                changed[offset] ^= 1 << bit
                do throws(BackupError) {
                    // A reference in the compressed data can change to another copy of the same text.
                    let decoded = try restored(changed)
                    #expect(encoded(decoded.store) == expected)
                    accepted.append(offset)
                } catch {
                    #expect(error.offset <= UInt64(file.count))
                }
            }
        }
        // In the gzip header: four bytes for the time, one for the system, one for the level, and a flag.
        #expect(accepted.count { $0 < 10 } == 8 * 6 + 1)
        #expect(accepted.allSatisfy { $0 < file.count - 8 }, "the checksum and the length are verified")
    }

    @Test("an error has the offset of the corrupted gzip member", .needsOptimisation)
    func memberOffset() throws {
        let store = sampleStore(8_000, valueBytes: 600)
        let file = backup(store)
        let members = offsets(of: [0x1F, 0x8B, 0x08, 0], in: file)
        #expect(members.count > 3)
        for (start, end) in zip(members, members.dropFirst()) {
            var changed = file
            changed[(start + end) / 2] ^= 0x40
            let refused = backupRefusal(changed, chunkBytes: 10_000)
            #expect(refused?.member == UInt64(start))
            #expect(refused.map { $0.offset > UInt64(start) && $0.offset <= UInt64(end) + 10_000 } ?? false)
        }
    }

    @Test("a truncated backup is refused as incomplete")
    func truncated() {
        let file = backup(sampleStore(12))
        for count in 0..<file.count {
            let refused = backupRefusal(Array(file[..<count]), chunkBytes: 1 + count / 3)
            #expect(refused?.problem == .end, "\(count) bytes")
            #expect(refused?.offset == UInt64(count))
        }
    }

    @Test(
        "missing, repeated and trailing members are refused, and so are files that are not gzip",
        .needsOptimisation)
    func members() {
        let file = backup(sampleStore(8_000, valueBytes: 600))
        let members = offsets(of: [0x1F, 0x8B, 0x08, 0], in: file)
        let (second, third) = (members[1], members[2])
        #expect(backupRefusal(Array(file[..<second] + file[third...])) != nil)
        #expect(backupRefusal(Array(file[..<third] + file[second...])) != nil)
        #expect(backupRefusal(Array(file[second...])) != nil)
        #expect(backupRefusal(file + file) != nil)
        #expect(backupRefusal(file + [0x00])?.problem == .end)
        #expect(backupRefusal(file + [0x01, 0x00])?.problem == .compression)
        #expect(
            backupRefusal(Array("{\"snapshot\":".utf8))?.description == "not in gzip format")
        #expect(backupRefusal([]) != nil)
    }

    @Test("the trailer for etcdctl may follow, and is verified up to its last byte")
    func trailer() throws {
        final class Sum: StreamDigest {
            var sum: UInt8 = 0
            func update(_ bytes: Span<UInt8>) { for at in bytes.indices { sum = sum &* 31 &+ bytes[at] } }
            func finish() -> [UInt8] { Array(repeating: sum, count: 32) }
        }
        func problem(_ file: [UInt8], chunkBytes: Int = 7) -> BackupProblem? {
            var decoder = BackupDecoder(digest: Sum())
            do throws(BackupError) {
                for at in stride(from: 0, to: file.count, by: chunkBytes) {
                    try decoder.feed(file.span.extracting(at..<min(at + chunkBytes, file.count)))
                }
                _ = try decoder.finish()
                return nil
            } catch {
                return error.problem
            }
        }
        let plain = backup(sampleStore(3))
        var trailer = BackupTrailer(Sum())
        trailer.follow(plain.span)
        let file = plain + trailer.bytes()
        #expect(file.count % 512 == 32)
        for size in [1, 7, plain.count, file.count] { #expect(problem(file, chunkBytes: size) == nil) }
        #expect(try restored(file).store.count == 3)
        #expect(problem(file.dropLast()) == .end)
        #expect(problem(file + [0]) == .trailer)
        for at in [file.count - 33, file.count - 1] {
            var changed = file
            changed[at] ^= 1
            #expect(problem(changed) == .trailer)
        }
    }

    @Test("the refusal of etcd's snapshot names the import")
    func etcdSnapshot() {
        let page: [UInt8] = [
            0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0xED, 0xDA, 0x0C, 0xED, 2, 0, 0, 0,
        ]
        #expect(backupRefusal(page)?.description.contains("rast import --from-etcd") == true)
    }

    @Test("a lease with too many keys is refused, also if the backup is only verified")
    func fullLease() throws {
        var text: [UInt8] = []
        SnapshotHead(
            cluster: cluster, last: EntryID(term: Term(1), index: LogIndex(5)),
            configuration: ClusterConfiguration(index: .zero, membership: Membership(voters: [NodeID(1)])),
            revision: 2, clusterTime: 0, hash: 0, keys: 10_001, bytes: 50_005, leases: 1, answers: 0,
            history: SnapshotHead.HistorySummary(events: 0, after: 2)
        ).encode(into: &text)
        text += Array("{\"lease\":\"7\",\"ttl\":1000}\n".utf8)
        for number in 10_000...20_000 {
            text += Array(
                "{\"key\":\"\(number)\",\"value\":\"\",\"revision\":2,\"createdRevision\":2,\"version\":1,"
                    .utf8)
            text += Array("\"lease\":\"7\"}\n".utf8)
        }
        for keepsRecords in [true, false] {
            var decoder = BackupDecoder(keepsRecords: keepsRecords)
            do throws(BackupError) {
                try decoder.feed(gzipped(text).span)
                Issue.record("accepted")
            } catch {
                #expect(error.description.contains("a row that is impossible at this position"))
            }
        }
    }

    @Test("a snapshot with blocks is not a valid backup")
    func blocks() {
        #expect(backupRefusal(gzipped(encoded(sampleStore(3)))) != nil)
    }
}
