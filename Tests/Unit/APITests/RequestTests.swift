// Requests: routes, methods, keys, parameters, conditions and header fields (http-api.md §1, §2, §5).
import RastAPI
import RastHTTP
import RastJSON
import RastKeyValue
import TestSupport
import Testing

/// All paths, with their routes and methods.
private let routes: [(String, Route, Set<String>)] =
    [
        ("/kv/a", .key, ["GET", "HEAD", "PUT", "DELETE"]),
        ("/kv", .list, ["GET", "HEAD", "DELETE"]),
        ("/txn", .transaction, ["POST"]),
        ("/watch", .watch, ["GET", "HEAD"]),
        ("/leases", .leases, ["GET", "HEAD", "POST"]),
        ("/leases/7", .lease, ["GET", "HEAD", "DELETE"]),
        ("/leases/7/keepalive", .keepalive, ["POST"]),
        ("/livez", .livez, ["GET", "HEAD"]),
        ("/healthz", .healthz, ["GET", "HEAD"]),
        ("/readyz", .readyz, ["GET", "HEAD"]),
        ("/status", .status, ["GET", "HEAD"]),
        ("/metrics", .metrics, ["GET", "HEAD"]),
        ("/openapi.yaml", .openapi, ["GET", "HEAD"]),
        ("/", .dashboard, ["GET", "HEAD"]),
        ("/cluster/members", .members, ["GET", "HEAD", "POST"]),
        ("/cluster/members/4", .member, ["DELETE"]),
        ("/cluster/members/4/promote", .promote, ["POST"]),
        ("/cluster/members/4/demote", .demote, ["POST"]),
        ("/cluster/members/4/replace", .replace, ["POST"]),
        ("/cluster/leader", .leader, ["POST"]),
        ("/cluster/snapshot", .snapshot, ["POST"]),
        ("/backup", .backup, ["GET", "HEAD"]),
    ] + PeerCall.allCases.map { ("/raft/\($0.rawValue)", .peer, ["POST"]) }

@Test(
    "every route accepts its methods, and refuses others with the Allow field",
    arguments: routes.indices)
func methods(index: Int) throws {
    let (path, route, methods) = routes[index]
    for method in ["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"] {
        let fields = "Content-Length: 0|Content-Type: application/json|"
        // A range delete needs a range.
        let target = method == "DELETE" && path == "/kv" ? "/kv?prefix=a/" : path
        let refused = try refusal("\(method) \(target)", fields)
        if !methods.contains(method) {
            #expect(refused?.code == .methodNotAllowed)
            #expect(refused?.status == 405)
            #expect(refused?.allowing == route)
        } else {
            #expect(refused == nil)
        }
    }
    for method in ["TRACE", "get", "LINK"] {
        #expect(try refusal("\(method) \(path)")?.code == .noMethod)
    }
    let parsed = try ParsedRequest("OPTIONS \(path)")
    #expect(parsed.request.action == .options(route))
    let allowed = try response { $0.appendOptions(route, to: &$1) }
    #expect(allowed.status == 204)
    #expect(
        Set(allowed["Allow"]?.split(separator: ", ").map(String.init) ?? [])
            == methods.union(["OPTIONS"]))
    #expect(allowed["Content-Length"] == nil)
}

@Test("requests lead to their actions")
func built() throws {
    #expect(try ParsedRequest("GET /kv/a").request.action == .read)
    #expect(try ParsedRequest("HEAD /kv/a").request.action == .read)
    #expect(try ParsedRequest("PUT /kv/a", "Content-Length: 0|").request.action == .put)
    #expect(try ParsedRequest("DELETE /kv/a").request.action == .delete)
    #expect(try ParsedRequest("GET /livez").request.action == .live)
    #expect(try ParsedRequest("GET /healthz").request.action == .live)
    #expect(try ParsedRequest("GET /readyz").request.action == .ready)
    #expect(try ParsedRequest("GET /status").request.action == .status)
    #expect(try ParsedRequest("OPTIONS *").request.action == .options(.server))
    for call in [PeerCall.hello, .append, .vote, .preVote, .heartbeat, .timeoutNow, .readIndex] {
        let parsed = try ParsedRequest(
            "POST /raft/\(call.rawValue)", "Content-Type: application/json|Content-Length: 2|")
        #expect(parsed.request.action == .peer(call))
    }
}

