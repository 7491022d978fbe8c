// Follows the keys of a range in a thread, and keeps only their latest state.
internal import Glibc
internal import RastBlockingClient
internal import RastNetwork

/// A key with its value, as a command gets it.
struct FollowedKey: Equatable, Sendable {
    let key: [UInt8]
    let value: [UInt8]
    let revision: UInt64
}

/// Reads a range with long polls. Each response has the whole range at one revision.
///
/// So no state shows half of a transaction, and none depends on the nodes' history of events.
struct KeyReader {
    private var client: ClusterClient
    private var request = ClientRequest.read("/kv".utf8)
    /// The store's revision in the last response. Nil reads without waiting.
    private var revision: UInt64?
    private var tag: [UInt8]?

    /// A node that hangs, or a new cluster with a lower revision, is noticed after this time.
    private static let waitNanoseconds: UInt64 = 10_000_000_000
    /// Smaller lists are transferred after each wait, because a new cluster can repeat an entity tag.
    private static let taggedBytesMin = 64 << 10

    private final class ListBody: BodySink {
        var bytes: [UInt8] = []
        func received(_ chunk: ArraySlice<UInt8>) -> Bool {
            bytes += chunk
            return true
        }
    }

    /// Reads the keys that begin with `prefix`, or if `isExact` only that key.
    init(_ client: ClusterClient, prefix: [UInt8], isExact: Bool = false) {
        self.client = client
        request.addField("Accept", "application/x-ndjson".utf8)
        request.add(isExact ? "start" : "prefix", prefix)
        if isExact { request.add("end", prefix + [0]) }
    }

    /// The keys: at once in the first call and after an error, otherwise after a change or a wait.
    ///
    /// - Returns: nil if the node knows that they are unchanged.
    /// - Throws: `ClientError`, or `CommandError` if a node refuses.
    mutating func read() throws -> [FollowedKey]? {
        var request = request
        if let revision {
            request.add("after", "\(revision)")
            request.waitNanoseconds = Self.waitNanoseconds
            if let tag { request.addField("If-None-Match", tag) }
        }
        revision = nil
        let body = ListBody()
        let response = try client.send(request, to: body)
        guard response.isSuccess || response.status == 304 else {
            throw CommandError(description: "\(response.endpoint): \(response.errorText)", exitStatus: 1)
        }
        let keys = response.isSuccess ? try Self.keys(in: body.bytes, from: response.endpoint) : nil
        revision = response.number("Rast-Revision")
        if keys != nil { tag = body.bytes.count < Self.taggedBytesMin ? nil : response.field("ETag") }
        return keys
    }

    /// Leaves out keys that are not UTF-8, which only etcd's API can create.
    private static func keys(in lines: [UInt8], from node: Endpoint) throws(CommandError) -> [FollowedKey] {
        var keys: [FollowedKey] = []
        for line in lines.split(separator: 0x0A) {
            guard let entry = JSONValue(Array(line)), let revision = entry["revision"]?.number,
                let text = entry["value"],
                let value = entry["encoding"]?.string == "base64" ? text.base64 : text.bytes
            else {
                throw CommandError(description: "\(node): its response is not a list of keys.", exitStatus: 1)
            }
            guard entry["keyBase64"] == nil, let key = entry["key"]?.bytes else { continue }
            keys.append(FollowedKey(key: key, value: value, revision: revision))
        }
        return keys
    }
}

/// A thread that reads the keys after each change. It outlasts any outage.
final class KeyFollower: Sendable {
    /// Is notified when ``takeChanged()`` has new keys.
    let waker: LoopWaker
    private let changed = Locked<[FollowedKey]?>(nil)

    /// Limit the load of keys that change all the time, and of requests that are denied.
    private static let pauseMicroseconds: UInt32 = 50_000
    private static let retryMicroseconds: UInt32 = 500_000

    /// Continues after the reader has returned `keys`.
    init(_ reader: KeyReader, after keys: [FollowedKey]) throws(SystemError) {
        waker = try LoopWaker()
        try Thread(named: "follower") { [self] in follow(reader, after: keys) }.detach()
    }

    /// The latest keys; nil if they have not changed since the last call.
    func takeChanged() -> [FollowedKey]? { changed.withLock { $0.take() } }

    private func follow(_ reader: KeyReader, after keys: [FollowedKey]) {
        var (reader, last, outage) = (reader, keys, OutageReport())
        while true {
            do {
                let keys = try reader.read()
                outage.succeeded("the keys can be read again.")
                if let keys, keys != last {
                    last = keys
                    changed.withLock { $0 = keys }
                    waker.notify()
                }
                usleep(Self.pauseMicroseconds)
            } catch {
                outage.failed("the keys cannot be read, and rast keeps trying: \(error)")
                usleep(Self.retryMicroseconds)
            }
        }
    }
}
