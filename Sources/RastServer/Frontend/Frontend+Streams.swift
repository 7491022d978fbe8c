// Large responses: pages at once, lists and backups in chunks, compressed ones from another thread
// (Interface §2, §5, §7, §8).
internal import DequeModule
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService
internal import RastWire

extension Frontend {
    // Lists -----------------------------------------------------------------------------------------------

    /// Answers a list from a frozen store: as a page, or as a stream of lines.
    mutating func list(_ slot: Int, _ store: Store, _ staleness: Staleness?) {
        defer { budget.noteLargeResponse() }
        let request = connections[slot].current.request
        guard let listing = request.listing else { return }
        let tag = listing.tag(at: store.revision)
        if listing.isUnchanged(in: store) {
            respond(slot) { $0.appendUnchanged(tag, staleness: staleness, to: &$1) }
            return
        }
        if listing.isCount {
            return respond(slot) { $0.appendCount(listing, of: store, staleness: staleness, to: &$1) }
        }
        guard listing.isStream else {
            respondPage(slot, listing, store, staleness)
            return
        }
        let isGzip = compresses(listing, store, request.coding)
        let chunkBytes = reservedBytes(forChunks: CompressedList.chunkBytes, of: store)
        let bytes = isGzip ? CompressedResponse.deflaterBytes + chunkBytes : ListStream.chunkBytes
        if !connections[slot].isHead, !hasMemory(for: bytes, slot) {
            refuse(slot, .bodyMemoryFull)
            return
        }
        let start = connections[slot].outbound.bytes.count
        answer(slot).appendStreamHead(
            tag, staleness: staleness, isGzip: isGzip, to: &connections[slot].outbound.bytes)
        guard beginStream(slot, from: start) else { return }
        // The history would keep replaced records alive.
        let keys = store.forNewCluster()
        if isGzip {
            let source = CompressedList(listing, of: keys, now: core.clusterTime)
            compress(
                CompressedResponse(
                    source, .list, bytesHeld: CompressedResponse.deflaterBytes, chunkBytes: chunkBytes), slot)
        } else {
            connections[slot].state = .streaming(ListStream(listing, of: keys, now: core.clusterTime))
            streams.count += 1
        }
    }

    /// The memory for a chunk that another thread makes. It ends with a whole value, which may be Base64.
    private func reservedBytes(forChunks bytes: Int, of store: Store) -> Int {
        shares.required(for: bytes + min(configuration.valueBytesMax, store.bytes) / 3 * 4)
    }

    private mutating func respondPage(
        _ slot: Int, _ listing: ListRequest, _ store: Store, _ staleness: Staleness?
    ) {
        let bytesMax = responseBytesMax(slot)
        if min(listing.limit, store.count) >= TimeBudget.largePageEntries {
            if awaitsOthers(slot) { return }
            respondLater(slot, .page(listing.tag(at: store.revision), staleness)) {
                $0.pageBody(listing, of: store, bytesMax: bytesMax)
            }
        } else if connections[slot].current.request.coding == .identity {
            respond(slot) {
                $0.appendPage(listing, of: store, staleness: staleness, bytesMax: bytesMax, to: &$1)
            }
        } else if let body = answer(slot).pageBody(listing, of: store, bytesMax: bytesMax) {
            if body.count >= LongResponses.bodyBytesMin, awaitsOthers(slot) { return }
            respond(slot, .page(listing.tag(at: store.revision), staleness), body)
        } else {
            refuse(slot, .bodyMemoryFull)
        }
    }

    /// Whether a stream is compressed. Its length is not known, but the first lines show whether it is short.
    private mutating func compresses(_ listing: ListRequest, _ store: Store, _ coding: ContentCoding) -> Bool
    {
        if coding == .identity { return false }
        scratch.removeAll(keepingCapacity: true)
        var walk = ListWalk(listing)
        walk.appendLines(
            from: store, now: core.clusterTime, bytesMax: CompressibleResponse.compressedBytesMin,
            to: &scratch)
        return coding.compresses(bodyBytes: walk.isOver ? scratch.count : .max)
    }

    /// The head of a stream is written. Answers whether chunks follow: a HEAD has none.
    private mutating func beginStream(_ slot: Int, from start: Int) -> Bool {
        count(slot, from: start)
        flushLater(slot)
        if connections[slot].isHead {
            finishStream(slot)
            return false
        }
        // A stream that is cut off must not look complete, even if this process is killed.
        if connections[slot].isCloseDelimited { connections[slot].socket.resetWhenClosed(true) }
        return true
    }

