// Tokens files, secrets files and Authorization fields, as people and clients write them.
import RastAccess
import RastKeyValue
import Testing

struct ParsingTests {
    private static let hash = String(repeating: "aB", count: 32)

    private func problem(_ text: String) -> String {
        do throws(TokenFileError) {
            return "\(try TokenSet(Array(text.replacing("HASH", with: Self.hash).utf8)).tokens.count) tokens"
        } catch {
            return error.description
        }
    }

    @Test(
        "each mistake in a token is named, and no value is repeated",
        arguments: [
            (#"{"name":"a","sha256":"HASH","expires":null}"#, "1 tokens"), ("", "0 tokens"),
            ("\r\n  {\"name\":\"a\"}", "line 2, column 3: add \"sha256\""),
            (#"{"sha256":"HASH"}"#, "add a \"name\""),
            (#"{"name":"a","sha256":"hunter2"}"#, "64 hexadecimal"), (#"{"hunter2":1}"#, "unknown field"),
            (#"{"name":"a\n"}"#, "control characters"), (#"{"name":1}"#, "expects a string"),
            (#"{"admin":false,"admin":true}"#, "twice"), (#"{"admin":"no"}"#, "true or false"),
            (#"{"expires":"hunter2"}"#, "expects a time"), (#"{"grants":{}}"#, "expects an array"),
            (#"{"grants":[{"read":true}]}"#, "add a \"prefix\""), (#""hunter2""#, "an object was expected"),
            (#"{"name":"a","sha256":"HASH"},{"name":"a","sha256":"HASH"}"#, "duplicate name"),
            (#"{"name":"a","sha256":"HASH"},{"name":"b","sha256":"HASH"}"#, "hash of another"),
            (#"{"grants":[{"prefix":"\#(String(repeating: "p", count: 1_025))"}]}"#, "at most 1024 bytes"),
        ])
    func mistakes(tokens: String, expected: String) {
        let problem = problem("{\"tokens\":[\(tokens)]}")
        #expect(problem.contains(expected) && !problem.contains("hunter2"), "\(problem)")
    }

    @Test("an empty, cut or oversized file is refused, and a byte order mark is not")
    func files() {
        #expect(problem("").contains("rast token create") && problem("{}").contains("rast token create"))
        #expect(problem(#"{"tokens":["#).contains("unexpected end"))
        #expect((try? TokenSet(Array("\u{FEFF}{\"tokens\":[]}".utf8)))?.tokens.count == 0)
        let grants = String(repeating: #"{"prefix":""},"#, count: 1_001)
        #expect(problem(#"{"tokens":[{"grants":[\#(grants)"#).contains("at most 1000 grants"))
    }

    @Test(
        "the token follows Bearer, or is the password of Basic",
        arguments: [
            ("Bearer t", "t"), ("bEARER   t", "t"), ("Basic OnQ=", "t"), ("basic dTphOmI=", "a:b"),
            ("Bearer", nil),
            ("Basic dDo=", nil), ("Basic dA==", nil), ("Basic ====", nil), ("Digest t", nil), ("", nil),
        ])
    func authorization(field: String, secret: String?) {
        let bytes = Array(field.utf8)
        let found = presentedSecret(in: bytes.span)
        #expect(found == secret.map { Array($0.utf8) })
    }

    @Test("line ends do not change a secret, and no short line becomes one")
    func secrets() {
        func read(_ text: String) -> [String]? {
            PeerSecrets(file: Array(text.utf8))?.all.map { String(decoding: $0, as: UTF8.self) }
        }
        let (one, two) = ("0123456789abcdef", "fedcba9876543210")
        #expect(read("\u{FEFF}\(one) \r\n") == [one])
        let savedByWindows: [UInt8] = [0xFF, 0xFE] + "\(one)\r\n".utf8.flatMap { [$0, 0] }
        #expect(PeerSecrets(file: savedByWindows)?.all == [Array(one.utf8)])
        let random = [0xFF, 0xFE] + Array(one.utf8)
        #expect(PeerSecrets(file: random)?.all == [random])
        #expect(read("\(one)\n\n\(two)") == [one, two])
        #expect(read("\(one)\nAA==\n") == [one + "AA=="])
        #expect(read("\(one)\n\u{1}\(two)") == ["\(one)\n\u{1}\(two)"])
        #expect(read("# the secret of the cluster\n\(one)") == [one])
        #expect(read("-----BEGIN PRIVATE KEY-----\n\(one)")?.count == 1)
        #expect(read("short" + String(repeating: "\n", count: 20)) == nil && read("") == nil)
    }
}
