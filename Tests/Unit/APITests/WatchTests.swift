// Watches and waiting reads: requests, and the bytes of both formats (http-api.md §2, §3).
import Foundation
import RastAPI
import RastHTTP
import RastKeyValue
import Testing

/// The text that `body` appends.
private func text(_ body: (inout [UInt8]) -> Void) -> String {
    var out: [UInt8] = []
    body(&out)
    return String(decoding: out, as: UTF8.self)
}

/// The events of a store that has applied these commands.
private func events(_ commands: [String]) -> [Event] {
    var store = Store()
    for (place, command) in commands.enumerated() {
        _ = store.apply(Array(command.utf8).span, index: UInt64(place) + 1)
    }
    var events: [Event] = []
    store.history.forEach(after: .end(of: .empty)) { event in
        events.append(event)
        return true
    }
    return events
}

private func id(_ text: String) -> EventID? { EventID(text: Array(text.utf8).span) }

@Suite("Watches")
struct WatchTests {
    @Test("keys, start and format are parsed")
    func requests() throws {
        let all = try #require(try ParsedRequest("GET /watch").request.watch)
        #expect(all.keys == .prefix([]) && all.start == .now && all.form == .events)
        let prefix = try ParsedRequest("GET /watch?prefix=a%2Fb+c&since=11").request
        #expect(prefix.action == .watch && !prefix.mayRedirect)
        #expect(prefix.watch?.keys == .prefix(Array("a/b c".utf8)))
        #expect(prefix.watch?.start == .after(.end(of: Revision(11))))
        let key = try ParsedRequest("HEAD /watch?key=%C3%A9&timeout=2s&since=11.3").request
        #expect(key.watch?.keys == .key(Array("é".utf8)) && key.timeoutMilliseconds == 2_000)
        #expect(key.watch?.start == .after(EventID(Revision(11), index: 3)))
        #expect(try ParsedRequest("GET /watch?prefix=").request.watch?.keys == .prefix([]))
        #expect(try ParsedRequest("GET /watch?prefix=%FF").request.watch?.keys == .prefix([0xFF]))
        // There is nothing before revision 1.
        #expect(try ParsedRequest("GET /watch?since=0").request.watch?.start == .after(.end(of: Revision(1))))
    }

