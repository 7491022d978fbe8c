// Each client gets a fair share of the writes and reads that may wait at the replica.
internal import DequeModule
internal import RaftCore
internal import RastCollections
internal import RastReplica

/// The reserves of the replica's limits.
struct WaitingShares {
    fileprivate let writes = FairShare()
    fileprivate let writeBytes = FairShare()
    fileprivate let reads = FairShare()
    /// An entry counts until it is applied, also if its client has left or timed out.
    fileprivate var entries: Deque<(index: LogIndex, count: ShareClaim?, bytes: ShareClaim?)> = []
}

extension Service {
    /// Whether a write of this size needs the reserve.
    @inline(__always)
    func isCrowded(forWriteOf bytes: Int) -> Bool {
        let backlog = replica.backlog
        return backlog.writes >= FairShare.openPart(of: replica.settings.proposalsMax)
            || backlog.writeBytes + bytes > FairShare.openPart(of: replica.settings.proposalBytesMax)
    }

    /// Executes such a write, unless its client has its share.
    @inline(never)
    mutating func executeFromReserve(_ request: consuming ServiceRequest) {
        while let first = shares.entries.first, first.index <= replica.applied {
            shares.entries.removeFirst()
        }
        let (backlog, last, client) = (replica.backlog, replica.raft.log.lastIndex, request.client)
        var (count, bytes): (ShareClaim?, ShareClaim?)
        guard
            shares.writes.admits(
                1, used: backlog.writes, of: replica.settings.proposalsMax, for: client, &count),
            shares.writeBytes.admits(
                Int(request.bodyBytes), used: backlog.writeBytes, of: replica.settings.proposalBytesMax,
                for: client, &bytes)
        else { return fail(request.ticket, .overloaded) }
        execute(admitted: request)
        if replica.raft.log.lastIndex > last { shares.entries.append((last.next, count, bytes)) }
    }

    /// Stores a read, and returns its ticket for the replica. It fails instead if its client has its share.
    mutating func admit(_ read: consuming WaitingRead, of client: ClientID) -> Ticket? {
        let (used, limit) = (replica.backlog.reads, replica.settings.readsMax)
        guard shares.reads.admits(1, used: used, of: limit, for: client, &read.claim) else {
            fail(read.ticket, .overloaded)
            return nil
        }
        return Ticket(waitingRead: waitingReads.insert(read))
    }
}
