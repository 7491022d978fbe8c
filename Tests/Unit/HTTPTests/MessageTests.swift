// Entity tags, percent-decoding, query parameters, the message writer, and the response parser.
import RastHTTP
import Testing

/// The tags of a field given as lines, as text; `~` marks weak ones.
private func tags(_ lines: [String], _ field: Field = .ifMatch) throws -> [String]? {
    let name = field == .ifMatch ? "If-Match" : "If-None-Match"
    let bytes = wire("GET / HTTP/1.1|Host: a|" + lines.map { "\(name): \($0)|X: y|" }.joined() + "|")
    guard var tags = EntityTags(field, of: try head(bytes)) else { return nil }
    var found: [String] = []
    while let tag = try tags.next(in: bytes.span) {
        switch tag {
        case .any: found.append("*")
        case .strong(let range): found.append(text(range, of: bytes))
        case .weak(let range): found.append("~" + text(range, of: bytes))
        }
    }
    return found
}

@Test("lists of entity tags, over several lines, with empty members")
func entityTags() throws {
    #expect(try tags([]) == nil)
    #expect(try tags(["*"]) == ["*"])
    #expect(try tags(["\"5\""]) == ["5"])
    #expect(try tags(["\"5\", W/\"6\" ,\"\""]) == ["5", "~6", ""])
    #expect(try tags([",, \"a,b\",", "", "\"c\""], .ifNoneMatch) == ["a,b", "c"])
    #expect(try tags(["\"W/\""]) == ["W/"])
}

@Test(
    "malformed lists of entity tags are refused, never ignored",
    arguments: [
        ["5"], [""], [","], ["\"5"], ["5\""], ["\"5\" \"6\""], ["\"5\"6"], ["w/\"5\""], ["W\"5\""], ["W/5"],
        ["W/"],
        ["W"], ["*, \"5\""], ["\"5\", *"], ["*", "*"], ["\"5\"", "*"], ["**"], ["\"a b\""], ["'5'"],
    ])
func malformedTags(lines: [String]) {
    #expect(throws: MessageError.self) { try tags(lines) }
}

/// The text with its escapes decoded, or nil.
private func decoded(_ text: String, plusIsSpace: Bool = false) -> [UInt8]? {
    let bytes = Array(text.utf8)
    var out: [UInt8] = []
    do {
        try appendDecoded(0..<bytes.count, in: bytes.span, plusIsSpace: plusIsSpace, to: &out)
        return out
    } catch {
        return nil
    }
}

