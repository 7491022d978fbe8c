// Equal logs lead to equal stores, for any bytes (rules 20, 25).
import RastKeyValue
import TestSupport
import Testing

/// A random command, as in the log of a busy cluster.
private func randomCommand(_ random: inout SplitMix64, at: UInt64) -> [UInt8] {
    let key = Array("key/\(random.below(200))\(random.below(9) == 0 ? "\"\n" : "")".utf8)
    let conditions: [Precondition] = [
        .none, .none, .none, Precondition(ifMatch: .any), Precondition(ifNoneMatch: .any),
        Precondition(ifMatch: .one(Revision(UInt64(random.below(1_000))))),
        Precondition(ifNoneMatch: .list([Revision(UInt64(random.below(99))), Revision(7)])),
    ]
    let precondition = conditions[random.below(conditions.count)]
    switch random.below(10) {
    case 0: return noneCommand(at: at)
    case 1, 2: return deleteCommand(key, if: precondition, at: at)
    case 3: return putCommand(key, random.bytes(count: random.below(40)), if: precondition, at: at)
    default:
        return putCommand(
            key, Array("value \(random.next())".utf8), type: [UInt8]("text/plain"), if: precondition, at: at)
    }
}

@Suite("Determinism")
struct DeterminismTests {
    @Test("two stores that apply the same commands give the same replies and hashes")
    func equalStores() {
        var random = SplitMix64(seed: 21)
        var a = Store()
        var b = Store()
        for step: UInt64 in 0..<5_000 {
            let command = randomCommand(&random, at: step)
            // One store is copied now and then. Shared memory must not affect the result.
            if step % 100 == 0 {
                let frozen = b
                #expect(frozen.hash == a.hash)
            }
            #expect(a.apply(command) == b.apply(command))
            #expect(a.hash == b.hash)
        }
        #expect(a.rows() == b.rows())
        #expect(a.revision == b.revision)
        #expect(a.bytes == b.bytes)
        #expect(a.bytes == a.rows().reduce(0) { $0 + $1.key.count + $1.value.count })
        #expect(a.count == a.rows().count)
    }

