// Admits connections, and moves them between frontends (http-api.md §10, decision 18).
internal import RaftCore
public import RastCollections
internal import Synchronization

/// A connection on its way to a frontend.
public struct Connection: ~Copyable {
    /// The number of the frontend that is to serve it.
    public let frontend: Int
    fileprivate var http: HTTP1Connection
    fileprivate var call: Call

    public var transport: any Transport { http.transport }
}

extension CallTable {
    /// The present limit. With HTTP/2, fewer connections fit into the memory.
    var connectionsMax: Int {
        let http2Count = identity.group.http2Connections.load(ordering: .relaxed)
        let affordable = settings.connectionOverhead?.connectionsMax(http2Count: http2Count) ?? .max
        return min(settings.connectionsMax, max(1, affordable))
    }

    /// The number of connections beyond the limit; negative below it.
    var excessConnections: Int { identity.group.connections - connectionsMax }
}

extension Frontend {
    /// The host ends a connection whose other machine acknowledges nothing for this long.
    public var idleMilliseconds: UInt64 { calls.settings.idleTime.milliseconds }

    /// Makes a new connection for the frontend with the fewest; nil if there are too many.
    ///
    /// `caller` is nil on a node without security flags.
    public mutating func admit(_ transport: any Transport, _ caller: Caller?) -> Connection? {
        let excess = calls.excessConnections
        if excess >= FrontendSettings.reservedConnections, !closeSilent() { return nil }
        let isReserved = calls.connectionsInReserve >= 0
        var call = Call(
            sender: Call.Sender(isReserved: isReserved), caller: caller, sink: ResponseSink(transport))
        let deadline = now + calls.headTime(isReserved: isReserved).nanoseconds
        call.deadline = Deadline(deadline)
        // Reserved connections stay here, so that a silent one can be closed for the next.
        lastFrontend = isReserved ? 0 : identity.group.leastLoaded(after: lastFrontend)
        identity.group.shares[lastFrontend].connections.add(1, ordering: .relaxed)
        return Connection(frontend: lastFrontend, http: HTTP1Connection(transport), call: call)
    }

    /// Closes the oldest reserved connection that is silent or refused. Returns whether there is one.
    private mutating func closeSilent() -> Bool {
        for id in reserved where calls.isOpen(id) && calls[id].phase.isIdle && calls[id].sink.isEmpty {
            guard calls[id].sender.isReserved, !calls[id].sender.isPeer, let token = calls[id].connection,
                connections[token].isSilent || connections[token].isClosing
            else { continue }
            calls.close(id)
            removeClosed()
            return true
        }
        return false
    }

    /// Begins to serve a connection that was admitted for this frontend. Its events name the returned token.
    public mutating func insert(_ connection: consuming Connection) -> SlotToken {
        let (address, isLoopback) =
            connection.call.caller.map { ($0.address, $0.isLoopback) } ?? connection.transport.remote
        let id = calls.insert(connection.call)
        // Requests on a connection without a caller are not checked.
        if calls[id].caller == nil, !isLoopback, !calls.settings.access.allowsInsecurePeers {
            calls[id].caller = Caller(address: address, isLoopback: false, isAtPeerPort: false)
        }
        calls.beginAccounting(id, from: address)
        let token = connections.insert(connection.http)
        (connections[token].id, calls[id].connection) = (id, token)
        // The handshake or another thread may have read a request, and then no event reports it.
        if calls[id].caller?.usesTLS == true || !calls[id].phase.isIdle { calls.makeRunnable(id) }
        // The secret may have been removed while neither thread had the connection.
        if calls[id].caller?.session != nil { calls.access.reviewSoon() }
        if calls[id].sender.isReserved {
            reserved = reserved.filter { calls.isOpen($0) && calls[$0].sender.isReserved } + [id]
        }
        return token
    }

    /// Removes a connection that has a complete request of a peer. The main thread's frontend dispatches it
    /// again, and keeps the connection: so later messages cross no threads.
    public mutating func takeDepartingPeer() -> Connection? {
        while let id = departing.popLast() {
            guard calls.isOpen(id), var call = calls.remove(id), let token = call.connection,
                let http = connections.remove(token)
            else { continue }
            identity.share.connections.subtract(1, ordering: .relaxed)
            identity.group.shares[0].connections.add(1, ordering: .relaxed)
            call.sender.isPeer = false
            call.client = nil
            return Connection(frontend: 0, http: http, call: call)
        }
        return nil
    }

    /// A connection that has turned out to be a peer's. Its events must not wait behind those of clients.
    public mutating func takeNewPeer() -> (token: SlotToken, transport: any Transport)? {
        while let token = newPeers.popLast() {
            if connections.contains(token) { return (token, connections[token].transport) }
        }
        return nil
    }

    /// Removes the closed calls, and closes their connections. No step may be under way.
    mutating func removeClosed() {
        while let name = calls.schedule.closed.popLast() {
            let token = name.multiplexedConnection ?? calls.remove(name)?.connection
            guard let token else { continue }
            connections[token].discardInput(to: &calls.memory.pool)
            _ = connections.remove(token)
            identity.share.connections.subtract(1, ordering: .relaxed)
        }
    }
}
