// Admits connections, and moves them between frontends (http-api.md §10, decision 18).
internal import RaftCore
public import RastIO
internal import Synchronization

/// Connections beyond the limit: peers and probes are served though all other places are taken.
struct ReservedConnections {
    /// In the order in which they came. Some may be closed.
    var tokens: [SlotToken] = []
    /// The frontend that got the last connection.
    var lastFrontend = 0

    /// How long one may be silent.
    static let idleTime = Interval.milliseconds(1_000)
}

extension Frontend {
    /// Makes a new connection for the frontend with the fewest; nil if there are too many.
    ///
    /// `caller` is nil on a node without security flags.
    public mutating func admit(_ transport: any Transport, _ caller: Caller?) -> Connection? {
        let count = identity.group.connections
        let isReserved = count >= settings.connectionsMax
        if count >= settings.connectionsMax + FrontendSettings.reservedConnections, !closeSilent() {
            return nil
        }
        let deadline = now + headTime(isReserved: isReserved).nanoseconds
        var connection = Connection(transport: transport, isReserved: isReserved, deadline: deadline)
        connection.caller = caller
        // Reserved connections stay here, so that a silent one can be closed for the next.
        connection.frontend = isReserved ? 0 : identity.group.leastLoaded(after: reserve.lastFrontend)
        reserve.lastFrontend = connection.frontend
        identity.group.shares[connection.frontend].connections.add(1, ordering: .relaxed)
        return connection
    }

    /// Makes a reserved connection a normal one, if others have ended since. A client's next connection can
    /// be accepted before an I/O thread has closed its last one.
    mutating func leavesReserve(_ slot: Int) -> Bool {
        guard identity.group.connections <= settings.connectionsMax else { return false }
        connections[slot].isReserved = false
        return true
    }

    /// Closes the oldest reserved connection that has sent nothing. Answers whether there is one.
    private mutating func closeSilent() -> Bool {
        let silent = reserve.tokens.first { token in
            let slot = Int(token.slot)
            guard connections.contains(token), case .head = connections[slot].state,
                !connections[slot].isPeer, connections[slot].isReserved
            else { return false }
            return connections[slot].inbound.isEmpty && connections[slot].outbound.isEmpty
        }
        if let silent { close(Int(silent.slot)) }
        return silent != nil
    }

    /// Begins to serve a connection that was admitted for this frontend. Its events name the returned token.
    public mutating func insert(_ connection: consuming Connection) -> SlotToken {
        let token = connections.insert(connection)
        let slot = Int(token.slot)
        // The handshake or another thread may have read a request, and then no event reports it.
        if connections[slot].caller?.usesTLS == true || !connections[slot].inbound.isEmpty {
            makeRunnable(slot)
        }
        // The secret may have been removed while neither thread had the connection.
        if connections[slot].caller?.session != nil { access.reviewAt = 0 }
        schedule.timers.set(connections[slot].timer.firesAt, for: token.rawValue)
        updateMemory(slot)
        if connections[slot].isReserved {
            reserve.tokens = reserve.tokens.filter {
                connections.contains($0) && connections[Int($0.slot)].isReserved
            }
            reserve.tokens.append(token)
        }
        return token
    }

    /// Removes a connection that has a complete request of a peer. The main thread's frontend dispatches it
    /// again, and keeps the connection: so later messages cross no threads.
    public mutating func takeDepartingPeer() -> Connection? {
        while let token = schedule.departing.popLast() {
            guard var connection = connections.remove(token) else { continue }
            memory.remove(connection.load)
            identity.group.shares[0].connections.add(1, ordering: .relaxed)
            identity.share.connections.subtract(1, ordering: .relaxed)
            // It is in no list of the next frontend, whose poller reports when unsent bytes can go.
            connection.load = ConnectionLoad()
            connection.isRunnable = false
            connection.isUnflushed = false
            connection.isPeer = false
            connection.frontend = 0
            return connection
        }
        return nil
    }

    /// A connection that has turned out to be a peer's. Its events must not wait behind those of clients.
    public mutating func takeNewPeer() -> (token: SlotToken, transport: any Transport)? {
        while let token = schedule.newPeers.popLast() {
            guard connections.contains(token), let transport = connections[Int(token.slot)].transport else {
                continue
            }
            return (token, transport)
        }
        return nil
    }
}
