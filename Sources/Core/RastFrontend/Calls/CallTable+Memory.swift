// The memory that all calls hold, and which ones are closed when it is short (http-api.md §10).
internal import RastAPI
internal import RastCollections
internal import RastKeyValue
internal import RastService
internal import Synchronization

/// A call's share of the memory of all connections.
struct CallMemory {
    /// The memory of a large request as it has arrived, and as it is parsed.
    var inputBytes = 0
    var parsedBytes = 0
    /// The bytes that are in the frontend's sum.
    var bytesCounted = 0
    /// The part of them that belongs to a request which waits for changes.
    var lastingBytes = 0
    var lastingClaim: ShareClaim?
    var requestClaim: ShareClaim?
    /// It is in ``ConnectionMemory/starved``, and waits for this much memory; nil: it does not.
    var bytesAwaited: Int?
    /// It has been in ``ConnectionMemory/starved`` since it last got memory.
    var hasWaited = false

    var requestBytes: Int { inputBytes + parsedBytes }
}

/// The memory that connections hold beyond small buffers (rule 49).
///
/// Clients decide how large their requests are, and how slowly they read. So all frontends add the memory of
/// their calls to one sum, which `--max-connection-memory` limits. Buffers up to 16 KiB do not count, or up
/// to 1 KiB for a stream of HTTP/2. Small requests always proceed. A step *reserves* larger amounts before it
/// takes them. If the sum would exceed the limit, the table *evicts*: it first discards ``RetainedEvents``.
/// It then closes watches whose clients have read nothing for 0.1 s, and then other calls that have spent 2 s
/// on an upload, or on output that their client is slow to take. If that is not enough, a request is refused
/// with `429`. A stream is *starved* instead: it waits until there is memory for its next part.
///
/// Eviction cannot free the memory of a *lasting* request, which waits for changes and so is never slow. So
/// lasting requests together get at most a quarter of the limit, and other long-lived uses have such parts
/// too. The word *share* has three uses here:
///
/// - ``CallTable/shares`` has those parts of the limit, a ``MemoryBudget``.
/// - A ``FrontendShare`` is one frontend's contribution to the sums of all.
/// - A client's share is the amount that `FairShare` lets it take from the last eighth of a limit. A *claim*
///   records that amount until it is released.
///
/// For example, the limit is 256 MiB, and 255 clients have each read nothing for 3 s, with 1 MiB still
/// unsent. A further call needs 2 MiB. The table closes the slowest calls until 222 MiB are left. That frees
/// an eighth of the limit more than needed, so that the next call need not search again.
struct ConnectionMemory {
    private let identity: FrontendIdentity
    var pool: BufferPool
    /// Streams that wait for memory for their next chunk.
    fileprivate var starved: [CallID] = []
    /// Queued streams leave this many bytes to new requests, because a long queue would take all freed
    /// memory. Stalled clients hold at least as many, so closing them always lets the queue continue.
    fileprivate var spareBytes = 0
    /// The part of ``bytesHeld`` that is taken by events which watchers share.
    fileprivate var eventBytes = 0
    /// The part that is taken by events which are not sent yet.
    fileprivate(set) var backlogBytes = 0
    /// The part that is taken by ``RetainedEvents``.
    fileprivate var retainedBytes = 0
    /// ``FrontendGroup/revocations`` when revoked pins were last looked for.
    private var revocations = 0
    /// When slow connections were last looked for.
    fileprivate var checkedAt: UInt64 = 0
    fileprivate var streamsCheckedAt: UInt64 = 0
    /// When this frontend may next wait for others to release memory.
    private var waitsAgainAt: UInt64 = 0

    init(_ identity: FrontendIdentity) {
        self.identity = identity
        pool = BufferPool(oneOf: max(1, identity.group.shares.count - 1))
    }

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

