// The requests and output of `rast members` and `rast status`, for prepared responses.
import Foundation
import Testing

extension CLI {
    @Suite("Output about members")
    struct MembersOutput {
        /// The members have no `url`, so the client contacts only the prepared server.
        private func members(_ others: String...) -> String {
            let all = ([#""id":1,"role":"voter","peerUrl":"http://n1:1""#] + others).map { "{\($0)}" }
            return #"{"members":[\#(all.joined(separator: ","))]}"#
        }

        @discardableResult
        private func run(
            _ command: String, _ status: Int32, _ words: String, _ responses: (Int, String)...
        ) throws -> [String] {
            let server = try CannedServer(responses)
            defer { server.end() }
            try ShellSession().run(
                "COLUMNS=40 rast \(command) --endpoints \(server.url) --timeout 30s", status, words)
            return server.requests
        }

        @Test("a new member gets an id that was never used, and its start command")
        func add() throws {
            let requests = try run(
                "members add http://n7:1 --role voter", 0, "rast serve --join http://n1:1 --id 7",
                (200, members()), (200, #"{"cluster":{"nextMemberId":7}}"#),
                (201, #"{"id":7,"role":"learner","started":false}"#), (200, "{}"))
            #expect(requests[2].hasSuffix(#"{"id":7,"url":"http://n7:1","role":"voter"}"#))
        }

        @Test("an unknown member counts as removed only after a lost response")
        func remove() throws {
            let unknown = (404, #"{"code":"member_not_found","detail":"No member 3."}"#)
            try run("members remove 3", 1, "No member 3.", (200, "{}"), unknown)
            let requests = try run(
                "members remove 3 --force", 0, "is removed", (200, "{}"), (0, ""), unknown, (200, members()))
            #expect(requests[2].hasPrefix("DELETE /cluster/members/3?force=true"))
        }

        @Test("a replacement is awaited until it is done, cancelled or late")
        func replace() throws {
            let command = "members replace 3 --url http://n4:1"
            let pending = members(#""id":3"#, #""id":4,"role":"learner","replaces":3,"started":false"#)
            let (status, accepted) = ((200, "{}"), (202, pending))
            try run(command, 0, "3 is replaced", status, accepted, (200, pending), (200, members(#""id":4"#)))
            try run(command, 1, "cancelled", status, accepted, (200, members(#""id":3"#)))
            try run("\(command) --wait 1ms", 1, "4 has not started", status, accepted, (200, pending))
            try run("\(command) --wait 0", 0, "not started, replaces 3", status, accepted)
        }

        @Test("a leadership transfer succeeds only if the requested node wins the election")
        func transfer() throws {
            func ledBy(_ id: Int) -> (Int, String) { (200, #"{"cluster":{"leader":{"id":\#(id)}}}"#) }
            let (accepted, electing) = ((200, members()), (200, #"{"cluster":{}}"#))
            try run("transfer-leader 2", 0, "Node 2 leads.", accepted, electing, ledBy(2))
            try run("transfer-leader 2", 1, "node 1 won the election", accepted, electing, ledBy(1))
            try run("transfer-leader 2 -o json", 1, "node 3 won the election", accepted, ledBy(3))
            try run("transfer-leader 2", 1, "node 1 won the election", accepted, (503, "{}"), ledBy(1))
            try run("transfer-leader 2", 0, "Node 2 leads.", accepted, (403, "{}"))
            try run("transfer-leader", 0, "Node 3 leads.", accepted, ledBy(3))
            let server = try CannedServer([accepted, electing])
            defer { server.end() }
            try ShellSession().run(
                "rast transfer-leader 2 --endpoints \(server.url) --timeout 3s", 3, "no successor")
        }

        @Test("wrong arguments and other servers are explained")
        func mistakes() throws {
            for (command, words) in [
                ("add 4", "--url"), ("add n4:1", "--url expects"), ("promote 0", "ID expects"),
                ("replace 1 --url http://n4 --wait x", "--wait expects"),
            ] {
                #expect(try run("members \(command)", 2, words, (200, "{}")).isEmpty)
            }
            try run("members", 0, "may be out of date", (200, members()))
            try run("members", 1, "did not return a member list", (200, "<html>"))
        }

        @Test("the status has the format and the warnings, complete on a narrow terminal")
        func status() throws {
            let status = """
                {"node":{"id":1,"role":"leader"},"cluster":{"id":"c","format":{"active":1,"supported":2,
                "heldBackBy":[{"id":3,"reason":"old_version"}]}},
                "warnings":[{"message":"Voter 3 is down.","command":"rast members remove 3"}]}
                """
            let text = """
                Cluster c, format 1; format 2 is held
                back by node 3 (old version)
                Warning: Voter 3 is down.
                  rast members remove 3
                """
            try run("status", 0, text, (200, status))
            let foreign = status.replacing(#""role""#, with: #""condition":"other_cluster","role""#)
            try run("status", 0, "Warning: The nodes hold data of", (200, foreign))
        }
    }
}
