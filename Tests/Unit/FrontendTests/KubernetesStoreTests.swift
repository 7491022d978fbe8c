// Long keys, compactions and imports on a node in memory.
import Foundation
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import Testing

@Suite("The store below Kubernetes")
struct KubernetesStoreTests {
    private let node: LocalNode

    init() throws { node = try LocalNode.leader() }

    private func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

    private func compact(_ revision: Int) throws -> Int {
        try node.ask("POST /v3/kv/compaction", #"{"revision":\#(revision)}"#).status
    }

    @Test("a key of 4 KiB from etcd's API can be read, listed and deleted")
    func longKey() throws {
        let key = String(repeating: "k", count: 4_096)
        #expect(try node.ask("POST /v3/kv/put", #"{"key":"\#(base64(key + "k"))"}"#).status == 400)
        #expect(try node.ask("POST /v3/kv/put", #"{"key":"\#(base64(key))","value":"eA=="}"#).status == 200)
        #expect(try node.ask("GET /kv/\(key)").text == "x")
        #expect(try node.ask("GET /kv").text.contains(key))
        #expect(try node.ask("PUT /kv/\(key)", "y").status == 400)
        #expect(try node.ask("DELETE /kv/\(key)").status == 200)
        #expect(try node.ask("POST /revert", #"{"key":"\#(key)","to":2}"#).text.contains(#""restored":1"#))
    }

    @Test("a compaction below the retained events succeeds once, and leaves the kept versions")
    func compaction() throws {
        for value in 2...6 { _ = try node.ask("PUT /kv/a", "\(value)") }
        for _ in 0..<2 { _ = try node.ask("PUT /kv/b", "") }
        // A purge drops the events, as the limits of the history do.
        _ = try node.ask("DELETE /kv/b?history")
        #expect(try node.ask("GET /kv/a?at=3").text == "3")
        #expect(try [4, 4, 3, 5, 9].map(compact) == [200, 400, 400, 200, 400])
        #expect(try node.ask("GET /kv/a?at=4").text == "4" && node.ask("GET /kv/a?at=5").text == "5")
    }

    @Test("a quiet watch outlives a compaction, and one from before it is canceled, even from revision 1")
    func watches() throws {
        let (quiet, late) = (LocalClient(node), LocalClient(node))
        quiet.send("POST /v3/watch", #"{"create_request":{"key":"cQ=="}}"#)
        _ = try node.ask("PUT /kv/a", "")
        #expect(try compact(2) == 200)
        late.send("POST /v3/watch", #"{"create_request":{"key":"cQ==","start_revision":1}}"#)
        #expect(try late.streamed().contains(#""compact_revision":"2""#))
        for _ in 3...5 { _ = try node.ask("PUT /kv/a", "") }
        #expect(try compact(5) == 200 && node.ask("PUT /kv/q", "").status == 201)
        let events = try quiet.streamed()
        #expect(events.contains(#""mod_revision":"6""#) && !events.contains("canceled"))
    }

    @Test("imported keys keep their numbers, later revisions are higher, and the past is gone")
    func importing() throws {
        for key in ["a", "a", "b"] { _ = try node.ask("PUT /kv/\(key)", "old") }
        let put = #"{"key":"a","value":"new","createdRevision":2,"revision":3,"version":2}"#
        let body = #"{"after":90,"ifRevision":4,"put":[\#(put)],"delete":[{"keyBase64":"Yg=="}]}"#
        #expect(try node.ask("POST /import", body).text == #"{"deleted":1,"revision":91}"# + "\n")
        #expect(try node.ask("POST /import", body).status == 412)
        #expect(try node.ask("GET /kv/a?format=json").text.contains(#""revision":3,"createdRevision":2"#))
        #expect(try !node.ask("GET /kv/a?history").text.contains("old"))
        for line in ["GET /kv/a?at=90", "GET /kv/a?at=2", "GET /watch?since=90", "GET /watch?since=4"] {
            #expect(try node.ask(line).status == 410, "\(line)")
        }
        #expect(try node.ask("GET /kv/a?at=3").text == "new")
        #expect(try node.ask("PUT /kv/a", "", as: "If-Match: \"3\"\r\n").text.contains(#""revision":92"#))
        #expect(try node.ask("GET /kv/a?at=91").text == "new" && compact(50) == 200)
    }

    @Test(
        "an import that is refused changes nothing",
        arguments: [
            ("{}", 400), (#"{"after":4503599627370497}"#, 400), (#"{"after":9,"put":[{"key":"a"}]}"#, 400),
            (#"{"after":9,"delete":[{"key":"a","value":""}]}"#, 400),
            (#"{"after":9,"put":[{"key":"a","value":"","revision":5}]}"#, 400),
            (
                #"{"after":9,"put":[{"key":"a","value":"","createdRevision":2,"revision":10,"version":1}]}"#,
                400
            ),
            (#"{"after":9,"put":[{"key":"a","value":""},{"key":"b","value":"","lease":"7"}]}"#, 409),
        ])
    func refusedImport(body: String, status: Int) throws {
        #expect(try node.ask("POST /import", body).status == status)
        #expect(try node.ask("GET /kv?count").text == #"{"revision":1,"count":0}"# + "\n")
    }

    @Test("only an admin may import")
    func importNeedsAdmin() throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let writer = try node.createToken(
            #"{"name":"w","all":true,"grants":[{"prefix":"","read":true,"write":true}]}"#, as: admin)
        #expect(
            try ["", writer, admin].map { try node.ask("POST /import", #"{"after":9}"#, as: $0).status } == [
                401, 403, 200,
            ])
    }
}