    /// A call leaves this frontend.
    func remove(_ share: inout CallMemory) {
        add(-exchange(&share.bytesCounted, with: 0))
        if share.lastingBytes > 0 { add(lasting: -exchange(&share.lastingBytes, with: 0)) }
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
            downTo: bytesMax, for: identity.share, until: waits ? began + FrontendTimes.memoryReclaim : 0,
            host)
        if waits, bytesHeld > bytesMax { waitsAgainAt = began + 10 * (clocks.monotonicNanoseconds - began) }
    }

    /// When the next iteration is due though nothing happens: by then, other watchers may count as slow, or
    /// another thread may have released memory.
    func wakeAt(_ now: UInt64) -> UInt64 {
        if starved.isEmpty { return .max }
        return now + (identity.isOnMainThread ? FrontendTimes.slowWatcher : FrontendTimes.memoryCheck)
    }
}

extension CallTable {
    var shares: MemoryBudget { MemoryBudget(bytesMax: settings.connectionBytesMax) }

    /// Updates the sum after a call has come to hold more or less.
    mutating func updateMemory(_ id: CallID) {
        let held = calls[id].bytesHeld
        memory.add(held - exchange(&calls[id].memory.bytesCounted, with: held))
        if calls[id].memory.requestBytes == 0 { calls[id].memory.requestClaim = nil }
        if calls[id].memory.lastingBytes > 0, !calls[id].hasRequest {
            memory.add(lasting: -exchange(&calls[id].memory.lastingBytes, with: 0))
            calls[id].memory.lastingClaim = nil
        }
    }

    /// Counts the parsed form of a request. Returns false if there is no memory for it.
    ///
    /// A request that `isLasting` is never slow, so it must not hold the memory that others wait for.
    mutating func holdRequest(parsedBytes bytes: Int, isLasting: Bool, _ id: CallID) -> Bool {
        let parsed =
            bytes > (isLasting ? MemoryBudget.smallLastingBytesMax : BufferPool.bufferBytes) ? bytes : 0
        // A stream of gRPC is counted again with each batch of its messages.
        let growth = parsed - calls[id].memory.parsedBytes
        let lasting = isLasting ? calls[id].memory.inputBytes + parsed - calls[id].memory.lastingBytes : 0
        if growth == 0, lasting == 0 { return true }
        var claim = calls[id].memory.lastingClaim
        guard lasting <= 0 || admits(lasting: lasting, of: calls[id].clientID, &claim) else {
            logLimit("watches and waiting requests hold a quarter of --max-connection-memory", refusing: id)
            return false
        }
        guard growth <= 0 || reserve(forRequest: shares.required(for: growth), id) else {
            claim?.release(max(0, lasting))
            return false
        }
        if lasting < 0 { claim?.release(-lasting) }
        calls[id].memory.lastingClaim = claim
        calls[id].memory.parsedBytes = parsed
        calls[id].memory.lastingBytes += lasting
        memory.add(lasting: lasting)
        updateMemory(id)
        return true
    }

    private func admits(lasting bytes: Int, of client: ClientID, _ claim: inout ShareClaim?) -> Bool {
        let (used, limit) = (memory.lastingBytes, shares.lastingBytesMax)
        return used + bytes <= limit
            && identity.group.lastingShare.admits(bytes, used: used, of: limit, for: client, &claim)
    }

    /// Tells the operator which limit has refused a client.
    func logLimit(_ limit: String, refusing id: CallID, cause: String = "") {
        let text = "refused a client: \(limit)\(cause). The request came from \(sender(of: id))"
        let hint = "`rast usage --clients` lists all clients"
        host.log(LogMessage(.warning, "\(text). \(hint)", limitedAs: LimitedMessages(limit)))
    }

