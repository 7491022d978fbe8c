// Snapshots with valid checksums and impossible content, as only a faulty writer produces them.
import RaftCore
import RastKeyValue
import RastSnapshot
import RastWire
import Testing

/// A snapshot that is built line by line, with valid checksums for any content.
private struct ForgedSnapshot {
    private var bytes: [UInt8] = []
    private var sum: UInt32 = 0
    private var blocks: UInt64 = 0
    private var rows: UInt64 = 0

    /// Begins with a header that announces these numbers.
    init(keys: UInt64, bytes: UInt64, leases: UInt64 = 0, answers: UInt64 = 0, revision: UInt64 = 9) {
        let head = SnapshotHead(
            cluster: cluster, last: EntryID(term: Term(1), index: LogIndex(5)),
            configuration: ClusterConfiguration(index: .zero, membership: Membership(voters: [NodeID(1)])),
            revision: revision, clusterTime: 0, hash: 0, keys: keys, bytes: bytes, leases: leases,
            answers: answers,
            history: SnapshotHead.HistorySummary(events: 0, after: revision))
        head.encode(into: &self.bytes)
        sum = checksum(self.bytes.span, in: 0..<self.bytes.count)
    }

    /// Appends a block. Its header announces `count` rows, if that is not nil.
    mutating func block(_ rows: [String], saying count: UInt64? = nil) {
        let start = bytes.count
        SnapshotBlockHead.reserve(in: &bytes)
        for row in rows { bytes += Array((row + "\n").utf8) }
        sum = SnapshotBlockHead.fill(&bytes, at: start, rows: count ?? UInt64(rows.count), after: sum)
        blocks += 1
        self.rows += UInt64(rows.count)
    }

    mutating func raw(_ text: String) { bytes += Array(text.utf8) }

    /// The file. Arguments that are not nil replace the right values in its last line.
    func file(bytes: UInt64? = nil, blocks: UInt64? = nil, keys: UInt64? = nil, sum: UInt32? = nil) -> [UInt8]
    {
        var file = self.bytes
        SnapshotEnd(
            bytes: bytes ?? UInt64(file.count), file: sum ?? self.sum, blocks: blocks ?? self.blocks,
            keys: keys ?? rows
        ).encode(into: &file)
        return file
    }
}

@Suite("forged snapshots")
struct ForgedSnapshotTests {
    private func row(_ key: String, _ value: String = "x", numbers: String? = nil) -> String {
        let numbers = numbers ?? "\"revision\":2,\"createdRevision\":2,\"version\":1"
        return "{\"key\":\"\(key)\",\"value\":\"\(value)\",\(numbers)}"
    }

    /// A snapshot with only these rows.
    private func file(_ rows: [String], bytes: UInt64? = nil) -> [UInt8] {
        var forged = ForgedSnapshot(keys: UInt64(rows.count), bytes: bytes ?? UInt64(2 * rows.count))
        forged.block(rows)
        return forged.file()
    }

    @Test("a snapshot with consistent content is accepted")
    func consistent() throws {
        #expect(refusal(file([row("a"), row("b")])) == nil)
    }

    @Test("keys that are not in order are refused, within a block and across blocks")
    func order() {
        #expect(refusal(file([row("b"), row("a")]))?.problem == .row)
        #expect(refusal(file([row("a"), row("a")]))?.problem == .row)
        var forged = ForgedSnapshot(keys: 2, bytes: 4)
        forged.block([row("b")])
        forged.block([row("a")])
        #expect(refusal(forged.file())?.problem == .row)
    }