@Test("escapes are decoded exactly once, and a plus is a space in queries only")
func percentDecoding() {
    #expect(decoded("a%2Fb%252f+%e2%82%AC") == Array("a/b%2f+€".utf8))
    #expect(decoded("a+b%2B", plusIsSpace: true) == Array("a b+".utf8))
    #expect(decoded("%00%FF") == [0, 0xFF])
    for bad in ["%", "a%2", "%2g", "%g2", "%%41", "% 1"] { #expect(decoded(bad) == nil, "\(bad)") }
}

@Test("query parameters have their order, optional values and decoded names")
func parameters() {
    let bytes = Array("a=1&b&&c=&%64=x=y&e%3=1".utf8)
    var walk = Parameters(0..<bytes.count)
    var found: [Parameter] = []
    while let next = walk.next(in: bytes.span) { found.append(next) }
    #expect(found.map { text($0.name, of: bytes) } == ["a", "b", "c", "%64", "e%3"])
    #expect(found.map { $0.value.map { text($0, of: bytes) } } == ["1", nil, "", "x=y", "1"])
    let isD = found[3].isNamed("d", in: bytes.span)
    #expect(isD)
    let isE = found[4].isNamed("e", in: bytes.span)
    #expect(!isE)
    var none = Parameters(nil)
    #expect(none.next(in: bytes.span) == nil)
}

@Test("every status has its registered reason phrase (RFC 9110 §15, RFC 6585, RFC 4918)")
func titles() {
    let words: [(Int, String)] = [
        (200, "OK"), (201, "Created"), (204, "No Content"), (304, "Not Modified"),
        (307, "Temporary Redirect"),
        (400, "Bad Request"), (401, "Unauthorized"), (403, "Forbidden"), (404, "Not Found"),
        (405, "Method Not Allowed"), (408, "Request Timeout"), (409, "Conflict"), (410, "Gone"),
        (411, "Length Required"), (412, "Precondition Failed"), (413, "Content Too Large"),
        (414, "URI Too Long"), (415, "Unsupported Media Type"), (417, "Expectation Failed"),
        (422, "Unprocessable Content"), (429, "Too Many Requests"),
        (431, "Request Header Fields Too Large"), (501, "Not Implemented"), (503, "Service Unavailable"),
        (504, "Gateway Timeout"), (505, "HTTP Version Not Supported"), (507, "Insufficient Storage"),
    ]
    for (status, title) in words {
        var out: [UInt8] = []
        out.append(capacity: MessageWriter.statusLineBytesMax) {
            MessageWriter.writeStatusLine(status, to: &$0)
        }
        #expect(out == wire("HTTP/1.1 \(status) \(title)|"))
    }
}

@Test("the decoder reads written chunks of any size")
func chunks() throws {
    for size in [1, 9, 15, 16, 17, 255, 256, 4096, 70_000] {
        let content = (0..<size).map { UInt8(truncatingIfNeeded: $0) }
        var out: [UInt8] = []
        MessageWriter.appendChunk(content.span, to: &out)
        MessageWriter.appendChunk([UInt8]().span, to: &out)
        MessageWriter.appendChunk(content.span, to: &out)
        MessageWriter.appendLastChunk(to: &out)
        var decoder = BodyDecoder(.chunked, bodyBytesMax: 2 * size)
        var offset = 0
        var back: [UInt8] = []
        while case .data(let range) = try decoder.next(out.span, at: &offset) { back += out[range] }
        #expect(decoder.isComplete)
        #expect(offset == out.count)
        #expect(back == content + content)
    }
}

/// The flaw of a chunked message, or nil. Its body is appended to `content`.
private func flaw(
    ofChunks message: [UInt8], bodyBytesMax: Int, content: inout [UInt8]
) throws -> Flaw? {
    var decoder = BodyDecoder(.chunked, bodyBytesMax: bodyBytesMax)
    var offset = 0
    do {
        while case .data(let range) = try decoder.next(message.span, at: &offset) {
            content += message[range]
        }
    } catch {
        return error.flaw
    }
    guard decoder.isComplete, offset == message.count else { throw Unfinished() }
    return nil
}

@Test(
    "a body can have chunks of any size, even of one byte",
    arguments: [(1, 40_000), (9, 1 << 20), (100, 1 << 20)])
func smallChunks(size: Int, count: Int) throws {
    let content = (0..<count).map { UInt8(truncatingIfNeeded: $0) }
    var message: [UInt8] = []
    for start in stride(from: 0, to: count, by: size) {
        MessageWriter.appendChunk(content.span.extracting(start..<min(start + size, count)), to: &message)
    }
    MessageWriter.appendLastChunk(to: &message)
    var back: [UInt8] = []
    #expect(try flaw(ofChunks: message, bodyBytesMax: count, content: &back) == nil)
    #expect(back == content)
    #expect(try flaw(ofChunks: message, bodyBytesMax: count - 1, content: &back) == .contentTooLarge)
}

@Test("only leading zeros, extensions and trailers count as overhead")
func overhead() throws {
    let chunks = wire(String(repeating: "1|a|", count: 20_000))
    /// The flaw of a message with this overhead. The last line adds two bytes.
    func flaw(zeros: Int, extensions: Int, trailers: Int) throws -> Flaw? {
        let zeros = String(repeating: "0", count: zeros)
        // The carriage return after an extension counts too.
        let name = extensions > 0 ? ";" + String(repeating: "e", count: extensions - 1) : ""
        let trailer = trailers > 0 ? "t:" + String(repeating: "v", count: trailers - 4) + "|" : ""
        var content: [UInt8] = []
        return try HTTPTests.flaw(
            ofChunks: chunks + wire("\(zeros)1\(name)|a|0|\(trailer)|"), bodyBytesMax: 1 << 20,
            content: &content)
    }
    let most = BodyDecoder.overheadBytesMax - 2
    for (zeros, extensions, trailers) in [(most, 0, 0), (0, most, 0), (0, 0, most), (100, 200, most - 300)] {
        #expect(try flaw(zeros: zeros, extensions: extensions, trailers: trailers) == nil)
        #expect(try flaw(zeros: zeros + 1, extensions: extensions, trailers: trailers) == .chunkOverhead)
    }
}

@Test("a written response is parsed, for any splitting of its bytes")
func responses() throws {
    var out: [UInt8] = []
    MessageWriter.appendContinue(to: &out)
    out.append(capacity: MessageWriter.statusLineBytesMax) { MessageWriter.writeStatusLine(201, to: &$0) }
    MessageWriter.appendField("Content-Type", "application/json", to: &out)
    MessageWriter.appendField("Location", Array("/a".utf8).span, to: &out)
    MessageWriter.appendField("Content-Length", 2, to: &out)
    MessageWriter.appendEnd(to: &out)
    out += Array("{}".utf8)
    #expect(
        out
            == wire(
                "HTTP/1.1 100 Continue||HTTP/1.1 201 Created|Content-Type: application/json|"
                    + "Location: /a|Content-Length: 2||{}"
            ))
    for step in [1, 2, 5, 1000] {
        var parser = ResponseParser()
        var start = 0
        var heads: [ResponseHead] = []
        var end = 0
        while heads.count < 2, end < out.count + step {
            let part = Array(out[start..<min(end, out.count)])
            if case .head(let head) = try parser.parse(part.span, limits: HeadLimits()) {
                heads.append(head)
                if head.isInterim { start += head.count }
            } else {
                end += step
            }
        }
        #expect(heads.map(\.status) == [100, 201])
        let last = try #require(heads.last)
        let rest = Array(out[start...])
        let contentFound = last.completeBody(in: rest.span)
        let content = try #require(contentFound)
        #expect(text(content, of: rest) == "{}")
        #expect(last.keepAlive)
        #expect(text(try #require(last[.location]), of: rest) == "/a")
    }
}