    /// A stream is complete. In HTTP/1.0, the end of the connection says so.
    mutating func finishStream(_ slot: Int) {
        let isCloseDelimited = connections[slot].isCloseDelimited
        finishRequest(slot)
        if isCloseDelimited { connections[slot].closesWhenSent = true }
    }

    /// Sends the next chunk of a list, once the kernel has the last one.
    mutating func continueList(_ list: ListStream, _ slot: Int) -> NextStep {
        guard connections[slot].outbound.isEmpty else { return .wait }
        if now < streams.throttle.resumesAt {
            pauseList(slot)
            return .wait
        }
        guard hasStreamMemory(for: ListStream.chunkBytes, slot) else { return .wait }
        let isThrottled = streams.throttle.isActive(logBatches: core.logBatches, now: now)
        let began = isThrottled ? threadNanoseconds() : 0
        if connections[slot].isCloseDelimited {
            list.appendLines(to: &connections[slot].outbound.bytes)
        } else {
            list.appendChunk(lines: &scratch, to: &connections[slot].outbound.bytes)
        }
        setDeadline(slot, after: configuration.idleTime)
        flushLater(slot)
        sendIfLarge(slot)
        if isThrottled { streams.throttle.pause(after: threadNanoseconds() - began, now: now) }
        guard list.isOver else { return .wait }
        streams.count -= 1
        finishStream(slot)
        return .next
    }

    /// Has the throttle continue a list: nothing else does.
    mutating func pauseList(_ slot: Int) {
        if connections[slot].isRunnable { return }
        connections[slot].isRunnable = true
        streams.throttle.paused.append(connections.token(at: slot))
    }

    /// Continues the list that has paused for the longest time.
    mutating func resumeList() {
        guard now >= streams.throttle.resumesAt, let token = streams.throttle.paused.popFirst() else {
            return
        }
        schedule.runnable.append(token)
    }

    // Backups ---------------------------------------------------------------------------------------------

    mutating func backUp(_ slot: Int, _ metadata: SnapshotMetadata, _ store: Store, _ staleness: Staleness?) {
        if !connections[slot].isHead, !seat.group.beginBackup() {
            refuse(slot, .tooManyBackups)
            return
        }
        let start = connections[slot].outbound.bytes.count
        answer(slot).appendBackupHead(
            storeRevision: store.revision, staleness: staleness, to: &connections[slot].outbound.bytes)
        guard beginStream(slot, from: start) else { return }
        let response = CompressedResponse(
            BackupSource(metadata, store), .backup, bytesHeld: CompressedResponse.deflaterBytes,
            chunkBytes: reservedBytes(forChunks: BackupSource.chunkBytes, of: store))
        compress(response, slot)
    }

    // Compressed responses --------------------------------------------------------------------------------

    /// Answers with a document of the program.
    mutating func respond(_ slot: Int, _ large: CompressibleResponse, _ document: EmbeddedDocument) {
        if connections[slot].current.request.coding == .identity {
            respond(slot) { answer, out in document.withSpan { answer.append(large, $0, to: &out) } }
        } else {
            respond(slot, large, document.bytes)
        }
    }

    /// Answers with a body that may be large: at once, or when it is compressed.
    mutating func respond(_ slot: Int, _ large: CompressibleResponse, _ body: [UInt8]) {
        guard connections[slot].current.request.coding.compresses(bodyBytes: body.count) else {
            respond(slot) { $0.append(large, body.span, to: &$1) }
            return
        }
        let bytes = body.count + CompressedResponse.deflaterBytes
        guard hasMemory(for: bytes, slot) else {
            refuse(slot, .bodyMemoryFull)
            return
        }
        let response = CompressedResponse(CompressedBody(body), .complete(large), bytesHeld: bytes)
        compress(response, slot)
        compressNext(response, slot)
    }

    /// Has another thread write the response to a read, and sends it when it is complete.
    ///
    /// - Parameters:
    ///   - slot: the connection.
    ///   - bytes: the memory that the response takes at least.
    ///   - write: appends the response.
    mutating func respondLater(
        _ slot: Int, bytes: Int,
        _ write: @escaping @Sendable (ResponseWriter, inout [UInt8]) -> Void
    ) {
        let answer = answer(slot)
        let source = LargeResponse { write(answer, &$0) }
        let response = CompressedResponse(source, .large, bytesHeld: bytes)
        compress(response, slot)
        compressNext(response, slot)
    }