    /// Whether so many responses are unread or owed that the next request must wait.
    func hasTooMuchUnsent(_ id: CallID) -> Bool {
        let count = calls[id].sink.buffer.count
        if calls[id].sink.peerRequests.isFull || count >= ResponseSink.unsentBytesMax { return true }
        // One more large value may be too much.
        return count > BufferPool.bufferBytes && !calls[id].sender.isPeer
            && memory.bytesHeld + settings.valueBytesMax > settings.connectionBytesMax
    }

    /// Whether a blocked call must end at once, because all together are far beyond the limit.
    func mustBeCutOff(_ id: CallID) -> Bool {
        memory.bytesHeld > shares.cutOffBytes && calls[id].memory.bytesCounted > 0 && !calls[id].sender.isPeer
            && !calls[id].isSendingBackup
    }

    /// Whether a call may hold `count` further bytes. Slow calls lose their buffers for it if need be.
    mutating func reserve(_ count: Int, for id: CallID) -> Bool {
        let limit = bytesMax(id)
        return memory.bytesHeld + count <= limit || evict(downTo: limit - count, sparing: id)
    }

    /// The same, except that small buffers and responses are always granted.
    mutating func reserve(ifLarge count: Int, for id: CallID) -> Bool {
        count <= BufferPool.bufferBytes || reserve(count, for: id)
    }

    /// Whether a request may hold `count` further bytes, also within its client's share.
    mutating func reserve(forRequest count: Int, _ id: CallID) -> Bool {
        guard reserve(count, for: id) else { return false }
        let (limit, held) = (settings.connectionBytesMax, calls[id].memory.requestBytes)
        let open = FairShare.openPart(of: limit)
        // A reserve for less than two values cannot be divided.
        if bytesMax(id) > limit || (limit - open) / 2 < settings.valueBytesMax { return true }
        calls[id].memory.requestClaim = nil
        var claim: ShareClaim?
        let isAdmitted = identity.group.bodyShare.admits(
            held + count, used: memory.bytesHeld - held, of: limit, for: calls[id].clientID, &claim)
        calls[id].memory.requestClaim = claim
        return isAdmitted || evict(downTo: open - count, sparing: id)
    }

    /// Returns how large a response may become whose size is not known in advance.
    mutating func reserveResponse(_ id: CallID) -> Int {
        _ = reserve(ListRequest.pageBytesMax, for: id)
        return max(bytesMax(id) - memory.bytesHeld, BufferPool.bufferBytes)
    }

    /// Returns whether all connections together hold at most `bytesMax` afterwards. `one` is a call, or the
    /// name of a connection of HTTP/2.
    mutating func evict(downTo bytesMax: Int, sparing one: SlotToken) -> Bool {
        releaseLargeEvents(isMemoryShort: true)
        if memory.retainedBytes > 0 {
            watches.releaseRetainedEvents(downTo: bytesMax, &self)
            if memory.bytesHeld <= bytesMax { return true }
        }
        if now >= memory.checkedAt + FrontendTimes.memoryCheck {
            memory.checkedAt = now
            closeSlow(except: one, downTo: bytesMax)
            memory.reclaimFromOthers(downTo: bytesMax, host)
        }
        return memory.bytesHeld <= bytesMax
    }

    private func bytesMax(_ id: CallID) -> Int {
        // Peers and probes have a reserve. Other requests of a peer wait behind a forwarded one.
        let hasReserve =
            calls[id].isFromPeer
            || calls[id].hasRequest && calls[id].request.action.traits.contains(.servedBeyondLimit)
        return settings.connectionBytesMax
            + (hasReserve ? max(2 * limits.requests.appendBytesMax, 4 * limits.requests.peerBytesMax) : 0)
    }

    // Large events and copies of the store ----------------------------------------------------------------

    /// Releases large events that no watcher needs, and updates the sum.
    mutating func releaseLargeEvents(isMemoryShort: Bool = false) {
        largePortions.releaseUnused(at: now, isMemoryShort: isMemoryShort)
        updateEventMemory()
    }

    mutating func updateEventMemory() {
        let bytes = largePortions.bytesHeld
        memory.add(bytes - exchange(&memory.eventBytes, with: bytes))
    }

