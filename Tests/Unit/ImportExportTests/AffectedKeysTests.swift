// The request with which a command asks whether its change could be undone.
import RastClientCore
import RastImportExport
import Testing

@Suite("Affected keys")
struct AffectedKeysTests {
    @Test("keys that do not fit into a request are joined into ranges that cover them all")
    func joined() throws {
        let keys = (0..<1_001).map { Array("k/\($0 * 7 % 1_001)".utf8) }
        let body = AffectedKeys(keys: keys).body(bytesMax: 2_000)
        #expect(body.count <= 2_000)
        let ranges = try #require(JSONValue(body)).list("ranges").map {
            (start: $0["start"]?.bytes ?? [], end: $0["end"]?.bytes ?? [])
        }
        let missed = keys.filter { key in
            !ranges.contains {
                !key.lexicographicallyPrecedes($0.start) && key.lexicographicallyPrecedes($0.end)
            }
        }
        #expect(missed.isEmpty)
    }

    @Test("a transaction affects the keys that either branch writes")
    func transaction() throws {
        let text = """
            {"if":[{"key":"i","exists":true}],
            "then":[{"put":{"keyBase64":"/w==","value":""}},{"get":{"key":"g"}}],
            "else":[{"delete":{"prefix":"d/"}},{"expire":{"key":"e","ttl":1}},{"list":{"prefix":"l/"}}]}
            """
        let affected = AffectedKeys(transaction: try #require(JSONValue(Array(text.utf8))))
        #expect(affected.keys == [[0xFF], Array("e".utf8)])
        #expect(affected.prefixes == [Array("d/".utf8)])
    }
}
