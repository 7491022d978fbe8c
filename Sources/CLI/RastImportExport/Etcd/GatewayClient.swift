// Calls etcd's JSON API on one cluster, with retries and login.
internal import RastBlockingClient
public import RastClientCore

/// How to reach the source or the target of an import.
public struct ImportCluster: Sendable {
    let endpoints: [Endpoint]
    let login: (name: String, password: String)?
    let timeoutNanoseconds: UInt64

    /// The timeout applies to each request, with its retries.
    public init(
        _ endpoints: [Endpoint], login: (name: String, password: String)? = nil, timeoutNanoseconds: UInt64
    ) {
        self.endpoints = endpoints
        self.login = login
        self.timeoutNanoseconds = timeoutNanoseconds
    }
}

/// A client for one thread. Every request must be safe to repeat.
final class GatewayClient {
    enum ImportSide: String { case etcd, rast }

    let cluster: ImportCluster
    private let side: ImportSide
    private var client: ClusterClient
    private var token: [UInt8]?
    /// Known after the first call.
    private(set) var clusterID = ""

    init(_ side: ImportSide, _ cluster: ImportCluster) {
        self.side = side
        self.cluster = cluster
        client = ClusterClient(cluster.endpoints, timeoutNanoseconds: cluster.timeoutNanoseconds)
    }

    /// Calls a route below `/v3/` that answers with one message.
    @discardableResult
    func call(
        _ route: String, _ fields: KeyValuePairs<String, [UInt8]?> = [:]
    ) throws(ImportError) -> JSONValue {
        let body = try send(route, jsonObject(fields))
        guard let message = JSONValue(body), let id = message["header"]?["cluster_id"]?.string else {
            throw .malformed("header")
        }
        guard clusterID.isEmpty || clusterID == id else {
            throw .failed("the URLs of \(side) lead to different clusters: specify the members of one.")
        }
        clusterID = id
        return message
    }

    /// The current revision, by a linearizable read.
    func revision() throws(ImportError) -> Int64 { try call("kv/range", ["key": openBound]).revision() }

    /// Changes rast's keys if it has the revision `known`, and takes its revision above `after` (rule 41).
    ///
    /// - Returns: the new revision; nil if rast has another one than `known`.
    func importKeys(
        _ changes: [ImportedKey], after: Int64, ifAt known: Int64
    ) throws(ImportError) -> Int64? {
        let body = jsonObject([
            "after": jsonNumber(after), "ifRevision": jsonNumber(known),
            "put": jsonArray(changes.filter { $0.value != nil }.map(\.listed)),
            "delete": jsonArray(changes.filter { $0.value == nil }.map(\.listed)),
        ])
        guard let response = try exchange("/import", body, to: nil) else { throw .malformed("revision") }
        switch response.problem?.code {
        case "condition_failed": return nil
        case "lease_not_found": throw ImportTarget.changed
        case "too_large", "bad_key": throw .refused(cluster: "rast", status: 413, reason: "too large.")
        case _ where !response.isSuccess: throw refusal(response)
        default: break
        }
        guard let revision = JSONValue(response.body)?["revision"]?.number else {
            throw .malformed("revision")
        }
        return Int64(clamping: revision)
    }

    /// Asks each endpoint that responds whether it is rast. Later requests may go to any of them.
    func requireRast() throws(ImportError) {
        let request = ClientRequest(.get, path: "/version")
        let timeout = min(cluster.timeoutNanoseconds, 2_000_000_000)
        for case .success(let response) in ClusterClient.send(
            request, toEach: cluster.endpoints, timeoutNanoseconds: timeout)
        where response.isSuccess {
            try requireRast(response)
        }
    }

    /// Whether etcd has keys in its separate v2 store. False if that API is off or refuses.
    func hasV2Keys() -> Bool {
        let timeout = min(cluster.timeoutNanoseconds, 2_000_000_000)
        return ClusterClient.send(
            ClientRequest(.get, path: "/v2/keys/"), toEach: cluster.endpoints, timeoutNanoseconds: timeout
        ).contains { result in
            (try? result.get()).flatMap { JSONValue($0.body) }?["node"]?.list("nodes").isEmpty == false
        }
    }

