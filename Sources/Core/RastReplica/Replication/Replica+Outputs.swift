// Translates consensus outputs into effects. Only here, ids of entries are replaced by their bytes.
internal import RaftCore
internal import RastKeyValue
internal import RastWire

extension Replica {
    /// Passes one input to consensus, and carries out all resulting outputs.
    mutating func step(_ input: RaftInput) {
        raft.step(input, into: &outputs)
        carryOutOutputs()
    }

    /// Tells peers of a commit that no append of this iteration has carried (rule 32).
    mutating func announceCommit() {
        guard raft.leadership != nil else { return }
        var policy = exchange(&leading.replication, with: ReplicationPolicy())
        let (now, delay) = (now, settings.appendDelay)
        raft.announceCommit(to: { policy.sendsCommit(to: $0, at: now, orAfter: delay) }, into: &outputs)
        leading.replication = policy
        carryOutOutputs()
    }

    mutating func carryOutOutputs() {
        // Carrying out an output may append further ones, which are processed after it.
        guard !outputs.isEmpty, !isCarryingOut else { return }
        isCarryingOut = true
        defer { isCarryingOut = false }
        while !outputs.isEmpty {
            var batch = exchange(&outputs, with: exchange(&spareOutputs, with: []))
            for at in batch.indices { carryOut(batch.span[at]) }
            batch.removeAll(keepingCapacity: true)
            spareOutputs = consume batch
        }
    }

    private mutating func carryOut(_ output: RaftOutput) {
        switch output {
        case .appended(let first, _, let term): appendNone(at: first, in: term)
        case .refused: return
        case .truncated(let after): truncate(after: after)
        case .accepted(let first, let last): accept(first, last)
        case .persist(let write, let through): persist(write, through: through)
        case .persistVote(let hardState): effects.append(.storeVote(hardState))
        case .replicate(let peer, let after, let through): replicate(to: peer, after: after, through: through)
        case .send(let message): send(message)
        case .answer(let exchange, let message): answer(exchange, message)
        case .commit(let index):
            leading.replication.noteCommit(index, in: raft)
            progress.committed = max(progress.committed, index)
            // New entries go to the disk first. The next iteration applies these while it syncs.
            let isLong = index > applied + ApplyProgress.promptEntriesMax
            if !isLong || raft.log.lastIndex <= submitted { applyCommitted() }
        case .readable(let group, let index):
            waiting.confirm(group, at: index, applied: applied) { effects.append(.readable($0)) }
        case .unreadable(let group):
            let failure = unavailableFailure
            waiting.finish(group) { effects.append(.failed($0, failure)) }
        case .became(let role, let term, let leader): became(role, term, leader)
        case .transferred(let isDone):
            effects.append(.report(.transferred(isDone)))
            stepDownIfDiverged()
        case .recovered: effects.append(.clearCorruption)
        case .configurationAppended(let configuration, let term): appendMembership(configuration, in: term)
        case .changeRefused: leading.admissions.noteChange(at: nil, &effects)
        case .configurationChanged(let configuration, let isCommitted):
            configurationChanged(configuration, isCommitted)
        case .rejoined:
            bootstrap.hasLostData = false
            effects.append(.rejoined(raft.hardState))
            effects.append(.report(.rejoined))
        case .rolledBack(let peer, let incarnation):
            leading.admissions.noteRollback(by: peer, incarnation: incarnation, goal: raft.log.lastIndex)
        case .commitContradicted(let leader, let commit):
            effects.append(.report(.setsDataAside(leader: leader, commit: commit)))
            effects.append(.setDataAside)
        case .needsSnapshot(let peer):
            guard let snapshot, stateIntegrity == .trusted else { return }
            leading.snapshots.begin(snapshot, to: peer, at: now, &effects)
        case .chunk(let exchange, let message): receivedChunk(exchange, message)
        case .chunkReceived(let peer, let id, let next, let isInstalled):
            if leading.snapshots.acknowledged(
                id, upTo: next, isInstalled: isInstalled, by: peer, at: now, settings)
            {
                return
            }
            // The file on this node's disk may be corrupted, so the leader writes a new one from memory.
            nextSnapshot.isForced = true
            step(.connectionLost(to: peer))
        case .installed(let write, let id, let discardsLog): install(write, id, discardsLog: discardsLog)
        case .staleSnapshot: endTransfer(isInstalled: false)
        }
    }

