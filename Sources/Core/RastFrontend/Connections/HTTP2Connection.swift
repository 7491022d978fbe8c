// An HTTP/2 connection: its session, its unsent frames, its timer, and its end (decision 30).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastHTTP
internal import RastHTTP2
internal import RastService
internal import Synchronization

/// The HTTP/2 connections of a frontend.
final class HTTP2Connections {
    fileprivate(set) var all: [HTTP2Connection] = []
    /// Those with frames for the next flush.
    var unflushed: [HTTP2Connection] = []
}

extension SlotToken {
    /// No table has so many slots.
    fileprivate static let multiplexedBit: UInt32 = 1 << 30

    /// If this is the ``HTTP2Connection/name`` of a connection: its token.
    var multiplexedConnection: SlotToken? {
        slot & Self.multiplexedBit == 0
            ? nil : SlotToken(slot: slot ^ Self.multiplexedBit, generation: generation)
    }
}

/// Each of its streams has a call.
///
/// The fields that every request reads have no exclusivity checks. No access to one overlaps another.
final class HTTP2Connection {
    private enum Liveness {
        /// This node cannot serve clients, and sends nothing before a request. A client of gRPC sends none
        /// before the server's settings, so it uses its other endpoints.
        case mute
        case heard
        /// The client has been silent for the idle time.
        case pinged
        /// The first GOAWAY is sent. The second one follows at the deadline, if the client does not answer.
        case leaving
        /// The session is over, and its last frames are being sent.
        case ending
        /// Further input is discarded. If a frame of the client met a closed socket, the reset would drop the
        /// responses that it has not read.
        case lingering
        case closed
    }

    /// Stands for it among the ids of calls, in the timers and in the schedule.
    let name: SlotToken
    let transport: any Transport
    let session: HTTP2Session
    let caller: Caller?
    var client: ClientConnection?
    @safe @exclusivity(unchecked) var sender: Call.Sender
    var inbound: ReceiveBuffer
    private(set) var sink: ResponseSink
    @safe @exclusivity(unchecked) var parser = RequestParser()
    /// The call of each slot. It may be closed, or wait for the slot's next stream.
    @safe @exclusivity(unchecked) var streams: [CallID?] = []
    /// The number of those that are open.
    var callCount = 0 {
        didSet { session.keepSpareBytes(upTo: callCount == 0 ? 0 : spareBytesMax + Self.spareFrameBytes) }
    }
    /// The streams that wait for the connection's window, or for the kernel to take its frames.
    var blocked: [CallID] = []
    /// It reads on when its frames are sent.
    var isPaused = false
    /// It is in ``Schedule/runnable``.
    var isRunnable = false
    /// Its part of the memory of all connections.
    private(set) var bytesCounted = 0
    private(set) lazy var localPort = transport.localPort
    private var deadline = Deadline()
    @safe @exclusivity(unchecked) private var isUnflushed = false
    private unowned let owner: HTTP2Connections
    /// Its index in the owner's list.
    private var index: Int
    @safe @exclusivity(unchecked) private var liveness = Liveness.heard
    private var frameCount = 0
    @safe @exclusivity(unchecked) private var hasHadRequest = false

    /// The most reads in an iteration, for the sake of other connections.
    static let readsMax = 16
    /// While frames are small, the session gets this many bytes at a time. So an iteration can end
    /// between the requests of one read.
    static let sliceBytes = 1 << 10
    /// The calls of this many slots are kept for further streams, so that a request allocates little.
    static let keptCallsMax = 512
    /// The streams beyond its share, for probes and refusals.
    static let reservedStreams = 16
    private static let keptOutputBytesMax = 4 << 10
    /// The library's allocations for the frame that it is reading or writing.
    private static let spareFrameBytes = 1 << 10

    /// Takes over from the call of HTTP/1.1. `inbound` begins with the client's preface.
    init(
        _ token: SlotToken, _ transport: any Transport, _ session: HTTP2Session, _ inbound: ReceiveBuffer,
        replacing id: CallID, _ calls: inout CallTable
    ) {
        name = SlotToken(slot: token.slot | SlotToken.multiplexedBit, generation: token.generation)
        self.transport = transport
        self.session = session
        self.inbound = inbound
        (caller, sender) = (calls[id].caller, calls[id].sender)
        client = calls[id].client.take()
        sink = ResponseSink(transport, framing: .frames)
        owner = calls.multiplexed
        index = owner.all.count
        owner.all.append(self)
        calls.identity.group.http2Connections.add(1, ordering: .relaxed)
        // A burst of connections is admitted before any of them shows its protocol.
        if calls.settings.connectionOverhead != nil, calls.connectionsInReserve > 0 {
            sender.isReserved = true
        }
        if calls.refusesClients || !calls.service.hasJoined { liveness = .mute }
        setDeadline(calls.refusesClients ? calls.now + FrontendTimes.farewell : calls[id].deadline.at, &calls)
        makeRunnable(&calls)
    }

