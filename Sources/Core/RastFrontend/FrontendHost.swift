// Everything that a frontend needs from the system: sockets, clocks, threads, hashes and logs.
public import RastAPI
public import RastAccess
public import RastCollections
public import RastService
public import RastSnapshot

/// The byte stream of one connection. It is closed when the last reference ends.
public protocol Transport: AnyObject {
    /// Reads once.
    func receive(into buffer: inout ReceiveBuffer, pool: inout BufferPool) -> ReceiveResult
    func send(_ buffer: inout SendBuffer, bytesMax: Int) -> FlushResult
    /// Announces that the bytes sent so far are complete. TLS has a message for that.
    func announceEnd()
    /// Ends the sending direction.
    func shutDownWriting()
    /// Whether the other end sees an error when the connection is closed, even by the death of this process.
    func resetWhenClosed(_ resets: Bool)
    /// The other end, as host and port, and whether both ends are loopback addresses.
    var remote: (address: String, isLoopback: Bool) { get }
    /// This end, as host and port.
    var localAddress: String? { get }
    var localPort: UInt16? { get }
    /// The sent bytes that have not reached the other machine yet, with the overhead of TLS.
    var unacknowledgedBytes: Int { get }
}

/// A change of a ``Transport``. Each is reported once.
public struct TransportEvent {
    /// A read would return data, the end of the stream or an error.
    public var isReadable: Bool
    public var isWritable: Bool
    /// The other end has closed its sending side.
    public var isEnding: Bool
    /// Both directions are closed.
    public var isHungUp: Bool

    @inlinable
    public init(isReadable: Bool, isWritable: Bool, isEnding: Bool, isHungUp: Bool) {
        self.isReadable = isReadable
        self.isWritable = isWritable
        self.isEnding = isEnding
        self.isHungUp = isHungUp
    }
}

public protocol Clocks: AnyObject {
    var monotonicNanoseconds: UInt64 { get }
    /// The processor time of the calling thread.
    var threadNanoseconds: UInt64 { get }
    /// Since 1970.
    var wallClockMilliseconds: UInt64 { get }
}

/// The services of a frontend's thread and process.
public protocol FrontendHost {
    var clocks: any Clocks { get }
    func log(_ message: LogMessage)
    /// Appends a line to the audit log. The sender is a token's name, or else a host.
    func audit(_ line: [UInt8], from sender: String)
    func document(_ name: DocumentName) -> [UInt8]
    /// The URL of a node in its usual notation. The refusal names `field`.
    func nodeURL(_ text: String, in field: String) throws(Refusal) -> String
    /// The members with their URLs for a client of etcd's API that has connected to this address.
    func etcdMembers(_ members: [Status.Member], askedAt address: String?) -> [Status.Member]

    func sha256(_ bytes: [UInt8]) -> [UInt8]
    func beginSHA256() -> any StreamDigest
    /// Bytes that nobody can predict.
    func randomBytes(_ count: Int) -> [UInt8]
    /// Begins the session of a peer's connection; nil if none of the secrets has made the challenge.
    func acceptSession(
        _ challenge: PeerChallenge, secrets: PeerSecrets, on transport: (any Transport)?
    ) -> (session: any PeerProofs, answer: PeerChallenge)?

    /// Has another thread call ``ChunkSource/next()``. The frontend gets the result as a chunk.
    func makeNext(
        of source: any ChunkSource, for receiver: BackgroundChunk.Receiver, on queue: BackgroundQueue)
    /// Has that thread call ``ChunkSource/cancel()``, and drop the source.
    func release(_ source: any ChunkSource, on queue: BackgroundQueue)
    /// Makes the thread of another frontend run an iteration.
    func wake(frontend number: Int)
    /// Lets other threads run for a few microseconds.
    func pause()
}

/// A document that is compiled into the program (http-api.md §7).
public enum DocumentName {
    case openapi, dashboard
    /// The dashboard's Content-Security-Policy.
    case dashboardPolicy
}

/// Work of one queue does not wait for that of another.
public enum BackgroundQueue {
    /// Pages, documents and lists.
    case responses
    case longResponses, backups
    /// Queries about the past that read few records.
    case lookups
    /// Short responses that may read the whole store.
    case scans
    /// Large checks of whether a change could be undone.
    case verdicts
    /// Large events.
    case events
}

/// A chunk that another thread has made.
public struct BackgroundChunk: Sendable {
    public enum Receiver: Sendable {
        case call(SlotToken)
        /// All watchers of the large event with this number.
        case watchers(ofEvent: UInt64)
    }
    /// Nil after the last.
    let bytes: [UInt8]?
    let receiver: Receiver

    public init(bytes: [UInt8]?, receiver: Receiver) {
        self.bytes = bytes
        self.receiver = receiver
    }
}
