// Messages of peers: decoded, checked for the right cluster and receiver, and passed to consensus.
public import RaftCore
internal import RastKeyValue
public import RastWire

extension Replica {
    /// Processes a peer's request on one of the `/raft/…` routes. Answered by `.answer` or `.refuse`, now or
    /// later.
    public mutating func receivedRequest(_ route: PeerRoute, body: Span<UInt8>, exchange: Exchange) {
        if isCopy { return effects.append(.refuse(exchange, .notReady("this node is a copy of a member"))) }
        do throws(WireError) {
            if route == .hello { return try receivedHelloRequest(Hello(body), exchange) }
            if route == .announce { return try receivedAnnouncement(NodeReport(body), exchange) }
            if route == .join { return try receivedJoin(JoinRequest(body), exchange) }
            let (envelope, rest) = try Envelope.request(route, body)
            if let refusal = refusal(ofRequest: envelope) {
                return effects.append(.refuse(exchange, refusal))
            }
            guard envelope.format <= settings.newestFormat else {
                throw WireError(offset: 0, problem: .format)
            }
            var message = envelope.message
            if case .append(let append) = message.body, append.count > 0 {
                let block = try EntryBlock(body, in: rest, after: append.after, runs: append.runs)
                if !block.configurations.isEmpty {
                    message = message.naming(block.configurations, in: append)
                }
                incoming = block
                refuseIfTooLarge(block)
            } else if case .chunk = message.body {
                incomingChunk = unsafe body.extracting(rest).withUnsafeBufferPointer { unsafe Array($0) }
            } else if case .readIndex = message.body {
                noteClient(on: message.from)
            }
            verifier.request = envelope.hashExchange
            step(.received(message, exchange: exchange))
            incoming = nil
            incomingChunk = nil
            verifier.request = nil
            guard message.term == raft.term, raft.leader == message.from else { return }
            formats.ofLeader = max(formats.ofLeader, envelope.format)
            if route == .append { leaderExchanges.append = exchange }
            if route == .snapshot { noteReplicationProgress() }
            guard route == .heartbeat else { return }
            leaderExchanges.heartbeat = exchange
            // A leader that only refuses writes, because the states differ, still reports its commit index.
            raft.isLeaderStalled = envelope.isStalled && envelope.leaderCommit == nil
            raft.isLeaderUnreachable = leaderPath.hasGivenUp(
                on: leaderContact, voterCount: raft.membership.voters.count, at: now)
            health.heard(envelope, applied: applied, at: now, lagMax: settings.lagMax)
            if let commit = envelope.leaderCommit {
                freshness.heard(commit: commit, applied: applied, at: freshness.tickedAt, age: heartbeatAge)
            }
            if let hash = envelope.hashExchange, verifier.differs(from: hash) {
                becomeDiverged(at: hash.index)
            }
        } catch {
            effects.append(.refuse(exchange, .malformed(error.description)))
            effects.append(.report(.refusedPeer(nil, error.description)))
        }
    }

    /// Bytes of an append or of a snapshot have arrived (rule 36).
    public mutating func noteReplicationProgress() { raft.noteReplicationProgress() }

    /// A client of this peer waits until the peer has applied the next commits (rule 32).
    public mutating func noteClient(on peer: NodeID) {
        leading.replication.noteRequest(of: peer, until: now + settings.heartbeat)
    }

    /// A client reads this node's state without asking the leader (rule 32).
    public mutating func noteLocalRead() { readersStayUntil = now + ReplicaTimes.localReader }

    /// Whether a client could notice that this node learns of a commit late.
    var hasReaders: Bool { progress.keepsEvents || now < readersStayUntil }

    private mutating func refusal(ofRequest envelope: Envelope) -> PeerRefusal? {
        let route = envelope.route
        let isFromLeader = route == .heartbeat || route == .append || route == .snapshot
        if isFromLeader, envelope.cluster != bootstrap.cluster, envelope.message.to == settings.node {
            identity.noteCall(from: envelope.cluster, url: nil, isLeader: true, at: now)
            updateIdentity()
        }
        guard isRunning, !disk.hasFailed, let cluster = bootstrap.cluster else {
            return .notReady("this node does not take part in consensus yet")
        }
        if raft.votingStatus == .retired, isFromLeader, route != .heartbeat {
            return .notReady("this node's log is corrupted: restart the node")
        }
        if route == .vote || route == .preVote, successorCluster != nil {
            return .notReady("this node's --join names a restored cluster")
        }
        return envelope.misdirection(in: cluster, settings).map { .wrongCluster($0) }
            ?? refusal(ofPossibleCopy: envelope)
    }

