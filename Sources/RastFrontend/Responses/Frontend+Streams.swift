// Sends streams in chunks, and the responses that another thread makes (http-api.md §2, §5, §7, §8).
internal import DequeModule
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

extension Frontend {
    // Streams ---------------------------------------------------------------------------------------------

    mutating func beginStream(_ slot: Int, _ write: (ResponseWriter, inout [UInt8]) -> Void) -> Bool {
        let start = connections[slot].outbound.bytes.count
        write(writer(slot), &connections[slot].outbound.bytes)
        count(slot, from: start)
        flushLater(slot)
        if connections[slot].isHead {
            finishStream(slot)
            return false
        }
        // A stream that is cut off must not look complete, even if this process is killed. Those of etcd's
        // API are never complete.
        if connections[slot].isCloseDelimited, connections[slot].call.etcd == nil {
            connections[slot].transport?.resetWhenClosed(true)
        }
        return true
    }

    /// A stream is complete. In HTTP/1.0, the end of the connection says so.
    mutating func finishStream(_ slot: Int) {
        let isCloseDelimited = connections[slot].isCloseDelimited
        finishRequest(slot)
        if isCloseDelimited { connections[slot].closesWhenSent = true }
    }

    func hasChunks(_ slot: Int) -> Bool { !connections[slot].isCloseDelimited }

    mutating func send(_ list: ListStream, _ slot: Int) {
        connections[slot].state = .streaming(list)
        streams.count += 1
    }

    /// Sends the next chunk of a list, once the kernel has the last one.
    mutating func continueList(_ list: ListStream, _ slot: Int) -> NextStep {
        guard connections[slot].outbound.isEmpty else { return .wait }
        if now < streams.throttle.resumesAt {
            pauseList(slot)
            return .wait
        }
        guard hasStreamMemory(for: ListStream.chunkBytes, slot) else { return .wait }
        let isThrottled = streams.throttle.isActive(logBatches: service.logBatches, now: now)
        let began = isThrottled ? clocks.threadNanoseconds : 0
        if connections[slot].isCloseDelimited {
            list.appendLines(to: &connections[slot].outbound.bytes)
        } else {
            list.appendChunk(lines: &scratch, to: &connections[slot].outbound.bytes)
        }
        setDeadline(slot, after: settings.idleTime)
        flushLater(slot)
        sendIfLarge(slot)
        if isThrottled { streams.throttle.pause(after: clocks.threadNanoseconds - began, now: now) }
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

    // Streams of messages ---------------------------------------------------------------------------------

    mutating func reservesMessages(bytes: Int, _ slot: Int) -> Bool {
        if bytes <= BufferPool.bufferBytes || hasStreamMemory(for: reservedBytes(forParts: bytes, slot), slot)
        {
            return true
        }
        connections[slot].state = .following
        setDeadline(slot, after: settings.idleTime)
        return false
    }

    /// Clients take each chunk for a message (RFC 9112 §7.1).
    mutating func send(messages: [[UInt8]], _ slot: Int) {
        for message in messages { connections[slot].appendChunk(message) }
        flushLater(slot)
        sendIfLarge(slot)
    }

    mutating func endMessages(_ slot: Int) {
        connections[slot].appendLastChunk()
        flushLater(slot)
        finishStream(slot)
        makeRunnable(slot)
    }

    // Responses of another thread -------------------------------------------------------------------------

    mutating func beginBackup() -> Bool { identity.group.beginBackup() }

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

    mutating func send(_ response: BackgroundResponse, _ slot: Int) {
        response.isLong = connections[slot].call.isLong
        response.beganAt = now
        connections[slot].state = .compressing(response)
        streams.count += 1
        updateMemory(slot)
        requestChunk(response, slot)
    }

    /// Has the next chunk made, once the kernel has the last one.
    mutating func requestChunk(_ response: BackgroundResponse, _ slot: Int) {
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
        host.makeNext(of: response.source, for: .connection(connections.token(at: slot)), on: response.queue)
        response.isBusy = true
    }

    func isCompressing(_ slot: Int) -> Bool {
        if case .compressing(let response) = connections[slot].state { response.isBusy } else { false }
    }

    /// Takes the chunks that other threads have made.
    public mutating func take(_ chunks: [BackgroundChunk]) {
        for chunk in chunks {
            guard case .connection(let token) = chunk.receiver else {
                takeLargeEvent(chunk)
                continue
            }
            guard connections.contains(token) else { continue }
            let slot = Int(token.slot)
            guard case .compressing(let response) = connections[slot].state else { continue }
            response.isBusy = false
            setDeadline(slot, after: settings.idleTime)
            flushLater(slot)
            if response.isAbandoned { abandon(slot) } else { take(chunk.bytes, of: response, slot) }
        }
    }

    private mutating func take(_ bytes: [UInt8]?, of response: BackgroundResponse, _ slot: Int) {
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
        case (.past(let rewound), _): take(rewound, response, slot)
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

    /// The other thread has rewound the store.
    private mutating func take(_ rewound: RewoundStore, _ response: BackgroundResponse, _ slot: Int) {
        let kept = rewound.copy()
        // Freeing the copied nodes takes long too, so the other thread gets the last reference.
        defer { host.release(kept, on: response.queue) }
        guard let store = kept.store else { return close(slot) }
        endStream(slot)
        RestAPI.respond(past: store, kept.staleness, slot, &self)
        makeRunnable(slot)
    }

    /// The response is complete, or its connection is closed.
    mutating func endStream(_ slot: Int) {
        switch connections[slot].state {
        case .streaming: streams.count -= 1
        case .compressing(let response):
            streams.count -= 1
            if case .backup = response.kind { identity.group.endBackup() }
            host.release(response.source, on: response.queue)
        case .head, .body, .discarding, .waiting, .submitting, .forwarded, .polling, .watching, .following,
            .closing:
            return
        }
        connections[slot].state = .waiting
    }
}
