// The general request, clients from variables, and the printed forms of values and errors.
import Foundation
import RastClient
import Testing

@Suite("General requests and conveniences", .timeLimit(.minutes(5)))
struct RequestTests {
    @Test("the general request reaches routes with and without a timeout or an idempotency key")
    func routes() async throws {
        try await withClient { client in
            for path in ["/readyz", "/status", "/openapi.yaml", "/cluster/members"] {
                #expect(try await client.request("GET", path).status == 200)
            }
            #expect(try await client.request("PUT", "/kv/a b?", body: "1").status == 201)
            let read = try await client.request("GET", "/kv/a b?")
            #expect(read.body == "1")
            #expect(read.header("rast-version") == "1")
            #expect(try await client.request("HEAD", "/kv/a b?").body.bytes == [])
            let list = try await client.request("GET", "/kv", query: ["prefix": "a b", "count": "true"])
            #expect(try list.body.decode([String: Int].self)["count"] == 1)
            #expect(await failure { try await client.request("GET", "/none") } == "no_route")
            #expect(await failure { try await client.request("GET", "status") } == "invalidArgument")
            #expect(await failure { try await client.request("GET /", "/") } == "invalidArgument")
        }
    }

    @Test(
        "a general write is repeated after a lost response only if its route takes an idempotency key",
        arguments: [("/undo", "none"), ("/cluster/tokens", "outcomeUnknown")])
    func repetition(path: String, error: String) async throws {
        let server = try ScriptedServer(.sendAndClose(""), .response(200))
        #expect(await failure { try await client(of: server.url).request("POST", path) } == error)
        #expect(server.fields("Idempotency-Key").allSatisfy { ($0 != nil) == (error == "none") })
    }

    @Test("the variables of the command line choose the nodes and the token")
    func environment() async throws {
        let server = try ScriptedServer(.response(200))
        let variables = [
            "RAST_ENDPOINTS": String(server.url.trimmingPrefix("http://")), "RAST_TOKEN": "",
            "RAST_TOKEN_FILE": secret("token"),
        ]
        try await RastClient.fromEnvironment(variables, timeout: patientTimeout).request("GET", "/livez")
        let token = try String(contentsOfFile: secret("token"), encoding: .utf8)
        #expect(server.fields("Authorization") == ["Bearer \(token)"])
        for (name, value) in ["RAST_ENDPOINTS": "8001", "RAST_CONTEXT": "prod", "RAST_KEY": "key.pem"] {
            let error = #expect(throws: RastError.self) { try RastClient.fromEnvironment([name: value]) }
            #expect(error?.description.hasPrefix(name) == true)
        }
    }

    @Test("values, entries and errors print readably")
    func printing() {
        let image = RastValue(bytes: [0x89, 0x50], contentType: "image/png")
        #expect("\("a\nb" as RastValue)" == "a\nb")
        #expect("\(["a\nb", image])" == #"["a\nb", <2 bytes of image/png>]"#)
        #expect("\(RastEntry(key: "a", value: "b", revision: 7))" == #"a = "b" (revision 7)"#)
        #expect((RastError.lockHeld as any Error).localizedDescription == "Another client holds the lock.")
    }

    @Test("outages and lost locks are transient, and refusals are not")
    func transience() {
        let transient: [RastError] = [
            .unavailable(""), .outcomeUnknown(""), .lockLost, .leaseLost,
            .refused(status: 404, code: "", detail: ""),
        ]
        let final: [RastError] = [
            .conditionFailed, .compacted, .invalidArgument(""),
            .refused(status: 403, code: "forbidden", detail: ""),
        ]
        #expect((transient + final).filter(\.isTransient) == transient)
    }
}