@Test(
    "unknown paths are refused",
    arguments: [
        "/kvs", "/k", "/livez/", "/LIVEZ", "//", "/raft/", "/raft/x", "/raft/append/x", "/leases/",
        "/leases/7/x",
        "/leases/7/keepalive/", "/cluster", "/cluster/", "/cluster/members/", "/cluster/members/4/x",
        "/kv%2Fa",
        "/cluster/leader/2",
    ])
func noRoute(path: String) throws {
    #expect(try refusal("GET \(path)") == refusal("POST \(path)"))
    #expect(try refusal("GET \(path)")?.code == .noRoute)
    #expect(try refusal("GET \(path)")?.status == 404)
    #expect(try refusal("OPTIONS \(path)")?.code == .noRoute)
}

@Test(
    "keys are decoded exactly once",
    arguments: [
        ("/kv/a", "a"), ("/kv/a/b/../c", "a/b/../c"), ("/kv/a%2Fb", "a/b"), ("/kv/%252F", "%2F"),
        ("/kv/a+b", "a+b"),
        ("/kv/%2B%20", "+ "), ("/kv/%E2%82%ac", "€"), ("/kv//", "/"), ("/kv/%00", "\u{0}"),
        ("/kv/a?timeout=1s", "a"),
        ("/kv/a\"b|c", "a\"b|c"),
    ])
func keys(path: String, key: String) throws {
    let escaped = path.replacing("|", with: "%7C")
    #expect(try ParsedRequest("GET \(escaped)").key == Array(key.utf8))
    #expect(try ParsedRequest("GET http://h:1\(escaped)").key == Array(key.utf8))
}

@Test(
    "invalid keys are refused",
    arguments: [
        "", "%", "%2", "%2g", "a%", "%ff", "%C3", "%ED%A0%80", String(repeating: "a", count: 4097),
        String(repeating: "%61", count: 4097),
    ])
func badKeys(key: String) throws {
    #expect(try refusal("GET /kv/\(key)")?.code == .badKey)
    #expect(try refusal("PUT /kv/\(key)", "Content-Length: 0|")?.status == 400)
}

@Test("the longest key is accepted")
func longestKey() throws {
    #expect(try ParsedRequest("GET /kv/" + String(repeating: "a", count: 4096)).key.count == 4096)
    #expect(try ParsedRequest("DELETE /kv/" + String(repeating: "%61", count: 4096)).key.count == 4096)
    let put = "PUT /kv/" + String(repeating: "%61", count: 1024)
    #expect(try refusal(put, "Content-Length: 0|") == nil)
    #expect(try refusal(put + "a", "Content-Length: 0|")?.code == .badKey)
}

