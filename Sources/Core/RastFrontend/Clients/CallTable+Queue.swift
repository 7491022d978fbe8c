// The calls whose writes wait in the service's queue (docs/operations/teams.md).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastService

/// Counts a waiting write for its client. The write is withdrawn when its call ends.
final class DelayedWrite {
    let place: QueuePlace
    private let account: ClientAccount?
    /// The reason of the withdrawal, if the write has lost its access.
    private(set) var refusal: Refusal?

    fileprivate init(_ place: QueuePlace, of account: ClientAccount?) {
        (self.place, self.account) = (place, account)
        account?.beginWait()
    }

    deinit {
        place.withdraw()
        account?.endWait()
    }

    func withdraw(after refusal: Refusal) {
        self.refusal = refusal
        place.withdraw()
    }
}

extension Call {
    /// Nil for the writes with which an admin ends a flood. They never wait.
    var writeSource: WriteSource? {
        mutating get {
            if request.action == .changeTokens || request.action == .changeQuota { return nil }
            if let token = connection ?? stream?.connection.name.multiplexedConnection {
                return .client(connection: token.slot)
            }
            return origin.map { .peer(connection: $0.call.slot, clientConnection: $0.clientConnection) }
        }
    }

    /// Whether it is a call of etcd's API that has only the node's default timeout.
    var mayWaitLonger: Bool {
        mutating get {
            request.action == .etcd && request.timeoutMilliseconds == Request.procedureTimeoutMilliseconds
                && millisecondsLeft(at: 0) == 0
        }
    }
}

extension CallTable {
    mutating func noteQueued(_ id: CallID, at place: QueuePlace) {
        guard calls[id].phase.awaitsReply, !calls[id].sender.isEnding else { return place.withdraw() }
        place.limit(toDeadline: Instant(nanoseconds: calls[id].expiresAt), at: Instant(nanoseconds: now))
        let delayed = DelayedWrite(place, of: attributeToToken(id))
        calls[id].delayed = delayed
        // The wait counts if the write is repeated at another leader.
        if calls[id].timedFrom == 0 { calls[id].timedFrom = now }
        calls[id].memory.parsedBytes = max(calls[id].memory.parsedBytes, BufferPool.excess(place.copiedBytes))
        updateMemory(id)
    }
}
