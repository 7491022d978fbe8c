// Fuzzing HTTP messages: the result must not depend on how the bytes are split (RFC 9112).
import RastAPI
import RastHTTP
import RastKeyValue

/// The result of parsing some bytes.
private struct ParsedMessage {
    var numbers: [Int] = []
    var ranges: [Range<Int>?] = []
    var body: [UInt8] = []
    /// The offset of the next message; 0 if this one is incomplete.
    var end = 0
    var flaw: Flaw?
    var head: RequestHead?

    func isSame(as other: ParsedMessage) -> Bool {
        numbers == other.numbers && ranges == other.ranges && body == other.body && end == other.end
            && flaw == other.flaw
    }
}

extension FuzzTarget {
    func feedRequests(_ bytes: [UInt8]) throws(Contradiction) {
        try readAll(bytes, isRequest: true)
    }

    func feedResponses(_ bytes: [UInt8]) throws(Contradiction) {
        try readAll(bytes, isRequest: false)
    }

    /// Parses one message after the other: at once, byte by byte, and in larger steps.
    private func readAll(_ bytes: [UInt8], isRequest: Bool) throws(Contradiction) {
        var start = 0
        for _ in 0..<8 where start < bytes.count {
            let unread = bytes.span.extracting(start..<bytes.count)
            let atOnce = ParsedMessage(unread, step: .max, isRequest: isRequest)
            try atOnce.check(count: unread.count)
            for step in [1, 5, 64] {
                let inSteps = ParsedMessage(unread, step: step, isRequest: isRequest)
                // Limits are checked at the end of each step, so the error may differ, but there must be one.
                try expect(
                    inSteps.isSame(as: atOnce) || inSteps.flaw != nil && atOnce.flaw != nil,
                    "in steps of \(step): \(inSteps); at once: \(atOnce)")
            }
            guard atOnce.end > 0 else { return }
            if let head = atOnce.head {
                try interpret(head, unread.extracting(0..<head.count))
            }
            start += atOnce.end
        }
    }

    /// Interprets a request, and responds to lists.
    func interpret(_ head: RequestHead, _ bytes: Span<UInt8>) throws(Contradiction) {
        var scratch: [UInt8] = []
        var limits = RequestLimits()
        limits.valueBytesMax = 1_000
        let request: Request
        do throws(Refusal) {
            request = try Request(head, in: bytes, limits: limits, scratch: &scratch)
        } catch {
            var answer: [UInt8] = []
            ResponseWriter(CommonFields(node: 1), ResponseOptions(head)).append(error, to: &answer)
            return
        }
        _ = Accept(head).quality(of: "application/json", in: bytes)
        request.withContentType(in: bytes) { _ in }
        if request.route == .key {
            let count = request.withKey(in: bytes, scratch: &scratch) { $0.count }
            try expect(count > 0 && count <= Command.keyBytesMax, "a key of \(count) bytes")
        }
        if let listing = request.listing {
            var answer: [UInt8] = []
            ResponseWriter(CommonFields(node: 1), ResponseOptions(head)).appendPage(
                listing, of: Self.smallStore, to: &answer)
            var stream: [UInt8] = []
            var walk = ListWalk(listing)
            ResponseWriter(CommonFields(node: 1), ResponseOptions(head)).appendStreamHead(
                listing.tag(at: Revision(3)), to: &stream)
            // A second request names the copy that the first has brought.
            _ = listing.isUnchanged(in: Self.smallStore)
            for _ in 0..<8 where !walk.isOver {
                scratch.removeAll()
                walk.appendLines(from: Self.smallStore, now: .zero, bytesMax: 100, to: &scratch)
            }
        }
    }

    private static let smallStore: Store = {
        var store = Store()
        for (position, key) in ["a", "a/b", "a/b/c", "b", "b/ä", "c%2F", "z"].enumerated() {
            var command: [UInt8] = []
            let key = Array(key.utf8)
            Command.appendPut(
                key: key.span, value: key.span, contentType: [UInt8]().span, precondition: Precondition(),
                at: ClusterTime(milliseconds: 1), to: &command)
            _ = store.apply(command.span, index: UInt64(position) + 1)
        }
        return store
    }()
}

extension ParsedMessage {
    /// Small limits, so that small inputs reach them.
    private static var limits: HeadLimits {
        HeadLimits(requestLineBytesMax: 256, fieldBytesMax: 512, fieldCountMax: 12)
    }
    private static let bodyBytesMax = 4_096

    /// Parses the first message of `bytes`, with `step` more bytes available each time.
    init(_ bytes: Span<UInt8>, step: Int, isRequest: Bool) {
        do throws(MessageError) {
            if isRequest {
                try readRequest(bytes, step)
            } else {
                try readResponse(bytes, step)
            }
        } catch {
            flaw = error.flaw
            end = 0
        }
    }

    private mutating func readRequest(_ bytes: Span<UInt8>, _ step: Int) throws(MessageError) {
        var parser = RequestParser()
        var arrived = 0
        while arrived < bytes.count {
            arrived = step < bytes.count - arrived ? arrived + step : bytes.count
            let part = bytes.extracting(0..<arrived)
            guard case .head(let head) = try parser.parse(part, limits: Self.limits) else { continue }
            self.head = head
            numbers = [
                Int(head.method.rawValue), Int(head.form.rawValue), head.isVersion10 ? 1 : 0,
                head.keepAlive ? 1 : 0, Int(head.expectation.rawValue), head.count,
            ]
            ranges = [head.methodName, head.target, head.path, head.query, head.host]
            ranges += Field.allCases.map { head[$0] }
            try readContent(head.framing, at: head.count, of: bytes, arrived, step)
            return
        }
    }

    private mutating func readResponse(_ bytes: Span<UInt8>, _ step: Int) throws(MessageError) {
        var parser = ResponseParser()
        var arrived = 0
        while arrived < bytes.count {
            arrived = step < bytes.count - arrived ? arrived + step : bytes.count
            let part = bytes.extracting(0..<arrived)
            guard case .head(let head) = try parser.parse(part, limits: Self.limits) else { continue }
            numbers = [
                head.status, head.isVersion10 ? 1 : 0, head.keepAlive ? 1 : 0, head.isInterim ? 1 : 0,
                head.count,
            ]
            ranges = Field.allCases.map { head[$0] }
            try readContent(head.framing, at: head.count, of: bytes, arrived, step)
            return
        }
    }

    private mutating func readContent(
        _ framing: Framing, at start: Int, of bytes: Span<UInt8>, _ arrived: Int, _ step: Int
    ) throws(MessageError) {
        var decoder = BodyDecoder(framing, bodyBytesMax: Self.bodyBytesMax)
        var arrived = arrived
        var position = start
        while true {
            switch try decoder.next(bytes.extracting(0..<arrived), at: &position) {
            case .data(let range):
                for position in range { body.append(bytes[position]) }
            case .needMore:
                guard arrived < bytes.count else { return }
                arrived = step < bytes.count - arrived ? arrived + step : bytes.count
            case .complete:
                end = position
                return
            }
        }
    }

    func check(count: Int) throws(Contradiction) {
        for case let range? in ranges {
            try expect(
                range.lowerBound >= 0 && range.upperBound <= count, "\(range) is not in \(count) bytes")
        }
        try expect(end >= 0 && end <= count, "a message ends at \(end) of \(count)")
        try expect(body.count <= Self.bodyBytesMax, "the body exceeds its limit")
    }
}