    /// Heads and acknowledgements need no window, so only this limit keeps a client from piling them up.
    var hasTooMuchUnsent: Bool {
        session.unsentBytes + session.output.count > 2 * HTTP2Session.unsentBytesMax
    }

    /// The limit of each kind of memory that it keeps for reuse. The overhead of its streams includes that
    /// memory, so an idle connection releases it with its calls.
    private var spareBytesMax: Int { min(callCount, Self.keptCallsMax) * HTTP2Stream.spareBytes }

    /// Whether its session goes on.
    var isOpen: Bool { liveness != .ending && liveness != .lingering && liveness != .closed }
    /// Whether the client is still to learn which of its streams are served.
    var awaitsFarewell: Bool { liveness == .leaving && !session.hasGoneAway }
    var isInFlight: Bool { sink.blockedSince != nil || isRunnable || awaitsFarewell }
    var mayHaveUnreadFrames: Bool { !isOpen || transport.unacknowledgedBytes > 0 }

    func makeRunnable(_ calls: inout CallTable) {
        if !exchange(&isRunnable, with: true) { calls.schedule.runnable.append(name) }
    }

    private func updateMemory(_ calls: inout CallTable) {
        let held = BufferPool.excess(session.bytesHeld) + BufferPool.excess(sink.buffer.bytesHeld)
        calls.memory.add(held - exchange(&bytesCounted, with: held))
    }

    // Sending ---------------------------------------------------------------------------------------------

    func flushLater() {
        if !exchange(&isUnflushed, with: true), liveness != .closed { owner.unflushed.append(self) }
    }

    /// Sends the frames. Once the kernel has all of them, blocked streams and the reading continue.
    func flush(_ calls: inout CallTable) {
        if isOpen, session.isOver {
            liveness = .ending
            closeStreams(&calls)
            setDeadline(calls.now + calls.settings.idleTime.nanoseconds, &calls)
        }
        isUnflushed = false
        if liveness == .mute || liveness == .lingering || liveness == .closed { return }
        var frames = exchange(&session.output, with: [])
        sink.buffer.append(whole: frames)
        let result = sink.send()
        session.unsentBytes = sink.buffer.count
        if bytesCounted > 0 || result != .sent { updateMemory(&calls) }
        switch result {
        case .broken: return close(&calls)
        case .paused: return makeRunnable(&calls)
        case .blocked:
            sink.noteBlocked(at: calls.now)
            if bytesCounted > 0, calls.memory.bytesHeld > calls.shares.cutOffBytes { close(&calls) }
            return
        case .sent: _ = sink.noteSent()
        }
        if liveness == .ending { return linger(&calls) }
        if frames.capacity <= max(Self.keptOutputBytesMax, spareBytesMax) {
            frames.removeAll(keepingCapacity: true)
            session.output = frames
        }
        if exchange(&isPaused, with: false) { makeRunnable(&calls) }
        guard !blocked.isEmpty, session.allowance > 0 else { return }
        for stream in exchange(&blocked, with: []) where calls.isOpen(stream) {
            calls[stream].stream?.isBlocked = false
            calls.sendLater(stream)
        }
    }

    // Time ------------------------------------------------------------------------------------------------

    private func setDeadline(_ moment: UInt64, _ calls: inout CallTable) {
        deadline.set(moment, for: name, in: &calls.schedule.timers)
    }

    /// Sets the deadline after bytes have arrived. Only complete frames gain time.
    func noteReceived(_ calls: inout CallTable) {
        updateMemory(&calls)
        let bytesMax = calls.settings.connectionBytesMax
        if BufferPool.excess(session.bytesHeld) > 0, calls.memory.bytesHeld > bytesMax,
            !calls.evict(downTo: bytesMax, sparing: name)
        {
            session.terminate(.enhanceYourCalm)
        }
        if awaitsFarewell || liveness == .mute { return }
        var moment = deadline.at
        if sender.isReserved, session.frameCount > 0 {
            sender.isReserved = calls.connectionsInReserve > 0
        }
        if exchange(&frameCount, with: session.frameCount) != frameCount, !sender.isReserved {
            moment = calls.now + calls.settings.idleTime.nanoseconds
            if liveness == .pinged { liveness = .heard }
        }
        let headEnd = session.isWithinFields ? calls.now + calls.settings.headTime.nanoseconds : .max
        setDeadline(min(moment, headEnd), &calls)
        // A connection beyond the limit serves the probes that it begins with, in the time of a head.
        if sender.isReserved, hasHadRequest { announceEnd(&calls) }
    }