@Test(
    "unknown, invalid and repeated parameters are refused",
    arguments: [
        ("GET /kv/a?x", ErrorCode.unknownParameter), ("GET /kv/a?Timeout=1s", .unknownParameter),
        ("GET /kv/a?timeout=1s&timeout=1s", .unknownParameter),
        ("GET /kv/a?timeout=1s&%74imeout=2s", .unknownParameter),
        ("GET /kv/a?=1", .unknownParameter), ("PUT /kv/a?format=json", .unknownParameter),
        ("DELETE /kv/a?ttl=1s", .unknownParameter), ("GET /kv/a?ttl=1s", .unknownParameter),
        ("GET /status?x=1", .unknownParameter), ("GET /status?verbose", .unknownParameter),
        ("GET /kv/a?timeout", .badRequest), ("GET /kv/a?timeout=", .badRequest),
        ("GET /kv/a?timeout=0", .badRequest),
        ("GET /kv/a?timeout=61s", .badRequest), ("GET /kv/a?timeout=1x", .badRequest),
        ("GET /kv/a?timeout=-1s", .badRequest),
        ("GET /kv/a?timeout=%zz", .badRequest), ("GET /kv/a?timeout=999999999.999999h", .badRequest),
        ("GET /kv/a?timeout=99999999999999999999", .badRequest), ("GET /kv/a?timeout=1.s", .badRequest),
        ("GET /kv/a?format=xml", .badRequest), ("GET /kv/a?consistency=strong", .badRequest),
        ("GET /kv/a?redirect=maybe", .badRequest), ("GET /readyz?verbose=x", .badRequest),
        ("PUT /kv/a?ttl=999ms", .badRequest), ("PUT /kv/a?lease=0", .badRequest),
        ("PUT /kv/a?ttl", .badRequest), ("PUT /kv/a?ttl=87601h", .badRequest),
        ("PUT /kv/a?ttl=1s&lease=1", .badRequest), ("PUT /kv/a?lease=9223372036854775808", .badRequest),
        ("GET /kv/a?ttl=1s", .unknownParameter), ("DELETE /kv/a?lease=1", .unknownParameter),
        ("GET /kv/a?after=1", .badRequest), ("GET /kv/a?min-revision=", .badRequest),
    ])
func badParameters(line: String, code: ErrorCode) throws {
    #expect(try refusal(line, "Content-Length: 0|")?.code == code)
}

@Test("valid parameters are parsed")
func goodParameters() throws {
    let plain = try ParsedRequest("GET /kv/a?").request
    #expect(plain.timeoutMilliseconds == 5_000)
    #expect(plain.consistency == .linearizable)
    #expect(!plain.wantsJSON)
    #expect(plain.mayRedirect)
    let all = try ParsedRequest("GET /kv/a?timeout=1.5s&consistency=local&&format=json&redirect=no").request
    #expect(all.timeoutMilliseconds == 1_500)
    #expect(all.consistency == .local)
    #expect(all.wantsJSON)
    #expect(!all.mayRedirect)
    #expect(try ParsedRequest("GET /kv/a?t%69meout=1%6ds").request.timeoutMilliseconds == 1)
    #expect(try ParsedRequest("DELETE /kv/a?timeout=60").request.timeoutMilliseconds == 60_000)
    #expect(try ParsedRequest("DELETE /kv/a?timeout=1m").request.timeoutMilliseconds == 60_000)
    #expect(try !ParsedRequest("GET /kv/a", "Authorization: Bearer x|").request.mayRedirect)
}

@Test("conditions are parsed, also from several lines")
func conditions() throws {
    let parsed = try ParsedRequest(
        "PUT /kv/a",
        "If-Match: \"5\"|Content-Length: 0|If-Match: W/\"6\", \"x\"|If-None-Match: W/\"7\"|")
    #expect(parsed.request.precondition.ifMatch == .one(Revision(5)))
    #expect(parsed.request.precondition.ifNoneMatch == .one(Revision(7)))
    let any = try ParsedRequest("DELETE /kv/a", "If-Match: *|If-None-Match: \"1\", \"2\"|").request
        .precondition
    #expect(any.ifMatch == .any)
    #expect(any.ifNoneMatch == .list([Revision(1), Revision(2)]))
    #expect(try ParsedRequest("GET /kv/a").request.precondition.isEmpty)
    // A tag that this store never gave matches nothing.
    #expect(try ParsedRequest("GET /kv/a", "If-Match: \"x\"|").request.precondition.ifMatch == .list([]))
}

@Test(
    "malformed conditions are refused, never ignored",
    arguments: [
        "If-Match: 5|", "If-Match:|", "If-None-Match: W/|", "If-None-Match: *, \"5\"|",
        "If-Match: \"5|",
    ])
func malformedConditions(fields: String) throws {
    for line in ["GET /kv/a", "PUT /kv/a", "DELETE /kv/a"] {
        #expect(try refusal(line, fields + "Content-Length: 0|")?.code == .badRequest)
    }
}

