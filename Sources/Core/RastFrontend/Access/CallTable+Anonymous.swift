// Keeps a node that authenticates nobody closed to other machines, proxies and web pages (http-api.md §9).
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastHTTP
internal import RastService
internal import RastWire
internal import Synchronization

extension CallTable {
    /// Whether a new request needs ``authenticate(_:)``. That of a local client of an open node does not.
    @inline(__always)
    func needsAccessCheck(_ id: CallID) -> Bool {
        calls[id].caller != nil || calls[id].isFromPeer || access.isClosedByCluster
            || calls[id].message.head.isRelayed || calls[id].message.mayHaveForeignHost
    }

    /// Refuses a caller that has no rights but those of its location.
    ///
    /// A web page can reach the loopback address through a DNS name of its own, so the Host field counts too,
    /// even with `--insecure`.
    func admitAnonymous(_ caller: Caller, _ message: RequestMessage) throws(Refusal) {
        if access.authenticatesClients { return }
        guard caller.isLocal(message.head) || settings.access.isInsecure else {
            identity.group.refusalWarningEnd.store(now + FrontendTimes.refusalWarning, ordering: .relaxed)
            throw .nodeClosed(hasPlainLoopback: settings.access.hasPlainLoopback)
        }
        try checkHost(of: message)
    }

    /// Applies the same rules to the routes that need no token.
    func admitAnonymous(_ caller: Caller, _ message: RequestMessage, as audience: Audience) throws(Refusal) {
        switch audience {
        // Requests that need a token are checked later, because the cluster may have tokens by now.
        case .probes, .tokenHolders: break
        // Peers may know this node by any name. A web page cannot use their routes without an origin.
        case .peers: if message.head[.origin] != nil { try checkHost(of: message) }
        // `--open-metrics` is explicit, and a login has to find out whether the cluster has tokens.
        case .visitors where message.route == .metrics || message.route == .etcdLogin: break
        case .visitors: try admitAnonymous(caller, message)
        }
    }

    private func checkHost(of message: RequestMessage) throws(Refusal) {
        guard message.mayHaveForeignHost else { return }
        let bytes = message.bytes.bytes
        try settings.access.hostNames.check(
            message.head, in: bytes.span.extracting(message.bytes.range),
            isClosed: !settings.access.isInsecure && !access.authenticatesClients)
    }
}

extension RequestMessage {
    /// Whether its Host field may be a public DNS name. Web pages cannot send gRPC calls without an origin.
    @inline(__always)
    fileprivate var mayHaveForeignHost: Bool {
        guard hasHead, let host = head.host, !isGRPC || head[.origin] != nil else { return false }
        return bytes.withSpan { HostNames.mayBePublicName($0.extracting(host)) }
    }

    /// Whether it presents a token, which may be valid though this node has not heard of tokens yet.
    var presentsToken: Bool { hasHead && (head[.authorization] != nil || field(named: "token") != nil) }
}
