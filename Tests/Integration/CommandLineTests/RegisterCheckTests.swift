// `rast register --check` against a service with prepared responses.
import Foundation
import Testing

extension CLI {
    @Suite("Register with a health check", .serialized)
    struct RegisterCheck {
        @Test("the key follows the service's health without flapping, and the service gets no token")
        func health() throws {
            let statuses = [503, 200, 500, 204, 302, 404, 0, 200, 500, 200, 200]
            let service = try CannedServer(statuses.map { ($0, "") })
            defer { service.end() }
            try withProgramShell { shell, _ in
                try shell.start(
                    "env RAST_TOKEN=hunter2 rast register s/a up --check '\(service.url)/ok?a=1' -- sleep 90",
                    until: "is being removed, because its health check fails")
                #expect(service.requests.count >= 7)
                try shell.run("await grep 'is registered again' output-0")
                #expect(service.requests.count >= statuses.count)
                #expect(try shell.run("wc -l <output-0") == "2\n")
                // It was stored, deleted and stored again.
                try shell.run("rast get s/a -o json | grep -E '\"createdRevision\": ?4\\b'")
            }
            #expect(service.requests.allSatisfy { $0.hasPrefix("GET /ok?a=1 ") })
            #expect(!service.requests.joined().contains("hunter2"))
        }

        @Test("checks that hang count as failures, and the lease is renewed meanwhile")
        func hanging() throws {
            let service = try CannedServer([(200, "")], silentAfter: 0.1)
            defer { service.end() }
            try withProgramShell { shell, _ in
                // Three checks and their pauses take longer than the TTL.
                let output = try shell.start(
                    "rast register s/a up --ttl 6s --check \(service.url) -- sleep 600", until: "timed out")
                #expect(!output.contains("expired"))
                try shell.run("await eval '! rast get s/a'; rast history s/a", 0, "delete")
            }
        }

        @Test(
            "an invalid URL is a usage error that does not repeat it",
            arguments: [
                "8080", "/health", "localhost:8080/health", "http://me:hunter2@localhost/", "ftp://a/",
            ])
        func invalidURL(url: String) throws {
            try withProgramShell { shell, _ in
                let output = try shell.run(
                    "rast register s/a up --check \(url) -- true 2>&1", 2, "expects a URL")
                #expect(!output.contains("hunter2"))
            }
        }
    }
}
