// The complete replies to recent writes whose responses are too large for the idempotency table (rule 34).

/// Keeps the results of large transactions for a prompt retry.
///
/// A transaction that lists a queue and deletes it returns data that exists nowhere else. If its response is
/// lost, the retry must return that data, from any member. But the idempotency table keeps a reply for ten
/// minutes, which would cost too much memory for responses of megabytes. So the table stores such a reply
/// without its results, and this list keeps the complete reply for one minute.
///
/// A reply is never evicted to make room. The leader writes a limit for the whole list into the entry
/// (``IdempotencyKey/largeBytesMax``), and the store refuses a transaction that would exceed it. With a limit
/// of 8 MiB, a thousand concurrent responses of 1 MiB therefore take 8 MiB, and 992 writes must be retried.
///
/// Unlike the table, the list holds records and not JSON. Any number of retries then share one copy.
struct LargeReplies: Sendable {
    private struct Entry {
        /// The same as in the ``StoredReply``.
        let index: UInt64
        let at: ClusterTime
        let reply: TransactionReply
    }

    /// Oldest first. Each exceeds 64 KiB, so there are at most a few thousand.
    private var entries: [Entry] = []
    /// The size of all responses, which is about the memory of their records.
    private(set) var bytes = 0

    /// The cluster time after which the oldest reply may be removed.
    var nextExpiry: ClusterTime? {
        entries.first.map { ClusterTime(milliseconds: $0.at.milliseconds + IdempotencyKey.largeMilliseconds) }
    }

    func reply(at index: UInt64) -> TransactionReply? { position(of: index).map { entries[$0].reply } }

    /// Adds the complete form of the newest stored reply, if it has one.
    mutating func append(_ stored: StoredReply) {
        guard let reply = stored.large else { return }
        entries.append(Entry(index: stored.index, at: stored.at, reply: reply))
        bytes += reply.answerBytes
    }

    mutating func remove(at index: UInt64) {
        if let position = position(of: index) { bytes -= entries.remove(at: position).reply.answerBytes }
    }

    mutating func removeExpired(by now: ClusterTime) {
        while let expiry = nextExpiry, expiry < now { bytes -= entries.removeFirst().reply.answerBytes }
    }

    private func position(of index: UInt64) -> Int? {
        let position = entries.firstIndex(skipping: { $0.index < index })
        return position < entries.count && entries[position].index == index ? position : nil
    }
}

extension TransactionReply {
    /// The same response, from a reply that holds no more memory than ``answerBytes`` counts: neither the
    /// tree of a list, nor the value of a put.
    var detached: TransactionReply {
        TransactionReply(
            succeeded: succeeded, revision: revision, at: at, results: results.map(\.detached),
            answerBytes: answerBytes)
    }
}

extension TransactionReply.Result {
    fileprivate var detached: Self {
        switch self {
        case .put(let record): .put(record.withoutValue)
        case .expirySet(let record): .expirySet(record.withoutValue)
        case .listed(let records, let isMore): .listed(ListedRecords(Array(records)), isMore: isMore)
        case .withPrevious(let result, let records): .withPrevious(result.detached, records)
        case .got, .deleted, .added, .counted, .selected, .nested: self
        }
    }
}

extension Record {
    fileprivate var withoutValue: Record {
        withKey {
            Record(
                key: $0, value: Span(), contentType: Span(), revision: revision,
                createdRevision: createdRevision, version: version)
        }
    }
}
