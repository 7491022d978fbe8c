// The memory that all connections hold, and which ones are closed when it is short (http-api.md §10).
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import Synchronization

/// The memory that connections hold beyond small buffers.
struct ConnectionMemory {
    private let identity: FrontendIdentity
    /// Streams that wait for memory for their next chunk.
    var starved: [SlotToken] = []
    /// The part of ``bytesHeld`` that is taken by events which watchers share.
    fileprivate var eventBytes = 0
    /// ``FrontendGroup/revocations`` when revoked pins were last looked for.
    private var revocations = 0
    /// When slow connections were last looked for.
    fileprivate var checkedAt: UInt64 = 0
    /// When this frontend may next wait for others to release memory.
    private var waitsAgainAt: UInt64 = 0

    /// Smaller buffers and responses are always granted.
    fileprivate static let smallBytesMax = BufferPool.bufferBytes
    /// Connections without progress for this time are closed when others need their memory.
    fileprivate static let slowNanoseconds: UInt64 = 2_000_000_000
    /// Watchers are closed before others, and after this time: they can continue at their cursor.
    fileprivate static let slowWatcherNanoseconds: UInt64 = 100_000_000
    fileprivate static let checkInterval: UInt64 = 10_000_000
    private static let reclaimTimeMax: UInt64 = 100_000_000

    init(_ identity: FrontendIdentity) { self.identity = identity }

    /// The sum of all frontends.
    var bytesHeld: Int { identity.group.bytesHeld.load(ordering: .relaxed) }

    func add(_ bytes: Int) {
        if bytes == 0 { return }
        identity.share.bytesHeld.add(bytes, ordering: .relaxed)
        identity.group.bytesHeld.add(bytes, ordering: .relaxed)
    }

    /// The part of the sum that requests hold while they wait for changes.
    fileprivate var lastingBytes: Int { identity.group.lastingBytes.load(ordering: .relaxed) }

    fileprivate func add(lasting bytes: Int) { identity.group.lastingBytes.add(bytes, ordering: .relaxed) }

    /// A connection leaves this frontend.
    func remove(_ load: borrowing ConnectionLoad) {
        add(-load.bytesCounted)
        if load.lastingBytes > 0 { add(lasting: -load.lastingBytes) }
    }

    /// Whether the service has revoked pins since the last call.
    mutating func takeRevocations() -> Bool {
        let count = identity.group.revocations.load(ordering: .acquiring)
        return exchange(&revocations, with: count) != count
    }

    /// Has other frontends close their slow connections, so that no request is refused for their sake.
    ///
    /// An I/O thread waits for that. Waiting in vain takes a tenth of its time at most. The main thread
    /// never waits: peers have a reserve.
    fileprivate mutating func reclaimFromOthers(downTo bytesMax: Int, _ host: any FrontendHost) {
        if bytesHeld <= bytesMax { return }
        let clocks = host.clocks
        let began = clocks.monotonicNanoseconds
        let waits = !identity.isOnMainThread && began >= waitsAgainAt
        identity.group.reclaimMemory(
            downTo: bytesMax, for: identity.share, until: waits ? began + Self.reclaimTimeMax : 0, host)
        if waits, bytesHeld > bytesMax { waitsAgainAt = began + 10 * (clocks.monotonicNanoseconds - began) }
    }

    /// When the next iteration is due though nothing happens: by then, other watchers may count as slow, or
    /// another thread may have released memory.
    func wakeAt(_ now: UInt64) -> UInt64 {
        if starved.isEmpty { return .max }
        return now + (identity.isOnMainThread ? Self.slowWatcherNanoseconds : Self.checkInterval)
    }
}

extension Frontend {
    /// The memory beyond the limit that only peers and probes may hold.
    private var reservedBytes: Int { max(64 << 20, 4 * limits.requests.peerBytesMax) }

    /// Updates the sum after a connection has come to hold more or less.
    mutating func updateMemory(_ slot: Int) {
        let held = connections[slot].bytesHeld
        memory.add(held - connections[slot].load.bytesCounted)
        connections[slot].load.bytesCounted = held
        if connections[slot].load.lastingBytes > 0, !connections[slot].call.hasRequest {
            memory.add(lasting: -Swift.exchange(&connections[slot].load.lastingBytes, with: 0))
        }
    }

    var shares: MemoryBudget { MemoryBudget(bytesMax: settings.connectionBytesMax) }