@Test(
    "malformed responses are refused",
    arguments: [
        ("HTTP/1.1 20 OK||", Flaw.badStatusLine), ("HTTP/1.1 2000 OK||", .badStatusLine),
        ("HTTP/1.1 099 OK||", .badStatusLine), ("HTTP/1.1 600 OK||", .badStatusLine), ("||", .badStatusLine),
        ("HTTP/2.0 200 OK||", .unknownVersion), ("XTTP/1.1 200 OK||", .malformedVersion),
        ("HTTP/1.1 200 OK||", .unknownLength), ("HTTP/1.1 200 OK|Content-Length: x||", .badLength),
        ("HTTP/1.1 200 OK|Content-Length: 1|Content-Length: 1||", .secondLength),
        ("HTTP/1.1 200 OK|Content-Length: 1|Transfer-Encoding: chunked||", .lengthAndChunked),
        ("HTTP/1.1 200 OK|A : b||", .spaceBeforeColon),
    ])
func malformedResponses(response: String, expected: Flaw) {
    var parser = ResponseParser()
    let bytes = wire(response)
    do {
        _ = try parser.parse(bytes.span, limits: HeadLimits())
        Issue.record("it was accepted")
    } catch {
        #expect(error.flaw == expected)
    }
}

@Test("a 204 and a 304 have no content, whatever their fields say")
func noContent() throws {
    for response in [
        "HTTP/1.1 204 No Content||", "HTTP/1.1 304 Not Modified|Content-Length: 5||", "HTTP/1.1 304||",
    ] {
        var parser = ResponseParser()
        let bytes = wire(response)
        guard case .head(let head) = try parser.parse(bytes.span, limits: HeadLimits()) else {
            throw Unfinished()
        }
        #expect(head.framing == .none)
        #expect(head.count == bytes.count)
    }
}

@Test("a written request is parsed")
func requests() throws {
    var out: [UInt8] = []
    MessageWriter.appendRequestLine(
        "POST", target: Array("/raft/append".utf8).span, host: Array("h:1".utf8).span, to: &out)
    MessageWriter.appendField("Content-Length", 0, to: &out)
    MessageWriter.appendEnd(to: &out)
    let reading = try #require(try read(out))
    #expect(reading.method == .post)
    #expect(reading.path == "/raft/append")
    #expect(reading.host == "h:1")
    #expect(reading.framing == .length(0))
}
