// Which origins and hosts a node accepts (http-api.md §9).
import Testing

@Suite struct OriginTests {
    @Test("--allow-origin and --allow-host add origins and names; other public ones get 403")
    func places() throws {
        let node = try TestNode([
            "--allow-origin", "https://kv.example.com,http://b:8080", "--allow-host", "kv.example.com,b:1",
        ])
        let caller = try TestClient(node.port)
        func status(_ line: String, host: String, origin: String? = nil) throws -> Int {
            let fields = origin.map { "Origin: \($0)\r\n" } ?? ""
            try caller.send("\(line) HTTP/1.1\r\nHost: \(host)\r\n\(fields)Content-Length: 0\r\n\r\n")
            let answer = try caller.response()
            #expect(answer.text.contains("\"code\":\"cross_origin\"") == (answer.status == 403))
            return answer.status
        }
        #expect(try status("PUT /kv/a", host: "kv.example.com", origin: "https://kv.example.com") == 201)
        #expect(try status("GET /", host: "KV.EXAMPLE.COM:\(node.port)", origin: "http://B:8080") == 200)
        #expect(try status("GET /status", host: "127.0.0.1:\(node.port)") == 200)
        #expect(try status("GET /livez", host: "b:1", origin: "http://b:1") == 200)
        for line in ["PUT /kv/a", "GET /kv/a", "GET /livez", "GET /", "POST /raft/vote", "OPTIONS /kv"] {
            let isProbe = line == "GET /livez"
            #expect(
                (try status(line, host: "evil.example", origin: "http://evil.example") == 403) == !isProbe)
            // A peer may know this node by any name. A browser's POST has an Origin.
            #expect((try status(line, host: "evil.example") == 403) == !(isProbe || line.contains("/raft/")))
            #expect(try status(line, host: "kv.example.com", origin: "http://evil") == 403)
        }
        for host in ["kv.example.com", "rast", "rast.default.svc.cluster.local"] {
            #expect(try status("GET /kv/a", host: host) == 200)
        }
        try caller.send("GET /kv/a HTTP/1.1\r\nHost: kv.example.com\r\nOrigin: http://evil\r\n\r\n")
        #expect(try caller.response().text.contains("nor in --allow-origin."))
    }

    @Test("a cluster whose nodes accept one host name accepts peers and forwarded requests")
    func peers() throws {
        let cluster = try TestCluster(["--allow-host", "kv.example.com", "--redirect", "no"])
        let place = try cluster.leader()
        let caller = try TestClient(cluster.nodes[(place + 1) % 3].port)
        try caller.send("PUT /kv/a HTTP/1.1\r\nHost: kv.example.com\r\nContent-Length: 1\r\n\r\nx")
        #expect(try caller.response().status == 201)
        try caller.send("PUT /kv/a HTTP/1.1\r\nHost: other.example.com\r\nContent-Length: 1\r\n\r\nx")
        #expect(try caller.response().status == 403)
    }
}