    /// Has another thread write a page with many entries, and compress it if the client wants that. `body`
    /// answers nil if there is no memory for it.
    mutating func respondLater(
        _ slot: Int, _ page: CompressibleResponse, _ body: @escaping @Sendable (ResponseWriter) -> [UInt8]?
    ) {
        let coding = connections[slot].current.request.coding
        respondLater(slot, bytes: 0) { answer, out in
            guard let body = body(answer) else { return answer.append(.bodyMemoryFull, to: &out) }
            let isGzip = coding.compresses(bodyBytes: body.count)
            let bytes = isGzip ? CompressedBody(body).next() ?? [] : body
            answer.append(page, bytes.span, isGzip: isGzip, to: &out)
        }
    }

    /// Sends a response that another thread has written.
    private mutating func respond(_ slot: Int, _ response: [UInt8]) {
        if isTimedOut(slot) { return fail(slot, .timedOut(.notApplied)) }
        if response.count > BufferPool.bufferBytes, !hasMemory(for: response.count, slot) {
            return refuse(slot, .bodyMemoryFull)
        }
        count(slot, status: Connection.status(of: response))
        if connections[slot].origin == nil {
            connections[slot].outbound.append(response, 0..<response.count)
        } else {
            connections[slot].outbound.bytes += response
        }
        flushLater(slot)
        finishRequest(slot)
        sendIfLarge(slot)
    }

    mutating func compress(_ response: CompressedResponse, _ slot: Int) {
        response.isLong = connections[slot].current.isLong
        response.beganAt = now
        connections[slot].state = .compressing(response)
        streams.count += 1
        updateMemory(slot)
    }

    /// Has the next chunk made, once the kernel has the last one.
    mutating func compressNext(_ response: CompressedResponse, _ slot: Int) {
        if response.isBusy { return }
        switch response.kind {
        case .complete, .large, .past: break
        case .backup, .list, .parts:
            guard connections[slot].outbound.isEmpty else { return }
            if response.reservedBytes == 0 {
                if hasLostPeer(slot) { return abandon(slot) }
                guard hasStreamMemory(for: response.chunkBytes, slot) else {
                    if delaysPeer(slot) { abandon(slot) }
                    return
                }
                response.reservedBytes = response.chunkBytes
                updateMemory(slot)
            }
        }
        seat.group.compression.thread(for: response).makeNext(
            of: response.source, for: .connection(connections.token(at: slot)), to: streams.inbox)
        response.isBusy = true
    }

    func isCompressing(_ slot: Int) -> Bool {
        if case .compressing(let response) = connections[slot].state { response.isBusy } else { false }
    }

    /// Takes the chunks that other threads have made.
    mutating func takeChunks() {
        var chunks: [CompressedChunk] = []
        streams.inbox.chunks.takeNow(into: &chunks)
        for chunk in chunks {
            guard case .connection(let token) = chunk.receiver else {
                takeLargeEvent(chunk)
                continue
            }
            guard connections.contains(token) else { continue }
            let slot = Int(token.slot)
            guard case .compressing(let response) = connections[slot].state else { continue }
            response.isBusy = false
            setDeadline(slot, after: configuration.idleTime)
            flushLater(slot)
            if response.isAbandoned { abandon(slot) } else { take(chunk.bytes, of: response, slot) }
        }
    }

    private mutating func take(_ bytes: [UInt8]?, of response: CompressedResponse, _ slot: Int) {
        switch (response.kind, bytes) {
        case (.complete(let large), _):
            endStream(slot)
            updateMemory(slot)
            let body = bytes ?? []
            respond(slot) { $0.append(large, body.span, isGzip: true, to: &$1) }
            makeRunnable(slot)
        case (.large, _):
            endStream(slot)
            updateMemory(slot)
            respond(slot, bytes ?? [])
            makeRunnable(slot)
        case (.past(let rewound), _): take(rewound, slot)
        case (.parts(let parts), _): take(bytes, of: parts, response, slot)
        case (_, let chunk?):
            response.reservedBytes = 0
            connections[slot].appendChunk(chunk)
            sendIfLarge(slot)
            updateMemory(slot)
        case (_, nil):
            connections[slot].appendLastChunk()
            endStream(slot)
            finishStream(slot)
            makeRunnable(slot)
        }
    }

    /// The response is complete, or its connection is closed.
    mutating func endStream(_ slot: Int) {
        switch connections[slot].state {
        case .streaming: streams.count -= 1
        case .compressing(let response):
            streams.count -= 1
            if case .backup = response.kind { seat.group.endBackup() }
            seat.group.compression.thread(for: response).release(response.source)
        case .head, .body, .discarding, .waiting, .submitting, .forwarded, .polling, .watching, .following,
            .closing:
            return
        }
        connections[slot].state = .waiting
    }
}
