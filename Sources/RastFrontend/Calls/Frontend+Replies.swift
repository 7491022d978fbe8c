// Replies of the service become responses on the connections that wait for them (http-api.md §2, §5).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
public import RastService
internal import RastWire
internal import Synchronization

extension Frontend {
    /// Takes a batch of replies, and empties it.
    public mutating func take(_ replies: inout [ServiceReply], _ service: ServiceState) {
        self.service = service
        for index in replies.indices { take(replies.span[index]) }
        schedule.postponed.noteAnswered(replies)
        replies.removeAll(keepingCapacity: true)
    }

    private mutating func take(_ reply: ServiceReply) {
        let token = reply.ticket
        // The client may have left meanwhile.
        guard connections.contains(token) else { return }
        let slot = Int(token.slot)
        switch reply.result {
        case .peerResponse(let body, let number):
            respond(
                to: PeerRequestID(connection: token, number: number), body, contentType: "application/json")
        case .peerRefusal(let refusal, let number):
            refuse(PeerRequestID(connection: token, number: number), refusal)
        case .forwardedRequest(let request, let number):
            execute(request, for: PeerRequestID(connection: token, number: number))
        case .leaderResponse(let response): if isForwarded(slot) { passOn(response, slot) }
        case .notForwarded(let wasSent, let noLeader):
            if isForwarded(slot) { lostForwarded(slot, wasSent: wasSent, noLeader) }
        case .failed(let failure) where isForwarded(slot): fail(slot, failure)
        default: if connections[slot].isWaiting { take(reply.result, slot) }
        }
        continueLater(token)
    }

    /// A pipelined request is in the buffer: it is processed in this iteration, if the service still takes
    /// requests in it.
    private mutating func continueLater(_ token: SlotToken) {
        guard connections.contains(token), !connections[Int(token.slot)].inbound.isEmpty else { return }
        switch connections[Int(token.slot)].state {
        case .head, .body, .discarding: schedule.answered.append(token)
        case .waiting, .submitting, .forwarded, .polling, .watching, .following, .streaming, .compressing,
            .closing:
            return
        }
    }

    private func isForwarded(_ slot: Int) -> Bool {
        if case .forwarded = connections[slot].state { true } else { false }
    }

    /// Takes the result that a connection waits for.
    mutating func take(_ result: ServiceResult, _ slot: Int) {
        if case .pinned(let result, let pin) = result { return take(result, pinnedBy: pin, slot) }
        if case .failed(let failure) = result { return fail(slot, failure) }
        if case .accepted = result { return inviteBody(slot) }
        guard let exchange = connections[slot].call.etcd else { return RestAPI.take(result, slot, &self) }
        EtcdAPI.take(result, exchange, slot, &self)
    }

    // Responses -------------------------------------------------------------------------------------------

    /// The writer of the response to the request under way.
    func writer(_ slot: Int, closing: Bool) -> ResponseWriter {
        let isForEtcd = route(slot)?.isEtcd == true
        // The node that the client has asked adds the rest.
        if connections[slot].origin != nil {
            var options = ResponseOptions(isHead: connections[slot].isHead)
            options.isForEtcd = isForEtcd
            return ResponseWriter(.bare, options, now: service.clusterTime)
        }
        let commonFields = commonFields(slot)
        guard connections[slot].incoming.hasHead else {
            return ResponseWriter(commonFields, ResponseOptions(keepAlive: false), now: service.clusterTime)
        }
        var options = ResponseOptions(
            isHead: connections[slot].incoming.parser.head.method == .head,
            isVersion10: connections[slot].incoming.parser.head.isVersion10,
            keepAlive: connections[slot].incoming.parser.head.keepAlive)
        options.isForEtcd = isForEtcd
        if case .watch = connections[slot].call.request.route {
            let bytes = connections[slot].inbound.bytes
            options.isForEventSource = ResponseOptions.isEventSource(
                connections[slot].incoming.parser.head,
                in: bytes.span.extracting(connections[slot].inbound.unread))
        }
        return ResponseWriter(
            commonFields,
            closing || isStopping || isLeaving && !hasNextRequest(slot) ? options.closing : options,
            now: service.clusterTime)
    }

    /// Whether more bytes have arrived. After a response that announces the end of the connection, no request
    /// may be carried out (RFC 9112 §9.6).
    private func hasNextRequest(_ slot: Int) -> Bool {
        connections[slot].inbound.count > connections[slot].incoming.byteCount
    }

    /// The date and the node's id, and the permission for a web page that --allow-origin accepts.
    private func commonFields(_ slot: Int) -> CommonFields {
        guard let originPolicy = limits.requests.originPolicy else { return responses.commonFields }
        let hasHead = connections[slot].incoming.hasHead
        if hasHead, connections[slot].incoming.parser.head[.origin] == nil { return responses.commonFields }
        let bytes = connections[slot].inbound.bytes
        let unread = bytes.span.extracting(connections[slot].inbound.unread)
        return hasHead
            ? originPolicy.fields(
                responses.commonFields, for: connections[slot].incoming.parser.head, in: unread)
            : originPolicy.fields(responses.commonFields, forIncomplete: unread)
    }

    /// Writes a complete response, and ends the request.
    mutating func respond(_ slot: Int, _ write: (ResponseWriter, inout [UInt8]) -> Void) {
        let start = connections[slot].outbound.bytes.count
        write(writer(slot), &connections[slot].outbound.bytes)
        limitMemory(slot, from: start)
        endResponse(slot, from: start)
        sendIfLarge(slot)
    }

    mutating func acknowledge(_ slot: Int, _ write: (ResponseWriter, inout [UInt8]) -> Void) {
        let start = connections[slot].outbound.bytes.count
        write(writer(slot), &connections[slot].outbound.bytes)
        endResponse(slot, from: start)
    }

    mutating func endResponse(_ slot: Int, from start: Int) {
        count(slot, from: start)
        flushLater(slot)
        finishRequest(slot)
    }

    mutating func dropsIfLeft(_ slot: Int) -> Bool {
        guard connections[slot].isEnding else { return false }
        close(slot)
        return true
    }

    mutating func watcherCount() -> UInt64 {
        shareCounts()
        return UInt64(identity.group.watchers)
    }

    /// Adds the numbers of all frontends.
    mutating func addCounts(to metrics: inout Metrics) {
        metrics.watchers = watcherCount()
        metrics.requests = identity.group.requestCounts.withLock { $0 }
        for share in identity.group.shares { metrics.loops.add(share.loops.withLock { $0 }) }
        metrics.connections = UInt64(identity.group.connections)
        metrics.connectionBytes = UInt64(max(0, identity.group.clientBytes))
        metrics.certificateExpiry = access.credentials.certificateExpiry
    }
}
