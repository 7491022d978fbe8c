// Responses that another thread makes: streams and parts as the client takes them, large or compressed ones
// at once (http-api.md §2, §5, §7, §8, §10).
internal import RastAPI
internal import RastCollections
internal import RastKeyValue
internal import RastService

/// A response that another thread writes or compresses, one chunk at a time.
final class BackgroundResponse {
    enum ResponseKind {
        case backup
        case list
        /// A compressed body. The head follows it, because it has the length.
        case compressed(CompressibleResponse)
        /// Head and body of the response to a read. It can be refused for lack of memory or time.
        case large(WholeResponse)
        /// No bytes yet: the response is made from this store afterwards.
        case past(RewoundStore, respond: (Store, Staleness?, borrowing CallContext) -> Void)
        case parts(PartedResponse)
    }

    private let source: any ChunkSource
    private let kind: ResponseKind
    /// The queue that makes the next chunk, and releases the source.
    private var queue = BackgroundQueue.responses
    /// The memory that it takes until it ends.
    private var bytesHeld: Int
    /// The memory that must be free for a chunk to be made, and the part of it that is taken for that now.
    private let chunkBytes: Int
    private var reservedBytes = 0
    /// When it began to wait for its first chunk.
    private var beganAt: UInt64 = 0
    /// Whether a first part is in the sink.
    private var hasBegun = false
    /// It ends when the chunk arrives that is being made.
    private var isAbandoned = false
    /// Whether a chunk is being made.
    private(set) var isBusy = false

    /// The memory of a zlib stream.
    static let deflaterBytes = 256 << 10

    init(_ source: any ChunkSource, _ kind: ResponseKind, bytesHeld: Int = 0, chunkBytes: Int = 0) {
        self.chunkBytes = chunkBytes
        self.source = source
        self.kind = kind
        self.bytesHeld = bytesHeld
    }

    var isBackup: Bool { if case .backup = kind { true } else { false } }

    func bytesHeld(besideUnsent unsent: Int) -> Int { bytesHeld + max(0, reservedBytes - unsent) }

    /// Makes this the response of a call.
    func begin(_ id: CallID, _ calls: inout CallTable) {
        if case .backup = kind { queue = .backups } else { queue = calls[id].turn?.work.queue ?? .responses }
        beganAt = calls.now
        calls[id].phase.encode(self)
        if case .parts = kind { calls.setDeadline(id, after: calls.settings.idleTime) }
        calls.updateMemory(id)
        requestChunk(id, &calls)
    }

    /// Has the next chunk made, once the kernel has the last one.
    func requestChunk(_ id: CallID, _ calls: inout CallTable) {
        if isBusy { return }
        switch kind {
        case .compressed, .large, .past: break
        case .backup, .list, .parts:
            guard calls[id].sink.isEmpty else { return }
            if reservedBytes > 0 { break }
            if calls.hasLostPeer(id) { return abandon(id, &calls) }
            guard calls.reserveForStream(chunkBytes, for: id) else {
                if delaysPeer(id, calls) { abandon(id, &calls) }
                return
            }
            reservedBytes = chunkBytes
            calls.updateMemory(id)
        }
        calls.host.makeNext(of: source, for: .call(id), on: queue)
        isBusy = true
    }

    /// Whether the response to a forwarded request has waited for memory so long that it is dropped, for the
    /// sake of the peer's later requests. The time behind the peer's earlier requests does not count.
    func delaysPeer(_ id: CallID, _ calls: borrowing CallTable) -> Bool {
        guard let origin = calls[id].origin, calls.isOpen(origin.call) else { return false }
        let peer = calls[origin.call].sink.peerRequests
        if !peer.isFirst(origin.number) { beganAt = calls.now }
        return calls.now >= beganAt + FrontendTimes.peerResponseStall && !peer.isLast(origin.number)
    }

    // Chunks ----------------------------------------------------------------------------------------------