    /// Counts the parsed form of the request under way. Returns false if there is no memory for it.
    ///
    /// A request that `isLasting` is never slow, so it must not hold the memory that others wait for.
    mutating func holdRequest(parsedBytes bytes: Int, isLasting: Bool, _ slot: Int) -> Bool {
        let small = isLasting ? MemoryBudget.smallLastingBytesMax : ConnectionMemory.smallBytesMax
        if bytes > small {
            guard hasMemory(for: shares.required(for: bytes), slot) else { return false }
            connections[slot].call.parsedBytes = bytes
            updateMemory(slot)
        }
        let held = connections[slot].requestBytesHeld
        guard isLasting, held > 0, connections[slot].load.lastingBytes == 0 else { return true }
        guard memory.lastingBytes + held <= shares.lastingBytesMax else { return false }
        connections[slot].load.lastingBytes = held
        memory.add(lasting: held)
        return true
    }

    /// Whether a client has left so many responses unread that its next request must wait.
    mutating func hasTooMuchUnsent(_ slot: Int) -> Bool {
        let count = connections[slot].outbound.count
        if count <= ConnectionMemory.smallBytesMax { return false }
        return count >= Connection.unsentBytesMax || isMemoryShort && !connections[slot].isPeer
    }

    /// Whether a blocked connection must end at once, because all together are far beyond the limit.
    func mustBeCutOff(_ slot: Int) -> Bool {
        memory.bytesHeld > shares.cutOffBytes && connections[slot].load.bytesCounted > 0
            && !connections[slot].isPeer
    }

    /// Whether a connection may hold `count` further bytes. Slow connections are closed for it if need be.
    mutating func hasMemory(for count: Int, _ slot: Int) -> Bool {
        let limit = bytesMax(slot)
        if memory.bytesHeld + count <= limit { return true }
        releaseLargeEvents(isMemoryShort: true)
        if now >= memory.checkedAt + ConnectionMemory.checkInterval {
            memory.checkedAt = now
            closeSlow(except: slot, downTo: limit - count)
            memory.reclaimFromOthers(downTo: limit - count, host)
        }
        return memory.bytesHeld + count <= limit
    }

    /// How large a response may become whose size is not known in advance.
    mutating func responseBytesMax(_ slot: Int) -> Int {
        // Has slow connections closed where memory is short.
        _ = hasMemory(for: ListRequest.pageBytesMax, slot)
        return max(bytesMax(slot) - memory.bytesHeld, ConnectionMemory.smallBytesMax)
    }

    /// Whether one more large value may be too much.
    var isMemoryShort: Bool {
        memory.bytesHeld + settings.valueBytesMax > settings.connectionBytesMax
    }

    private func bytesMax(_ slot: Int) -> Int {
        // Other requests of the same peer wait behind the response to a forwarded one.
        let isReserved =
            connections[slot].origin != nil
            || connections[slot].call.hasRequest
                && connections[slot].call.request.action.traits.contains(.servedBeyondLimit)
        return settings.connectionBytesMax + (isReserved ? reservedBytes : 0)
    }

    /// The response from `start` on belongs to a request that changed nothing. If it is large and there is no
    /// memory for it, 429 takes its place.
    mutating func limitMemory(_ slot: Int, from start: Int) {
        let count = connections[slot].outbound.bytes.count - start
        if count <= ConnectionMemory.smallBytesMax || hasMemory(for: count, slot) { return }
        connections[slot].outbound.truncate(from: start)
        writer(slot).append(Refusal.bodyMemoryFull, to: &connections[slot].outbound.bytes)
    }

    /// Sends a large response at once, so that only the part counts that the kernel does not take.
    mutating func sendIfLarge(_ slot: Int) {
        guard connections[slot].outbound.count > ConnectionMemory.smallBytesMax else { return }
        // Any other result is handled when the iteration's flush tries again.
        if connections[slot].origin == nil, connections[slot].flush() == .blocked { noteBlocked(slot) }
        updateMemory(slot)
    }

    /// The kernel takes no more bytes for a connection.
    mutating func noteBlocked(_ slot: Int) {
        if connections[slot].load.blockedSince == nil {
            connections[slot].load.blockedSince = now
            connections[slot].load.progress.unsent = 0
        }
        connections[slot].call.pin?.noteBlocked(at: now)
        let unsent = connections[slot].outbound.count
        if unsent != connections[slot].load.progress.unsent {
            connections[slot].load.progress = (now, unsent)
        }
        updateMemory(slot)
    }

    // Large events ----------------------------------------------------------------------------------------

    /// Releases large events that nobody needs, and updates the sum.
    mutating func releaseLargeEvents(isMemoryShort: Bool = false) {
        if !watches.large.isEmpty { watches.large.releaseUnused(at: now, isMemoryShort: isMemoryShort) }
        updateLargeEventMemory()
    }