@Test(
    "invalid header fields of a PUT are refused",
    arguments: [
        ("", 411, ErrorCode.lengthRequired), ("Content-Length: 101|", 413, .tooLarge),
        ("Content-Length: 1|Content-Encoding: gzip|", 415, .unsupportedEncoding),
        ("Content-Length: 1|Content-Range: bytes 0-1/2|", 400, .badRequest),
        ("Content-Length: 1|Expect: tea|", 417, .badExpect),
        ("Content-Length: 1|Idempotency-Key: |", 400, .badRequest),
        ("Content-Length: 1|Idempotency-Key: \"\"|", 400, .badRequest),
        ("Content-Length: 1|Idempotency-Key: \u{e9}|", 400, .badRequest),
        ("Content-Length: 1|Content-Type: text|", 400, .badRequest),
        ("Content-Length: 1|Content-Type:|", 400, .badRequest),
        ("Content-Length: 1|Content-Type: text/|", 400, .badRequest),
        ("Content-Length: 1|Content-Type: text/plain, a/b|", 400, .badRequest),
        ("Content-Length: 1|Content-Type: text/plain; a=\u{e9}|", 400, .badRequest),
        ("Content-Length: 1|Content-Type: text/plain; a=\"\t\"|", 400, .badRequest),
        ("Content-Length: 1|Content-Type: a/\(String(repeating: "b", count: 254))|", 400, .badRequest),
    ])
func badPuts(fields: String, status: Int, code: ErrorCode) throws {
    let refused = try refusal("PUT /kv/a", fields)
    #expect(refused?.status == status)
    #expect(refused?.code == code)
}

@Test("an Idempotency-Key is refused only by writes that cannot honour it")
func idempotencyKey() throws {
    for line in ["GET /kv/a", "GET /status", "GET /watch?key=a", "GET /backup", "POST /leases/7/keepalive"] {
        #expect(try refusal(line, "Idempotency-Key: k|") == nil, "\(line)")
    }
    #expect(try refusal("DELETE /cluster/tokens/a", "Idempotency-Key: k|")?.code == .badRequest)
    #expect(try refusal("DELETE /kv/a", "Idempotency-Key: k|") == nil)
}

@Test(
    "content types are stored unchanged, and curl's default is ignored",
    arguments: [
        ("", ""), ("Content-Type: text/plain; charset=utf-8|", "text/plain; charset=utf-8"),
        ("Content-Type:  application/vnd.x+json |", "application/vnd.x+json"),
        ("Content-Type: application/x-www-form-URLENCODED|", ""), ("Content-Type: a/b ;c|", "a/b ;c"),
        (
            "Content-Type: a/\(String(repeating: "b", count: 253))|",
            "a/\(String(repeating: "b", count: 253))"
        ),
    ])
func contentTypes(fields: String, type: String) throws {
    let parsed = try ParsedRequest("PUT /kv/a", fields + "Transfer-Encoding: chunked|")
    #expect(parsed.contentType == type)
    #expect(parsed.request.bodyBytesMax == 100)
}

@Test("a peer's message needs a content type that no web page can send")
func peerTypes() throws {
    for type in ["application/json", "Application/X-NDJSON"] {
        #expect(try refusal("POST /raft/vote", "Content-Type: \(type)|Content-Length: 1|") == nil)
    }
    for fields in [
        "", "Content-Type: text/plain|", "Content-Type: application/x-www-form-urlencoded|",
    ] {
        #expect(try refusal("POST /raft/vote", fields + "Content-Length: 1|")?.code == .badRequest)
    }
}

@Test("requests from other origins are refused on all routes")
func origins() throws {
    for line in ["GET /kv/a", "DELETE /kv/a", "GET /status", "OPTIONS /kv/a"] {
        #expect(try refusal(line, "Origin: http://h:1|") == nil)
        #expect(try refusal(line, "Origin: HTTP://H:1|") == nil)
        for origin in [
            "http://h:2", "http://h", "https://h:1", "http://h:1/", "null", "", "http://xh:1",
        ] {
            #expect(try refusal(line, "Origin: \(origin)|")?.code == .crossOrigin, "\(origin)")
        }
    }
}

