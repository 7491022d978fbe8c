// Reads and writes the entries of a cluster for `rast export` and `rast import`.
public import RastBlockingClient
internal import RastClientCore
internal import RastJSON

/// One step of a bulk change.
public struct WrittenRevision: Sendable {
    public let revision: UInt64
    public let keyCount: Int

    public init(_ revision: UInt64, keyCount: Int) { (self.revision, self.keyCount) = (revision, keyCount) }
}

/// The keys of a cluster. Its methods throw `ClientError` or ``EntryError``.
public struct EntryStore {
    private var client: ClusterClient
    /// The revisions that ``apply(_:progress:)`` has written.
    public private(set) var revisions: [WrittenRevision] = []
    /// The revision at which ``entries(of:)`` has first read keys.
    private var firstReadRevision: UInt64?

    /// The limits of `POST /txn`, with space for the text around the operations.
    static let operationsMax = 1_000
    static let bytesMax = (4 << 20) - 32
    private static let conditionalAttemptsMax = 8

    public init(_ client: ClusterClient) { self.client = client }

    /// All entries with a prefix. They are one stream, so they are of one revision.
    /// `past` is a revision or a time.
    public mutating func entries(
        below prefix: [UInt8], hasValues: Bool = true, at past: String? = nil
    ) throws -> [FileEntry] {
        var request = ClientRequest.read("/kv".utf8)
        request.add("prefix", prefix)
        if !hasValues { request.add("keys") }
        if let past { request.add("at", past) }
        request.addField("Accept", "application/x-ndjson".utf8)
        let collector = EntryCollector()
        do {
            let response = try send(request, to: collector)
            if !collector.rest.isEmpty { throw Self.malformed(response) }
        } catch {
            throw collector.isMalformed ? EntryError("the response is not a list of keys.") : error
        }
        return collector.entries
    }

    /// The entries of those keys that exist. Unlike a list, this needs no grant for any other key.
    mutating func entries(of keys: ArraySlice<[UInt8]>) throws -> [FileEntry] {
        if keys.isEmpty { return [] }
        if keys.count <= Self.operationsMax / 2 {
            let response = try client.send(Self.transaction(keys.map(Self.lookup)))
            if response.problem?.code != "answer_too_large" || keys.count == 1 {
                try Self.requireSuccess(response)
                guard let body = JSONValue(response.body), let results = body["results"]?.elements else {
                    throw Self.malformed(response)
                }
                firstReadRevision = firstReadRevision ?? body["revision"]?.number
                return try results.compactMap { $0["list"]?.list("entries").first ?? $0["get"] }
                    .filter { $0["key"] != nil }.map { try FileEntry(listed: $0, isFromNode: true) }
            }
        }
        return try entries(of: keys.prefix(keys.count / 2)) + entries(of: keys.dropFirst(keys.count / 2))
    }

    /// `get` names only keys in UTF-8. Any other key is the first one with itself as the prefix.
    private static func lookup(_ key: [UInt8]) -> [UInt8] {
        if isUTF8(key.span) { return jsonObject(["get": jsonObject(["key": textString(key)])]) }
        let prefix = jsonObject(["base64": base64String(key)])
        return jsonObject(["list": jsonObject(["prefix": prefix, "limit": Array("1".utf8)])])
    }

    /// Applies changes in order, with as few transactions as possible.
    ///
    /// A key that must not lose a new TTL or lease is written only if it is unchanged since it was read, and
    /// is otherwise read again. The last attempt has no conditions, so that a busy key cannot stop an import.
    ///
    /// - Parameters:
    ///   - changes: of distinct keys.
    ///   - progress: receives the number of changes and bytes that are written, after each transaction.
    /// - Returns: the revision of the last transaction.
    /// - Throws: if a transaction fails. The earlier ones stay.
    public mutating func apply(
        _ changes: [EntryChange], progress: (_ changes: Int, _ bytes: UInt64) -> Void
    ) throws -> UInt64 {
        var (rest, revision, written) = (changes[...], UInt64(0), UInt64(0))
        var countMax = Self.operationsMax
        let planned = firstReadRevision
        var (since, attempt) = (planned, 1)
        while let first = rest.first {
            let (conditions, operations) = Self.batch(of: rest.prefix(countMax), unwrittenSince: since)
            let batch = Array(rest.prefix(max(1, operations.count)))
            var request = first.put
            if !operations.isEmpty {
                request = Self.transaction(operations, if: conditions)
                request.addIdempotencyKey()
            }
            let response = try client.send(request)
            // The cluster applies nothing if it cannot keep the response for a retry.
            if response.problem?.code == "answer_too_large", operations.count > 1 {
                countMax = operations.count / 2
                continue
            }
            guard response.isApplied else { throw Self.refusal(response, of: batch) }
            guard let result = JSONValue(response.body), let reached = result["revision"]?.number else {
                throw Self.malformed(response)
            }
            if result["succeeded"]?.boolean == false {
                attempt += 1
                try requireNoNewExpiry(in: batch)
                since = attempt < Self.conditionalAttemptsMax ? firstReadRevision : nil
                continue
            }
            (rest, revision, since, attempt) = (rest.dropFirst(batch.count), reached, planned, 1)
            // If others have deleted the keys meanwhile, the revision is that of their last write.
            let deletions = result.list("results").map { $0["delete"]?["deleted"]?.number }
            if deletions.isEmpty || deletions.contains(where: { $0 != 0 }) {
                revisions.append(WrittenRevision(reached, keyCount: batch.count))
            }
            written += UInt64(batch.reduce(0) { $0 + $1.entry.value.count })
            progress(changes.count - rest.count, written)
        }
        return revision
    }

