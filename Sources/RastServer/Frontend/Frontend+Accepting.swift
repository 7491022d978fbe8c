// Accepts connections, and moves them between threads (Interface §10, decision 18).
internal import Logging
internal import RaftCore
internal import RastIO
internal import RastNetwork
internal import RastTLS
internal import Synchronization

extension Frontend {
    /// The most connections that are accepted in one iteration, for the sake of those that exist.
    private static let acceptsMax = 256

    /// Accepts waiting connections. Answers false if there are no descriptors even to refuse one: then the
    /// listener must not be polled for a while, or the loop would spin.
    mutating func acceptConnections(at entrance: inout Entrance, polledBy poller: borrowing Poller) -> Bool {
        if let acceptor = entrance.acceptor {
            for accepted in acceptor.takeConnections() {
                add(accepted.takeSocket(), accepted.security, &entrance, polledBy: poller)
            }
            return true
        }
        for _ in 0..<Self.acceptsMax {
            switch entrance.listener.accept() {
            case .none: return true
            case .shed: logShortage(&entrance.reserve)
            case .stuck:
                logShortage(&entrance.reserve)
                return false
            case .connection(let socket):
                var security: ConnectionSecurity?
                if access.settings.isActive { security = ConnectionSecurity(of: socket, access.settings) }
                add(socket, security, &entrance, polledBy: poller)
            }
        }
        return true
    }

    private func logShortage(_ reserve: inout ReservedConnections) {
        if now < reserve.shortageLoggedAt + 5_000_000_000 { return }
        reserve.shortageLoggedAt = now
        log.warning("\(Self.shortageMessage)")
    }
    static let shortageMessage =
        "out of descriptors: connections are turned away; raise the limit (ulimit -n)"

    private mutating func add(
        _ socket: consuming Descriptor, _ security: ConnectionSecurity?, _ entrance: inout Entrance,
        polledBy poller: borrowing Poller
    ) {
        entrance.acceptedAt = now
        let count = seat.group.connections
        let isReserved = count >= configuration.connectionsMax
        if count >= configuration.connectionsMax + ReservedConnections.countMax,
            !closeSilent(of: entrance.reserve)
        {
            // The socket goes out of scope, and is closed.
            return
        }
        let deadline = now + headTime(isReserved: isReserved).nanoseconds
        var connection = Connection(socket: socket, isReserved: isReserved, deadline: deadline)
        connection.security = security
        // Reserved connections stay here, so that a silent one can be closed for the next.
        let number = isReserved ? 0 : seat.group.leastLoaded(after: entrance.lastFrontend)
        entrance.lastFrontend = number
        seat.group.shares[number].connections.add(1, ordering: .relaxed)
        if number > 0 { return entrance.accepted[number - 1].append(Moved(connection)) }
        let token = insert(connection, polledBy: poller)
        guard isReserved else { return }
        entrance.reserve.tokens.removeAll {
            !connections.contains($0) || !connections[Int($0.slot)].isReserved
        }
        entrance.reserve.tokens.append(token)
    }

    /// Makes a reserved connection a normal one, if others have ended since. A client's next connection can
    /// be accepted before an I/O thread has closed its last one.
    mutating func leavesReserve(_ slot: Int) -> Bool {
        guard seat.group.connections <= configuration.connectionsMax else { return false }
        connections[slot].isReserved = false
        return true
    }

    /// Closes the oldest reserved connection that has sent nothing. Answers whether there is one.
    private mutating func closeSilent(of reserve: ReservedConnections) -> Bool {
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

    /// Begins to serve a connection that this frontend's share counts already.
    private mutating func insert(
        _ connection: consuming Connection, polledBy poller: borrowing Poller
    ) -> SlotToken {
        let token = connections.insert(connection)
        let slot = Int(token.slot)
        // The handshake or another thread may have read a request, and then no event reports it.
        if connections[slot].security?.tls != nil || !connections[slot].inbound.isEmpty { makeRunnable(slot) }
        schedule.timers.set(connections[slot].timer.firesAt, for: token.rawValue)
        updateMemory(slot)
        do throws(SystemError) {
            try poller.add(connections[slot].socket, as: token, for: .changes)
        } catch {
            log.error("a connection cannot be watched: \(error)")
            close(slot)
        }
        return token
    }

    // Between threads -------------------------------------------------------------------------------------

    /// Takes connections from another thread, and empties the batch.
    mutating func adopt(_ batch: inout [Moved<Connection>], polledBy poller: borrowing Poller) {
        if batch.isEmpty { return }
        for moved in batch {
            guard let connection = moved.take() else { continue }
            // The secret may have been removed while neither thread had the connection.
            if connection.security?.session != nil { access.reviewAt = 0 }
            _ = insert(connection, polledBy: poller)
        }
        batch.removeAll(keepingCapacity: true)
    }

    /// Removes the connections that have a complete request of a peer. The core's thread dispatches it
    /// again, and keeps the connection: so later messages cross no threads.
    mutating func releasePeers(polledBy poller: borrowing Poller) -> [Moved<Connection>] {
        if schedule.departing.isEmpty { return [] }
        var released: [Moved<Connection>] = []
        for token in exchange(&schedule.departing, with: []) {
            guard var connection = connections.remove(token) else { continue }
            // If it stayed registered, its events would only be ignored.
            try? poller.remove(connection.socket)
            memory.remove(connection.load)
            seat.group.shares[0].connections.add(1, ordering: .relaxed)
            seat.share.connections.subtract(1, ordering: .relaxed)
            // It is in no list of the next frontend, whose poller reports when unsent bytes can go.
            connection.load = ConnectionLoad()
            connection.isRunnable = false
            connection.isUnflushed = false
            connection.isPeer = false
            released.append(Moved(connection))
        }
        return released
    }
}
