// The server's side of one HTTP/2 connection, by libnghttp2: bytes become events, and calls become bytes.
internal import CRastNghttp2
internal import RastHTTP

/// Has no socket and no clock. Every function leaves all frames that it causes in ``output``.
@safe public final class HTTP2Session {
    /// The frames that are to be sent.
    public var output: [UInt8] = []
    /// The bytes that were taken from ``output``, and that the kernel has not taken yet.
    public var unsentBytes = 0
    /// The heads that events refer to.
    public internal(set) var heads: [UInt8] = []
    /// Whether a block of fields has begun, and is not complete.
    public internal(set) var isWithinFields = false
    /// The number of complete frames so far.
    public internal(set) var frameCount = 0
    /// Whether the GOAWAY is sent that names the last stream.
    public private(set) var hasGoneAway = false

    private(set) var raw: OpaquePointer?
    private let pool: UnsafeMutablePointer<BlockPool>
    var events: [HTTP2Event] = []
    private var eventsTaken = 0
    var fields = RequestFields()
    /// For each slot, the part of the announced length that has not arrived.
    var missingBytes: [Int?] = []
    var freeSlots: [Int] = []
    var resets = FloodLimit.resets
    var controlFrames = FloodLimit.controlFrames
    /// The bytes that the library is reading, and those that it is to send.
    var input: UnsafePointer<UInt8>?
    var offered = unsafe UnsafeBufferPointer<UInt8>(start: nil, count: 0)
    var written = WrittenHead()
    var responseFields: [nghttp2_nv] = unsafe []
    /// The client has answered the ping that follows the first GOAWAY.
    var isFarewellAnswered = false
    /// The library has failed, and may only be released.
    private var hasFailed = false

    /// The first line of a connection (RFC 9113 §3.4).
    public static let prefaceLine = "PRI * HTTP/2.0\r\n"
    /// The payload of the ping that follows the first GOAWAY.
    static let farewell = Array("farewell".utf8)
    /// Bodies are counted in the node's memory as they arrive, so the windows need not hold them back.
    private static let streamWindow: UInt32 = 1 << 20
    private static let connectionWindow: Int32 = 16 << 20

    /// Nil without memory.
    public init?() {
        unsafe pool = .allocate(capacity: 1)
        unsafe pool.initialize(to: BlockPool())
        var (option, session): (OpaquePointer?, OpaquePointer?)
        guard unsafe nghttp2_option_new(&option) == 0 else { return nil }
        defer { unsafe nghttp2_option_del(option) }
        unsafe nghttp2_option_set_no_http_messaging(option, 1)
        unsafe nghttp2_option_set_no_closed_streams(option, 1)
        // `FloodLimit` replaces these two limits: the first is below the needs of real clients, and reads a
        // clock. The library still ends a connection after 8 CONTINUATION frames for one head.
        unsafe nghttp2_option_set_stream_reset_rate_limit(option, 1 << 62, 1 << 30)
        unsafe nghttp2_option_set_max_outbound_ack(option, 10_000)
        // Its limit of glitches reads a clock too, and counts the rest of each refused upload.
        unsafe rast_nghttp2_allow_glitches(option)
        guard let callbacks = unsafe Self.makeCallbacks() else { return nil }
        defer { unsafe nghttp2_session_callbacks_del(callbacks) }
        let owner = unsafe Unmanaged.passUnretained(self).toOpaque()
        var allocator = unsafe BlockPool.allocator(of: pool)
        // The sanitizer must see each block with its exact size and lifetime.
        let result =
            if rast_has_address_sanitizer() != 0 {
                unsafe nghttp2_session_server_new2(&session, callbacks, owner, option)
            } else {
                unsafe nghttp2_session_server_new3(&session, callbacks, owner, option, &allocator)
            }
        guard result == 0 else { return nil }
        unsafe raw = session
        // Without the second setting, the library keeps a tree of priorities, in which a frame can take as
        // long as there are streams (RFC 9218 §2.1).
        let settings = [
            (NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, Self.streamWindow),
            (NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1),
        ].map { nghttp2_settings_entry(settings_id: Int32($0.rawValue), value: $1) }
        check(unsafe nghttp2_submit_settings(raw, 0, settings, settings.count))
        check(unsafe nghttp2_session_set_local_window_size(raw, 0, 0, Self.connectionWindow))
        writeFrames()
    }

    deinit {
        unsafe pool.pointee.limit(to: 0)
        unsafe nghttp2_session_del(raw)
        unsafe pool.deinitialize(count: 1).deallocate()
    }

    /// Whether the connection is to be closed after ``output``.
    public var isOver: Bool {
        unsafe hasFailed || nghttp2_session_want_read(raw) == 0 && nghttp2_session_want_write(raw) == 0
    }

    /// The memory of an incomplete head.
    public var bytesHeld: Int { fields.bytesHeld }

