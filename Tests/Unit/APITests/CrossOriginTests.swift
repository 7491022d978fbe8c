// Web pages of other origins: which ones are accepted, and the fields that let them read responses
// (http-api.md §9, Fetch standard).
import Foundation
import RastAPI
import RastHTTP
import Testing

private let accepted = OriginPolicy(origins: ["https://App.example.com"])

/// The lines of a response to this request that are added for a page.
private func added(_ line: String, _ fields: String) throws -> [String] {
    let bytes = wire("\(line) HTTP/1.1|Host: h:1|\(fields)|")
    var parser = RequestParser()
    guard case .head(let head) = try parser.parse(bytes.span, limits: HeadLimits()) else {
        throw Unfinished()
    }
    return lines(accepted.fields(commonFields, for: head, in: bytes.span))
}

private func lines(_ fields: CommonFields) -> [String] {
    var (plain, out): ([UInt8], [UInt8]) = ([], [])
    ResponseWriter(commonFields, ResponseOptions()).append(Readiness([]), isVerbose: false, to: &plain)
    ResponseWriter(fields, ResponseOptions()).append(Readiness([]), isVerbose: false, to: &out)
    let usual = Set(String(decoding: plain, as: UTF8.self).components(separatedBy: "\r\n"))
    return String(decoding: out, as: UTF8.self).components(separatedBy: "\r\n").filter { !usual.contains($0) }
}

@Test("a page of an accepted origin may read a response and its fields; nobody else gets a byte more")
func permission() throws {
    for line in ["GET /kv/a", "PUT /kv/a", "OPTIONS /kv/a", "GET /nowhere"] {
        let found = try added(line, "Origin: https://app.example.com|")
        #expect(found.count == 3 && found[0] == "Access-Control-Allow-Origin: https://app.example.com")
        #expect(found[1] == "Vary: Origin" && found[2].hasPrefix("Access-Control-Expose-Headers: "))
        for name in ["ETag", "Location", "Retry-After", "Rast-Revision", "Idempotency-Replayed"] {
            #expect(found[2].contains(" \(name)"), "\(name)")
        }
        for origin in ["", "Origin: http://h:1|", "Origin: https://evil|", "Origin: null|"] {
            #expect(try added(line, origin).isEmpty, "\(origin)")
        }
    }
}

@Test("a preflight permits the methods of the route, and of the requested fields those that rast reads")
func preflight() throws {
    let asks = "Origin: https://app.example.com|Access-Control-Request-Method: PUT|"
    #expect(
        try added("OPTIONS /kv/a", asks + "Access-Control-Request-Headers: if-match,X-Other, Content-Type|")
            == [
                "Access-Control-Allow-Origin: https://app.example.com", "Vary: Origin",
                "Access-Control-Allow-Methods: GET, HEAD, PUT, DELETE, OPTIONS",
                "Access-Control-Max-Age: 7200", "Access-Control-Allow-Headers: content-type, if-match",
            ])
    let all = "authorization,content-type,idempotency-key,if-match,if-none-match,last-event-id"
    let asked = try added("OPTIONS /txn", asks + "Access-Control-Request-Headers: \(all)|")
    #expect(asked.contains("Access-Control-Allow-Methods: POST, OPTIONS"))
    #expect(asked.last == "Access-Control-Allow-Headers: " + all.replacing(",", with: ", "))
    let none = try added("OPTIONS /kv/a", asks + "Access-Control-Request-Headers: x-other|")
    #expect(!none.contains { $0.hasPrefix("Access-Control-Allow-Headers") })
    let local = try added("OPTIONS /kv/a", asks + "Access-Control-Request-Private-Network: true|")
    #expect(local.contains("Access-Control-Allow-Private-Network: true"))
    // Only OPTIONS is a preflight.
    #expect(try added("GET /kv/a", asks).allSatisfy { !$0.contains("Allow-Methods") })
}

@Test("a request that cannot be parsed is answered readably if its Origin has arrived")
func unparsed() {
    func found(_ text: String) -> [String] {
        lines(accepted.fields(commonFields, forIncomplete: wire(text).span))
    }
    let origin = "GET /kv/a HTTP/1.1|Origin: https://app.example.com|"
    #expect(found(origin + "Bad Name: x|").first == "Access-Control-Allow-Origin: https://app.example.com")
    #expect(found("GET /kv/a HTTP/1.1|Origin: https://evil|Bad Name: x|").isEmpty)
    #expect(found("GET /kv/a HTTP/1.1|").isEmpty)
}

@Test(
    "behind a proxy, the origin is that of the client's Host and scheme, which the proxy names",
    arguments: [
        ("https://kv.example.com", "X-Forwarded-Host: kv.example.com|X-Forwarded-Proto: https|", true),
        (
            "https://kv.example.com",
            "X-Forwarded-Host: KV.example.com, inner|X-Forwarded-Proto: https, http|", true
        ),
        ("https://h:1", "X-Forwarded-Proto: https|", true), ("http://h:1", "X-Forwarded-Proto: https|", true),
        ("http://kv.example.com", "X-Forwarded-Host: kv.example.com|", true),
        ("https://kv.example.com", "X-Forwarded-Host: kv.example.com|", false),
        ("http://kv.example.com", "X-Forwarded-Host: kv.example.com|X-Forwarded-Proto: https|", false),
        ("http://evil", "X-Forwarded-Host: kv.example.com|", false),
        ("http://inner", "X-Forwarded-Host: kv.example.com, inner|", false),
        ("null", "X-Forwarded-Host: null|", false), ("https://h:1", "", false),
    ])
func forwardedHosts(origin: String, fields: String, isOwn: Bool) throws {
    let refused = try refusal("PUT /kv/a", "Content-Length: 0|Origin: \(origin)|\(fields)")
    #expect((refused == nil) == isOwn)
}

@Test("the error about an origin names both fields and the cure, and stays valid JSON")
func originErrors() throws {
    let refused = try #require(try refusal("GET /kv/a", "Origin: http://kv.example.com|"))
    #expect(refused.status == 403 && refused.code == .crossOrigin)
    for part in ["\"http://kv.example.com\"", "\"h:1\"", "proxy", "--allow-origin"] {
        #expect(refused.detail.contains(part), "\(part)")
    }
    // These bytes are sent by the client, and no client may be shown anything but text.
    for origin in ["<script>\\\"\u{e9}", String(repeating: "a", count: 9_000), "\t"] {
        let refused = try #require(try refusal("GET /kv/a", "Origin: http://x\(origin)y|"))
        let answer = try response { $0.append(refused, to: &$1) }
        #expect(answer["Content-Type"] == "application/problem+json" && answer.content.count < 700)
        #expect(try answer.object["detail"] as? String == refused.detail)
    }
}