    mutating func countBacklogs(_ bytes: Int) {
        memory.add(bytes - exchange(&memory.backlogBytes, with: bytes))
    }

    mutating func countRetainedEvents(_ bytes: Int) {
        let growth = bytes - exchange(&memory.retainedBytes, with: bytes)
        if growth == 0 { return }
        memory.add(growth)
        identity.group.retainedEventBytes.add(growth, ordering: .relaxed)
    }

    /// Ends a response for which there is no memory.
    mutating func abandon(_ id: CallID) {
        if let response = calls[id].phase.background { response.abandon(id, &self) } else { close(id) }
    }

    /// Ends the responses whose copies of the store hold too much.
    mutating func abandonRevoked() {
        guard memory.takeRevocations() else { return }
        for id in ids where calls[id].pin?.isRevoked == true { abandon(id) }
    }

    // Streams without memory ------------------------------------------------------------------------------

    /// Whether there is memory for the next part of a stream. If not, the stream continues when there is.
    mutating func reserveForStream(_ count: Int, for id: CallID) -> Bool {
        let count = shares.required(for: count)
        let isGranted = isNextForPeer(id) && reserve(count + spareBytes(leftBy: id), for: id)
        calls[id].memory.hasWaited = !isGranted
        if isGranted { return true }
        if exchange(&calls[id].memory.bytesAwaited, with: count) == nil { memory.starved.append(id) }
        return false
    }

    /// Forwarded responses have the reserve of peers, and wait for their turn also when memory is free.
    private func spareBytes(leftBy id: CallID) -> Int {
        calls[id].memory.hasWaited && !calls[id].isFromPeer ? memory.spareBytes : 0
    }

    /// Whether the large response to a forwarded request may be made now; true for other requests.
    ///
    /// Responses go to a peer in order. One that is made early would hold memory that an earlier one awaits.
    private func isNextForPeer(_ id: CallID) -> Bool {
        guard let origin = calls[id].origin, isOpen(origin.call) else { return true }
        return calls[origin.call].sink.peerRequests.isFirst(origin.number)
            && calls[origin.call].sink.buffer.count < ResponseSink.unsentBytesMax
    }

    /// Whether the connection of a forwarded request has ended.
    func hasLostPeer(_ id: CallID) -> Bool { calls[id].origin.map { !isOpen($0.call) } ?? false }

    /// Continues streams for which there is memory now.
    mutating func resumeStarved() {
        guard let first = memory.starved.first(where: { isOpen($0) }) else {
            memory.starved = []
            return
        }
        // For the one that has waited for the longest time.
        _ = reserve((calls[first].memory.bytesAwaited ?? 0) + spareBytes(leftBy: first), for: first)
        var free = settings.connectionBytesMax - memory.bytesHeld
        for id in exchange(&memory.starved, with: []) where isOpen(id) {
            // A stream that needs more than there is waits on. It would keep the loop busy otherwise.
            let bytes = calls[id].memory.bytesAwaited ?? 0
            let room = free + bytesMax(id) - settings.connectionBytesMax - spareBytes(leftBy: id)
            let mustWait = bytes > room || !isNextForPeer(id)
            if mustWait, !hasLostPeer(id), calls[id].phase.background?.delaysPeer(id, self) != true {
                memory.starved.append(id)
            } else {
                if !mustWait { free -= bytes }
                calls[id].memory.bytesAwaited = nil
                makeRunnable(id)
            }
        }
    }

    // Slow calls ------------------------------------------------------------------------------------------