    /// A new leader's first entry, which changes no key (§8).
    private mutating func appendNone(at index: LogIndex, in term: Term) {
        let time = clusterClock.time(at: now)
        cache.append(index: index, term: term) { Command.appendNone(at: time, to: &$0) }
        proposalBytes += cache.lineBytes(at: index)
    }

    /// The initial membership, as first entry of a new log, or a change of the membership.
    private mutating func appendMembership(_ configuration: ClusterConfiguration, in term: Term) {
        leading.admissions.noteChange(at: configuration.index, &effects)
        leading.clock = nil
        let time = clusterClock.time(at: now).milliseconds
        cache.append(index: configuration.index, term: term) {
            MembershipCommand.append(configuration.membership, atMilliseconds: time, to: &$0)
        }
        proposalBytes += cache.lineBytes(at: configuration.index)
    }

    private mutating func configurationChanged(_ configuration: ClusterConfiguration, _ isCommitted: Bool) {
        formats.markDirectory(for: configuration, &effects)
        if isCommitted, let cluster = bootstrap.cluster {
            leading.admissions.noteCommit(of: configuration)
            replaceOldLog()
            let members = ReportedMembers(cluster: cluster, configuration: configuration)
            leading.memberChanges.noteCommit(of: members, &effects)
        }
        updateContacts()
        formats.report(active: activeFormat, &effects)
        updateIdentity()
        leading.replication.keep(configuration.membership)
        leading.hashCheck.restart()
        effects.append(.report(.membership(configuration.membership, isCommitted: isCommitted)))
    }

    private mutating func truncate(after index: LogIndex) {
        let before = cache.bytes
        cache.truncate(after: index)
        proposalBytes = max(0, proposalBytes - (before - cache.bytes))
        submitted = min(submitted, index)
        waiting.truncate(after: index)
    }

    private mutating func accept(_ first: LogIndex, _ last: LogIndex) {
        guard let block = incoming else { preconditionFailure("only an append's entries are accepted") }
        incoming = nil
        let kept = first == block.first ? block : block.part(from: first, through: last)
        proposalBytes += kept.bytes.count
        disk.subtract(kept.bytes.count)
        cache.append(kept)
    }

    private mutating func persist(_ write: WriteID, through: EntryID) {
        cache.close()
        guard let lines = cache.lines(after: submitted, through: through.index, bytesMax: .max) else {
            preconditionFailure("entries that are not durable are in the cache")
        }
        effects.append(.persist(write, lines.slices, first: submitted.next, last: through))
        submitted = through.index
        guard raft.leadership != nil else { return }
        leading.replication.noteSubmitted(bytes: lines.slices.byteCount, through: submitted)
    }

    private mutating func replicate(to peer: NodeID, after: EntryID, through: LogIndex) {
        guard leading.replication.sendsEntries(to: peer, after: after.index, in: raft, settings) else {
            return
        }
        // An append may describe at most `runsMax` terms. This many entries can never have more.
        let through = min(through, after.index + UInt64(Envelope.runsMax))
        if let lines = lines(for: peer, after: after.index, through: through) {
            leading.replication.noteSent(
                bytes: lines.slices.byteCount, through: lines.through, to: peer,
                isComplete: lines.through >= submitted, at: now)
            raft.step(.sent(to: peer, through: lines.through), into: &outputs)
        } else {
            effects.append(.load(after: after.index, through: through, for: peer))
            raft.step(.fetching(for: peer), into: &outputs)
        }
    }

