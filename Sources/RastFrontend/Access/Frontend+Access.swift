// Applies access control to connections: before a body is read, and while a stream lasts (http-api.md §11).
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

extension Frontend {
    // Clients ---------------------------------------------------------------------------------------------

    /// Finds out who has sent a request, before anything else of it is judged.
    mutating func authenticate(_ slot: Int, _ caller: Caller) throws(Refusal) {
        let (route, bytes) = (route(slot), connections[slot].inbound.bytes)
        caller.isUnaudited = access.settings.isAudited
        do throws(Refusal) {
            try access.authenticate(
                caller, route, connections[slot].incoming.parser.head,
                in: bytes.span.extracting(connections[slot].inbound.unread))
        } catch {
            if case .peer = route { logRefusal(of: caller, error) }
            throw error
        }
    }

    /// Takes the name and grants that a forwarded request was checked with where it arrived.
    mutating func adoptForwardedToken(_ slot: Int) throws(Refusal) {
        guard let field = connections[slot].field(named: "rast-token") else { return }
        guard let token = AccessToken.forwarded(in: field.span) else {
            throw .badRequest("Rast-Token is malformed.")
        }
        connections[slot].caller = Caller(forwardedWith: token)
    }

    /// Checks the key, range or route in the head against the grants.
    func authorize(_ slot: Int, _ caller: Caller) throws(Refusal) {
        guard caller.token != nil || access.settings.isAudited else { return }
        let permission = Permission(for: connections[slot].call.request, key: connections[slot].decodedKey)
        caller.permission = permission
        try caller.token?.require(permission)
    }

    // Requests that last ----------------------------------------------------------------------------------

    private static let reviewTime: UInt64 = 250_000_000

    public mutating func reload(_ credentials: AccessCredentials) {
        access.credentials = credentials
        access.reviewAt = 0
    }

    /// Ends streams, long polls and uploads whose token has expired, was removed, or has lost the grant.
    /// Closes connections of peers whose secret was removed.
    public mutating func reviewAccess() {
        if now < access.reviewAt { return }
        access.reviewAt = access.credentials.tokens == nil ? .max : now + Self.reviewTime
        for slot in 0..<connections.limit where connections.isTaken(slot) && connections[slot].origin == nil {
            guard let caller = connections[slot].caller else { continue }
            if let secret = caller.session?.secret, access.credentials.secrets?.all.contains(secret) != true {
                close(slot)
                continue
            }
            switch connections[slot].state {
            case .watching, .following, .streaming, .compressing:
                if access.lapse(of: caller) != nil { close(slot) }
            case .polling, .body:
                guard let refusal = access.lapse(of: caller) else { continue }
                leaveWatch(slot)
                refuse(slot, refusal, closing: true)
            // The service answers a waiting request soon. If a stream follows, the next review finds it.
            case .head, .discarding, .waiting, .submitting, .forwarded, .closing: continue
            }
        }
    }

    // Peers -----------------------------------------------------------------------------------------------

    /// Answers `OPTIONS` on a route of peers. With a challenge, it begins the connection's session.
    mutating func respondToChallenge(_ slot: Int, _ route: Route) {
        let field = connections[slot].field(named: "rast-challenge")
        if field == nil, connections[slot].caller?.usesTLS != true {
            return respond(slot) { $0.appendOptions(route, to: &$1) }
        }
        // A node that drains closes the connections of clients, but still needs new ones of peers.
        let writer = ResponseWriter(
            responses.commonFields, ResponseOptions(connections[slot].incoming.parser.head))
        guard let peer = connections[slot].caller, let secrets = access.credentials.secrets, let field
        else {
            markAsPeer(slot)
            return respond(slot) { writer.appendOptions(route, to: &$1) }
        }
        guard !connections[slot].isPeer, let challenge = PeerChallenge(field: field[...]),
            let accepted = host.acceptSession(challenge, secrets: secrets, on: connections[slot].transport)
        else {
            logRefusal(of: peer, AccessControl.secretRequired)
            return refuse(slot, AccessControl.secretRequired, closing: true)
        }
        peer.session = accepted.session
        markAsPeer(slot)
        respond(slot) { writer.append(challenge: accepted.answer.field, to: &$1) }
    }

    /// Checks the proof of a peer's complete request. Without a valid one, the connection ends.
    mutating func verifiesProof(_ slot: Int, _ body: ByteSlice) -> Bool {
        guard let peer = connections[slot].caller, let session = peer.session else { return true }
        let (head, bytes) = (connections[slot].incoming.parser.head, connections[slot].inbound.bytes)
        let isValid = session.verify(
            requestTo: connections[slot].copy(head.path), head.fields,
            in: bytes.span.extracting(connections[slot].inbound.unread), body: body.bytes[body.range])
        if isValid { return true }
        let refusal = Refusal.forbidden("The proof of the message is wrong: it was changed, or replayed.")
        logRefusal(of: peer, refusal)
        refuse(slot, refusal, closing: true)
        return false
    }

    private func logRefusal(of peer: Caller, _ refusal: Refusal) {
        host.log(
            LogMessage(
                .warning, "refused a peer at \(peer.address): \(refusal.detail)", limitedAs: .refusedPeers))
    }

    // Audit -----------------------------------------------------------------------------------------------

    /// Records the request under way; `status` is nil if its client has left.
    mutating func audit(_ slot: Int, status: Int?) {
        guard access.settings.isAudited, connections[slot].origin == nil,
            let caller = connections[slot].caller,
            let head = connections[slot].head
        else { return }
        caller.isUnaudited = false
        let route = route(slot)
        switch Audience(of: route, head.method, areMetricsOpen: false) {
        case .probes: return
        case .peers: if status != 403 { return }
        case .visitors, .tokenHolders: break
        }
        let path = connections[slot].copy(head.path.prefix(Self.auditedPathBytesMax))
        var record = AuditRecord(
            time: access.timeText(), address: caller.address,
            method: connections[slot].copy(head.methodName.prefix(16)), path: path, status: status)
        record.tokenName = caller.token?.name
        record.certificateName = caller.certificateName
        record.subject = caller.permission
        record.operations = Swift.exchange(&caller.operations, with: [])
        if record.subject == nil, route == .key {
            // The request was refused before its key was decoded.
            var key: [UInt8] = []
            _ = try? appendDecoded("/kv/".count..<path.count, in: path.span, plusIsSpace: false, to: &key)
            record.subject = .key(key, head.method == .put || head.method == .delete ? .write : .read)
        }
        host.audit(record.line)
    }
    /// The longest key, with an escape for each byte.
    private static let auditedPathBytesMax = "/kv/".count + 3 * Command.keyBytesMax
}
