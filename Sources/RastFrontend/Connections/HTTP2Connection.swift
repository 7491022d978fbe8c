// An HTTP/2 connection: its session, the calls of its streams, and its end (decision 30).
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastHTTP2
internal import RastIO

/// The connections that have frames for the next flush. A stream adds its connection while its call is being
/// changed, and so cannot reach the table.
final class UnflushedFrames {
    var connections: [CallID] = []
}

/// The call of the connection has its timer and its unsent frames. Each stream has a call of its own.
final class HTTP2Connection {
    private enum Liveness {
        case heard
        /// The client has been silent for the idle time.
        case pinged
        /// The first GOAWAY is sent. The second one follows at the deadline, if the client does not answer.
        case leaving
    }

    let id: CallID
    let transport: any Transport
    let session: HTTP2Session
    var inbound: ReceiveBuffer
    @safe @exclusivity(unchecked) var parser = RequestParser()
    /// The call of each slot. It may be closed, or wait for the slot's next stream.
    @safe @exclusivity(unchecked) var streams: [CallID?] = []
    /// The streams that wait for the connection's window, or for the kernel to take its frames.
    var blocked: [CallID] = []
    /// It reads on when its frames are sent.
    var isPaused = false
    private(set) lazy var localPort = transport.localPort
    private var isUnflushed = false
    private let unflushed: UnflushedFrames
    private var liveness = Liveness.heard
    private var frameCount = 0

    /// The most reads in an iteration, for the sake of other connections.
    static let readsMax = 16
    /// While frames are small, the session gets this many bytes at a time. So an iteration can end
    /// between the requests of one read.
    static let sliceBytes = 1 << 10
    /// The calls of this many slots are kept for further streams, so that a request allocates little.
    static let keptCallsMax = 512
    private static let keptOutputBytesMax = 4 << 10
    private static let farewellTime: UInt64 = 250_000_000

    /// `inbound` begins with the client's preface. Nil without memory.
    init?(_ id: CallID, _ transport: any Transport, _ inbound: ReceiveBuffer, _ unflushed: UnflushedFrames) {
        guard let session = HTTP2Session() else { return nil }
        self.id = id
        self.transport = transport
        self.session = session
        self.inbound = inbound
        self.unflushed = unflushed
    }

    /// Heads and acknowledgements need no window, so only this limit keeps a client from piling them up.
    var hasTooMuchUnsent: Bool {
        session.unsentBytes + session.output.count > 2 * HTTP2Session.unsentBytesMax
    }

    /// Whether the client is still to learn which of its streams are served.
    var awaitsFarewell: Bool { if case .leaving = liveness { !session.hasGoneAway } else { false } }

    // Sending ---------------------------------------------------------------------------------------------

    func flushLater() { if !exchange(&isUnflushed, with: true) { unflushed.connections.append(id) } }

    /// Sends the frames. Once the kernel has all of them, blocked streams and the reading continue.
    func flush(_ calls: inout CallTable) {
        isUnflushed = false
        var frames = exchange(&session.output, with: [])
        calls[id].sink.buffer.append(whole: frames)
        if session.isOver {
            closeStreams(&calls)
            return calls.stopReading(id)
        }
        let isSent = calls.flush(id)
        guard calls.contains(id) else { return }
        session.unsentBytes = calls[id].sink.buffer.count
        guard isSent else { return }
        if session.output.isEmpty, frames.capacity <= Self.keptOutputBytesMax {
            frames.removeAll(keepingCapacity: true)
            session.output = frames
        }
        if exchange(&isPaused, with: false) { calls.makeRunnable(id) }
        guard !blocked.isEmpty, session.allowance > 0 else { return }
        for stream in exchange(&blocked, with: []) where calls.contains(stream) {
            calls[stream].stream?.isBlocked = false
            calls.sendLater(stream)
        }
    }

    // Time ------------------------------------------------------------------------------------------------

    /// Sets the deadline after bytes have arrived. Only complete frames gain time.
    func noteReceived(_ calls: inout CallTable) {
        let held = BufferPool.excess(session.bytesHeld)
        if exchange(&calls[id].memory.parsedBytes, with: held) != held { calls.updateMemory(id) }
        if held > 0, !calls.hasMemory(for: 0, id) { session.terminate(.enhanceYourCalm) }
        if awaitsFarewell { return }
        var deadline = calls[id].timer.deadline
        if exchange(&frameCount, with: session.frameCount) != frameCount {
            deadline = calls.now + calls.settings.idleTime.nanoseconds
            if case .pinged = liveness { liveness = .heard }
        }
        let headEnd = session.isWithinFields ? calls.now + calls.settings.headTime.nanoseconds : .max
        calls.setDeadline(id, at: min(deadline, headEnd))
        if calls[id].sender.isReserved, frameCount > 0 { limitReserved(&calls) }
    }

    /// A connection beyond the limit serves the probes that it has begun with.
    private func limitReserved(_ calls: inout CallTable) {
        calls[id].sender.isReserved = calls.identity.group.connections > calls.settings.connectionsMax
        if calls[id].sender.isReserved { announceEnd(&calls) }
    }

    /// Clients of gRPC keep silent connections, so one ends only if its client does not answer a ping.
    func expire(_ calls: inout CallTable) {
        flushLater()
        if awaitsFarewell { return session.goAway() }
        if session.isWithinFields || frameCount == 0 { return session.terminate(.protocolError) }
        if case .pinged = liveness { return calls.close(id) }
        liveness = .pinged
        session.ping()
    }

    // Ending ----------------------------------------------------------------------------------------------

    /// Has the client begin its further streams on another connection.
    func announceEnd(_ calls: inout CallTable) {
        if awaitsFarewell || session.hasGoneAway { return }
        session.announceEnd()
        liveness = .leaving
        calls.setDeadline(id, at: calls.now + Self.farewellTime)
        flushLater()
    }

    func closeStreams(_ calls: inout CallTable) {
        inbound.discard(to: &calls.memory.pool)
        for case let stream? in exchange(&streams, with: []) where calls.contains(stream) {
            calls.dismiss(stream)
        }
    }
}
