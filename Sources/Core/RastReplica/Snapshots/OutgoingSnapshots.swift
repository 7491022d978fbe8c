// Sends snapshots in chunks to peers that need entries which the log no longer has (§7; rule 26).
public import RaftCore
internal import RastWire

/// The snapshots that a leader is sending, one to each peer at most.
struct OutgoingSnapshots: Sendable {
    private struct OutgoingTransfer: Sendable {
        let peer: NodeID
        let snapshot: StoredSnapshot
        /// The number of bytes that the peer has reported to hold.
        var offset: UInt64 = 0
        /// The end of the chunks that were requested. Those after `offset` are in flight.
        var requested: UInt64 = 0
        /// When the last chunk was requested, or the peer last advanced.
        var activeAt: Instant
        /// The offset of the chunk that is being read. One at a time keeps them in order.
        var loading: UInt64?
        /// The peer has taken its last chunk quickly. Otherwise one chunk in flight fills the link.
        var isAdvancing = false
        /// Whether the peer was sent the whole file once.
        var wasFullySent = false
        /// Whether the peer's last response asked for the first chunk, for example because its disk is full.
        var hasStartedOver = false
        /// The earliest time for the next chunk. It limits the transfer rate, and the retries to a peer that
        /// accepts nothing.
        var resumeAt: Instant
        var lastAnswer: Instant
        /// When the peer last stored a chunk, or else when it began to need a snapshot.
        var advancedAt: Instant

        /// For a peer that is silent for longer, the snapshot's file need not be kept.
        func isResponsive(at now: Instant) -> Bool { now - lastAnswer <= ReplicaTimes.snapshotReceiver }

        /// Gives the chunks in flight up. The next one asks for the peer's position.
        mutating func rewind() { (requested, loading, isAdvancing) = (offset, nil, false) }
    }

    private var transfers: [OutgoingTransfer] = []

    /// With chunks of 1 MiB, a link of 40 ms carries the maximum rate.
    static let chunksInFlightMax = 4

    var isEmpty: Bool { transfers.isEmpty }

    func sends(to peer: NodeID) -> Bool { transfers.contains { $0.peer == peer } }

    /// The peers that have stored no chunk for this time. A peer with the whole file is verifying it.
    func stalledPeers(at now: Instant, for time: Interval) -> [NodeID] {
        transfers.filter { $0.offset < $0.snapshot.bytes && now - $0.advancedAt > time }.map(\.peer)
    }

    /// Whether a peer holds a part of another snapshot than this one, and gets the rest.
    func sendsOther(than snapshot: StoredSnapshot?, at now: Instant) -> Bool {
        transfers.contains { $0.snapshot != snapshot && $0.isResponsive(at: now) && !$0.hasStartedOver }
    }

    mutating func begin(_ snapshot: StoredSnapshot, to peer: NodeID, at now: Instant, _ out: inout [Effect]) {
        let advancedAt = transfers.first { $0.peer == peer }?.advancedAt ?? now
        // After a lost connection, the transfer continues, unless the snapshot is outdated.
        transfers.removeAll { $0.peer == peer && $0.snapshot != snapshot && !$0.isResponsive(at: now) }
        if sends(to: peer) { return }
        transfers.append(
            OutgoingTransfer(
                peer: peer, snapshot: snapshot, activeAt: now, resumeAt: now, lastAnswer: now,
                advancedAt: advancedAt))
        out.append(.report(.sendsSnapshot(snapshot.id, to: peer)))
    }

    /// Ends the transfers to peers that have caught up by themselves, or are no longer members.
    mutating func keep(where isNeeded: (NodeID) -> Bool) { transfers.removeAll { !isNeeded($0.peer) } }

    /// Requests the next chunk for each peer whose time has come.
    mutating func requestChunks(
        at now: Instant, _ contacts: ContactList, _ settings: Replica.Options, _ out: inout [Effect]
    ) {
        // A response may be lost without notice. After this time a chunk is sent again, and the peer reports
        // its position.
        let timeout = Interval(nanoseconds: 4 * settings.electionTimeout.nanoseconds)
        let chunkBytes = UInt64(settings.chunkBytes)
        for at in transfers.indices where transfers[at].resumeAt <= now {
            if now - transfers[at].activeAt > timeout { transfers[at].rewind() }
            var one = transfers[at]
            let (bytes, window) = (one.snapshot.bytes, UInt64(Self.chunksInFlightMax) * chunkBytes)
            let fits = one.isAdvancing && one.requested < bytes && one.requested - one.offset < window
            guard one.loading == nil, one.requested == one.offset || fits else { continue }
            // A peer that has the whole file, but has not reported the installation, gets the last chunk
            // again. It may have received chunks of another size from an earlier leader.
            let offset = one.requested < bytes ? one.requested : bytes - min(chunkBytes, bytes)
            let count = min(chunkBytes, bytes - offset)
            (one.requested, one.loading, one.activeAt) = (one.requested + count, offset, now)
            // The pause counts from the chunk's scheduled time, because loop iterations may be far apart. At
            // most one heartbeat interval is made up for.
            let earliest = now.nanoseconds - min(now.nanoseconds, settings.heartbeat.nanoseconds)
            let pause = chunkBytes * 1_000_000_000 / settings.snapshotBytesPerSecond
            one.resumeAt = Instant(nanoseconds: max(one.resumeAt.nanoseconds, earliest) + pause)
            transfers[at] = one
            out.append(.loadChunk(one.snapshot.id, offset: offset, count: Int(count), for: one.peer))
        }
    }

