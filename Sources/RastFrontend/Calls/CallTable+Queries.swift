// Responses of both APIs that may be large: queries, leases with their keys, and compressible bodies.
internal import RastAPI
internal import RastHTTP
internal import RastKeyValue

extension TimeBudget {
    /// A query that visits more records, or has a larger response, runs on another thread.
    static let loopScansMax = 4_000
    fileprivate static let loopAnswerBytesMax = 1 << 20
}

extension ResponseSink where Self: CallSource & ~Copyable {
    /// Answers a transaction that cannot write: at once if it is small, and otherwise from another thread.
    mutating func evaluate(
        _ query: Transaction, in store: Store, answerBytesMax: Int, scansMax: Int, _ id: CallID,
        _ response: @escaping @Sendable (ResponseWriter, Reply) -> PartedText
    ) {
        defer { budget.noteLargeResponse() }
        let reply = store.evaluate(
            query, answerBytesMax: TimeBudget.loopAnswerBytesMax, scansMax: TimeBudget.loopScansMax)
        switch reply {
        case .answerTooLarge, .failed(.tooManyScans, _):
            if !isFromPeer(id), awaitsOthers(id) { return }
            // Few of these are made at a time, so their memory is checked once it is known.
            respondInParts(id, .read, bytes: 0) {
                response($0, store.evaluate(query, answerBytesMax: answerBytesMax, scansMax: scansMax))
            }
        case .transacted(let transaction) where transaction.answerBytes >= TimeBudget.largeBytes:
            respondInParts(id, .read, bytes: transaction.answerBytes) { response($0, reply) }
        default: respond(id) { $1 += response($0, reply).joined }
        }
    }

    /// Answers with a lease and this many of its keys.
    mutating func respond(
        _ id: CallID, withKeys count: Int, isRead: Bool,
        _ response: @escaping @Sendable (ResponseWriter) -> PartedText
    ) {
        guard count >= TimeBudget.largePageEntries else { return respond(id) { $1 += response($0).joined } }
        // Forwarded responses are made one at a time anyway.
        if isRead, self[id].etcd == nil, !isFromPeer(id), awaitsOthers(id) { return }
        respondInParts(id, isRead ? .read : .write, bytes: count * Command.keyBytesMax, response)
    }

    /// Answers with a body that may be large: at once, or when it is compressed.
    mutating func respond(_ id: CallID, _ large: CompressibleResponse, _ body: [UInt8]) {
        guard self[id].request.coding.compresses(bodyBytes: body.count) else {
            return respond(id) { $0.append(large, body.span, to: &$1) }
        }
        let bytes = body.count + BackgroundResponse.deflaterBytes
        guard hasMemory(for: bytes, id) else { return refuse(id, .bodyMemoryFull) }
        send(BackgroundResponse(CompressedBody(body), .complete(large), bytesHeld: bytes), id)
    }

    /// Has another thread write the response to a read, which takes at least `bytes` of memory.
    mutating func respondLater(
        _ id: CallID, bytes: Int, _ write: @escaping @Sendable (ResponseWriter, inout [UInt8]) -> Void
    ) {
        let writer = writer(id)
        send(BackgroundResponse(LargeResponse { write(writer, &$0) }, .large, bytesHeld: bytes), id)
    }

    /// Has another thread write a page with many entries, and compress it if the client wants that. `body`
    /// returns nil if there is no memory for it.
    mutating func respondLater(
        _ id: CallID, _ page: CompressibleResponse, _ body: @escaping @Sendable (ResponseWriter) -> [UInt8]?
    ) {
        if awaitsOthers(id) { return }
        let coding = self[id].request.coding
        respondLater(id, bytes: 0) { writer, out in
            guard let body = body(writer) else { return writer.append(.bodyMemoryFull, to: &out) }
            let isGzip = coding.compresses(bodyBytes: body.count)
            let bytes = isGzip ? CompressedBody(body).next() ?? [] : body
            writer.append(page, bytes.span, isGzip: isGzip, to: &out)
        }
    }
}
