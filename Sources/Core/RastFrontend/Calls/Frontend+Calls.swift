// Passes requests, replies and chunks to the API or owner that continues their call (decision 27).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastKeyValue
public import RastService
internal import RastWire

extension Frontend {
    /// Runs the next step of a call that needs no input. Returns whether another step may follow.
    mutating func advance(_ id: CallID) -> Bool {
        if let waiter = calls[id].waiter { calls.watches.resume(waiter, &calls) }
        switch calls[id].phase.step {
        case .none: break
        case .dispatch: if let body = calls[id].message.body { return dispatch(id, body) }
        case .resume:
            guard Swift.exchange(&calls[id].isWoken, with: false) else { break }
            calls.report(.woken, to: id)
        case .sendLines(let lines): return lines.sendChunk(id, &calls)
        case .requestChunk(let response): response.requestChunk(id, &calls)
        }
        return false
    }

    private mutating func dispatch(_ id: CallID, _ body: ByteSlice) -> Bool {
        switch calls[id].request.action {
        case .peer where calls[id].stream != nil: calls.refuse(id, .forbidden("Peers use HTTP/1.1."))
        case .peer(let call):
            submit(call, body, id)
            return false
        // Responses go out in the order of the requests.
        case _ where !calls[id].sink.peerRequests.isEmpty: return false
        case _ where !calls.keepsAccess(id): break
        case .etcd where !servesEtcd(id):
            calls.refuse(id, Refusal(404, .noRoute, "This port does not serve etcd's API: see --etcd-api."))
        case .options(.peer): respondToChallenge(id, .peer)
        case .etcd:
            calls.withCall(id) {
                if let handler = $0.handler { handler.begin($0) } else { EtcdAPI.begin($0) }
            }
        default:
            calls.withCall(id) {
                if let handler = $0.handler { handler.begin($0) } else { RestAPI.begin($0) }
            }
        }
        return true
    }

    private func servesEtcd(_ id: CallID) -> Bool {
        guard !calls.settings.servesEtcdEverywhere, let transport = calls[id].sink.transport else {
            return true
        }
        return calls.settings.etcdPort != nil && transport.localPort == calls.settings.etcdPort
    }

    // Replies ---------------------------------------------------------------------------------------------

    /// Takes a batch of replies, and empties it.
    public mutating func take(_ replies: inout [ServiceReply], _ service: ServiceState) {
        calls.follow(service)
        for index in replies.indices { deliver(replies.span[index]) }
        calls.scheduler.noteAnswered(replies)
        replies.removeAll(keepingCapacity: true)
        // Before any stream gets an event of this state.
        calls.reviewAccess()
    }

    private mutating func deliver(_ reply: ServiceReply) {
        // The client may have left meanwhile.
        guard let id = calls.isOpen(reply.ticket) ? reply.ticket : peerConnection(of: reply) else {
            if case .queued(let place) = reply.result { place.withdraw() }
            calls.unusedLeases.take(reply)
            // The service has noted this write, and takes its repetition for one that has been executed.
            if case .forwardedRequest(let request, let number, let source?) = reply.result {
                execute(request, for: PeerRequestID(call: reply.ticket, number: number, source: source))
            }
            return
        }
        switch reply.result {
        case .queued(let place): calls.noteQueued(id, at: place)
        case .dequeued: calls[id].delayed = nil
        case .peerResponse(let body, let number):
            respond(to: PeerRequestID(call: id, number: number), body, contentType: "application/json")
        case .peerRefusal(let refusal, let number): refuse(PeerRequestID(call: id, number: number), refusal)
        case .forwardedRequest(let request, let number, let source):
            execute(request, for: PeerRequestID(call: id, number: number, source: source))
        case .leaderResponse(let response):
            if calls.forwarder.leaderResponded(response, id, &calls) { deliver(toAPI: reply.result, id) }
        case .notForwarded(let wasSent, let noLeader):
            calls.forwarder.lostResponse(id, wasSent: wasSent, noLeader, &calls)
        case .leaderReplaced: calls.forwarder.leaderReplaced(id, &calls)
        default: if calls[id].phase.isWaiting || calls[id].phase.isForwarded { deliver(reply.result, to: id) }
        }
        guard let token = calls[id].connection else {
            if calls[id].stream != nil, calls[id].phase.isReceiving { answered.append(id) }
            return
        }
        if calls[id].phase.isIdle ? connections[token].hasUnread : calls[id].phase.isReceiving {
            answered.append(id)
        } else if calls[id].phase.isPolling {
            connections[token].releaseInput(&calls)
        }
    }

