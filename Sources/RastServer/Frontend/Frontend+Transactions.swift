// Transactions that cannot write, of both APIs: they are evaluated on a copy of the store (Interface §2).

internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService
internal import RastWire

extension Frontend {
    /// A query that visits more records, or has a larger response, runs on another thread.
    static let loopScansMax = 4_000
    private static let loopAnswerBytesMax = 1 << 20

    /// Hands a transaction that cannot write to the core. Its idempotency key has no effect.
    mutating func query(_ transaction: Transaction, _ slot: Int) {
        let requestsReadIndex = !connections[slot].current.request.mayRedirect
        request(.query(transaction, requestsReadIndex: requestsReadIndex), for: slot)
    }

    /// The core has the state for such a transaction.
    mutating func respondToQuery(from store: Store, _ slot: Int) {
        do throws(Refusal) {
            // Parsed again: that form can take many times the memory of the body, and was not kept.
            let transaction = try authorizedTransaction(slot, connections[slot].body)
            let revision = store.revision
            evaluate(
                transaction, in: store.forNewCluster().advanced(to: core.clusterTime),
                answerBytesMax: Transaction.answerBytesMax, scansMax: Transaction.scansMax, slot
            ) { $0.parts(of: $1, key: Span(), route: .transaction, storeRevision: revision) }
        } catch {
            refuse(slot, error)
        }
    }

    /// Answers a query: at once if it is small, and otherwise from another thread.
    mutating func evaluate(
        _ query: Transaction, in store: Store, answerBytesMax: Int, scansMax: Int, _ slot: Int,
        _ response: @escaping @Sendable (ResponseWriter, Reply) -> PartedText
    ) {
        defer { budget.noteLargeResponse() }
        let reply = store.evaluate(
            query, answerBytesMax: Self.loopAnswerBytesMax, scansMax: Self.loopScansMax)
        switch reply {
        case .answerTooLarge, .failed(.tooManyScans, _):
            if connections[slot].origin == nil, awaitsOthers(slot) { return }
            // Few of these are made at a time, so their memory is checked once it is known.
            respondInParts(slot, .read, bytes: 0) {
                response($0, store.evaluate(query, answerBytesMax: answerBytesMax, scansMax: scansMax))
            }
        case .transacted(let transaction) where transaction.answerBytes >= TimeBudget.largeBytes:
            respondInParts(slot, .read, bytes: transaction.answerBytes) { response($0, reply) }
        default: respond(slot) { $1 += response($0, reply).joined }
        }
    }
}