    /// The snapshot of a chunk that was read. Nil if it is late, perhaps of a longer one of the same entry.
    mutating func loaded(_ id: EntryID, offset: UInt64, count: UInt64, for peer: NodeID) -> StoredSnapshot? {
        guard let at = position(of: id, to: peer), transfers[at].loading == offset else { return nil }
        transfers[at].loading = nil
        if offset + count == transfers[at].snapshot.bytes { transfers[at].wasFullySent = true }
        return transfers[at].snapshot
    }

    /// A peer holds the bytes up to `next`. Returns false if it could not use the complete file.
    mutating func acknowledged(
        _ id: EntryID, upTo next: UInt64, isInstalled: Bool, by peer: NodeID, at now: Instant,
        _ settings: Replica.Options
    ) -> Bool {
        guard let at = position(of: id, to: peer) else { return true }
        var one = transfers[at]
        if isInstalled || next == 0 && one.wasFullySent {
            transfers.remove(at: at)
            return isInstalled
        }
        let hasAdvanced = next > one.offset && next < one.snapshot.bytes
        (one.offset, one.lastAnswer, one.hasStartedOver) = (min(next, one.snapshot.bytes), now, next == 0)
        if hasAdvanced {
            one.advancedAt = now
            one.isAdvancing = 2 * (now - one.activeAt).nanoseconds <= settings.electionTimeout.nanoseconds
            (one.requested, one.activeAt) = (max(one.requested, next), now)
        } else {
            one.rewind()
            // The peer verifies the whole file before it installs it.
            one.resumeAt = now + (next == one.snapshot.bytes ? settings.electionTimeout : settings.heartbeat)
        }
        transfers[at] = one
        return true
    }

    /// The connection to that peer broke. The next chunk asks for the peer's position.
    mutating func abandonChunk(to peer: NodeID, until moment: Instant) {
        guard let at = transfers.firstIndex(where: { $0.peer == peer }) else { return }
        transfers[at].rewind()
        transfers[at].resumeAt = moment
    }

    private func position(of id: EntryID, to peer: NodeID) -> Int? {
        transfers.firstIndex { $0.peer == peer && $0.snapshot.id == id }
    }
}

extension Replica {
    /// The result of `.loadChunk`, or nil if the bytes could not be read.
    public mutating func loadedChunk(_ bytes: [UInt8]?, of id: EntryID, offset: UInt64, for peer: NodeID) {
        let count = UInt64(bytes?.count ?? 0)
        guard let sent = leading.snapshots.loaded(id, offset: offset, count: count, for: peer) else { return }
        guard let bytes, count == min(UInt64(settings.chunkBytes), sent.bytes - offset) else {
            // The file is missing or too short. The leader writes a new snapshot, and sends that instead.
            leading.snapshots.keep { $0 != peer }
            if sent == snapshot { nextSnapshot.replaceLast() }
            return step(.connectionLost(to: peer))
        }
        let chunk = Message.Chunk(snapshot: id, sum: sent.sum, bytes: sent.bytes, offset: offset)
        let message = Message(
            from: settings.node, to: peer, incarnation: raft.incarnation, term: raft.term, body: .chunk(chunk)
        )
        send(message, [ByteSlice(bytes)])
    }

    /// Begins transfers to peers whose state has diverged, and continues all transfers.
    mutating func sendSnapshots() {
        let diverged = leading.hashCheck.diverged
        if !diverged.isEmpty, stateIntegrity == .trusted, nextSnapshot.inProgress == nil {
            if let snapshot, !nextSnapshot.isForced {
                for peer in diverged where !leading.snapshots.sends(to: peer) {
                    leading.snapshots.begin(snapshot, to: peer, at: now, &effects)
                }
            } else {
                nextSnapshot.isForced = true
            }
        }
        if leading.snapshots.isEmpty { return }
        leading.snapshots.keep { [raft] in raft.needsSnapshot($0) || diverged.contains($0) }
        leading.snapshots.requestChunks(at: now, contacts, settings, &effects)
    }
}
