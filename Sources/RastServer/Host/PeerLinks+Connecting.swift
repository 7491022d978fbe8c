// Makes the connections to peers: looks up names, and tries each address.
internal import Logging
internal import RaftCore
internal import RastIO
internal import RastNetwork
internal import RastReplica

extension PeerLinks {
    /// Makes a connection if there is none and the back-off is over.
    mutating func connectIfDue(_ link: Int) {
        guard case .disconnected(let until) = links[link].state, until <= now else { return }
        links[link].beginResolving()
        let place = place(ofLink: link)
        let token = SlotToken(slot: UInt32(place), generation: members[place].generation)
        if locations[place].needsLookup, resolver.ask(locations[place].place, for: token.rawValue) {
            locations[place].beginLookup(at: now)
        }
        if !locations[place].waitsForLookup(at: now) {
            dial(link)
        } else if !locations[place].addresses.isEmpty {
            timers.set(now + PeerLocation.lookupTime, for: LinkTimer.lookup.name(link))
        }
    }

    /// The addresses of the member at this place were looked up. Connections that wait for them are made.
    mutating func resolved(_ token: SlotToken, _ addresses: [SocketAddress]) {
        let place = Int(token.slot)
        guard token.generation == members[place].generation else { return }
        let (name, id) = (locations[place].place.host, members[place].id)
        switch locations[place].resolved(addresses, at: now) {
        case .none: break
        case .known: log.notice("the name \(name) of node \(id) is known again")
        case .unknown:
            let last = locations[place].addresses.first.map { " at its last address, \($0)" } ?? ""
            log.warning("the name \(name) of node \(id) is not known; trying again\(last)")
        }
        if addresses.isEmpty { locations[place].requestFailed("the name \(name) is not known") }
        for purpose in PeerLink.Purpose.all { dialIfResolving(link(at: place, purpose)) }
    }

    /// Makes the connection of a link that has waited for the addresses long enough.
    mutating func dialIfResolving(_ link: Int) {
        if case .resolving = links[link].state { dial(link) }
    }

    private mutating func dial(_ link: Int) {
        let place = place(ofLink: link)
        links[link].setAddresses(locations[place].addresses)
        dialNext(link, locations[place].failure ?? "its address is not known")
    }

    /// Tries the next address. Requests wait meanwhile. After the last address, the connection has failed.
    private mutating func dialNext(_ link: Int, _ reason: String) {
        var reason = reason
        while let address = links[link].takeAddress() {
            do throws(SystemError) {
                let socket = try Descriptor.dial(
                    address, from: source.flatMap { $0.isLoopback == address.isLoopback ? $0 : nil })
                links[link].beginDialing(socket, at: now)
                unpolled.append(link)
                watchForSilence(link)
                return
            } catch {
                log.debug("node \(links[link].peer) cannot be dialed: \(error)")
                reason = error.reason
            }
        }
        locations[place(ofLink: link)].connectionFailed(reason)
        disconnect(link)
    }

    /// The connection could not be made.
    mutating func connectionFailed(_ link: Int, _ reason: String) {
        let address = links[link].address.map(\.description) ?? ""
        log.debug("node \(links[link].peer) at \(address): \(reason)")
        dialNext(link, reason)
    }

    mutating func connected(_ link: Int) {
        links[link].opened()
        locations[place(ofLink: link)].connected(to: links[link].address)
    }

    /// Has the pollers report events of the connections that were made since the last call.
    mutating func registerConnections(with poller: borrowing Poller, urgent: borrowing Poller) {
        if unpolled.isEmpty { return }
        var dialed: [Int] = []
        swap(&dialed, &unpolled)
        for link in dialed where !links[link].isPolled {
            guard case .dialing = links[link].state else { continue }
            let token = SlotToken(slot: EventSource.linkBits | UInt32(link), generation: links[link].attempt)
            do throws(SystemError) {
                try poller.add(links[link].socket, as: token, for: .changes)
                try urgent.add(links[link].socket, as: token, for: .changes)
                links[link].isPolled = true
            } catch {
                log.debug("the connection to node \(links[link].peer) cannot be watched: \(error)")
                disconnect(link)
            }
        }
    }

    // Reachability ----------------------------------------------------------------------------------------

    /// Keeps a connection to each peer, though a follower has nothing to send to the other followers. So it
    /// notices when one of them ends, and the next election needs no new connections.
    mutating func keepConnected() {
        if now < reconnectAt { return }
        reconnectAt = now + 250_000_000
        for place in otherPlaces {
            connectIfDue(link(at: place, .replica(.votes)))
        }
    }

    /// When the member at this place was last there; nil: never. A connection shows that, unless the process
    /// at the other end is another node, or hangs.
    func lastSeen(_ place: Int) -> UInt64? {
        if locations[place].otherNode != nil { return nil }
        let response = lastResponse(place)
        if let since = locations[place].muteSince, since > response ?? 0 { return response }
        // (A peer closes connections that were idle for long. They are made again.)
        return locations[place].isAccepting == true ? now : response
    }

    // Responses -------------------------------------------------------------------------------------------

    /// Reads which node has sent the first response on a connection, and reports another one than `--peers`
    /// names.
    mutating func identify(_ link: Int, headBytes: Int) {
        links[link].isIdentified = true
        let (place, peer) = (place(ofLink: link), links[link].peer)
        // A node that waits to join has no id yet.
        guard let found = links[link].respondingNode(headBytes: headBytes), found != NodeID(0) else { return }
        if found == peer {
            locations[place].otherNode = nil
            return
        }
        locations[place].otherNode = found
        locations[place].requestFailed("node \(found) responds at its address")
        log.warning(
            """
            node \(found) responds at \(links[link].url), which is the address of node \(peer) \
            in --peers: correct --peers of this node, or --id of that one
            """)
    }

    /// The peer refuses a request, for example because it is still starting.
    mutating func noteStatus(_ status: Int, _ link: Int) {
        let place = place(ofLink: link)
        if locations[place].otherNode == nil {
            locations[place].requestFailed("it responds with status \(status)")
        }
    }
}

extension PeerLink {
    /// The id in the field `Rast-Node` of the first unread response.
    fileprivate func respondingNode(headBytes: Int) -> NodeID? {
        let head = inbound.bytes[inbound.unread].prefix(headBytes)
        guard let name = head.firstRange(of: Array("\r\nRast-Node: ".utf8)) else { return nil }
        let digits = head[name.upperBound...].prefix { $0 != 0x0D }
        return UInt64(String(decoding: digits, as: UTF8.self)).map { NodeID($0) }
    }
}
