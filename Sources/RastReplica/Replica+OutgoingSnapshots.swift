// Sends snapshots in chunks to peers that need entries which the log no longer has (§7; rule 26).
public import RaftCore
internal import RastWire

/// A snapshot that is being sent to one peer.
struct OutgoingSnapshotTransfer: Sendable {
    let peer: NodeID
    let snapshot: StoredSnapshot
    /// The number of bytes that the peer has reported to hold.
    var offset: UInt64 = 0
    /// Whether a chunk is being read or sent. Only one is in progress at a time.
    var isChunkInFlight = false
    /// The time at which that chunk was requested.
    var chunkSentAt = Instant(nanoseconds: 0)
    /// Whether the peer was sent the whole file once.
    var wasFullySent = false
    /// Whether the peer's last response asked for the first chunk, for example because its disk is full.
    var hasStartedOver = false
    /// The earliest time for the next chunk. It limits the transfer rate, and the retries to a peer that
    /// accepts nothing.
    var resumeAt: Instant
    var lastAnswer: Instant

    /// Whether the peer was active in the last 10 s. For an inactive one, the snapshot's file need not be
    /// kept.
    func isResponsive(at now: Instant) -> Bool { now - lastAnswer <= .milliseconds(10_000) }
}

extension Replica {
    mutating func beginSnapshot(to peer: NodeID) {
        guard let snapshot, stateIntegrity == .trusted else { return }
        if let at = outgoingSnapshots.firstIndex(where: { $0.peer == peer }) {
            // After a lost connection, the transfer continues, unless the snapshot is outdated.
            if outgoingSnapshots[at].snapshot == snapshot || outgoingSnapshots[at].isResponsive(at: now) {
                return
            }
            outgoingSnapshots.remove(at: at)
        }
        outgoingSnapshots.append(
            OutgoingSnapshotTransfer(peer: peer, snapshot: snapshot, resumeAt: now, lastAnswer: now))
        effects.append(.report(.sendsSnapshot(snapshot.id, to: peer)))
    }

    /// Requests the next chunk for each peer whose time has come.
    mutating func continueSnapshots() {
        if outgoingSnapshots.isEmpty { return }
        // Some peers have caught up by themselves, or are no longer members.
        outgoingSnapshots.removeAll { !raft.needsSnapshot($0.peer) && !hashCheck.diverged.contains($0.peer) }
        for at in outgoingSnapshots.indices where outgoingSnapshots[at].resumeAt <= now {
            // A response may be lost without notice. After this time the chunk is sent again, and the peer
            // reports its position.
            let answerTimeout = 4 * settings.electionTimeout.nanoseconds
            guard
                !outgoingSnapshots[at].isChunkInFlight
                    || (now - outgoingSnapshots[at].chunkSentAt).nanoseconds > answerTimeout
            else {
                continue
            }
            let one = outgoingSnapshots[at]
            // A peer that has the whole file, but has not reported the installation, gets the last chunk
            // again. It may have received chunks of another size from an earlier leader.
            let offset =
                one.offset < one.snapshot.bytes
                ? one.offset : one.snapshot.bytes - min(chunkBytes, one.snapshot.bytes)
            outgoingSnapshots[at].isChunkInFlight = true
            outgoingSnapshots[at].chunkSentAt = now
            effects.append(
                .loadChunk(
                    one.snapshot.id, offset: offset, count: Int(min(chunkBytes, one.snapshot.bytes - offset)),
                    for: one.peer))
        }
    }

    private var chunkBytes: UInt64 { UInt64(settings.chunkBytes) }

    /// The result of `.loadChunk`, or nil if the bytes could not be read.
    public mutating func loadedChunk(
        _ bytes: [UInt8]?, of snapshot: EntryID, offset: UInt64, for peer: NodeID
    ) {
        guard let at = outgoingSnapshots.firstIndex(where: { $0.peer == peer && $0.snapshot.id == snapshot }),
            outgoingSnapshots[at].isChunkInFlight, raft.role == .leader,
            // A late chunk of an earlier, longer snapshot of the same entry.
            offset < outgoingSnapshots[at].snapshot.bytes
        else { return }
        let one = outgoingSnapshots[at]
        guard let bytes, UInt64(bytes.count) == min(chunkBytes, one.snapshot.bytes - offset) else {
            // The file is missing or too short. The leader writes a new snapshot, and sends that instead.
            outgoingSnapshots.remove(at: at)
            if one.snapshot == self.snapshot { replaceSnapshot() }
            step(.connectionLost(to: peer))
            return
        }
        if offset + UInt64(bytes.count) == one.snapshot.bytes { outgoingSnapshots[at].wasFullySent = true }
        let chunk = Message.Chunk(
            snapshot: snapshot, sum: one.snapshot.sum, bytes: one.snapshot.bytes, offset: offset)
        send(
            Message(
                from: settings.node, to: peer, incarnation: raft.incarnation, term: raft.term,
                body: .chunk(chunk)),
            [ByteSlice(bytes)])
    }

    /// A peer has answered a chunk: it holds the bytes up to `next`, or has installed the snapshot.
    mutating func chunkReceived(_ peer: NodeID, _ snapshot: EntryID, next: UInt64, isInstalled: Bool) {
        guard let at = outgoingSnapshots.firstIndex(where: { $0.peer == peer && $0.snapshot.id == snapshot })
        else {
            return
        }
        if isInstalled {
            outgoingSnapshots.remove(at: at)
            return
        }
        let pause = Interval(nanoseconds: chunkBytes * 1_000_000_000 / settings.snapshotBytesPerSecond)
        // The pause counts from the chunk's scheduled time, not from its response, because loop iterations
        // may be far apart. At most one heartbeat interval is made up for.
        let credit = min(now.nanoseconds, settings.heartbeat.nanoseconds)
        let due = max(outgoingSnapshots[at].resumeAt, Instant(nanoseconds: now.nanoseconds - credit))
        let goesOn = next > outgoingSnapshots[at].offset
        // The peer has the whole file, and verifies it before it installs it.
        let isOpening = next == outgoingSnapshots[at].snapshot.bytes
        outgoingSnapshots[at].isChunkInFlight = false
        outgoingSnapshots[at].lastAnswer = now
        outgoingSnapshots[at].hasStartedOver = next == 0
        outgoingSnapshots[at].resumeAt =
            isOpening ? now + settings.electionTimeout : goesOn ? due + pause : now + settings.heartbeat
        outgoingSnapshots[at].offset = min(next, outgoingSnapshots[at].snapshot.bytes)
        if next == 0, outgoingSnapshots[at].wasFullySent {
            // The peer could not use the complete file, so the file on this node's disk may be corrupted. The
            // leader writes a new one from memory.
            outgoingSnapshots.remove(at: at)
            nextSnapshot.isForced = true
            step(.connectionLost(to: peer))
        }
    }

    /// The connection to that peer broke. The next chunk asks for the peer's position.
    mutating func abandonChunk(to peer: NodeID) {
        guard let at = outgoingSnapshots.firstIndex(where: { $0.peer == peer }) else { return }
        outgoingSnapshots[at].isChunkInFlight = false
        outgoingSnapshots[at].resumeAt = now + settings.heartbeat
    }
}
