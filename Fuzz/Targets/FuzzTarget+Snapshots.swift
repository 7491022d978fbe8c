// Fuzzing snapshots and backups: refused with a position, or decoded to a store that encodes and decodes to
// itself.
import RaftCore
import RastJSON
import RastJournal
import RastKeyValue
import RastSnapshot
import RastWire

extension FuzzTarget {
    /// The first byte selects the kind of input: a snapshot, rows to which valid checksums are added, or a
    /// backup.
    func feedSnapshots(_ bytes: [UInt8]) throws(Contradiction) {
        guard let selector = bytes.first else { return }
        let rest = Array(bytes.dropFirst())
        if selector % 4 == 2 { return try Self.feedBackup(rest) }
        let file =
            selector % 4 == 0
            ? rest : Self.assemble(rest, isRight: selector & 0x80 == 0, isNewest: selector & 0x40 != 0)
        let atOnce = Self.read(file, step: .max)
        for step in [1, 11, 100] {
            let inSteps = Self.read(file, step: step)
            try expect(
                inSteps.problem == atOnce.problem, "in steps: \(inSteps.problem), at once: \(atOnce.problem)")
            try expect(inSteps.found?.sum == atOnce.found?.sum, "different checksums in steps and at once")
            try expect(
                inSteps.found?.store.count == atOnce.found?.store.count,
                "different stores in steps and at once"
            )
        }
        try Self.salvage(file, atOnce.found)
        guard let found = atOnce.found else { return }
        try expect(found.bytes == UInt64(file.count), "\(found.bytes) bytes of \(file.count)")
        try expect(found.store.count == Int(found.head.keys), "the number of keys differs from the header")
        try Self.applyFurtherCommands(found)
        var encoder = SnapshotEncoder(found.head.metadata, of: found.store)
        var again: [UInt8] = []
        while let chunk = encoder.next() { again += chunk }
        let second = Self.read(again, step: .max)
        try expect(
            second.found?.head == found.head,
            "a decoded snapshot is refused after encoding: "
                + "\(second.problem)")
        var rows: [[UInt8]] = []
        found.store.forEach(in: KeyRange()) { record in
            rows.append(record.key)
            return true
        }
        second.found?.store.forEach(in: KeyRange()) { record in
            if rows.first == record.key { rows.removeFirst() }
            return true
        }
        try expect(rows.isEmpty, "the keys differ after encoding and decoding")
        var areLeasesKept = true
        found.store.forEachLease { lease in
            areLeasesKept = second.found?.store.lease(lease.id) == lease
            return areLeasesKept
        }
        try expect(areLeasesKept, "the leases differ after encoding and decoding")
    }

    /// The valid blocks of any file give a store that a new snapshot can hold.
    private static func salvage(_ file: [UInt8], _ valid: SnapshotDecoder.Decoded?) throws(Contradiction) {
        let head = file.firstIndex(of: 0x0A).flatMap { try? SnapshotHead(file.span.extracting(0..<$0)) }
        let id = head?.last ?? EntryID(term: Term(1), index: LogIndex(1))
        guard let salvage = try? SnapshotSalvage(id, from: FuzzDisk(files: [.snapshot(id): file])) else {
            return try expect(valid == nil, "a valid snapshot cannot be salvaged")
        }
        if let valid {
            try expect(
                salvage.gaps.isEmpty && salvage.store.count == valid.store.count, "a valid snapshot has gaps")
        }
        // As in a recovered directory.
        var members = Membership(voters: [NodeID(1)])
        members.roster.format = .oldestServed
        let metadata = SnapshotMetadata(
            cluster: ClusterID(high: 1, low: 2), last: id,
            configuration: ClusterConfiguration(index: .zero, membership: members))
        var encoder = SnapshotEncoder(metadata, of: salvage.store.forNewCluster())
        var again: [UInt8] = []
        while let chunk = encoder.next() { again += chunk }
        let second = read(again, step: .max)
        try expect(second.found != nil, "a salvaged store is refused: \(second.problem)")
    }

    /// An accepted state must accept every command, and must be valid after them.
    private static func applyFurtherCommands(_ found: SnapshotDecoder.Decoded) throws(Contradiction) {
        var store = found.store
        store.history.checkInvariants()
        let leases = #""1","9","9223372036854775807""#
        let idempotencyKey = #""once":{"key":"K","request":"00000000000000000000000000000007"}"#
        let slot = idempotencyKey.dropLast() + #","slot":"s","sequence":"7"}"#
        for command in [
            #"{"at":9,"put":{"key":"a","value":"x","ttl":1000}}"#, #"{"at":9,"expire":[\#(leases)]}"#,
            #"{"at":99999,"txn":{"then":[{"list":{"prefix":"","limit":9}},{"delete":{"prefix":"b"}}]}}"#,
            #"{"at":99999,\#(slot),"revoke":"1"}"#,
            #"{"at":99999,\#(idempotencyKey),"grant":{"ttl":1000}}"#,
            #"{"by":"0000000000000007","file":true,"name":"ci","do":{"at":99999,"grant":{"ttl":1000}}}"#,
            #"{"at":99999,"undo":{"revisions":[5,7]}}"#,
            #"{"at":99999,"revert":{"range":{"start":""},"to":4}}"#,
            // A lower budget merges the versions.
            #"{"epoch":1800000000000,"keep":700,"do":{"at":99999,"put":{"key":"a","value":"y"}}}"#,
            #"{"at":99999,"deleteRange":{"start":""}}"#,
            #"{"at":99999,"settings":{"historyEvents":1,"historyBytes":1}}"#,
        ] {
            _ = store.apply(Array(command.utf8).span, index: store.appliedIndex + 1)
        }
        store.history.checkInvariants()
        let metadata = SnapshotMetadata(
            cluster: found.head.cluster,
            last: EntryID(term: found.head.last.term, index: LogIndex(store.appliedIndex)),
            configuration: found.head.configuration)
        var encoder = SnapshotEncoder(metadata, of: store)
        var file: [UInt8] = []
        while let chunk = encoder.next() { file += chunk }
        let again = read(file, step: .max)
        // No entry can follow the largest index.
        guard metadata.last.index.rawValue <= maxSafeInteger else { return }
        try expect(
            again.found?.store.hash == store.hash,
            "the store is refused after further commands: "
                + "\(again.problem)")
    }