    /// The other thread has made a chunk; nil after the last.
    func receive(_ chunk: [UInt8]?, _ id: CallID, _ calls: inout CallTable) {
        isBusy = false
        calls.setDeadline(id, after: calls.settings.idleTime)
        calls.flushLater(id)
        if isAbandoned { return abandon(id, &calls) }
        switch (kind, chunk) {
        case (.parts(let parts), _): send(chunk, of: parts, id, &calls)
        case (.backup, let chunk?), (.list, let chunk?):
            reservedBytes = 0
            calls.send(chunk, id)
            calls.updateMemory(id)
        case (.backup, nil), (.list, nil):
            // The last request for a chunk has waited until the kernel had all earlier ones.
            if case .backup = kind { calls.identity.group.noteBackup(at: calls.clocks.wallClockMilliseconds) }
            end(id, &calls)
            calls.endStream(id)
        case (.compressed(let large), _):
            end(id, &calls)
            let body = chunk ?? []
            calls.respond(id) { $0.append(large, body.span, isGzip: true, to: &$1) }
        case (.large(let whole), _):
            end(id, &calls)
            let response = chunk ?? []
            if calls[id].isTimedOut(at: calls.now) { return calls.fail(id, .timedOut(.notApplied)) }
            if !calls.reserve(ifLarge: response.count, for: id) { return calls.refuse(id, .bodyMemoryFull) }
            calls.count(id, status: whole.status)
            calls[id].sink.append(response)
            calls.finish(id)
            calls.sendIfLarge(id)
        case (.past(let rewound, let respond), _):
            let kept = rewound.copy()
            // Freeing the copied nodes takes long too, so the other thread gets the last reference.
            defer { calls.host.release(kept, on: queue) }
            guard let store = kept.store else { return calls.close(id) }
            end(id, &calls)
            if let failure = rewound.failure {
                return calls.respond(id) { $0.appendUnreadable(failure, of: store, to: &$1) }
            }
            calls.withCall(id) { respond(store, kept.staleness, $0) }
        }
    }

    private func send(_ part: [UInt8]?, of parts: PartedResponse, _ id: CallID, _ calls: inout CallTable) {
        guard let part, hasBegun || admits(part, of: parts, id, &calls) else { return abandon(id, &calls) }
        if !hasBegun {
            if parts.purpose == .read, calls[id].isTimedOut(at: calls.now) {
                end(id, &calls)
                return calls.fail(id, .timedOut(.notApplied))
            }
            calls.count(id, status: parts.status)
            calls.scheduler.endLong(&calls[id])
            // The remaining parts only encode the result, and must not wait for other scans.
            if queue == .scans { queue = .longResponses }
        }
        hasBegun = true
        calls[id].sink.append(part)
        if parts.text.isOver {
            end(id, &calls)
            calls[id].stream?.end = parts.end
            calls.finish(id)
        }
        calls.sendIfLarge(id)
        calls.updateMemory(id)
    }

    /// Replaces the estimate of a response's memory by its real needs, which it keeps until its end.
    /// Returns false for a read that needs more than there is.
    private func admits(
        _ first: [UInt8], of parts: PartedResponse, _ id: CallID, _ calls: inout CallTable
    ) -> Bool {
        let partBytes = max(first.count, parts.text.partBytesMax)
        let more = calls.shares.required(for: parts.text.bytesHeld + partBytes) - reservedBytes
        if parts.purpose == .read, !calls.reserve(ifLarge: more, for: id) { return false }
        (bytesHeld, reservedBytes) = (parts.text.bytesHeld, partBytes)
        calls[id].pin?.bytesMax = parts.text.sharedBytes
        return true
    }

    // Ending ----------------------------------------------------------------------------------------------

    /// Ends a response for which there is no memory. A write is never reported as not applied.
    func abandon(_ id: CallID, _ calls: inout CallTable) {
        switch kind {
        case .backup, .list: return calls.close(id)
        case .compressed, .large, .past, .parts: if hasBegun { return calls.close(id) }
        }
        // A chunk that is still being made would be taken for one of the next request.
        isAbandoned = true
        if isBusy { return }
        end(id, &calls)
        calls.refuse(id, .bodyMemoryFull)
    }

    /// No further chunk is needed. The call continues in the next iteration.
    func end(_ id: CallID, _ calls: inout CallTable) {
        if case .backup = kind { calls.identity.group.endBackup() }
        calls.host.release(source, on: queue)
        calls[id].phase.wait()
        calls.updateMemory(id)
        calls.makeRunnable(id)
    }
}