    /// Encodes as many of the changes as fit into a transaction.
    private static func batch(
        of changes: ArraySlice<EntryChange>, unwrittenSince revision: UInt64?
    ) -> (conditions: [[UInt8]], operations: [[UInt8]]) {
        var (conditions, operations, bytes) = ([[UInt8]](), [[UInt8]](), 0)
        for change in changes {
            let operation = change.operation
            let condition =
                change.sparesNewExpiry ? revision.map(KeySubject.key(change.entry.key).unwritten) : nil
            bytes += operation.count + 1 + (condition.map { $0.count + 1 } ?? 0)
            if bytes > bytesMax { break }
            operations.append(operation)
            if let condition { conditions.append(condition) }
        }
        return (conditions, operations)
    }

    /// Reads the keys again, and sets ``firstReadRevision`` to the revision of that read.
    private mutating func requireNoNewExpiry(in batch: [EntryChange]) throws {
        let keys = batch.filter(\.sparesNewExpiry).map(\.entry.key)
        firstReadRevision = nil
        let expiring = try entries(of: keys[...]).filter { $0.expires && keys.contains($0.key) }
        guard expiring.isEmpty else {
            throw EntryError(
                "another client has given these keys a TTL or lease during the import: "
                    + "\(keyNames(expiring.map(\.key))). Run the command again.")
        }
    }

    private static func transaction(_ operations: [[UInt8]], if conditions: [[UInt8]] = []) -> ClientRequest {
        var request = ClientRequest(.post, path: "/txn")
        let guards = conditions.isEmpty ? nil : jsonArray(conditions)
        request.attach(json: jsonObject(["if": guards, "then": jsonArray(operations)]))
        (request.isRepeatable, request.sendsTimeout) = (true, true)
        return request
    }

    private mutating func send(_ request: ClientRequest, to sink: any BodySink) throws -> ClientResponse {
        let response = try client.send(request, to: sink)
        try Self.requireSuccess(response)
        return response
    }

    static func requireSuccess(_ response: ClientResponse) throws(EntryError) {
        guard response.isSuccess else { throw refusal(response, of: []) }
        // Another server's empty response must not pass for an empty list.
        guard response.field("Rast-Node") != nil else { throw malformed(response) }
    }

    /// Names the key in the place of a position such as `At /then/3/put/value`.
    private static func refusal(_ response: ClientResponse, of batch: [EntryChange]) -> EntryError {
        let text = response.errorText + (response.errorText.hasSuffix(".") ? "" : ".")
        let position = text.firstRange(of: "/then/").flatMap {
            Int(text[$0.upperBound...].prefix(while: \.isNumber))
        }
        let index = position ?? (batch.count == 1 ? 0 : -1)
        guard batch.indices.contains(index) else { return EntryError("\(response.endpoint): \(text)") }
        return EntryError("\(response.endpoint) refuses \(quoted(batch[index].entry.key)): \(text)")
    }

    static func malformed(_ response: ClientResponse) -> EntryError {
        EntryError("\(response.endpoint) does not respond like rast: check --endpoints.")
    }
}

/// Parses the lines of a streamed list as they arrive.
private final class EntryCollector: BodySink {
    private(set) var entries: [FileEntry] = []
    /// The beginning of the next line.
    private(set) var rest: [UInt8] = []
    private(set) var isMalformed = false

    func received(_ bytes: ArraySlice<UInt8>) -> Bool {
        var unread = bytes
        while let end = unread.firstIndex(of: 0x0A) {
            guard let object = JSONValue(rest + unread[..<end]),
                let entry = try? FileEntry(listed: object, isFromNode: true)
            else {
                isMalformed = true
                return false
            }
            entries.append(entry)
            (rest, unread) = ([], unread[(end + 1)...])
        }
        rest += unread
        return true
    }
}