/// The error of a request to a node that accepts these origins and hosts, or nil.
private func refusal(
    host: String, origin: String? = nil, by originPolicy: OriginPolicy?, target: String = "/kv/a"
) throws -> ErrorCode? {
    let fields = origin.map { "Origin: \($0)|" } ?? ""
    let bytes = wire("GET \(target) HTTP/1.1|Host: \(host)|\(fields)|")
    var parser = RequestParser()
    let progress = try parser.parse(bytes.span, limits: HeadLimits())
    guard case .head(let head) = progress else { throw Unfinished() }
    var limits = RequestLimits()
    limits.originPolicy = originPolicy
    var scratch: [UInt8] = []
    do throws(Refusal) {
        _ = try Request(head, in: bytes.span, limits: limits, scratch: &scratch)
        return nil
    } catch {
        #expect(error.status == 403)
        return error.code
    }
}

@Test("configured origins are accepted besides the node's own, and no others")
func acceptedOrigins() throws {
    let named = ["https://kv.Example.com", "http://b:8080"]
    let originPolicy = OriginPolicy(origins: named)
    for origin in named { #expect(OriginPolicy.isOrigin(origin)) }
    for origin in ["https://kv.example.com", "HTTPS://KV.Example.COM", "http://b:8080", "http://h:1"] {
        #expect(try refusal(host: "h:1", origin: origin, by: originPolicy) == nil, "\(origin)")
    }
    for origin in [
        "http://kv.example.com", "https://kv.example.com:443", "https://kv.example.com.evil", "http://b",
        "https://h:1", "null", "",
    ] {
        #expect(try refusal(host: "h:1", origin: origin, by: originPolicy) == .crossOrigin, "\(origin)")
    }
    for text in ["", "null", "*", "b", "http://", "https://a/", "ftp://a", "https://a b", "http://u@a"] {
        #expect(!OriginPolicy.isOrigin(text), "\(text)")
    }
}

@Test("a host is a name with an optional port")
func hostSyntax() {
    for host in ["KV.example.com", "b:8080"] { #expect(OriginPolicy.isHost(host)) }
    for text in ["", "a/b", "http://a", "a b", "*"] {
        #expect(!OriginPolicy.isHost(text), "\(text)")
    }
}

@Test("CONNECT is refused, because this is not a proxy")
func connect() throws {
    #expect(try refusal("CONNECT h:1")?.code == .noMethod)
}

@Test("randomly changed requests never trap, and accepted ones have a valid key")
func mutations() throws {
    var generator = SplitMix64(seed: 7)
    func random(_ bound: Int) -> Int { generator.below(bound) }
    let seeds = [
        "PUT /kv/a%2Fb?timeout=1.5s HTTP/1.1|Host: h|If-Match: \"5\", W/\"6\"|Content-Length: 3||abc",
        "GET /kv/%E2%82%AC?format=json&redirect=no HTTP/1.1|Host: h|If-None-Match: *|Origin: http://h||",
        "POST /raft/append HTTP/1.1|Host: h|Content-Type: application/json|Transfer-Encoding: chunked||0||",
        "DELETE http://h/kv/a HTTP/1.1|Host: h|Connection: close||",
        "OPTIONS /cluster/members/4/promote HTTP/1.0||",
    ]
    var accepted = 0
    var scratch: [UInt8] = []
    for round in 0..<20_000 {
        var bytes = wire(seeds[round % seeds.count])
        for _ in 0...random(3) { bytes[random(bytes.count)] = UInt8(random(128)) }
        var parser = RequestParser()
        guard case .head(let head)? = try? parser.parse(bytes.span, limits: HeadLimits()),
            let request = try? Request(head, in: bytes.span, limits: RequestLimits(), scratch: &scratch)
        else { continue }
        accepted += 1
        guard request.route == .key, case .read = request.action else { continue }
        request.withKey(in: bytes.span, scratch: &scratch) { key in
            let isGood = key.count > 0 && key.count <= Command.keyBytesMax && isUTF8(key)
            #expect(isGood)
        }
    }
    #expect(accepted > 100)
}
