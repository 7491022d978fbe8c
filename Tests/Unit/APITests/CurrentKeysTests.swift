// Watches that begin with the current keys: the request, the events, and where they are interrupted.
import Foundation
import RastAPI
import RastKeyValue
import Testing

@Suite("Current keys of a watch")
struct CurrentKeysTests {
    private func store(_ keys: [String]) -> Store {
        var store = Store()
        for (place, key) in keys.enumerated() {
            var command: [UInt8] = []
            Command.appendPut(
                key: Array(key.utf8).span, value: Array("v\(place)".utf8).span, contentType: [UInt8]().span,
                precondition: .none, at: .zero, to: &command)
            _ = store.apply(command.span, index: UInt64(place) + 1)
        }
        return store
    }

    /// The text of all events, written with this limit.
    private func text(_ keys: WatchedKeys, _ store: Store, _ form: WatchFormat, bytesMax: Int) -> String {
        var (out, steps) = ([UInt8](), 0)
        var current = CurrentKeys(keys)
        while !current.isOver, steps < 1_000 {
            var part: [UInt8] = []
            current.append(
                form, from: store, now: .zero, writers: store.writers, bytesMax: bytesMax, to: &part)
            #expect(bytesMax == .max || part.count < bytesMax + 300)
            out += part
            steps += 1
        }
        return String(decoding: out, as: UTF8.self)
    }

    @Test("a watch begins with the current keys, unless it continues after an event")
    func requests() throws {
        func start(_ line: String, _ fields: String = "") throws -> WatchStart? {
            try ParsedRequest(line, fields).request.watch?.start
        }
        #expect(try start("GET /watch?prefix=a&initial") == .currentKeys)
        #expect(try start("GET /watch?key=a&initial=false") == .now)
        #expect(
            try start("GET /watch?initial", "Last-Event-ID: 7.1|")
                == .resume(after: EventID(Revision(7), index: 1)))
        // The id of every current key: the client does not have all of them.
        #expect(try start("GET /watch?initial", "Last-Event-ID: 0|") == .currentKeys)
        #expect(try start("GET /watch", "Last-Event-ID: 0|") == .resume(after: .end(of: Revision(1))))
        #expect(try refusal("GET /watch?initial&since=3")?.code == .badRequest)
        #expect(try refusal("GET /kv?initial")?.code == .unknownParameter)
    }

    @Test("each key is a put with its revision and the id 0, byte for byte")
    func bytes() {
        let put =
            #"{"event":"put","id":"0","revision":3,"key":"b","value":"v1","encoding":"utf-8","#
            + #""contentType":"application/octet-stream","createdRevision":3,"version":1}"#
        let some = store(["a", "b"])
        #expect(text(.key([0x62]), some, .lines, bytesMax: .max) == put + "\n")
        #expect(text(.key([0x62]), some, .events, bytesMax: .max) == "id: 0\nevent: put\ndata: \(put)\n\n")
        #expect(text(.key([0x63]), some, .lines, bytesMax: .max) == "")
    }

    @Test("interruptions lose and repeat nothing", arguments: [1, 100, 1_000])
    func interruptions(bytesMax: Int) {
        let some = store((0..<200).map { "k\($0)" } + ["k", "j", "l", "k1\u{0}"])
        for keys in [
            WatchedKeys.prefix([]), .prefix(Array("k1".utf8)), .key(Array("k1".utf8)), .prefix([0x7A]),
        ] {
            for form in [WatchFormat.events, .lines] {
                let whole = text(keys, some, form, bytesMax: .max)
                #expect(text(keys, some, form, bytesMax: bytesMax) == whole)
                var count = 0
                some.forEach(in: .all) { record in
                    if keys.contains(record) { count += 1 }
                    return true
                }
                #expect(whole.split(separator: "\"event\":\"put\"").count - 1 == count || count == 0)
            }
        }
    }

    @Test("the error for an event of another cluster names both revisions")
    func unknownEvent() throws {
        let id = EventID(Revision(32), index: 1)
        let gone = try response {
            $0.appendUnknownEvent(id, oldest: Revision(1), storeRevision: Revision(5), to: &$1)
        }
        #expect(gone.status == 410 && gone["Rast-Revision"] == "5")
        let problem = try gone.object
        #expect(problem["code"] as? String == "compacted" && problem["oldest"] as? Int == 1)
        let detail = problem["detail"] as? String ?? ""
        #expect(
            detail.contains("32.1") && detail.contains("revision 5") && detail.contains("another cluster"))
    }
}
