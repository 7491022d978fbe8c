// The sockets, threads and clocks of a frontend, in memory.
package import RaftCore
public import RastAPI
public import RastAccess
package import RastCollections
public import RastFrontend
public import RastKeyValue
internal import RastReplica
public import RastService
public import RastSnapshot
internal import RastWire

/// The two directions of one connection.
public final class MemoryPipe {
    /// The client's bytes that the node has not read yet.
    public var unread: [UInt8] = []
    /// The node's bytes that the client has not taken yet.
    public var written: [UInt8] = []
    /// The node is blocked while ``written`` has this many bytes. With 0, its writes fail.
    public var capacity = Int.max
    public var hasClientEnded = false
    /// The client's host and port.
    public var address = "here:1"
    /// Whether the client is on the node's machine.
    public var isLoopback = true
    /// The node sends no more.
    public package(set) var hasNodeEnded = false
    package private(set) var token: SlotToken?

    public init() {}

    /// The node's end. The pipe has ended when it is released.
    public var transport: any Transport { NodeEnd(self) }

    public var event: TransportEvent {
        TransportEvent(
            isReadable: !unread.isEmpty || hasClientEnded,
            isWritable: capacity == 0 || written.count < capacity,
            isEnding: hasClientEnded, isHungUp: false)
    }

    /// Reports the pipe's state to a frontend. The first call connects it.
    public func notify(_ frontend: inout Frontend, as caller: @autoclosure () -> Caller? = nil) {
        if token == nil, !hasNodeEnded, let connection = frontend.admit(transport, caller()) {
            token = frontend.insert(connection)
        }
        if let token { frontend.take(event, of: token) }
    }
}

private final class NodeEnd: Transport {
    private let pipe: MemoryPipe

    init(_ pipe: MemoryPipe) { self.pipe = pipe }
    deinit { pipe.hasNodeEnded = true }

    func receive(into buffer: inout ReceiveBuffer, pool: inout BufferPool) -> ReceiveResult {
        if pipe.unread.isEmpty { return pipe.hasClientEnded ? .ended : .nothing }
        return unsafe buffer.receive(pool: &pool) { space in
            let count = min(space.count, pipe.unread.count)
            unsafe pipe.unread.withUnsafeBytes {
                unsafe space.copyMemory(from: .init(rebasing: $0[..<count]))
            }
            pipe.unread.removeFirst(count)
            return .received(count, mayHaveMore: count == space.count)
        }
    }

    func send(_ buffer: inout SendBuffer, bytesMax: Int) -> FlushResult {
        buffer.flush(bytesMax: bytesMax) { buffer, left in
            // The client has closed its socket, and its kernel answers with a reset.
            if pipe.capacity == 0 { return .broken }
            let free = pipe.capacity - pipe.written.count
            guard free > 0, let (bytes, range) = buffer.part(0) else { return .blocked }
            let sent = range.prefix(min(free, left))
            pipe.written += bytes[sent]
            return .sent(bytes: sent.count)
        }
    }

    func shutDownWriting() { pipe.hasNodeEnded = true }
    var unacknowledgedBytes: Int { pipe.written.count }
    func announceEnd() {}
    func resetWhenClosed(_ resets: Bool) {}
    var remote: (address: String, isLoopback: Bool) { (pipe.address, pipe.isLoopback) }
    var localAddress: String? { nil }
    var localPort: UInt16? { nil }
}

/// The work of other threads is done at once, and its results wait in ``chunks``. Every address is valid.
public final class MemoryHost: FrontendHost, Clocks {
    public var chunks: [BackgroundChunk] = []
    /// While this is set, the results of scans do not arrive, as if their thread were busy.
    public var holdsScans = false {
        didSet { if !holdsScans { chunks += exchange(&heldScans, with: []) } }
    }
    /// The queue that ``holdsScans`` stops.
    public var heldQueue = BackgroundQueue.scans
    private var heldScans: [BackgroundChunk] = []
    /// The monotonic clock.
    public var time: UInt64 = 0
    /// The wall clock in nanoseconds since its start, if it does not follow the monotonic one.
    package var trueTime: UInt64?
    /// Each reading advances the clock by this much, so that the time budgets of an iteration can run out.
    public var nanosecondsPerReading: UInt64 = 0
    public private(set) var logged: [String] = []

    private var random: Random

    public init(seed: UInt64 = 0) { random = Random(seed: seed) }

    public var clocks: any Clocks { self }
    public var monotonicNanoseconds: UInt64 {
        time += nanosecondsPerReading
        return time
    }
    public var threadNanoseconds: UInt64 { monotonicNanoseconds }
    public var wallClockMilliseconds: UInt64 {
        1_800_000_000_000 + clockLead + (trueTime ?? time) / 1_000_000
    }
    /// The milliseconds by which its time of day is ahead.
    package var clockLead: UInt64 = 0

    public func log(_ message: LogMessage) { logged.append(message.text) }
    public func audit(_ line: [UInt8], from sender: String) {
        logged.append(String(decoding: line, as: UTF8.self))
    }
    public func document(_ name: DocumentName) -> [UInt8] { Array("\(name)".utf8) }
    public func nodeURL(_ text: String, in field: String) -> String { text }
    public func etcdMembers(_ members: [Status.Member], askedAt address: String?) -> [Status.Member] {
        members
    }
    public func wake(frontend number: Int) {}
    public func pause() {}

    /// It has the length of SHA-256, but is no cryptographic hash.
    public func sha256(_ bytes: [UInt8]) -> [UInt8] {
        var random = Random(seed: digest(bytes.span, bytes.indices, after: 0))
        return (0..<32).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    public func beginSHA256() -> any StreamDigest { CollectingDigest(sha256) }

    public func randomBytes(_ count: Int) -> [UInt8] {
        (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    }

    public func acceptSession(
        _ challenge: PeerChallenge, secrets: PeerSecrets, on transport: (any Transport)?
    ) -> (session: any PeerProofs, answer: PeerChallenge)? { nil }

    public func makeNext(
        of source: any ChunkSource, for receiver: BackgroundChunk.Receiver, on queue: BackgroundQueue
    ) {
        let chunk = BackgroundChunk(bytes: source.next(), receiver: receiver)
        if holdsScans, queue == heldQueue { heldScans.append(chunk) } else { chunks.append(chunk) }
    }

    public func release(_ source: any ChunkSource, on queue: BackgroundQueue) { source.cancel() }

    /// Credentials with a token for each of these grants, or else an admin. Its name is also its secret.
    public func credentials(_ grants: [(name: String, Grant?)]) -> AccessCredentials {
        let tokens = grants.map {
            AccessToken(
                name: $0, hash: sha256(Array($0.utf8)), grants: $1.map { [$0] } ?? [], isAdmin: $1 == nil)
        }
        var credentials = AccessCredentials()
        credentials.tokens = TokenSet(tokens: tokens)
        return credentials
    }
}

private final class CollectingDigest: StreamDigest {
    private var all: [UInt8] = []
    private let hash: ([UInt8]) -> [UInt8]

    init(_ hash: @escaping ([UInt8]) -> [UInt8]) { self.hash = hash }

    func update(_ bytes: Span<UInt8>) { all += bytes.indices.map { bytes[$0] } }
    func finish() -> [UInt8] { hash(all) }
}

package struct AnyAddress: AddressRules {
    package init() {}

    package func parse(_ url: String) -> (url: String, host: String)? { (url, url) }
    package func refusal(ofNewMemberAt urls: MemberURLs) -> Refusal? { nil }
}