    /// Closes slow connections if another frontend needs their memory.
    mutating func releaseMemoryForOthers() {
        let bytesMax = identity.share.wantedBytesMax.load(ordering: .relaxed)
        if bytesMax == .max { return }
        releaseLargeEvents(isMemoryShort: true)
        watches.releaseRetainedEvents(downTo: bytesMax, &self)
        if memory.bytesHeld > bytesMax { closeSlow(except: nil, downTo: bytesMax) }
        // If this fails, another thread wants more memory and will wake us.
        _ = identity.share.wantedBytesMax.compareExchange(
            expected: bytesMax, desired: .max, ordering: .releasing)
    }

    /// How many further streams a connection may open; 0 or less if it has its share.
    ///
    /// A connection may have as many streams as are still free on the node, and at least one. If streams are
    /// scarce, this closes calls that are idle, or that only wait for their clients.
    mutating func reserveStreams(on connection: HTTP2Connection) -> Int {
        var room: Int {
            let free = shares.streamsMax - identity.group.streams.load(ordering: .relaxed)
            return max(free, 1) - connection.callCount
        }
        let isCrowded =
            identity.group.streams.load(ordering: .relaxed) >= FairShare.openPart(of: shares.streamsMax)
        guard room <= 0 || isCrowded, now >= memory.streamsCheckedAt + FrontendTimes.slowWatcher else {
            return room
        }
        memory.streamsCheckedAt = now
        for id in ids where calls[id].stream != nil {
            let isKept = calls[id].phase.isIdle && calls[id].sink.isEmpty && !calls[id].sink.isUnflushed
            let isOwed = calls[id].phase.isIdle || calls[id].phase.isReceiving
            let since = calls[id].stalledSince ?? now
            if isKept || isOwed && since + FrontendTimes.slowClient <= now { close(id) }
        }
        return room
    }

    /// Closes slow calls and connections, the slowest first, until all together hold at most `bytesMax`.
    private mutating func closeSlow(except one: SlotToken?, downTo bytesMax: Int) {
        var slow: [(isWatcher: Bool, since: UInt64, id: SlotToken, connection: HTTP2Connection?)] = []
        var stalledBytes = 0
        for id in ids where id != one && !calls[id].isSendingBackup {
            guard calls[id].memory.bytesCounted > 0 || !calls[id].sink.largePortions.isEmpty,
                let since = calls[id].stalledSince
            else { continue }
            stalledBytes += calls[id].memory.bytesCounted
            let lastProgress = calls[id].sink.progress.at
            if calls[id].hasOpenStream, calls[id].sink.blockedSince != nil,
                lastProgress + FrontendTimes.slowWatcher <= now
            {
                slow.append((true, lastProgress, id, nil))
            } else if since + FrontendTimes.slowClient <= now {
                slow.append((false, since, id, nil))
            }
        }
        memory.spareBytes = min(stalledBytes, shares.spareBytesMax)
        // A stream would end with its connection.
        let own = one.flatMap { isOpen($0) ? calls[$0].stream?.connection.name : $0 }
        for connection in multiplexed.all where connection.name != own && connection.bytesCounted > 0 {
            guard let since = connection.sink.blockedSince, since + FrontendTimes.slowClient <= now,
                !connection.streams.contains(where: { $0.map { calls[$0].isSendingBackup } ?? false })
            else { continue }
            slow.append((false, since, connection.name, connection))
        }
        slow.sort { $0.isWatcher == $1.isWatcher ? $0.since < $1.since : $0.isWatcher }
        // A little more than needed, or the next request would look for slow calls again.
        let goal = bytesMax - shares.spareBytesMax
        var count = 0
        for (isWatcher, _, id, connection) in slow where memory.bytesHeld > goal {
            if let connection {
                connection.close(&self)
            } else if calls[id].phase.isReceiving, calls[id].handler == nil {
                refuse(id, .bodyMemoryFull, closing: true)
            } else {
                close(id)
            }
            if isWatcher { releaseLargeEvents(isMemoryShort: true) }
            count += 1
        }
        if count > 0 {
            host.log(
                LogMessage(.warning, "closed \(count) slow connections, because others needed their memory"))
        }
    }
}
