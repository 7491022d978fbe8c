// Responses of both APIs that may be large: queries, leases with their keys, and compressible bodies.
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastSnapshot
internal import RastWire

extension CallTable {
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
            if !calls[id].isFromPeer, scheduler.awaitsOthers(id, &self) { return }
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
        if isRead, calls[id].etcd == nil, !calls[id].isFromPeer, scheduler.awaitsOthers(id, &self) { return }
        respondInParts(id, isRead ? .read : .write, bytes: count * Command.shortKeyBytesMax, response)
    }

    /// Answers with a body that may be large: at once, or when it is compressed.
    mutating func respond(_ id: CallID, _ large: CompressibleResponse, _ body: [UInt8]) {
        guard calls[id].request.coding.compresses(bodyBytes: body.count) else {
            return respond(id) { $0.append(large, body.span, to: &$1) }
        }
        let bytes = body.count + BackgroundResponse.deflaterBytes
        guard hasMemory(for: bytes, id) else { return refuse(id, .bodyMemoryFull) }
        BackgroundResponse(SingleChunk { gzip(body) }, .compressed(large), bytesHeld: bytes).begin(id, &self)
    }

    /// Has another thread write the response to a read, which takes at least `bytes` of memory.
    mutating func respondLater(
        _ id: CallID, bytes: Int, _ write: @escaping @Sendable (ResponseWriter, inout [UInt8]) -> Void
    ) {
        let writer = writer(id)
        let source = SingleChunk {
            var response: [UInt8] = []
            write(writer, &response)
            return response
        }
        BackgroundResponse(source, .large, bytesHeld: bytes).begin(id, &self)
    }

    /// Has another thread write a page with many entries, and compress it if the client wants that. `body`
    /// returns nil if there is no memory for it.
    mutating func respondLater(
        _ id: CallID, _ page: CompressibleResponse, _ body: @escaping @Sendable (ResponseWriter) -> [UInt8]?
    ) {
        if scheduler.awaitsOthers(id, &self) { return }
        let coding = calls[id].request.coding
        respondLater(id, bytes: 0) { writer, out in
            guard let body = body(writer) else { return writer.append(.bodyMemoryFull, to: &out) }
            let isGzip = coding.compresses(bodyBytes: body.count)
            let bytes = isGzip ? gzip(body) : body
            writer.append(page, bytes.span, isGzip: isGzip, to: &out)
        }
    }

    /// Has another thread make a response with its head, and sends it as fast as the client takes it.
    /// `bytes` is its approximate size.
    mutating func respondInParts(
        _ id: CallID, _ purpose: PartedResponse.ResponsePurpose, bytes: Int,
        _ make: @escaping @Sendable (ResponseWriter) -> PartedText
    ) {
        let (isWhole, reserved) = (calls[id].isFromPeer, reservedBytes(forParts: bytes, id))
        if purpose == .read, !isWhole, !hasMemory(for: reserved, id) { return refuse(id, .bodyMemoryFull) }
        let wholeBytesMax = max(
            shares.required(for: .max), Transaction.answerBytesMax + TimeBudget.largeBytes)
        let writer = writer(id)
        let parts = PartedResponse(purpose, wholeBytesMax: isWhole ? wholeBytesMax : nil) { make(writer) }
        setDeadline(id, after: settings.idleTime)
        BackgroundResponse(parts, .parts(parts), chunkBytes: reserved).begin(id, &self)
    }

    /// The free memory that a response of about this size needs until its first part is made.
    ///
    /// A part ends with a whole value, whose bytes may each take six. The references to records take up to an
    /// eighth of their encoded size.
    private func reservedBytes(forParts bytes: Int, _ id: CallID) -> Int {
        let part = min(bytes, PartedText.partBytes + 6 * settings.valueBytesMax)
        return shares.required(for: bytes / 8 + (calls[id].isFromPeer ? 2 * bytes : part))
    }

    /// Whether there is memory for the next messages of a stream. If not, the call follows when there is.
    mutating func reservesMessages(bytes: Int, _ id: CallID) -> Bool {
        if BufferPool.excess(bytes) == 0 || hasStreamMemory(for: reservedBytes(forParts: bytes, id), id) {
            return true
        }
        calls[id].phase = .following
        setDeadline(id, after: settings.idleTime)
        return false
    }
}

private func gzip(_ body: [UInt8]) -> [UInt8] {
    var deflater = Deflater()
    return deflater.member(body)
}
