// Reads the clock that gives writes their times (history.md).
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastSystem

extension ClusterClient {
    /// The time since 1970 by the leader's clock.
    ///
    /// If this client cannot reach the leader, the node that answers stands in for it.
    mutating func leaderMilliseconds() throws -> UInt64 {
        let request = ClientRequest(.get, path: "/status")
        let response = try send(request)
        var (status, readAt) = (JSONValue(response.body), bootNanoseconds())
        if let leader = status?["cluster"]?["leader"], leader["id"]?.number != status?["node"]?["id"]?.number,
            let url = leader["url"]?.string,
            let nodes = try? Endpoint.list(url, credentials: response.endpoint.credentials),
            nodes.allSatisfy({ $0.isSecure || !response.endpoint.isSecure })
        {
            var direct = ClusterClient(nodes, timeoutNanoseconds: min(timeoutNanoseconds, 1_000_000_000))
            if let own = (try? direct.send(request)).flatMap({ JSONValue($0.body) }),
                own["cluster"]?["id"]?.bytes == status?["cluster"]?["id"]?.bytes
            {
                (status, readAt) = (own, bootNanoseconds())
            }
        }
        let hasSkew = status?["warnings"]?.elements?.contains { $0["code"]?.string == "clock_skew" } == true
        if hasSkew, status?["node"]?["role"]?.string != "leader" {
            printError(
                "warning: the members' clocks differ, and the leader's cannot be read. Prefer a revision.")
        }
        guard let text = status?["node"]?["time"]?.string, let time = Timestamp(text) else {
            throw response.isSuccess
                ? failed("\(response.endpoint): its response has no time.") : refused(response)
        }
        return UInt64(time.seconds * 1_000 + (Timestamp.millisecond(in: text) ?? 0))
            + (bootNanoseconds() - readAt) / 1_000_000
    }
}
