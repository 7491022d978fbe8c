// Fuzzing peer messages: requests, responses, hellos, entries and forwarded requests.
import RaftCore
import RastAPI
import RastHTTP
import RastService
import RastWire

/// The result of decoding a body.
private enum DecodedBody {
    case hello(Hello)
    /// An announcement or a join, encoded again.
    case other([UInt8])
    case message(Envelope, entries: Range<Int>, EntryBlock?)

    init(_ route: PeerRoute, isAnswer: Bool, _ body: [UInt8]) throws(WireError) {
        if route == .hello {
            self = .hello(try Hello(body.span))
        } else if route == .announce {
            self = .other(try NodeReport(body.span).encoded)
        } else if route == .join {
            self = .other(isAnswer ? try JoinResponse(body.span).encoded : try JoinRequest(body.span).encoded)
        } else if isAnswer {
            self = .message(try Envelope.answer(route, body.span), entries: body.count..<body.count, nil)
        } else {
            let (envelope, entries) = try Envelope.request(route, body.span)
            var block: EntryBlock?
            if case .append(let append) = envelope.message.body {
                block = try EntryBlock(body.span, in: entries, after: append.after, runs: append.runs)
            }
            self = .message(envelope, entries: entries, block)
        }
    }
}

extension FuzzTarget {
    /// The first byte selects the route, request or response, and whether to fix the checksums of entries:
    /// random ones are never valid.
    func feedPeers(_ bytes: [UInt8]) throws(Contradiction) {
        guard let selector = bytes.first else { return }
        var body = Array(bytes.dropFirst())
        if selector & 0x20 != 0 { Self.seal(&body) }
        let routes = PeerRoute.allCases
        let route = routes[Int(selector & 0xF) % routes.count]
        let decoded: DecodedBody
        do throws(WireError) {
            decoded = try DecodedBody(route, isAnswer: selector & 0x10 != 0, body)
        } catch {
            try expect(error.offset >= 0 && error.offset <= body.count, "an error at \(error.offset)")
            return
        }
        var again: [UInt8] = []
        switch decoded {
        case .other(let bytes): again = bytes
        case .hello(let hello): hello.encode(into: &again)
        case .message(let envelope, let entries, let block):
            envelope.encode(into: &again)
            try expect(
                block.map { $0.bytes == Array(body[entries]) } ?? true,
                "different entries than were "
                    + "sent")
            body.removeSubrange(entries)
        }
        // The newline at the end is optional.
        let isSame = again == body || again == body + [0x0A] || again + [0x0A] == body
        try expect(isSame, "decoded, and encoded again as \(String(decoding: again, as: UTF8.self))")
    }

    /// Sets the checksum of each line that looks like an entry.
    static func seal(_ bytes: inout [UInt8]) {
        let beginning = Array("{\"sum\":\"".utf8)
        var start = 0
        while start < bytes.count {
            let end = bytes[start...].firstIndex(of: 0x0A) ?? bytes.count
            if end - start > 20, bytes[start..<start + 8].elementsEqual(beginning) {
                let sum = checksum(bytes.span, in: start + 17..<end)
                for digit in 0..<8 {
                    let value = UInt8(truncatingIfNeeded: sum >> UInt32(28 - 4 * digit) & 0xF)
                    bytes[start + 8 + digit] = value < 10 ? 0x30 + value : 0x61 + value - 10
                }
            }
            start = end + 1
        }
    }

    /// Decodes a forwarded request as the leader does, or a leader's response as the follower does. The first
    /// byte selects one.
    func feedProposals(_ bytes: [UInt8]) throws(Contradiction) {
        guard let selector = bytes.first else { return }
        let body = Array(bytes.dropFirst())
        if selector & 1 == 1 {
            let response = body
            var out: [UInt8] = []
            let status = ResponseWriter(CommonFields(node: 1), ResponseOptions()).append(
                forwarded: response.span, to: &out)
            try expect(status != nil || out.isEmpty, "an invalid response is forwarded")
            guard let parsed = ForwardedResponse(ByteSlice(response)) else { return }
            try expect(parsed.status == status, "a response is accepted, and cannot be passed on")
            return
        }
        let read: (forwarding: ForwardingHeader, request: Int)
        do throws(WireError) {
            read = try ForwardingHeader.read(body.span)
        } catch {
            try expect(error.offset >= 0 && error.offset <= body.count, "an error at \(error.offset)")
            return
        }
        var again: [UInt8] = []
        read.forwarding.encode(into: &again)
        let released = again.dropLast(2) + ",\"format\":5}\n".utf8
        try expect([again[...], released].contains(body[..<read.request]), "encoded differently")
        try feedRequests(Array(body[read.request...]))
    }
}