    private static func read(
        _ file: [UInt8], step: Int
    ) -> (found: SnapshotDecoder.Decoded?, problem: String) {
        var decoder = SnapshotDecoder()
        do throws(SnapshotError) {
            var position = 0
            while position < file.count {
                let end = step < file.count - position ? position + step : file.count
                try decoder.feed(file.span.extracting(position..<end))
                position = end
            }
            return (try decoder.finish(), "none")
        } catch {
            return (nil, "\(error.problem)")
        }
    }

    private static func feedBackup(_ bytes: [UInt8]) throws(Contradiction) {
        var decoder = BackupDecoder()
        do throws(BackupError) {
            for start in stride(from: 0, to: bytes.count, by: 50) {
                try decoder.feed(bytes.span.extracting(start..<min(start + 50, bytes.count)))
            }
            _ = try decoder.finish()
        } catch {
            try expect(error.offset <= UInt64(bytes.count), "an error at \(error.offset) of \(bytes.count)")
        }
    }

    /// Builds a snapshot from the input's lines. An empty line starts a new block.
    ///
    /// With `isRight`, the header's counts match the rows, as far as they can be parsed. With `isNewest`, it
    /// has the newest format instead of the first.
    private static func assemble(_ rows: [UInt8], isRight: Bool, isNewest: Bool) -> [UInt8] {
        var members = Membership(voters: [NodeID(1), NodeID(2)])
        if isNewest { members.roster.format = .newest }
        let lines = rows.split(separator: 0x0A).map { Array($0) }
        func named(_ names: String...) -> [[UInt8]] {
            lines.filter { line in names.contains { line.starts(with: "{\"\($0)\":".utf8) } }
        }
        let (leases, answers, keys) = (named("lease").count, named("answer").count, named("key"))
        let events = named("put", "delete", "expire")
        let first = events.first.map(revision(ofRow:))
        let head = SnapshotHead(
            cluster: ClusterID(high: 7, low: 9), last: EntryID(term: Term(2), index: LogIndex(40)),
            configuration: ClusterConfiguration(index: .zero, membership: members),
            revision: 30, clusterTime: 5, hash: 6, keys: UInt64(keys.count) + (isRight ? 0 : 1),
            bytes: UInt64(keys.reduce(0) { $0 + size(ofRow: $1) }), leases: UInt64(leases),
            answers: UInt64(answers),
            history: SnapshotHead.HistorySummary(
                events: UInt64(events.count), after: first.map { max($0, 2) - 1 } ?? 30, eventsMax: 100_000,
                bytesMax: 64 << 20))
        var file: [UInt8] = []
        head.encode(into: &file)
        var sum = checksum(file.span, in: 0..<file.count)
        var blocks: UInt64 = 0
        var block = 0
        var count: UInt64 = 0
        func begin() {
            block = file.count
            count = 0
            SnapshotBlockHead.reserve(in: &file)
        }
        func end() {
            guard count > 0 else { return file.removeSubrange(block...) }
            sum = SnapshotBlockHead.fill(&file, at: block, rows: count, after: sum)
            blocks += 1
        }
        begin()
        for row in rows.split(separator: 0x0A, omittingEmptySubsequences: false) {
            if row.isEmpty {
                end()
                begin()
            } else {
                file += row + [0x0A]
                count += 1
            }
        }
        end()
        SnapshotEnd(bytes: UInt64(file.count), file: sum, blocks: blocks, keys: head.keys).encode(into: &file)
        return file
    }

    /// The revision in an event's row, limited to that of the store.
    private static func revision(ofRow row: [UInt8]) -> UInt64 {
        let name = Array("\"revision\":".utf8)
        for position in row.indices where row[position...].starts(with: name) {
            let digits = row[(position + name.count)...].prefix { $0 &- 0x30 < 10 }.prefix(2)
            return min(digits.reduce(0) { $0 * 10 + UInt64($1 - 0x30) }, 30)
        }
        return 30
    }

    /// The size of a row's key and value, as far as it can be parsed.
    private static func size(ofRow row: [UInt8]) -> Int {
        var scanner = JSONScanner()
        var size = 0
        var name = ""
        do throws(JSONSyntaxError) {
            while true {
                var plain: [UInt8] = []
                switch try scanner.next(in: row.span) {
                case .name(let text):
                    text.append(from: row.span, to: &plain)
                    name = String(decoding: plain, as: UTF8.self)
                case .string(let text) where name == "key" || name == "value":
                    text.append(from: row.span, to: &plain)
                    size += plain.count
                case .string(let text) where name == "base64":
                    if text.appendBase64Decoded(from: row.span, to: &plain) { size += plain.count }
                case .end: return size
                default: continue
                }
            }
        } catch {
            return size
        }
    }
}