    /// The memory that the library has freed, and that is kept for further streams. It depends on the
    /// library's version, so no decision may depend on it.
    public var spareBytes: Int { unsafe pool.pointee.bytes }

    /// Sets the limit of ``spareBytes``, which is 0 at first.
    public func keepSpareBytes(upTo bytesMax: Int) { unsafe pool.pointee.limit(to: bytesMax) }

    // Receiving -------------------------------------------------------------------------------------------

    /// Reads all the bytes. `now` is in nanoseconds.
    public func receive(_ bytes: Span<UInt8>, at now: UInt64) {
        if hasFailed { return }
        resets.refill(at: now)
        controlFrames.refill(at: now)
        unsafe bytes.withUnsafeBufferPointer { bytes in
            unsafe input = bytes.baseAddress
            // Errors of the client are answered with frames. The results are those after which no frame
            // helps: a wrong preface, and a flood.
            if unsafe nghttp2_session_mem_recv(raw, bytes.baseAddress, bytes.count) < 0 { hasFailed = true }
        }
        if resets.isExceeded || controlFrames.isExceeded { return terminate(.enhanceYourCalm) }
        // Not in the callback: the library opens streams until the GOAWAY is sent. They would be executed,
        // and the client would repeat them as unprocessed (RFC 9113 §6.8).
        if isFarewellAnswered { goAway() } else { writeFrames() }
    }

    /// The oldest event. Sending causes events too.
    public func nextEvent() -> HTTP2Event? {
        guard eventsTaken < events.count else {
            // An idle connection keeps little.
            events.removeAll(keepingCapacity: events.capacity <= 256)
            heads.removeAll(keepingCapacity: heads.capacity <= 16 << 10)
            eventsTaken = 0
            return nil
        }
        eventsTaken += 1
        return events[eventsTaken - 1]
    }

    /// Replaces the contents of `head` with the head of a stream. Returns false if they are equal already.
    public func update(_ head: inout [UInt8], from start: StreamStart) -> Bool {
        let all = heads
        let new = all.span.extracting(start.head)
        if head.span.hasSameBytes(as: new) { return false }
        head.removeAll(keepingCapacity: true)
        head.append(capacity: new.count) { $0.write(bytes: new) }
        return true
    }

    // The connection's life -------------------------------------------------------------------------------

    public func ping() {
        if !hasFailed { check(unsafe nghttp2_submit_ping(raw, 0, nil)) }
        writeFrames()
    }

    /// Asks the client to begin no further stream. Those on their way are still served: ``goAway()`` follows
    /// after a round trip (RFC 9113 §6.8).
    public func announceEnd() {
        if hasFailed || hasGoneAway { return }
        check(unsafe nghttp2_submit_shutdown_notice(raw))
        // Pings would overtake it.
        writeFrames()
        if !hasFailed { check(unsafe nghttp2_submit_ping(raw, 0, Self.farewell)) }
        writeFrames()
    }

    /// Ignores further streams. The session is over when the open ones are.
    public func goAway() {
        if !hasFailed, !exchange(&hasGoneAway, with: true) {
            let last = unsafe nghttp2_session_get_last_proc_stream_id(raw)
            check(unsafe nghttp2_submit_goaway(raw, 0, last, HTTP2ErrorCode.none.rawValue, nil, 0))
        }
        writeFrames()
    }

    /// Ends the session with all its streams.
    public func terminate(_ code: HTTP2ErrorCode) {
        if !hasFailed { check(unsafe nghttp2_session_terminate_session(raw, code.rawValue)) }
        writeFrames()
    }

    // The library -----------------------------------------------------------------------------------------

    var isUsable: Bool { !hasFailed }

    /// Other errors concern a stream that has ended meanwhile.
    func check(_ result: Int32) { if result < 0, nghttp2_is_fatal(result) != 0 { hasFailed = true } }

    func writeFrames() {
        var frame: UnsafePointer<UInt8>?
        while !hasFailed {
            let count = unsafe nghttp2_session_mem_send(raw, &frame)
            guard count > 0 else {
                hasFailed = count < 0
                return
            }
            unsafe append(frame, count)
        }
    }

    func append(_ bytes: UnsafePointer<UInt8>?, _ count: Int) {
        let bytes = unsafe UnsafeBufferPointer(start: bytes, count: count)
        output.append(capacity: count) { unsafe $0.write(bytes: bytes.span) }
    }
}

extension Span<UInt8> {
    /// Compares eight bytes at a time. Heads contain tokens, so it does not stop at the first difference.
    fileprivate func hasSameBytes(as other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        var difference: UInt64 = 0
        for word in 0..<count / 8 {
            difference |=
                unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: word &* 8, as: UInt64.self)
                ^ other.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: word &* 8, as: UInt64.self)
        }
        for index in count / 8 * 8..<count { difference |= UInt64(self[index] ^ other[index]) }
        return difference == 0
    }
}
