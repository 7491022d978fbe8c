// Invalid requests on the peer routes and the socket: they change nothing, and the node keeps running.
import Foundation
import Testing

extension Failures {
    @Suite("Invalid requests", .serialized)
    struct InvalidRequests {
        private static let routes = [
            "hello", "append", "vote", "pre-vote", "heartbeat", "timeout-now", "read-index",
        ]

        /// Posts to a peer route, and returns the response.
        private func post(
            _ cluster: TestCluster, _ route: String, _ body: String, type: String = "application/json"
        ) throws -> HTTPResponse {
            let call = HTTPCall.post(cluster.url(1, "/raft/\(route)"), body, ["Content-Type: \(type)"])
            let answer = cluster.ask(call)
            guard case .response(let response) = answer else {
                throw Unexpected("/raft/\(route) \(body.prefix(80)): \(answer)")
            }
            return response
        }

        @Test("invalid messages on the peer routes are refused with a 4xx status, and change nothing")
        func garbage() throws {
            try withCluster(electionTimeout: "3s") { cluster in
                let leader = try cluster.newLeader()
                let id = try #require(cluster.status(1, "cluster", "id") as? String)
                let term = try #require(cluster.status(leader, "cluster", "term") as? Int)
                func head(cluster: String = id, from: Int = 2, to: Int = 1, term: String = "1") -> String {
                    "{\"cluster\":\"\(cluster)\",\"from\":\(from),\"boot\":1,\"to\":\(to),\"term\":\(term)"
                }
                let vote = ",\"last\":[1,1],\"transfer\":false}\n"
                let beat = ",\"commit\":0,\"round\":1}\n"
                let big = "9007199254740992"
                let other = String(repeating: "0", count: 32)
                let cases: [(String, String, Int)] = [
                    ("vote", head(cluster: other, term: "\(term + 9)") + vote, 409),
                    ("vote", head(to: 3, term: "\(term + 9)") + vote, 409),
                    ("vote", head(from: 1, term: "\(term + 9)") + vote, 409),
                    ("vote", head(term: big) + vote, 400),
                    ("vote", head(term: "-1") + vote, 400),
                    ("vote", head(term: "1.5") + vote, 400),
                    ("vote", head(term: "99999999999999999999999") + vote, 400),
                    ("vote", head() + ",\"last\":[1,\(big)],\"transfer\":false}\n", 400),
                    ("heartbeat", head() + ",\"commit\":\(big),\"round\":1}\n", 400),
                    ("heartbeat", head() + beat + "more", 400),
                    ("append", head() + ",\"after\":[0,0],\"runs\":[[1,1]],\"commit\":0,\"whole\":0}\n", 400),
                    (
                        "append",
                        head() + ",\"after\":[0,0],\"runs\":[[1,\(big)]],\"commit\":0,\"whole\":0}\n", 400
                    ),
                    (
                        "append",
                        head() + ",\"after\":[0,0],\"runs\":[[2,1],[1,1]],\"commit\":0,\"whole\":0}\n", 400
                    ),
                    ("pre-vote", head() + vote, 400),
                    ("hello", "{\"node\":0}", 400),
                ]
                for (route, body, status) in cases {
                    let type = route == "append" ? "application/x-ndjson" : "application/json"
                    let answer = try post(cluster, route, body, type: type)
                    try #require(answer.status == status, "/raft/\(route) \(body): \(answer)")
                    try #require(answer.member("code") == (status == 409 ? "wrong_cluster" : "bad_request"))
                    try #require(answer.member("detail")?.isEmpty == false)
                }
                let junk = [
                    "", "x", "{}", "[]", "{\"cluster\":", "\u{0}\u{1}\u{2}", "{\"cluster\":\"\(id)\"}",
                    "null",
                ]
                for route in Self.routes {
                    for body in junk {
                        let answer = try post(cluster, route, body, type: "application/x-ndjson")
                        try #require((400..<500).contains(answer.status), "/raft/\(route) \(body): \(answer)")
                    }
                    // A web page cannot send the content type of peer messages.
                    let page = try post(cluster, route, head() + beat, type: "text/plain")
                    try #require((400..<500).contains(page.status), "/raft/\(route) from a page: \(page)")
                }
                try #require(cluster.currentLeader() == leader)
                try #require(
                    cluster.status(leader, "cluster", "term") as? Int == term, "the term has changed")
                try #require(cluster.follow(.put(cluster.url(1, "/kv/a"), "1")).status == 201)
            }
        }

        @Test("random bytes and incomplete requests neither end a node nor block other clients")
        func noise() throws {
            try withCluster(of: 1) { cluster in
                let process = try #require(cluster[1].child?.id)
                var random = SplitMix64(seed: 7)
                let beginnings = [
                    "", "GET /kv/a HTTP/1.1\r\nHost: a\r\n",
                    "PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\nhalf",
                    "PUT /kv/a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nFFFFFFFFFFFFFFFF\r\n",
                    "POST /raft/append HTTP/1.1\r\nHost: a\r\nContent-Type: application/x-ndjson\r\n"
                        + "Content-Length: 99\r\n\r\n{",
                    "PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
                    "GET / HTTP/9.9\r\n\r\n", "\r\n\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
                ]
                for round in 0..<300 {
                    var bytes = Array(beginnings[round % beginnings.count].utf8)
                    let count = Int(random.next() % 2_000)
                    if round % 2 == 0 {
                        for _ in 0..<count { bytes.append(UInt8(truncatingIfNeeded: random.next())) }
                    }
                    try RawConnection.send(bytes, to: cluster[1].port)
                    if round % 50 == 0 {
                        try #require(cluster.get(1, "/livez")?.status == 200, "after \(round) rounds")
                    }
                }
                try #require(cluster.ask(.put(cluster.url(1, "/kv/after"), "1")).status == 201)
                try #require(cluster[1].child?.id == process && Glibc.kill(process, 0) == 0)
            }
        }
    }
}