    @Test("the hash is the same in every process and release")
    func knownHash() {
        var store = Store()
        #expect(store.hash == 0)
        _ = store.apply(#"{"at":1,"none":true}"#)
        _ = store.apply(#"{"at":2,"put":{"key":"a","value":"hello, world","type":"text/plain"}}"#)
        _ = store.apply(#"{"at":3,"put":{"key":"b","base64":"/w=="}}"#)
        _ = store.apply(#"{"at":4,"delete":{"key":"a"}}"#)
        _ = store.apply(#"{"at":5,"delete":{"key":"a","ifMatch":"*"}}"#)
        _ = store.apply("garbage")
        #expect(store.hash == 16_549_628_528_789_680_783)
    }

    @Test("any difference in key, value, type, numbers, time or index changes the hash")
    func hashSeesAll() {
        func hash(_ commands: [String], first: UInt64 = 1) -> UInt64 {
            var store = Store()
            for (i, command) in commands.enumerated() {
                _ = store.apply(Array(command.utf8).span, index: first + UInt64(i))
            }
            return store.hash
        }
        let hashes = [
            hash([]),
            hash([#"{"at":1,"put":{"key":"a","value":"x"}}"#]),
            hash([#"{"at":1,"put":{"key":"a","value":"x"}}"#], first: 2),
            hash([#"{"at":2,"put":{"key":"a","value":"x"}}"#]),
            hash([#"{"at":1,"put":{"key":"b","value":"x"}}"#]),
            hash([#"{"at":1,"put":{"key":"a","value":"y"}}"#]),
            hash([#"{"at":1,"put":{"key":"a","value":"x\u0000"}}"#]),
            hash([#"{"at":1,"put":{"key":"ax","value":""}}"#]),
            hash([#"{"at":1,"put":{"key":"a","value":"","type":"x"}}"#]),
            hash([#"{"at":1,"put":{"key":"a","value":"x","ifMatch":[1]}}"#]),
            hash([#"{"at":1,"delete":{"key":"a"}}"#]),
            hash([#"{"at":1,"none":false}"#]),
            hash([
                #"{"at":1,"put":{"key":"a","value":"x"}}"#, #"{"at":1,"put":{"key":"b","value":"x"}}"#,
            ]),
            hash([
                #"{"at":1,"put":{"key":"b","value":"x"}}"#, #"{"at":1,"put":{"key":"a","value":"x"}}"#,
            ]),
        ]
        for i in hashes.indices { for j in hashes.indices where i < j { #expect(hashes[i] != hashes[j]) } }
    }

    @Test("stores that differed once keep different hashes through equal entries")
    func differenceLasts() {
        var a = Store()
        var b = Store()
        _ = a.put("a", "x")
        _ = b.put("a", "y")
        for i in 0..<1_000 {
            #expect(a.put("b\(i)", "same") == b.put("b\(i)", "same"))
            #expect(a.hash != b.hash)
        }
    }

    @Test(
        "bytes that are not a command are malformed, and change only the applied index",
        arguments: [
            "", " ", "null", "[]", "{}", "true", #"{"at":1}"#, #"{"none":true}"#, #"{"at":1,"none":false}"#,
            #"{"at":1,"none":null}"#, #"{"at":-1,"none":true}"#, #"{"at":1.0,"none":true}"#,
            #"{"at":9007199254740992,"none":true}"#, #"{"at":"1","none":true}"#,
            #"{"at":1,"at":1,"none":true}"#, #"{"at":1,"none":true,"none":true}"#,
            #"{"at":1,"none":true}x"#, #"{"at":1,"none":true,"more":1}"#, #"{"at":1,"unknown":{}}"#,
            #"{"at":1,"version":2,"none":true}"#, #"{"at":1,"put":{"key":"a","value":"x"},"none":true}"#,
            #"{"at":01,"put":{"key":"a","value":"x"}}"#, #"{"at":1,"put":{"key":"a","value":"x"}}x"#,
            #"{"at":1,"put":{"key":"a","value":"x"}}}"#, #"{"at":1,"put":{"key":"a","value":"x"}"#,
            #"{"at":1,"put":{"key":"a","value":"x","type":1}}"#, #"{"at":,"put":{"key":"a","value":"x"}}"#,
            #"{"at":1,"put":{}}"#, #"{"at":1,"put":{"key":"a"}}"#, #"{"at":1,"put":{"value":"a"}}"#,
            #"{"at":1,"put":{"key":"","value":"x"}}"#, #"{"at":1,"put":{"key":1,"value":"x"}}"#,
            #"{"at":1,"put":{"key":"a","key":"a","value":"x"}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","base64":""}}"#,
            #"{"at":1,"put":{"key":"a","base64":"x"}}"#, #"{"at":1,"put":{"key":"a","base64":"/x=="}}"#,
            #"{"at":1,"put":{"key":"a","value":"\ud800"}}"#, #"{"at":1,"put":{"key":"a","value":null}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","ttl":1}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","ifMatch":"5"}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","ifMatch":5}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","ifMatch":["5"]}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","ifMatch":[[5]]}}"#,
            #"{"at":1,"put":{"key":"a","value":"x","ifMatch":[1],"ifMatch":[1]}}"#,
            #"{"at":1,"delete":{}}"#, #"{"at":1,"delete":{"key":""}}"#, #"{"at":1,"delete":"a"}"#,
            #"{"at":1,"delete":{"key":"a","value":"x"}}"#,
            #"{"at":1,"put":{"key":"\#(String(repeating: "k", count: 4_097))","value":""}}"#,
            #"{"at":1,"put":{"key":"a","value":"","type":"\#(String(repeating: "t", count: 256))"}}"#,
        ])
    func malformed(command: String) {
        var store = Store()
        _ = store.put("a", "before")
        let rows = store.rows()
        #expect(store.apply(command) == .malformed)
        #expect(store.rows() == rows)
        #expect(store.revision == Revision(2))
        #expect(store.clusterTime == .zero)
        #expect(store.bytes == 7)
        #expect(store.appliedIndex == 2)
    }

    @Test("members may have any order, whitespace and escapes")
    func otherSpellings() {
        var store = Store()
        let command =
            #" { "put" : { "ifNoneMatch" : [ 1 , 2 ] , "value" : "\u0078" , "#
            + #""k\u0065y" : "\u0061" } , "at" : 9 } "#
        #expect(
            store.apply(command)
                == .written(created: true, revision: Revision(2), createdRevision: Revision(2), version: 1))
        #expect(store.row("a")?.value == [UInt8]("x"))
        #expect(store.clusterTime == ClusterTime(milliseconds: 9))
    }

    /// The second store gets a space before each command, which disables the fast path for simple puts.
    @Test("random bytes never trap, and mean the same with and without the fast path")
    func fuzz() {
        var random = SplitMix64(seed: 31)
        var a = Store()
        var b = Store()
        var understood = 0
        for step: UInt64 in 0..<20_000 {
            var command: [UInt8]
            if random.below(5) == 0 {
                command = random.bytes(count: random.below(60))
            } else {
                command = randomCommand(&random, at: step)
                for _ in 0..<(1 + random.below(3)) { mutate(&command, &random) }
            }
            let reply = a.apply(command)
            #expect(b.apply([0x20] + command) == reply)
            if reply != .malformed { understood += 1 }
        }
        // Enough commands must be valid, or this tests only the scanner.
        #expect(understood > 1_000)
        #expect(a.hash == b.hash)
        #expect(a.rows() == b.rows())
    }

    /// With 20 nested transactions, the put exceeds the scanner's depth by one level.
    @Test(
        "a put in a transaction means the same with and without the fast path",
        arguments: [
            ("", 0, true), (#","type":"a/b","ttl":1000"#, 0, true), (#","ttl":"keep""#, 0, true),
            (#","ttl":999"#, 0, false), (#","ifMatch":"*""#, 0, false), (#"},"get":{"key":"a""#, 0, false),
            ("", 19, true), ("", 20, false),
        ])
    func putInTransaction(members: String, nesting: Int, isValid: Bool) {
        func command(space: String) -> String {
            var step = #"{\#(space)"put":{"key":"a","value":"x\n"\#(members)}}"#
            for _ in 0..<nesting { step = #"{"txn":{"then":[\#(step)]}}"# }
            return #"{"at":5,"txn":{"then":[\#(step)]}}"#
        }
        var (a, b) = (Store(), Store())
        #expect((a.apply(command(space: "")) != .malformed) == isValid)
        #expect((b.apply(command(space: " ")) != .malformed) == isValid)
        #expect(a.hash == b.hash)
    }

    @Test(
        "a put with a TTL means the same with and without the fast path",
        arguments: [
            ("1000", true), ("315360000000", true), ("\"keep\"", true), ("1000,\"ifNoneMatch\":\"*\"", true),
            ("999", false), ("315360000001", false), ("01000", false), ("1000.0", false), ("", false),
            ("1000,\"ttl\":1000", false), ("1000,\"lease\":\"7\"", false),
        ])
    func putWithTTL(ttl: String, isValid: Bool) {
        var (a, b) = (Store(), Store())
        let command = Array(#"{"at":5,"put":{"key":"a","value":"x","type":"a/b","ttl":\#(ttl)}}"#.utf8)
        let reply = a.apply(command)
        #expect((reply != .malformed) == isValid)
        #expect(b.apply([0x20] + command) == reply)
        #expect(a.hash == b.hash)
    }

    @Test("a fingerprint consists of lower-case hexadecimal digits", arguments: [0, 15, 16, 31])
    func fingerprintDigits(position: Int) {
        for byte in UInt8.min...UInt8.max {
            var text = [UInt8](repeating: UInt8(ascii: "0"), count: 32)
            text[position] = byte
            let expected = Array("0123456789abcdef".utf8).firstIndex(of: byte).map { digit in
                let word = UInt64(digit) << (60 - 4 * (position % 16))
                return IdempotencyKey.Fingerprint(
                    high: position < 16 ? word : 0, low: position < 16 ? 0 : word)
            }
            let found = IdempotencyKey.Fingerprint(hexadecimal: text.span)
            #expect(found == expected)
        }
    }

    @Test(
        "puts with an idempotency key and their replies mean the same with and without the fast paths",
        .needsOptimisation)
    func keyedPuts() {
        var random = SplitMix64(seed: 32)
        var (a, b) = (Store(), Store())
        var (understood, restored) = (0, 0)
        let request = IdempotencyKey.Fingerprint(high: 7, low: .max)
        func accepts(_ json: [UInt8]) -> Bool {
            var restoration = Restoration(revision: Revision(9), clusterTime: .zero, appliedIndex: 1, hash: 0)
            let stored = StoredReply(
                index: 1, at: .zero, request: request, revision: Revision(9), reply: json)
            return restoration.add(stored, key: [0x61])
        }
        for step: UInt64 in 0..<20_000 {
            let name = Array(("\(step / 2)" + String(repeating: "k", count: random.below(124))).utf8)
            var command: [UInt8] = []
            Command.appendPut(
                key: name.span, value: name.span, contentType: Span(), precondition: .none,
                idempotencyKey: IdempotencyKey(key: name, request: request),
                at: ClusterTime(milliseconds: step), to: &command)
            mutate(&command, &random)
            let reply = a.apply(command)
            #expect(b.apply([0x20] + command) == reply)
            if reply != .malformed { understood += 1 }
            var json = [UInt8](#"{"written":{"created":false,"revision":9,"createdRevision":2,"version":3}}"#)
            mutate(&json, &random)
            #expect(accepts(json) == accepts([0x20] + json))
            if accepts(json) { restored += 1 }
        }
        #expect(understood > 1_000 && restored > 100)
        #expect(a.hash == b.hash)
    }

    private func mutate(_ bytes: inout [UInt8], _ random: inout SplitMix64) {
        guard !bytes.isEmpty else { return }
        let place = random.below(bytes.count)
        switch random.below(5) {
        case 0: bytes[place] = UInt8(random.below(256))
        case 1: bytes.remove(at: place)
        case 2: bytes.insert(UInt8(ascii: "0") + UInt8(random.below(10)), at: place)
        case 3: bytes.removeLast(bytes.count - place)
        default: bytes[place] ^= 1 << UInt8(random.below(8))
        }
    }
}

@Suite("Restoring")
struct RestoreTests {
    private func add(_ row: Row, to restoration: inout Restoration) -> Bool {
        restoration.add(
            key: row.key.span, value: row.value.span, contentType: row.type.span, revision: row.revision,
            createdRevision: row.createdRevision, version: row.version)
    }

    @Test("a store that is restored from another's rows behaves like it")
    func goesOn() {
        var random = SplitMix64(seed: 41)
        var original = Store()
        for step: UInt64 in 0..<3_000 { _ = original.apply(randomCommand(&random, at: step)) }
        var restoration = Restoration(
            revision: original.revision, clusterTime: original.clusterTime,
            appliedIndex: original.appliedIndex, hash: original.hash)
        for row in original.rows() {
            let isAdded = add(row, to: &restoration)
            #expect(isAdded)
        }
        var restored = restoration.finish()
        #expect(restored.rows() == original.rows())
        #expect(restored.bytes == original.bytes)
        for step: UInt64 in 3_000..<6_000 {
            let command = randomCommand(&random, at: step)
            #expect(original.apply(command) == restored.apply(command))
            #expect(original.hash == restored.hash)
        }
    }

    @Test("invalid rows are refused")
    func refuses() {
        var original = Store()
        for key in ["a", "b", "c"] { _ = original.put(key, "x") }
        let rows = original.rows()
        var restoration = Restoration(
            revision: Revision(3), clusterTime: .zero, appliedIndex: 3, hash: 0)
        let first = add(rows[1], to: &restoration)
        let again = add(rows[1], to: &restoration)
        let before = add(rows[0], to: &restoration)
        let later = add(rows[2], to: &restoration)
        #expect(first)
        #expect(!again, "a key twice")
        #expect(!before, "a key that does not rise")
        #expect(!later, "a revision after the store's")
        let store = restoration.finish()
        #expect(store.rows() == [rows[1]])
    }
}
