// POST /txn and DELETE /kv: parsing, errors with their positions, and responses (http-api.md §1, §2).
import Foundation
import RastAPI
import RastHTTP
import RastJSON
import RastKeyValue
import Testing

private func read(_ text: String) throws -> Transaction {
    try Transaction(reading: Array(text.utf8).span, valueBytesMax: 10)
}

private func problem(_ text: String) -> Refusal? {
    do {
        _ = try read(text)
        return nil
    } catch {
        return error as? Refusal
    }
}

private func key(_ text: String) -> [UInt8] { Array(text.utf8) }

@Suite("Transactions as clients send them")
struct TransactionTests {
    @Test("all conditions and operations, in both branches")
    func whole() throws {
        #expect(try read("{}") == Transaction())
        #expect(try read(#" {"else":[],"if":[],"then":[]} "#) == Transaction())
        let transaction = try read(
            #"""
            {"if":[{"key":"a","exists":false},{"revision":5,"key":"a"},{"key":"a","createdRevision":{"gt":2}},
              {"key":"a","version":{"ge":1,"le":9,"ne":3}},{"key":"a","value":"x"},
              {"key":"a","value":{"base64":"/w=="}},{"key":"a","value":{"ne":{"base64":"/w=="},"lt":"b"}},
              {"key":"a","lease":"7"},{"key":"a","lease":{"ne":"9223372036854775807"}}],
             "then":[{"put":{"key":"a\u0000","value":"\u00e4"}},
              {"put":{"base64":"/w==","contentType":"text/plain","key":"b"}},
              {"put":{"key":"c","value":"","contentType":"application/octet-stream"}},
              {"get":{"key":"a"}},{"list":{"prefix":""}},{"list":{"limit":10000,"prefix":{"base64":"/w=="}}}],
             "else":[{"delete":{"key":"a"}},{"delete":{"prefix":"a/"}}]}
            """#)
        let a = key("a")
        #expect(
            transaction.comparisons == [
                Comparison(key: a, .exists(false)), Comparison(key: a, .number(.revision, [.init(.eq, 5)])),
                Comparison(key: a, .number(.createdRevision, [.init(.gt, 2)])),
                Comparison(key: a, .number(.version, [.init(.ge, 1), .init(.le, 9), .init(.ne, 3)])),
                Comparison(key: a, .value([.init(.eq, key("x"))])),
                Comparison(key: a, .value([.init(.eq, [0xFF])])),
                Comparison(key: a, .value([.init(.ne, [0xFF]), .init(.lt, key("b"))])),
                Comparison(key: a, .number(.lease, [.init(.eq, 7)])),
                Comparison(key: a, .number(.lease, [.init(.ne, UInt64(Int64.max))])),
            ])
        #expect(
            transaction.then == [
                .put(key: key("a\0"), value: key("ä"), contentType: []),
                .put(key: key("b"), value: [0xFF], contentType: key("text/plain")),
                .put(key: key("c"), value: [], contentType: []), .get(key: a),
                .list(prefix: [], limit: 1_000), .list(prefix: [0xFF], limit: 10_000),
            ])
        #expect(transaction.otherwise == [.delete(key: a), .deleteAll(prefix: key("a/"))])
    }

    /// Invalid transactions, with the code and the position of their errors.
    static let flaws: [(String, ErrorCode, String)] = [
        ("", .badJSON, "byte 0:"), ("[]", .badJSON, "byte 0:"), ("null", .badJSON, "byte 0:"),
        ("{} x", .badJSON, "byte 3:"), ("\u{FEFF}[]", .badJSON, "byte 3:"),
        (#"{"then":[}"#, .badJSON, "byte 9:"),
        (#"{"then":[{"put":{"key":"\ud800","value":""}}]}"#, .badJSON, "byte 24:"),
        (#"{"do":[]}"#, .badJSON, "/do:"), (#"{"a/b~c":[]}"#, .badJSON, "/a~1b~0c:"),
        (#"{"then":[],"then":[]}"#, .badJSON, "/then:"), (#"{"if":null}"#, .badJSON, "/if:"),
        (#"{"if":{}}"#, .badJSON, "/if:"), (#"{"then":[7]}"#, .badJSON, "/then/0:"),
        (#"{"then":[{}]}"#, .badJSON, "/then/0:"),
        (#"{"then":[{"get":{"key":"a"}},{"take":1}]}"#, .badJSON, "/then/1/take:"),
        (#"{"else":[{"get":{"key":"a"},"delete":{"key":"b"}}]}"#, .badJSON, "/else/0/delete:"),
        (#"{"then":[{"put":7}]}"#, .badJSON, "/then/0/put:"),
        (#"{"then":[{"put":{"value":""}}]}"#, .badJSON, "/then/0/put:"),
        (#"{"then":[{"put":{"key":"a"}}]}"#, .badJSON, "/then/0/put:"),
        (#"{"then":[{"put":{"key":7,"value":""}}]}"#, .badJSON, "/then/0/put/key:"),
        (#"{"then":[{"put":{"key":"","value":""}}]}"#, .badKey, "/then/0/put/key:"),
        (#"{"then":[{"put":{"key":null,"value":""}}]}"#, .badJSON, "/then/0/put/key:"),
        (#"{"then":[{"put":{"key":"a","key":"a","value":""}}]}"#, .badJSON, "/then/0/put/key:"),
        (#"{"then":[{"put":{"key":"a","value":"","base64":""}}]}"#, .badJSON, "/then/0/put/base64:"),
        (#"{"then":[{"put":{"key":"a","base64":"x"}}]}"#, .badJSON, "/then/0/put/base64:"),
        (
            #"{"then":[{"put":{"key":"a","value":"","contentType":"text"}}]}"#, .badRequest,
            "/then/0/put/contentType:"
        ),
        (#"{"then":[{"put":{"key":"a","value":"12345678901"}}]}"#, .tooLarge, "/then/0/put/value:"),
        (#"{"then":[{"put":{"key":"a","value":"","ttl":"900ms"}}]}"#, .badJSON, "/then/0/put/ttl:"),
        (#"{"then":[{"put":{"key":"a","value":"","ttl":315360001}}]}"#, .badJSON, "/then/0/put/ttl:"),
        (#"{"then":[{"put":{"key":"a","value":"","ttl":true}}]}"#, .badJSON, "/then/0/put/ttl:"),
        (#"{"then":[{"put":{"key":"a","value":"","lease":1}}]}"#, .badJSON, "/then/0/put/lease:"),
        (#"{"then":[{"put":{"key":"a","value":"","lease":"0"}}]}"#, .badJSON, "/then/0/put/lease:"),
        (#"{"then":[{"put":{"key":"a","lease":"1","value":"","ttl":1}}]}"#, .badJSON, "/then/0/put/ttl:"),
        (#"{"then":[{"get":{}}]}"#, .badJSON, "/then/0/get:"),
        (#"{"then":[{"get":{"prefix":"a"}}]}"#, .badJSON, "/then/0/get/prefix:"),
        (#"{"then":[{"list":{}}]}"#, .badJSON, "/then/0/list:"),
        (#"{"then":[{"list":{"prefix":"","limit":0}}]}"#, .badJSON, "/then/0/list/limit:"),
        (#"{"then":[{"list":{"prefix":"","limit":10001}}]}"#, .badJSON, "/then/0/list/limit:"),
        (#"{"then":[{"list":{"prefix":{"base64":"!"}}}]}"#, .badJSON, "/then/0/list/prefix/base64:"),
        (#"{"then":[{"delete":{}}]}"#, .badJSON, "/then/0/delete:"),
        (#"{"then":[{"delete":{"key":"a","prefix":"a"}}]}"#, .badJSON, "/then/0/delete/prefix:"),
        (#"{"then":[{"delete":{"prefix":""}}]}"#, .badRequest, "/then/0/delete/prefix:"),
        (#"{"if":[{"key":"a"}]}"#, .badJSON, "/if/0:"), (#"{"if":[{"exists":true}]}"#, .badJSON, "/if/0:"),
        (#"{"if":[{"key":"a","exists":1}]}"#, .badJSON, "/if/0/exists:"),
        (#"{"if":[{"key":"a","exists":true,"version":1}]}"#, .badJSON, "/if/0/version:"),
        (#"{"if":[{"key":"a","version":-1}]}"#, .badJSON, "/if/0/version:"),
        (#"{"if":[{"key":"a","version":1.5}]}"#, .badJSON, "/if/0/version:"),
        (#"{"if":[{"key":"a","version":{"ge":1e-1}}]}"#, .badJSON, "/if/0/version/ge:"),
        (#"{"then":[{"list":{"prefix":"","limit":2.5}}]}"#, .badJSON, "/then/0/list/limit:"),
        (#"{"then":[{"put":{"key":"a","value":"","ttl":1e-1}}]}"#, .badJSON, "/then/0/put/ttl:"),
        (#"{"if":[{"key":"a","version":"1"}]}"#, .badJSON, "/if/0/version:"),
        (#"{"if":[{"key":"a","version":{}}]}"#, .badJSON, "/if/0/version:"),
        (#"{"if":[{"key":"a","version":{"is":1}}]}"#, .badJSON, "/if/0/version/is:"),
        (#"{"if":[{"key":"a","version":{"eq":1,"eq":1}}]}"#, .badJSON, "/if/0/version/eq:"),
        (#"{"if":[{"key":"a","revision":9007199254740992}]}"#, .badJSON, "/if/0/revision:"),
        (#"{"if":[{"key":"a","value":7.5}]}"#, .badJSON, "/if/0/value:"),
        (#"{"if":[{"key":"a","value":{"base64":"","eq":""}}]}"#, .badJSON, "/if/0/value/eq:"),
        (#"{"if":[{"key":"a","value":{"ne":{"base64":"/w="}}}]}"#, .badJSON, "/if/0/value/ne/base64:"),
        (#"{"if":[{"key":"a","lease":7}]}"#, .badJSON, "/if/0/lease:"),
        (#"{"if":[{"key":"a","lease":"07"}]}"#, .badJSON, "/if/0/lease:"),
        (#"{"if":[{"key":"a","lease":"9223372036854775808"}]}"#, .badJSON, "/if/0/lease:"),
        (#"{"if":[{"key":"a","lease":{"gt":"7"}}]}"#, .badJSON, "/if/0/lease/gt:"),
        (
            #"{"then":[{"put":{"key":"a","value":""}},{"get":{"key":"a"}},{"put":{"key":"a","value":""}}]}"#,
            .duplicateKey, "/then/2/put/key:"
        ),
        (
            #"{"else":[{"put":{"key":"a/b","value":""}},{"delete":{"prefix":"a/"}}]}"#, .duplicateKey,
            "/else/1/delete/prefix:"
        ),
        (
            #"{"then":[{"delete":{"key":"a"}},{"put":{"key":"a","value":""}}]}"#, .duplicateKey,
            "/then/1/put/key:"
        ),
    ]

    @Test("every invalid transaction is refused with its code and position", arguments: flaws.indices)
    func flaw(index: Int) {
        let (text, code, place) = Self.flaws[index]
        let refusal = problem(text)
        #expect(refusal?.code == code, "\(text)")
        #expect(refusal?.status == (code == .tooLarge ? 413 : 400))
        #expect(refusal?.detail.hasPrefix("At \(place) ") ?? false, "\(text): \(refusal?.detail ?? "")")
    }

    @Test("every truncated transaction is refused")
    func cuts() {
        let text = #"{"if":[{"key":"a","value":{"ne":"x"}}],"then":[{"put":{"key":"a","value":"x"}}]}"#
        for count in 0..<text.utf8.count { #expect(problem(String(text.prefix(count)))?.code == .badJSON) }
        #expect(problem(text) == nil)
    }

    @Test("1,000 operations in both branches, 1,000 conditions, keys of 1,024 bytes, and no more")
    func limits() {
        func many(_ count: Int) -> String {
            Array(repeating: #"{"get":{"key":"a"}}"#, count: count).joined(separator: ",")
        }
        #expect(problem(#"{"then":[\#(many(600))],"else":[\#(many(400))]}"#) == nil)
        let split = problem(#"{"then":[\#(many(600))],"else":[\#(many(401))]}"#)
        #expect(split?.code == .badRequest && split?.detail.hasPrefix("At /else/400: ") ?? false)
        #expect(problem(#"{"then":[\#(many(1_001))]}"#)?.detail.hasPrefix("At /then/1000: ") ?? false)
        let conditions = Array(repeating: #"{"key":"a","exists":true}"#, count: 1_001)
        #expect(problem(#"{"if":[\#(conditions.dropLast().joined(separator: ","))]}"#) == nil)
        #expect(
            problem(#"{"if":[\#(conditions.joined(separator: ","))]}"#)?.detail.hasPrefix("At /if/1000: ")
                ?? false)
        let long = String(repeating: "k", count: 1_024)
        for (step, key) in [
            (#""put":{"key":"K","value":""}"#, long), (#""add":{"key":"K"}"#, long),
            (#""get":{"key":"K"}"#, long + long + long + long),
            (#""delete":{"key":"K"}"#, long + long + long + long),
        ] {
            #expect(problem(#"{"then":[{\#(step.replacing("K", with: key))}]}"#) == nil)
            #expect(problem(#"{"then":[{\#(step.replacing("K", with: key + "k"))}]}"#)?.code == .badKey)
        }
    }

    @Test("the first excess condition or operation is refused before the rest is read")
    func refusedEarly() {
        let conditions = String(repeating: #"{"key":"a","exists":true},"#, count: 1_000)
        #expect(problem(#"{"if":[\#(conditions){ no JSON"#)?.detail.hasPrefix("At /if/1000: ") ?? false)
        func many(_ count: Int) -> String { String(repeating: #"{"get":{"key":"a"}},"#, count: count) }
        #expect(problem(#"{"then":[\#(many(1_000)){ no JSON"#)?.detail.hasPrefix("At /then/1000: ") ?? false)
        let rest = #"{"get":{"key":"a"}}]"#
        for (first, second) in [("then", "else"), ("else", "then")] {
            let text = #"{"\#(first)":[\#(many(699))\#(rest),"\#(second)":[\#(many(300)){ no JSON"#
            #expect(problem(text)?.detail.hasPrefix("At /\(second)/300: ") ?? false)
        }
    }

    @Test("errors show at most 64 characters of an unknown name")
    func longNames() {
        for (part, shown, count) in [
            ("n", "n", 100_000), (#"\n"#, "\n", 200), (#"\ud83d\ude00"#, "😀", 200),
            ("e\u{301}", "e\u{301}", 200),
        ] {
            let name = String(repeating: part, count: count)
            let detail = problem(#"{"\#(name)":[]}"#)?.detail ?? ""
            let scalars = String(repeating: shown, count: 64).unicodeScalars.prefix(64)
            #expect(detail == "At /\(String(scalars)): unknown field; expected one of if, then, else.")
        }
    }

    @Test("a string that is too long is refused before it is read to its end")
    func longStrings() {
        // The invalid JSON at the end is not reached.
        func long(_ count: Int, _ part: String = #"\n"#) -> String { String(repeating: part, count: count) }
        for part in [#"\n"#, #"\u0000"#, "ü"] {
            let key = #"{"then":[{"get":{"key":"\#(long(4_100, part))\u{1}"#
            #expect(problem(key)?.code == .badKey)
            #expect(problem(key)?.detail == "At /then/0/get/key: a string is longer than 4096 bytes.")
            let value = #"{"then":[{"put":{"key":"a","value":"\#(long(30, part))\u{1}"#
            #expect(problem(value)?.code == .tooLarge && problem(value)?.status == 413)
            #expect(problem(value)?.detail == "At /then/0/put/value: a string is longer than 10 bytes.")
        }
        #expect(problem(#"{"\#(long(4_100))\u{1}"#)?.code == .badJSON)
        // A key of 1,024 bytes may have six times as many in JSON; prefixes and compared values may be long.
        #expect(problem(#"{"then":[{"get":{"key":"\#(long(1_024, #"\u0000"#))"}}]}"#) == nil)
        #expect(problem(#"{"then":[{"list":{"prefix":"\#(long(5_000))"}}]}"#) == nil)
        #expect(problem(#"{"if":[{"key":"a","value":"\#(long(5_000))"}]}"#) == nil)
        #expect(problem(#"{"if":[{"key":"a","value":{"ne":"\#(long(5_000))"}}]}"#) == nil)
    }

    @Test("a transaction needs a body, and refuses conditions in its head")
    func head() throws {
        let parsed = try ParsedRequest("POST /txn?timeout=2s&redirect=no", "Content-Length: 4194304|")
        #expect(parsed.request.action == .transaction && !parsed.request.mayRedirect)
        #expect(parsed.request.timeoutMilliseconds == 2_000)
        #expect(try refusal("POST /txn", "Content-Length: 4194305|")?.status == 413)
        #expect(try refusal("POST /txn")?.code == .lengthRequired)
        let length = "Content-Length: 2|"
        #expect(try refusal("POST /txn", length + "Content-Encoding: gzip|")?.status == 415)
        #expect(try refusal("POST /txn", length + "If-Match: *|")?.code == .badRequest)
        #expect(try refusal("POST /txn?prefix=a", length)?.code == .unknownParameter)
        #expect(try refusal("POST /txn", length + "Idempotency-Key: a|") == nil)
        #expect(
            try ParsedRequest("POST /txn", length + "Authorization: Bearer x|").request.mayRedirect == false)
    }

    @Test("a number is the same in all notations of JSON")
    func numbers() throws {
        let content = #"""
            {"if":[{"key":"a","version":1.0},{"key":"a","revision":{"ge":2e0}}],
             "then":[{"put":{"key":"a","value":"","ttl":1e1}},{"list":{"prefix":"","limit":1.0E2}}]}
            """#
        let transaction = try Transaction(reading: Array(content.utf8).span, valueBytesMax: 10)
        #expect(
            transaction
                == Transaction(
                    comparisons: [
                        Comparison(key: key("a"), .number(.version, [Comparison.Bound(.eq, 1)])),
                        Comparison(key: key("a"), .number(.revision, [Comparison.Bound(.ge, 2)])),
                    ],
                    then: [
                        .put(
                            key: key("a"), value: [], contentType: [], lifetime: .ttl(milliseconds: 10_000)),
                        .list(prefix: [], limit: 100),
                    ]))
    }

    @Test("a range delete needs a range, or all=true")
    func ranges() throws {
        func range(_ query: String) throws -> KeyRange? {
            let request = try ParsedRequest("DELETE /kv?\(query)").request
            #expect(request.action == .deleteRange)
            return request.listing?.range
        }
        #expect(try range("prefix=a%2F") == KeyRange(start: key("a/"), end: key("a0")))
        #expect(try range("start=b&end=d&timeout=1s") == KeyRange(start: key("b"), end: key("d")))
        #expect(try range("start=b&all=true") == KeyRange(start: key("b")))
        #expect(try range("prefix=a&partial&start=ab") == KeyRange(start: key("ab"), end: key("b")))
        #expect(try range("prefix=&all=true") == .all)
        #expect(try range("all=true") == .all)
        #expect(try range("all&start=") == .all)
        for query in [
            "", "?all=false", "?prefix=", "?prefix", "?start=", "?prefix=&all=false", "?start=%00", "?end=z",
            "?prefix=&start=a", "?start=&end=b", "?start=a&end=", "?start=a&end", "?prefix=a&end=",
            "?prefix=a&start=", "?prefix=&start=a&end=b", "?end=", "?end=&all=true", "?start=a&end=&all=true",
        ] {
            #expect(try refusal("DELETE /kv\(query)")?.code == .badRequest, "\(query)")
        }
        for query in ["prefix=a&limit=1", "prefix=a&reverse", "prefix=a&cursor=x", "prefix=a&prefix=b"] {
            #expect(try refusal("DELETE /kv?\(query)")?.code == .unknownParameter, "\(query)")
        }
        #expect(try refusal("GET /kv?all")?.code == .unknownParameter)
        #expect(try refusal("DELETE /kv?prefix=a/", "If-Match: \"5\"|")?.code == .badRequest)
    }

    @Test("the response has a result for each operation, and the store's revision")
    func answers() throws {
        let reply = TransactionReply(
            succeeded: true, revision: Revision(11), at: .zero,
            results: [
                .put(record("a", revision: 11, created: 5, version: 3)), .got(nil),
                .got(record("b\"", [0xFF])),
                .listed([record("c", type: "text/plain")], isMore: true), .listed([], isMore: false),
                .deleted(2),
            ])
        let answer = try response {
            $0.appendReply(.transacted(reply), key: [UInt8]().span, storeRevision: Revision(12), to: &$1)
        }
        #expect(answer.status == 200 && answer["Rast-Revision"] == "11" && answer["ETag"] == nil)
        #expect(answer["Content-Type"] == "application/json" && answer["Cache-Control"] == "no-store")
        let numbers = #""revision":7,"createdRevision":5,"version":2"#
        #expect(
            String(decoding: answer.content, as: UTF8.self)
                == #"{"succeeded":true,"revision":11,"results":["#
                + #"{"put":{"key":"a","revision":11,"createdRevision":5,"version":3}},{"get":null},"#
                + #"{"get":{"key":"b\"","value":"/w==","encoding":"base64","#
                + #""contentType":"application/octet-stream",\#(numbers)}},"#
                + #"{"list":{"count":1,"entries":[{"key":"c","value":"x","encoding":"utf-8","#
                + #""contentType":"text/plain",\#(numbers)}],"more":true}},"#
                + #"{"list":{"count":0,"entries":[],"more":false}},{"delete":{"deleted":2}}]}"# + "\n")
        let deleted = try response {
            $0.appendReply(
                .deleted(count: 12, revision: Revision(10)), key: [UInt8]().span, storeRevision: Revision(10),
                to: &$1)
        }
        #expect(String(decoding: deleted.content, as: UTF8.self) == "{\"deleted\":12,\"revision\":10}\n")
    }

    @Test(
        "errors name the failed operation, and say how many keys are too many"
    )
    func places() throws {
        typealias OperationPosition = Transaction.OperationPosition
        let missing = "there is no such lease: it has expired or was revoked. Nothing was changed."
        let full = "the lease already has the maximum of 10000 keys; nothing was changed."
        let many =
            "the request would change 12345 keys, but the limit is 10000: delete in batches. "
            + "Nothing was changed."
        let large = "the response would exceed 16.0 MiB. Nothing was changed."
        for (reply, status, detail, count): (Reply, Int, String, Int?) in [
            (.tooManyKeys(count: 12_345, at: nil), 422, "T" + many.dropFirst(), 12_345),
            (
                .tooManyKeys(count: 12_345, at: OperationPosition(isThen: true, number: 2, .deleteAll)), 422,
                "At /then/2/delete/prefix: " + many, 12_345
            ),
            (
                .tooManyKeys(count: 12_345, at: OperationPosition(isThen: false, number: 0, .delete)), 422,
                "At /else/0/delete/key: " + many, 12_345
            ),
            (
                .tooManyKeys(count: 12_345, at: OperationPosition(isThen: true, number: 999, .put)), 422,
                "At /then/999/put/key: " + many, 12_345
            ),
            (
                .leaseFull(at: OperationPosition(isThen: true, number: 1, .put)), 422,
                "At /then/1/put/lease: " + full, 10_001
            ),
            (.leaseFull(at: nil), 422, "T" + full.dropFirst(), 10_001),
            (
                .leaseNotFound(at: OperationPosition(isThen: true, number: 1, .put)), 409,
                "At /then/1/put/lease: " + missing, nil
            ),
            (
                .answerTooLarge(at: OperationPosition(isThen: false, number: 3, .list)), 400,
                "At /else/3/list: " + large,
                nil
            ),
            (
                .answerTooLarge(at: OperationPosition(isThen: true, number: 0, .get)), 400,
                "At /then/0/get: " + large, nil
            ),
        ] {
            let refused = try response {
                $0.appendReply(
                    reply, key: [UInt8]().span, route: .transaction, storeRevision: Revision(9), to: &$1)
            }
            #expect(refused.status == status && refused["Rast-Revision"] == "9")
            #expect(try refused.object["detail"] as? String == detail)
            #expect(try refused.object["count"] as? Int == count)
        }
    }
}
