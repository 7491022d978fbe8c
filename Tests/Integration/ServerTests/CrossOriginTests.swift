// Pages that --allow-origin accepts can read every response (http-api.md §9, Fetch standard).
import Testing

@Suite("Cross-origin requests")
struct CrossOriginTests {
    private static let flags = ["--allow-origin", "https://app.example.com"]
    private static let origin = "Origin: https://app.example.com\r\n"

    /// Whether the page may read the response. The field must not be repeated.
    private func isReadable(_ answer: Response) -> Bool {
        answer.head.components("Access-Control-Allow-Origin: https://app.example.com\r\n") == 1
            && answer.head.components("Access-Control-Allow-Origin") == 1 && answer.has("Vary: Origin\r\n")
            && answer.has("Access-Control-Expose-Headers: ")
    }

    @Test("a page can read values, errors, streams and refusals; other requests get not one byte more")
    func responses() throws {
        let node = try TestNode(Self.flags)
        let caller = try TestClient(node.port)
        #expect(try caller.ask("PUT", "/kv/a", [0x61]).status == 201)
        let requests: [(String, String, String, Int)] = [
            ("GET", "/kv/a", "", 200), ("GET", "/kv/a", "If-None-Match: \"2\"\r\n", 304),
            ("GET", "/kv/none", "", 404), ("GET", "/nowhere", "", 404), ("GET", "/kv/a?x", "", 400),
            ("POST", "/kv/a", "Content-Length: 0\r\n", 405), ("DELETE", "/kv/a", "If-Match: \"9\"\r\n", 412),
            ("GET", "/kv", "", 200), ("GET", "/status", "", 200), ("GET", "/", "", 200),
            ("GET", "/metrics", "Accept-Encoding: gzip\r\n", 200), ("OPTIONS", "/kv/a", "", 204),
            ("HEAD", "/watch", "", 200), ("HEAD", "/backup", "", 200), ("GET", "/watch?since=x", "", 400),
        ]
        for (method, target, fields, status) in requests {
            let answer = try caller.ask(method, target, nil, Self.origin + fields)
            #expect(answer.status == status && isReadable(answer), "\(method) \(target): \(answer.head)")
            let plain = try caller.ask(method, target, nil, fields)
            #expect(plain.status == status && !plain.head.contains("Access-Control"), "\(method) \(target)")
        }
        #expect(isReadable(try caller.open("/watch", Self.origin)))
        let writer = try TestClient(node.port)
        try writer.send(
            "PUT /kv/a HTTP/1.1\r\nHost: a\r\n\(Self.origin)Expect: 100-continue\r\nContent-Length: 1\r\n\r\n"
        )
        #expect(try writer.response().status == 100)
        try writer.send("x")
        #expect(isReadable(try writer.response()))
        // These cannot be parsed.
        for rest in [
            "X Y: z\r\n\r\n", "Content-Length: x\r\n\r\n", "X: " + String(repeating: "x", count: 40_000),
        ] {
            let caller = try TestClient(node.port)
            _ = try caller.sendSome(Array("GET /kv/a HTTP/1.1\r\nHost: a\r\n\(Self.origin)\(rest)".utf8))
            let refused = try caller.response()
            #expect([400, 431].contains(refused.status) && isReadable(refused))
        }
        let refused = try TestClient(node.port).ask("GET", "/kv/a", nil, "Origin: https://evil\r\n")
        #expect(refused.status == 403 && !refused.head.contains("Access-Control"))
        #expect(refused.text.contains("https://evil") && refused.text.contains("localhost"))
    }

    @Test("a preflight is answered, and then the request itself, by a follower too")
    func followers() throws {
        let cluster = try TestCluster(Self.flags)
        let (_, follower) = try cluster.leaderAndFollower()
        let page = try TestClient(follower.port)
        let preflight = try page.ask(
            "OPTIONS", "/kv/a", nil,
            Self.origin + "Access-Control-Request-Method: PUT\r\n"
                + "Access-Control-Request-Headers: content-type,if-none-match\r\n")
        #expect(preflight.status == 204)
        #expect(preflight.field("Access-Control-Allow-Origin") == "https://app.example.com")
        #expect(preflight.field("Access-Control-Allow-Methods") == "GET, HEAD, PUT, DELETE, OPTIONS")
        #expect(preflight.field("Access-Control-Allow-Headers") == "content-type, if-none-match")
        // After a redirect, the browser would send `Origin: null`.
        let put = try page.ask("PUT", "/kv/a", [0x61], Self.origin + "If-None-Match: *\r\n")
        #expect(put.status == 201 && isReadable(put))
        let read = try page.ask("GET", "/kv/a", nil, Self.origin)
        #expect(read.status == 200 && read.text == "a" && isReadable(read))
        // The node's own page is a foreign one at the leader.
        #expect(try page.ask("PUT", "/kv/b", [1], "Origin: http://localhost\r\n").status == 201)
        #expect(try page.ask("PUT", "/kv/b", [1]).status == 307)
    }
}