    /// etcd answers the same requests, so swapped URLs would make the import delete its keys.
    private func requireRast(_ response: ClientResponse) throws(ImportError) {
        guard response.field("Rast-Node") == nil else { return }
        throw .failed(
            "\(response.endpoint) is not rast: its response has no Rast-Node header. --from-etcd is the "
                + "source, and --endpoints is the destination.")
    }

    /// Returns the body of a successful response. A sink receives it instead, until either side ends it.
    func send(_ route: String, _ body: [UInt8], to sink: (any BodySink)? = nil) throws(ImportError) -> [UInt8]
    {
        if token != nil {
            do throws(ImportError) {
                return try post(route, body, to: sink)
            } catch {
                // Tokens expire, and changes of users or roles invalidate them.
                guard error.mentions("invalid auth token") || error.mentions("auth store is old") else {
                    throw error
                }
            }
        }
        try logIn()
        return try post(route, body, to: sink)
    }

    private func logIn() throws(ImportError) {
        guard let login = cluster.login else { return }
        token = nil
        let body = jsonObject(["name": jsonString(login.name), "password": jsonString(login.password)])
        guard let new = JSONValue(try post("auth/authenticate", body, to: nil))?["token"]?.bytes,
            new.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { throw .malformed("token") }
        token = new
    }

    private func post(
        _ route: String, _ body: [UInt8], to sink: (any BodySink)?
    ) throws(ImportError) -> [UInt8] {
        guard let response = try exchange("/v3/\(route)", body, to: sink) else { return [] }
        guard response.isSuccess else { throw refusal(response) }
        return response.body
    }

    /// Returns nil if the sink has ended the response.
    private func exchange(
        _ path: String, _ body: [UInt8], to sink: (any BodySink)?
    ) throws(ImportError) -> ClientResponse? {
        var request = ClientRequest(.post, path: path)
        request.attach(json: body)
        request.retryAsRead()
        if let token { request.addField("Authorization", token) }
        let response: ClientResponse
        do throws(ClientError) {
            response = try client.send(request, to: sink)
        } catch {
            if case .interrupted = error { return nil }
            throw unavailable(error)
        }
        if side == .rast, response.isSuccess { try requireRast(response) }
        return response
    }

    private func unavailable(_ error: ClientError) -> ImportError {
        var text = error.failures.map { "\($0.endpoint): \($0.reason)" }.joined(separator: "; ")
        if side == .etcd {
            text = text.replacing(" or RAST_CACERT", with: "").replacing(" --", with: " --etcd-")
        }
        return .unavailable("\(side) is not available (\(text)).")
    }

    private func refusal(_ response: ClientResponse) -> ImportError {
        var reason =
            response.etcdMessage ?? response.problem.map { _ in response.errorText }
            ?? printable(Array(response.body.prefix { $0 != 0x0A }), charactersMax: 200)
        if reason.contains("has been compacted") { return .compacted }
        if !reason.hasSuffix(".") { reason += "." }
        if response.isDenied || reason.contains("user name is empty") {
            reason +=
                side == .etcd
                ? " Specify a user who may read all keys with --etcd-user."
                : " Give an admin token with --token-file or RAST_TOKEN."
        } else if side == .etcd, reason.contains("CommonName of client") {
            reason +=
                " With authentication enabled, etcd's JSON API refuses certificates with a common name (CN)."
                + " Give --etcd-cert a certificate without one, and log in with --etcd-user."
        } else if response.status == 404, response.etcdMessage == nil {
            reason +=
                side == .etcd
                ? " The import needs the client URL of etcd 3.4 or later, with --enable-grpc-gateway."
                : " The import needs nodes with --etcd-api yes."
        }
        return .refused(cluster: "\(side) at \(response.endpoint)", status: response.status, reason: reason)
    }
}