    @Test("responses that are not in order are refused, and so are two for one idempotency key")
    func answers() {
        func row(_ key: String, _ index: Int, _ reply: String = "{\"leaseExists\":true}") -> String {
            let request = String(repeating: "0", count: 32)
            return "{\"answer\":\"\(key)\",\"index\":\(index),\"at\":0,\"request\":\"\(request)\","
                + "\"revision\":1,\"reply\":\(reply)}"
        }
        func refusal(_ answers: [String]) -> SnapshotProblem? {
            var forged = ForgedSnapshot(keys: 1, bytes: 2, answers: UInt64(answers.count))
            forged.block([self.row("a")] + answers)
            return SnapshotTests.refusal(forged.file(keys: 1))?.problem
        }
        #expect(refusal([row("K", 1), row("J", 2), row("L", 5)]) == nil)
        #expect(refusal([row("K", 2), row("J", 1)]) == .row)
        #expect(refusal([row("K", 1), row("J", 1)]) == .row)
        #expect(refusal([row("K", 6)]) == .row, "after the last entry")
        #expect(refusal([row("K", 1, "{\"leaseExists\":7}")]) == .row)
        #expect(refusal([row("K", 1), row("J", 2), row("K", 3)]) == .row)

        func slot(_ name: String, _ index: Int, sequence: String = "7", appliedAt: Int = 0) -> String {
            let members = #""sequence":"\#(sequence)","keyHash":"0123456789abcdef","appliedAt":\#(appliedAt)"#
            return row(name, index).replacing("\"reply\"", with: "\(members),\"reply\"")
        }
        #expect(refusal([row("K", 1), slot("K", 2), slot("J", 3, sequence: "\(UInt64.max)")]) == nil)
        #expect(refusal([slot("K", 1), slot("K", 2)]) == .row)
        #expect(refusal([slot("K", 1, sequence: "18446744073709551616")]) == .line(.number))
        #expect(refusal([slot("K", 1, appliedAt: 1)]) == .row, "applied after its last use")

        func large(bytes: Int, _ results: String) -> [String] {
            let reply = #"{"transacted":{"succeeded":true,"revision":1"#
            return [row("K", 1, #"\#(reply)}},"largeBytes":\#(bytes),"large":\#(reply)\#(results)}}"#)]
        }
        #expect(refusal(large(bytes: 70_000, #","results":[]"#)) == nil)
        #expect(refusal(large(bytes: 70_000, "")) == .line(.syntax), "without results")
        #expect(refusal(large(bytes: 1 << 40, #","results":[]"#)) == .line(.syntax))
    }

    @Test("rows in another form are refused")
    func forms() {
        let good = row("a")
        for bad in [
            "", "{}", " \(good)", "\(good) ", "\(good)\(good)", good.replacing("\"key\":", with: "\"key\": "),
            good.replacing("\"value\"", with: "\"base64\""), good.replacing(",\"version\":1", with: ""),
            good.replacing("\"version\":1", with: "\"version\":01"),
            good.replacing("\"version\":1", with: "\"version\":-1"),
            good.replacing("\"version\":1", with: "\"version\":1.0"),
            good.replacing("\"version\":1", with: "\"version\":18446744073709551617"),
            good.replacing("\"version\":1", with: "\"version\":1,\"lease\":\"0\""),
            good.replacing("\"version\":1", with: "\"version\":1,\"lease\":\"9223372036854775808\""),
            good.replacing("\"version\":1", with: "\"version\":1,\"lease\":7"),
            good.replacing("\"x\"", with: "\"\\u0\""), good.replacing("\"x\"", with: "\"\\ud800\""),
            good.replacing("\"x\"", with: "\"\t\""), good.replacing("\"x\"", with: "x"),
            good.replacing("\"x\"", with: "null"),
        ] {
            #expect(refusal(file([bad])) != nil, "\(bad)")
        }
    }

    @Test("rows with impossible numbers are refused")
    func numbers() {
        for numbers in [
            "\"revision\":10,\"createdRevision\":2,\"version\":1",
            "\"revision\":2,\"createdRevision\":3,\"version\":1",
            "\"revision\":1,\"createdRevision\":1,\"version\":1",
            "\"revision\":2,\"createdRevision\":2,\"version\":0",
            "\"revision\":2,\"createdRevision\":2,\"version\":3",
        ] {
            #expect(refusal(file([row("a", numbers: numbers)]))?.problem == .row, "\(numbers)")
        }
        #expect(refusal(file([row("", "")], bytes: 0))?.problem == .row, "an empty key")
        let long = String(repeating: "k", count: 4_097)
        #expect(refusal(file([row(long)], bytes: 1_026))?.problem == .row, "a key too long")
    }

    @Test("a lease with more keys than one revision can delete is refused")
    func fullLease() throws {
        for count in [Lease.keysMax, Lease.keysMax + 1] {
            var forged = ForgedSnapshot(keys: UInt64(count), bytes: UInt64(6 * count), leases: 1)
            let numbers = "\"revision\":2,\"createdRevision\":2,\"version\":1,\"lease\":\"7\""
            forged.block(
                [#"{"lease":"7","ttl":1000}"#]
                    + (0..<count).map { row("\(10_000 + $0)", numbers: numbers) })
            let file = forged.file(keys: UInt64(count))
            #expect(refusal(file)?.problem == (count > Lease.keysMax ? .row : nil))
        }
    }

    @Test("announced numbers that do not match the content are refused")
    func counts() {
        var more = ForgedSnapshot(keys: 1, bytes: 2)
        more.block([row("a")], saying: 2)
        #expect(refusal(more.file()) != nil)
        var fewer = ForgedSnapshot(keys: 2, bytes: 4)
        fewer.block([row("a"), row("b")], saying: 1)
        #expect(refusal(fewer.file())?.problem == .line(.count))
        var forged = ForgedSnapshot(keys: 1, bytes: 2)
        forged.block([row("a")])
        #expect(refusal(forged.file()) == nil)
        #expect(refusal(forged.file(bytes: 1))?.problem == .count)
        #expect(refusal(forged.file(blocks: 2))?.problem == .count)
        #expect(refusal(forged.file(keys: 2))?.problem == .count)
        #expect(refusal(forged.file(sum: 0))?.problem == .line(.checksum))
        var keys = ForgedSnapshot(keys: 2, bytes: 2)
        keys.block([row("a")])
        #expect(refusal(keys.file())?.problem == .count)
        var bytes = ForgedSnapshot(keys: 1, bytes: 3)
        bytes.block([row("a")])
        #expect(refusal(bytes.file())?.problem == .count)
    }

    @Test("the largest possible numbers lead to no allocation")
    func hugeCounts() {
        let huge = ForgedSnapshot(keys: maxSafeInteger, bytes: maxSafeInteger, revision: maxSafeInteger)
        #expect(refusal(huge.file(blocks: maxSafeInteger, keys: maxSafeInteger))?.problem == .count)
        // A block that announces an impossible length, and one that is incomplete.
        for (bytes, problem) in [
            ("9007199254740991", SnapshotProblem.length), ("200000000", .end),
        ] {
            var forged = ForgedSnapshot(keys: 1, bytes: 2)
            let head = "{\"block\":{\"sum\":\"00000000\",\"bytes\":\(bytes),\"rows\":9007199254740991}}"
            let padding = String(repeating: " ", count: SnapshotBlockHead.lineBytes - 1 - head.utf8.count)
            forged.raw("\(head)\(padding)\n\(row("a"))")
            #expect(refusal(forged.file())?.problem == problem)
        }
    }

    @Test("lines without a newline are refused at their maximum length")
    func endless() {
        let head = [UInt8](repeating: UInt8(ascii: "{"), count: 1 << 20)
        #expect(refusal(head, chunkBytes: 777)?.problem == .length)
        var forged = ForgedSnapshot(keys: 1, bytes: 2)
        forged.raw(String(repeating: "{", count: 1_000))
        #expect(refusal(forged.file(), chunkBytes: 7)?.problem == .length)
    }
}
