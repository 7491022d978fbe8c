// Makes the connections to peers: looks up names, and tries each address.
internal import Logging
internal import RaftCore
internal import RastCollections
internal import RastFrontend
internal import RastLoop
internal import RastService
internal import RastSystem

extension PeerDialer {
    mutating func take(_ event: LinkEvent, _ exchanges: inout PeerExchanges) {
        switch event {
        case .connect(let attempt): connect(attempt, &exchanges)
        case .stranger(let link, let node, let isNew): report(stranger: node, on: link, isNew: isNew)
        case .refused(let link, 403, let problem):
            // Only the peer knows which proof this node lacks.
            let (member, reason) = (members[place(ofLink: link)], PeerHandshake.detail(problem))
            locations[place(ofLink: link)].failed(reason)
            let text = "no secure connection to \(member.id.logName) at \(member.peerURL): \(reason)"
            log.log(LogMessage(.warning, text, limitedAs: .refusedPeers))
        case .refused(let link, let status, _):
            locations[place(ofLink: link)].failed("it responds with status \(status)")
        case .mute(let link):
            locations[place(ofLink: link)].failed("it accepts connections, but does not respond")
        case .log(let message): log.log(message)
        }
    }

    private mutating func connect(_ attempt: LinkAttempt, _ exchanges: inout PeerExchanges) {
        let (link, place, now) = (attempt.link, place(ofLink: attempt.link), exchanges.now)
        (dials[link].phase, dials[link].attempt) = (.resolving, attempt)
        let token = SlotToken(slot: UInt32(place), generation: members[place].generation)
        if locations[place].needsLookup, resolver.ask(locations[place].place, for: token.rawValue) {
            locations[place].beginLookup(at: now)
        }
        if !locations[place].waitsForLookup(at: now) {
            dial(link, &exchanges)
        } else if !locations[place].addresses.isEmpty {
            timers.set(now + PeerLocation.lookupTime, for: UInt64(link))
        }
    }

    /// The addresses of the member at this place were looked up. Connections that wait for them are made.
    mutating func resolved(_ token: SlotToken, _ addresses: [SocketAddress], _ exchanges: inout PeerExchanges)
    {
        let place = Int(token.slot)
        guard token.generation == members[place].generation else { return }
        let (name, id) = (locations[place].place.host, members[place].id)
        switch locations[place].resolved(addresses, at: exchanges.now) {
        case .none: break
        case .known: log.notice("the name \(name) of \(id.logName) resolves again")
        case .unknown:
            let last = locations[place].addresses.first.map { " at its last address, \($0)" } ?? ""
            // The name of a new machine often appears a moment after its peers have started.
            log.log(
                last.isEmpty ? min(.notice, id.failureLevel) : id.failureLevel,
                "the name \(name) of \(id.logName) cannot be resolved; trying again\(last)",
                limitedAs: LimitedMessages("unresolved name \(name)", isOfLastingState: true))
        }
        if addresses.isEmpty { locations[place].failed("the name \(name) cannot be resolved") }
        for link in links(at: place) { if case .resolving = dials[link].phase { dial(link, &exchanges) } }
    }

    /// After a long lookup, the last known addresses are tried. After a long dial, the next one is.
    mutating func expireTimers(_ exchanges: inout PeerExchanges) {
        while let link = timers.due(at: exchanges.now).map({ Int($0) }) {
            switch dials[link].phase {
            case .resolving where !locations[place(ofLink: link)].waitsForLookup(at: exchanges.now):
                dial(link, &exchanges)
            case .dialing(_, let until) where until <= exchanges.now:
                connectionFailed(link, "Connection timed out", &exchanges)
            case .idle, .resolving, .dialing, .securing: continue
            }
        }
    }

    private mutating func dial(_ link: Int, _ exchanges: inout PeerExchanges) {
        let place = place(ofLink: link)
        (dials[link].untried, dials[link].isRefused) = (locations[place].addresses, false)
        dialNext(link, locations[place].failure ?? "its address is not known", &exchanges)
    }

