// The reason that a command reports if its last attempt gets no response.
import Foundation
import Testing

extension CLI {
    @Suite("The last attempt", .serialized)
    struct LastAttempts {
        /// The responses for a lease, the lock, and the members.
        private static let acquired = [(201, #"{"id":"1"}"#), (201, #"{"revision":2}"#), (200, "{}")]
        private static let denied = (401, #"{"code":"unauthorized","detail":"Unknown token."}"#)
        private static let none = (0, "")

        private func lock(keepAlives: [(Int, String)], reports words: String) throws {
            let server = try CannedServer(Self.acquired + keepAlives)
            defer { server.end() }
            try ShellSession().run(
                "rast lock j --ttl 8s --endpoints \(server.url) -- sleep 50", 3, "the lock is lost", words)
        }

        @Test("a lost lock reports the denial of a keepalive, though later ones have no response")
        func lockDenied() throws {
            try lock(keepAlives: [Self.denied, Self.none], reports: "401 unauthorized")
        }

        @Test("a lost lock does not report a denial that a keepalive has overcome")
        func lockRenewed() throws {
            try lock(
                keepAlives: [Self.denied, (200, "{}"), Self.none],
                reports: "no node renewed its lease in time.\n")
        }

        @Test("a lost lock reports the reason of a node without a leader")
        func lockWithoutLeader() throws {
            try lock(
                keepAlives: [(503, #"{"code":"no_leader","detail":"No quorum."}"#)], reports: "No quorum.")
        }

        @Test("a timeout close to the deadline does not hide the node's reason")
        func cutShort() throws {
            let server = try CannedServer(
                [(503, #"{"code":"no_leader","detail":"No quorum."}"#)], silentAfter: 2.2)
            defer { server.end() }
            try ShellSession().run(
                "rast get a --timeout 4s --endpoints \(server.url)", 3, "no leader within 4 s", "No quorum.")
        }
    }
}