    mutating func updateLargeEventMemory() {
        let bytes = watches.large.bytes + watches.excessBytes
        memory.add(bytes - memory.eventBytes)
        memory.eventBytes = bytes
    }

    // Streams without memory ------------------------------------------------------------------------------

    /// Whether there is memory for the next part of a stream. If not, the stream continues when there is.
    mutating func hasStreamMemory(for count: Int, _ slot: Int) -> Bool {
        let count = shares.required(for: count)
        if isNextForPeer(slot), hasMemory(for: count, slot) { return true }
        if connections[slot].load.bytesAwaited == nil { memory.starved.append(connections.token(at: slot)) }
        connections[slot].load.bytesAwaited = count
        return false
    }

    /// Continues streams for which there is memory now.
    mutating func resumeStarved() {
        memory.starved.removeAll { !connections.contains($0) }
        guard let first = memory.starved.first else { return }
        // Has slow connections closed for the one that has waited for the longest time.
        _ = hasMemory(for: connections[Int(first.slot)].load.bytesAwaited ?? 0, Int(first.slot))
        var free = settings.connectionBytesMax - memory.bytesHeld
        var waiting: [SlotToken] = []
        for token in memory.starved where connections.contains(token) {
            // A stream that needs more than there is waits on. It would keep the loop busy otherwise.
            let slot = Int(token.slot)
            let bytes = connections[slot].load.bytesAwaited ?? 0
            let reserve = bytesMax(slot) - settings.connectionBytesMax
            let mustWait = bytes > free + reserve || !isNextForPeer(slot)
            if mustWait, !hasLostPeer(slot), !delaysPeer(slot) {
                waiting.append(token)
            } else {
                if !mustWait { free -= bytes }
                connections[slot].load.bytesAwaited = nil
                makeRunnable(slot)
            }
        }
        memory.starved = waiting
    }

    // Slow connections ------------------------------------------------------------------------------------

    /// Closes slow connections if another frontend needs their memory.
    mutating func releaseMemoryForOthers() {
        let bytesMax = identity.share.wantedBytesMax.load(ordering: .relaxed)
        if bytesMax == .max { return }
        releaseLargeEvents(isMemoryShort: true)
        if memory.bytesHeld > bytesMax { closeSlow(except: nil, downTo: bytesMax) }
        // A lower size has rung the doorbell again.
        _ = identity.share.wantedBytesMax.compareExchange(
            expected: bytesMax, desired: .max, ordering: .releasing)
    }

    /// Closes slow connections, the slowest first, until all together hold at most `bytesMax`.
    private mutating func closeSlow(except one: Int?, downTo bytesMax: Int) {
        var slow: [(isWatcher: Bool, since: UInt64, token: SlotToken)] = []
        for slot in 0..<connections.limit where connections.isTaken(slot) && slot != one {
            let load = connections[slot].load
            guard load.bytesCounted > 0 || !load.largeEvents.isEmpty, let since = slowSince(slot) else {
                continue
            }
            let (token, lastProgress) = (connections.token(at: slot), load.progress.at)
            if connections[slot].watcher?.form != nil,
                lastProgress + ConnectionMemory.slowWatcherNanoseconds <= now
            {
                slow.append((true, lastProgress, token))
            } else if since + ConnectionMemory.slowNanoseconds <= now {
                slow.append((false, since, token))
            }
        }
        slow.sort { $0.isWatcher == $1.isWatcher ? $0.since < $1.since : $0.isWatcher }
        // A little more than needed, or the next request would look for slow connections again.
        let goal = bytesMax - settings.connectionBytesMax / 8
        var count = 0
        for (isWatcher, _, token) in slow where memory.bytesHeld > goal && connections.contains(token) {
            let slot = Int(token.slot)
            if isWatcher {
                close(slot)
                releaseLargeEvents(isMemoryShort: true)
            } else if case .body = connections[slot].state {
                refuse(slot, .bodyMemoryFull, closing: true)
            } else {
                close(slot)
            }
            count += 1
        }
        if count > 0 {
            host.log(
                LogMessage(.warning, "closed \(count) slow connections, because others needed their memory"))
        }
    }

    /// Since when a connection has made no progress with the memory that it holds; nil: it makes progress.
    private func slowSince(_ slot: Int) -> UInt64? {
        if let since = connections[slot].load.blockedSince { return since }
        if connections[slot].origin == nil, case .body = connections[slot].state {
            return connections[slot].call.startedAt
        }
        return nil
    }
}