    /// Tries the next address. Requests wait meanwhile. After the last address, the connection has failed.
    private mutating func dialNext(_ link: Int, _ reason: String, _ exchanges: inout PeerExchanges) {
        var reason = reason
        while !dials[link].untried.isEmpty {
            let address = dials[link].untried.removeFirst()
            do throws(SystemError) {
                let socket = try Descriptor.dial(
                    address, from: source.flatMap { $0.isLoopback == address.isLoopback ? $0 : nil })
                let deadline = exchanges.now + exchanges.dialTime
                dials[link].phase = .dialing(SocketTransport(socket), until: deadline)
                dials[link].address = address
                dials[link].generation &+= 1
                unpolled.append(link)
                return timers.set(deadline, for: UInt64(link))
            } catch {
                log.debug("node \(members[place(ofLink: link)].id) cannot be dialed: \(error)")
                note(error, of: address, on: link)
                reason = error.reason
            }
        }
        locations[place(ofLink: link)].failed(reason)
        dials[link].phase = .idle
        if let attempt = dials[link].attempt { exchanges.failed(attempt, isRefused: dials[link].isRefused) }
    }

    private mutating func note(_ failure: SystemError, of address: SocketAddress?, on link: Int) {
        guard failure.isConnectionRefused, address == locations[place(ofLink: link)].addresses.first else {
            return
        }
        dials[link].isRefused = true
    }

    /// The connection to one address could not be made.
    mutating func connectionFailed(_ link: Int, _ reason: String, _ exchanges: inout PeerExchanges) {
        let address = dials[link].address.map(\.description) ?? ""
        log.debug("node \(members[place(ofLink: link)].id) at \(address): \(reason)")
        dialNext(link, reason, &exchanges)
    }

    /// Takes an event of a link's socket. Returns whether it is for the exchanges.
    mutating func isOpen(_ link: Int, after event: PollerEvent, _ exchanges: inout PeerExchanges) -> Bool {
        guard event.token.generation == dials[link].generation else { return false }
        guard case .dialing(let transport, _) = dials[link].phase else { return true }
        guard event.isWritable else { return false }
        guard let failure = transport.socket.connectFailure() else {
            return secure(link, transport, &exchanges)
        }
        note(failure, of: dials[link].address, on: link)
        connectionFailed(link, failure.reason, &exchanges)
        return false
    }

    /// Passes a connection to the exchanges. Returns whether they still need it.
    mutating func open(
        _ link: Int, _ transport: SocketTransport, _ session: PeerSession?, _ exchanges: inout PeerExchanges
    ) -> Bool {
        dials[link].phase = .idle
        locations[place(ofLink: link)].connected(to: dials[link].address)
        guard let attempt = dials[link].attempt else { return false }
        return exchanges.opened(attempt, transport, session)
    }

    /// Has the pollers report events of the sockets that were made since the last call.
    mutating func registerConnections(
        with poller: borrowing Poller, urgent: borrowing Poller, _ exchanges: inout PeerExchanges
    ) {
        while let link = unpolled.popLast() {
            // A socket may have replaced an earlier one of the same iteration.
            guard case .dialing(let transport, _) = dials[link].phase, !unpolled.contains(link) else {
                continue
            }
            let token = SlotToken(
                slot: EventSource.linkBits | UInt32(link), generation: dials[link].generation)
            do throws(SystemError) {
                try poller.add(transport.socket, as: token, for: .changes)
                try urgent.add(transport.socket, as: token, for: .changes)
            } catch {
                connectionFailed(link, error.reason, &exchanges)
            }
        }
    }

    /// Reports another node than `--peers` names.
    private mutating func report(stranger found: NodeID, on link: Int, isNew: Bool) {
        let place = place(ofLink: link)
        let peer = members[place].id
        locations[place].failed("node \(found) responds at its address")
        locations[place].tryLast(dials[link].address)
        guard isNew else { return }
        log.warning(
            """
            node \(found) responds at \(members[place].peerURL), which is the address of node \(peer) \
            in --peers: correct --peers of this node, or --id of that one
            """)
    }
}