    /// A timer has fired. Clients of gRPC keep silent connections, so one ends only if it answers no ping.
    func timerFired(_ calls: inout CallTable) {
        guard deadline.fire(at: calls.now, for: name, in: &calls.schedule.timers) else { return }
        setDeadline(calls.now + calls.settings.idleTime.nanoseconds, &calls)
        flushLater()
        switch liveness {
        case .leaving where awaitsFarewell: session.goAway()
        case .heard where session.isWithinFields || frameCount == 0: session.terminate(.protocolError)
        case .heard where sender.isReserved: announceEnd(&calls)
        case .heard, .leaving:
            liveness = .pinged
            session.ping()
        case .mute, .pinged, .ending, .lingering, .closed: close(&calls)
        }
    }

    // Ending ----------------------------------------------------------------------------------------------

    /// Has the client begin its further streams on another connection.
    func announceEnd(_ calls: inout CallTable) {
        if !isOpen || liveness == .mute || awaitsFarewell || session.hasGoneAway { return }
        session.announceEnd()
        liveness = .leaving
        setDeadline(calls.now + FrontendTimes.farewell, &calls)
        flushLater()
    }

    /// Sends the settings that were withheld until the node had joined its cluster.
    func unmute(_ calls: inout CallTable) {
        guard liveness == .mute else { return }
        liveness = .heard
        setDeadline(calls.now + calls.headTime(isReserved: sender.isReserved).nanoseconds, &calls)
        flushLater()
    }

    /// A client that does not wait for the settings gets its answer.
    func noteRequest() {
        hasHadRequest = true
        if liveness == .mute { liveness = .heard }
    }

    /// Whether a stream is refused in the way that gRPC repeats elsewhere. A client that has waited for the
    /// settings takes a connection beyond the limit for a usable one.
    func turnsAway(_ start: StreamStart, _ calls: borrowing CallTable) -> Bool {
        var claim: ShareClaim?
        guard sender.isReserved, frameCount > 0, start.grpc != nil,
            !calls.admitsConnection(of: sender.host, &claim)
        else { return false }
        return !session.heads[start.head].starts(with: "POST /grpc.health.v1.Health/".utf8)
    }

    private func closeStreams(_ calls: inout CallTable) {
        inbound.discard(to: &calls.memory.pool)
        for case let stream? in exchange(&streams, with: []) where calls.isOpen(stream) {
            calls.dismiss(stream)
        }
    }

    /// The last frame is sent. The client gets time to close first.
    private func linger(_ calls: inout CallTable) {
        transport.announceEnd()
        transport.shutDownWriting()
        liveness = .lingering
        setDeadline(calls.now + FrontendTimes.linger, &calls)
        discardInput(&calls)
    }

    /// Reads after the end of the session.
    func discardInput(_ calls: inout CallTable) {
        guard liveness == .lingering else { return flushLater() }
        for _ in 0..<Self.readsMax {
            let result = transport.receive(into: &inbound, pool: &calls.memory.pool)
            inbound.discard(to: &calls.memory.pool)
            switch result {
            case .received, .full: continue
            case .nothing: return
            case .ended, .broken: return close(&calls)
            }
        }
        makeRunnable(&calls)
    }

    /// Ends it with its streams. It loses its buffers at once, and is removed after the present step.
    func close(_ calls: inout CallTable) {
        if exchange(&liveness, with: .closed) == .closed { return }
        closeStreams(&calls)
        client = nil
        sender.claim = nil
        sink.discard()
        calls.memory.add(-exchange(&bytesCounted, with: 0))
        calls.identity.group.http2Connections.subtract(1, ordering: .relaxed)
        let last = owner.all.removeLast()
        if last !== self { (owner.all[index], last.index) = (last, index) }
        calls.schedule.closed.append(name)
    }
}

extension CallTable {
    /// Whether clients are better served by any other node: this one stops, or has a lasting fault of its
    /// own.
    var refusesClients: Bool { phase.isStopping || service.endOfStreams?.reason.scope == .node }
}