    @Test("Last-Event-ID takes precedence over since")
    func lastEventID() throws {
        let field = "Last-Event-ID: 12.0|"
        #expect(
            try ParsedRequest("GET /watch?since=3", field).request.watch?.start
                == .resume(after: EventID(Revision(12), index: 0)))
        #expect(
            try ParsedRequest("GET /watch?since=3", "Last-Event-ID: |").request.watch?.start
                == .after(.end(of: Revision(3))))
        #expect(try refusal("GET /watch?since=3", "Last-Event-ID: x|")?.code == .badRequest)
    }

    @Test(
        "Accept selects the format, with server-sent events as the default",
        arguments: [
            ("", WatchFormat.events), ("*/*", .events), ("text/event-stream", .events),
            ("application/x-ndjson", .lines), ("application/x-ndjson, text/event-stream", .events),
            ("text/event-stream;q=0.5, application/x-ndjson", .lines), ("text/html", .events),
            ("application/*;q=0.9, */*;q=0.1", .lines),
        ])
    func forms(accept: String, form: WatchFormat) throws {
        let field = accept.isEmpty ? "" : "Accept: \(accept)|"
        #expect(try ParsedRequest("GET /watch", field).request.watch?.form == form)
    }

    @Test(
        "invalid parameters of a watch are refused",
        arguments: [
            ("GET /watch?prefix=a&key=b", ErrorCode.badRequest), ("GET /watch?prefix=&key=b", .badRequest),
            ("GET /watch?key=", .badKey), ("GET /watch?key", .badKey), ("GET /watch?key=%FF", .badKey),
            ("GET /watch?key=" + String(repeating: "k", count: 4_097), .badKey),
            ("GET /watch?since=", .badRequest), ("GET /watch?since=a", .badRequest),
            ("GET /watch?since=1.", .badRequest), ("GET /watch?since=.1", .badRequest),
            ("GET /watch?since=1.0.0", .badRequest), ("GET /watch?since=-1", .badRequest),
            ("GET /watch?since=9007199254740992", .badRequest),
            ("GET /watch?since=1.4294967295", .badRequest),
            ("GET /watch?redirect=no", .unknownParameter),
            ("GET /watch?limit=1", .unknownParameter), ("GET /watch?consistency=local", .unknownParameter),
            ("GET /kv?key=a", .unknownParameter), ("GET /kv/a?since=1", .unknownParameter),
            ("GET /watch?since=1&since=2", .unknownParameter), ("POST /watch", .methodNotAllowed),
        ])
    func refused(line: String, code: ErrorCode) throws {
        #expect(try refusal(line)?.code == code)
    }

    @Test("a read can wait for a change after a revision, with a time limit")
    func waits() throws {
        #expect(try ParsedRequest("GET /kv/a").request.wait == nil)
        let wait = try #require(try ParsedRequest("GET /kv/a?wait=30s&after=7").request.wait)
        #expect(wait.milliseconds == 30_000 && wait.after == Revision(7))
        let now = try #require(try ParsedRequest("HEAD /kv/a?wait=10m&format=json").request.wait)
        #expect(now.milliseconds == 600_000 && now.after == nil)
        #expect(try ParsedRequest("GET /kv/a?wait=0").request.wait?.milliseconds == 0)
        for (line, code) in [
            ("GET /kv/a?wait=601s", ErrorCode.badRequest), ("GET /kv/a?wait=", .badRequest),
            ("GET /kv/a?wait=x", .badRequest), ("GET /kv/a?after=7", .badRequest),
            ("GET /kv/a?wait=1s&after=x", .badRequest), ("DELETE /kv?prefix=a&wait=1s", .unknownParameter),
            ("PUT /kv/a?wait=1s", .unknownParameter),
        ] {
            #expect(try refusal(line, "Content-Length: 0|")?.code == code, "\(line)")
        }
    }

    @Test("an id is a revision, or a revision and a position")
    func ids() {
        #expect(id("11") == .end(of: Revision(11)))
        #expect(id("11.0") == EventID(Revision(11), index: 0))
        #expect(id("11.4294967294") == EventID(Revision(11), index: .max - 1))
        for bad in ["", ".", "11.", ".0", "11.0.", "a", " 11", "11 ", "1e3"] {
            #expect(id(bad) == nil, "\(bad)")
        }
    }

    @Test("events as server-sent events and as lines, byte for byte")
    func bytes() throws {
        let all = events([
            #"{"at":1,"put":{"key":"a\n","value":"x\ny","type":"text/plain"}}"#,
            #"{"at":1,"txn":{"then":[{"put":{"key":"b","base64":"/w=="}},{"delete":{"key":"a\n"}}]}}"#,
        ])
        let put =
            #"{"event":"put","id":"2","revision":2,"key":"a\n","value":"x\ny","encoding":"utf-8","#
            + #""contentType":"text/plain","createdRevision":2,"version":1}"#
        let first =
            #"{"event":"put","id":"3.0","revision":3,"key":"b","value":"/w==","encoding":"base64","#
            + #""contentType":"application/octet-stream","createdRevision":3,"version":1}"#
        let last = #"{"event":"delete","id":"3","revision":3,"key":"a\n"}"#
        for form in WatchFormat.allCases {
            let got = text { out in
                form.append(all[0], isLast: true, now: .zero, writers: .init(), to: &out)
                form.append(all[1], isLast: false, now: .zero, writers: .init(), to: &out)
                form.append(all[2], isLast: true, now: .zero, writers: .init(), to: &out)
            }
            switch form {
            case .events, .eventsWithPrevious:
                #expect(
                    got == "id: 2\nevent: put\ndata: \(put)\n\nid: 3.0\nevent: put\ndata: \(first)\n\n"
                        + "id: 3\nevent: delete\ndata: \(last)\n\n")
            case .lines, .linesWithPrevious: #expect(got == "\(put)\n\(first)\n\(last)\n")
            }
        }
        // If another event of the revision follows in a stream, the delete has an id of its own.
        let delete = text {
            WatchFormat.lines.append(all[2], isLast: false, now: .zero, writers: .init(), to: &$0)
        }
        #expect(delete.contains(#""id":"3.1""#))
    }

    @Test("an event escapes the characters that other readers take for line breaks", arguments: 0..<9)
    func lineSeparators(padding: Int) {
        let start = String(repeating: "x", count: padding)
        let put = #"{"at":1,"put":{"key":"\u2028","value":"\#(start)\u0085\u2027\u2029\u2028ü\u00c5\u2028"}}"#
        let escaped = #""key":"\u2028","value":"\#(start)\u0085\#u{2027}\u2029\u2028üÅ\u2028","#
        let event = events([put])[0]
        #expect(
            text { WatchFormat.lines.append(event, isLast: true, now: .zero, writers: .init(), to: &$0) }
                .contains(escaped))
        #expect(
            text { WatchFormat.events.append(current: event.record, now: .zero, writers: .init(), to: &$0) }
                .contains(escaped))
    }

    @Test("progress and lagging events have the stream's position")
    func progress() {
        let whole = EventID.end(of: Revision(9))
        let part = EventID(Revision(9), index: 4)
        #expect(
            text { WatchFormat.events.appendProgress(whole, isOpening: true, to: &$0) }
                == "retry: 1000\nid: 9\nevent: progress\n"
                + "data: {\"event\":\"progress\",\"id\":\"9\",\"revision\":9}\n\n")
        #expect(
            text { WatchFormat.lines.appendProgress(part, isOpening: true, to: &$0) }
                == "{\"event\":\"progress\",\"id\":\"9.4\",\"revision\":8}\n")
        #expect(
            text { WatchFormat.events.appendLagging(part, oldest: Revision(20), to: &$0) }
                == "event: lagging\n"
                + "data: {\"event\":\"lagging\",\"id\":\"9.4\",\"revision\":8,\"oldest\":20}\n\n")
    }

    @Test("the head of a stream, and the error for trimmed events")
    func heads() throws {
        for (form, type) in [
            (WatchFormat.events, "text/event-stream"), (.lines, "application/x-ndjson"),
        ] {
            let head = try response { $0.appendWatchHead(form, storeRevision: Revision(4), to: &$1) }
            #expect(head.status == 200)
            #expect(head["Content-Type"] == type + "; charset=utf-8" && head["Vary"] == "Accept")
            #expect(head["X-Accel-Buffering"] == "no" && head["Cache-Control"] == "no-store")
            #expect(head["Rast-Revision"] == "4" && head["Transfer-Encoding"] == "chunked")
        }
        let gone = try response {
            $0.appendCompacted(oldest: Revision(17), storeRevision: Revision(90), to: &$1)
        }
        #expect(gone.status == 410 && gone["Rast-Revision"] == "90")
        #expect(try gone.object["code"] as? String == "compacted")
        #expect(try gone.object["oldest"] as? Int == 17)
    }
}