    private func peerConnection(of reply: ServiceReply) -> CallID? {
        switch reply.result {
        case .peerResponse, .peerRefusal, .forwardedRequest: peerConnection(reply.ticket)
        default: nil
        }
    }

    /// Passes on the result that a call waits for.
    private mutating func deliver(_ result: ServiceResult, to id: CallID) {
        switch result {
        case .pinned(let result, let pin):
            calls[id].pin = pin
            deliver(result, to: id)
            // The call keeps the pin if its response goes on.
            let isNeeded = calls[id].phase.isStreaming
            calls[id].pin = isNeeded ? pin : nil
            if isNeeded, pin.isRevoked { calls.abandon(id) }
        case .failed(let failure) where calls[id].tokenCheck.confirmation == .awaited:
            calls.receivedTokens(failure, id)
        case .accepted where calls[id].tokenCheck.confirmation == .awaited: calls.receivedTokens(nil, id)
        case .failed(let failure):
            calls[id].phase.noteRefusal(failure)
            if let refusal = calls[id].delayed.take()?.refusal { return calls.refuse(id, refusal) }
            calls.fail(id, failure)
        case .accepted: if calls.keepsAccess(id) { calls.inviteBody(id) }
        case .written(.tokenRefused(.unauthorized), _): calls.refusedByTokens(id)
        case .written(let reply, let revision):
            calls[id].caller?.audit { $0.revision = revision }
            if case .granted(let lease, _) = reply {
                calls[id].caller?.audit { $0.lease = "\(Int64(bitPattern: lease))" }
            }
            deliver(toAPI: result, id)
        // The change has taken effect, whatever has happened to its token since.
        case .memberChange: deliver(toAPI: result, id)
        case .members where calls[id].request.action == .transfer || calls[id].request.etcdCall == .transfer:
            deliver(toAPI: result, id)
        default: if calls.keepsAccess(id) { deliver(toAPI: result, id) }
        }
    }

    @inline(__always)
    private mutating func deliver(toAPI result: ServiceResult, _ id: CallID) {
        calls.withCall(id) {
            if let handler = $0.handler { handler.receive(result, $0) } else { RestAPI.receive(result, $0) }
        }
    }

    /// Has the oldest postponed calls read their state again.
    mutating func resumePostponed() {
        for id in calls.scheduler.resumePostponed(&calls) {
            calls.withCall(id) {
                if let handler = $0.handler {
                    handler.changed(.turnHasCome, $0)
                } else {
                    RestAPI.readAgain($0)
                }
            }
        }
    }

    /// Takes the chunks that other threads have made.
    public mutating func take(_ chunks: [BackgroundChunk]) {
        for chunk in chunks {
            switch chunk.receiver {
            case .call(let id):
                // The source of a revoked response may have ended early, which must not look like its end.
                if calls.isOpen(id), calls[id].pin?.isRevoked == true { calls.abandon(id) }
                if calls.isOpen(id) { calls[id].phase.background?.receive(chunk.bytes, id, &calls) }
            case .watchers(let number):
                let waiting = calls.largePortions.receive(chunk.bytes ?? [], of: number, at: now)
                for id in waiting where calls.isOpen(id) { calls.makeRunnable(id) }
                calls.updateEventMemory()
            }
        }
    }
}