    /// The next lines for a peer, from the cache or from blocks that were read for it.
    private func lines(
        for peer: NodeID, after: LogIndex, through: LogIndex
    ) -> (slices: [ByteSlice], through: LogIndex)? {
        let limit = settings.appendBytesMax
        return cache.lines(after: after, through: through, bytesMax: limit)
            ?? leading.loadedLines(for: peer, after: after, through: through, bytesMax: limit)
    }

    /// Sends a request to a peer. The entries of an append are looked up here, and the bytes of a chunk are
    /// passed in.
    mutating func send(_ message: Message, _ given: [ByteSlice] = []) {
        guard let cluster = bootstrap.cluster else { return }
        var head: [UInt8] = []
        head.reserveCapacity(192)
        var hashExchange: StateHashExchange?
        if case .heartbeat = message.body {
            hashExchange = leading.hashCheck.request(for: message.to, verifier.checkpoints, in: raft)
        }
        var envelope = Envelope(cluster: cluster, message: message, hashExchange: hashExchange)
        envelope.format = logFormat
        if case .heartbeat = message.body {
            // A successor may have committed more.
            let isCurrent =
                health.isUnopposed && !health.isStalled && raft.leadership?.isTransferring == false
            if isCurrent, raft.log.term(at: raft.commit) == raft.term { envelope.leaderCommit = raft.commit }
            envelope.isStalled = health.isStalled || leading.hashCheck.lacksMajority
        }
        envelope.encode(into: &head)
        var body = given
        if case .append(let append) = message.body, append.count > 0 {
            let through = append.after.index + append.count
            guard let lines = lines(for: message.to, after: append.after.index, through: through),
                lines.through == through
            else { preconditionFailure("entries are sent in the iteration in which they were offered") }
            body = lines.slices
            leading.loadedBlocks.removeAll { $0.peer == message.to && $0.block.last <= through }
        }
        effects.append(
            .send(
                PeerRequest(
                    to: message.to, channel: PeerChannel(of: message.body), route: envelope.route, head: head,
                    body: body)))
    }

    private mutating func answer(_ exchange: Exchange, _ message: Message) {
        guard let cluster = bootstrap.cluster else { return }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(160)
        var hashExchange: StateHashExchange?
        if case .heard = message.body {
            hashExchange = verifier.answer(isDiverged: stateIntegrity == .diverged)
        }
        var envelope = Envelope(cluster: cluster, message: message, hashExchange: hashExchange)
        envelope.lacksReaders = !hasReaders
        envelope.encode(into: &bytes)
        effects.append(.answer(exchange, bytes))
    }

    private mutating func became(_ role: Role, _ term: Term, _ leader: NodeID?) {
        leaderlessSince = leader == nil ? leaderlessSince ?? now : nil
        lastLeader = leader ?? lastLeader
        formats.ofLeader = .first
        leaderExchanges = (nil, nil)
        // These reads were admitted for the former role.
        if let group = waiting.openGroup.take() { carryOut(.unreadable(group)) }
        effects += leading.memberChanges.failures(unavailableFailure)
        leading = LeaderTasks()
        health.reset(leads: role == .leader, at: now)
        leaderPath.reset(at: now)
        if role == .leader {
            clusterClock.begin(at: now, from: latestStamp)
            reviewPastLimits()
        } else {
            stepDownIfDiverged()
        }
        effects.append(.report(.became(role, term, leader: leader)))
    }
}

extension [ByteSlice] {
    fileprivate var byteCount: Int { reduce(0) { $0 + $1.count } }
}

extension PeerChannel {
    /// Messages that may wait for a disk or a long append never precede a heartbeat or a read round (rule
    /// 16).
    init(of body: Message.Body) {
        switch body {
        case .append, .appended, .full, .rejected: self = .appends
        case .vote, .voted: self = .votes
        case .chunk, .chunkReceived: self = .snapshots
        case .heartbeat, .heard, .preVote, .preVoted, .timeoutNow, .noted, .readIndex, .readIndexed:
            self = .quick
        }
    }
}