    /// Processes a peer's response with status 200 to a request of this incarnation.
    ///
    /// - Returns: false if it may come from a node of another cluster, or from an empty one.
    @discardableResult
    public mutating func receivedResponse(from peer: NodeID, route: PeerRoute, body: Span<UInt8>) -> Bool {
        do throws(WireError) {
            if route == .hello {
                let hello = try Hello(body)
                receivedHelloResponse(by: peer, hello)
                return hello.cluster != nil && hello.cluster == bootstrap.cluster
            }
            if route == .announce {
                let report = try NodeReport(body)
                receivedReport(report, from: peer)
                // A name in `--join` may lead to this node itself.
                return report.cluster != nil && report.cluster == bootstrap.cluster
                    && report.node != settings.node
            }
            guard isRunning, !isCopy, let cluster = bootstrap.cluster else { return true }
            let envelope = try Envelope.answer(route, body)
            guard envelope.message.from == peer,
                envelope.misdirection(in: cluster, settings) == nil
            else {
                effects.append(.report(.refusedPeer(peer, "a response for another node or cluster")))
                return false
            }
            // Two disks with one id would be two votes. Requests need no such check: an earlier disk lacks
            // the entry that replaced it, so it wins no election.
            if raft.membership.roster.supersedes(envelope.message.incarnation, of: peer) {
                effects.append(
                    .report(.refusedPeer(peer, "its data directory was replaced by another one: empty it")))
                return false
            }
            // An address that answers heartbeats or votes stays, even if an `announce` is lost.
            if route != .append, let at = contacts.position(of: peer) {
                // A node with a leader runs pre-votes because other calls fail. Answers do not refute that.
                if route != .preVote || raft.leader == nil { contacts.all[at].answered() }
                contacts.all[at].incarnations.noteResponse(of: envelope.message.incarnation)
            }
            if route == .append {
                leading.replication.noteAcknowledgement(by: peer, hasReaders: !envelope.lacksReaders)
            }
            step(.received(envelope.message, exchange: Exchange(0)))
            if case .heard = envelope.message.body, raft.role == .leader, envelope.message.term == raft.term,
                let index = leading.hashCheck.received(
                    envelope.hashExchange ?? .nothing, in: envelope.message, raft, &effects)
            {
                becomeDiverged(at: index)
            }
            return true
        } catch {
            effects.append(.report(.refusedPeer(peer.isProbe ? nil : peer, error.description)))
            if route == .append || route == .snapshot {
                connectionLost(peer, route == .append ? .appends : .snapshots)
            }
            return false
        }
    }

    /// This node has evidence that the process of its leader has ended (rule 44).
    public mutating func leaderEnded() {
        guard isRunning else { return }
        raft.leaderEnded(into: &outputs)
        carryOutOutputs()
    }

    /// A connection to a peer broke, or a request on it was refused. Requests in flight on it get no
    /// response.
    public mutating func connectionLost(_ peer: NodeID, _ channel: PeerChannel) {
        switch channel {
        case .appends:
            // A peer that gets a snapshot has no appends in flight, so this is a late report of earlier ones.
            if isRunning, !raft.needsSnapshot(peer) { step(.connectionLost(to: peer)) }
        case .snapshots: leading.snapshots.abandonChunk(to: peer, until: now + settings.heartbeat)
        case .announcements:
            if let at = contacts.position(of: peer) { contacts.all[at].incarnations.forgetAnswering() }
        case .votes, .quick: return
        }
    }
}

extension Envelope {
    /// The reason why this message is not for a node, if there is one.
    fileprivate func misdirection(in own: ClusterID, _ settings: Replica.Options) -> String? {
        if cluster != own {
            return "this node belongs to cluster \(own), the message is for cluster \(cluster)"
        }
        if message.to != settings.node {
            return "this is node \(settings.node), the message is for node \(message.to)"
        }
        // The leader may belong to a later configuration than the last one in this node's log (thesis §4.1).
        // So any other node may be the sender.
        if message.from == settings.node {
            return "node \(message.from) is not a peer of node \(settings.node)"
        }
        return nil
    }
}
