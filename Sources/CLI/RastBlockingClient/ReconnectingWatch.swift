// A watch that reconnects: it resumes after the last event, at any node (http-api.md §3).
public import RastClientCore
internal import RastJSON

/// A change of a key, or a current key.
public struct WatchEvent: Sendable {
    /// The JSON object as received, without the newline.
    public let text: [UInt8]
    public let document: JSONValue

    /// `put`, `delete`, `expire`, `progress` or `lagging`.
    public var kind: String { document["event"]?.string ?? "" }
    public var key: [UInt8] { document["key"]?.bytes ?? [] }
}

/// Why a watch cannot resume after its last event, and starts again.
public enum WatchRestart: Sendable, Equatable {
    /// The nodes belong to another cluster than before, or to a restored one. Its events have nothing to do
    /// with the last id.
    case otherCluster
    /// The nodes no longer have the events after the last one.
    case eventsGone
}

/// Watches keys across lost connections. No event is lost or repeated.
///
/// If all nodes turn out to be another cluster, the watch reports that, and starts again: with the current
/// keys if it is asked for them, or else with the first event that the cluster still has.
public struct ReconnectingWatch {
    private var endpoints: [Endpoint]
    private let timeoutNanoseconds: UInt64
    private let query: [UInt8]
    private var position: WatchPosition
    /// The id of the last event or progress notification. The watch resumes after it.
    public var id: [UInt8]? { position.id }
    /// The index of the endpoint to try first.
    private var first = 0

    /// Whether the current keys are sent first.
    public var sendsCurrentKeys = false
    /// Whether to compare the cluster's id before each connection. Without it, only a cluster whose revision
    /// is lower than the last event's is recognised as another one.
    public var comparesClusters = false
    /// Is called before the watch starts again.
    public var onRestart: (WatchRestart) -> Void = { _ in }
    /// If it is set, a watch that has begun turns to other members of the cluster. It is called with each
    /// error, and with nil when the watch has a node again.
    public var onOutage: ((ClientError?) -> Void)?
    private let members: MemberNotes
    private var hasBegun = false
    private var clusterID: String?
    /// How often in a row the clusters could not be compared.
    private var undecidedComparisons = 0
    /// The keys that were reported and exist, if the current keys are sent first.
    private var keys = ReportedKeys()

    private static let reconnectDelayNanoseconds: UInt64 = 100_000_000

    /// - Parameters:
    ///   - endpoints: nodes of the cluster. Any of them can serve a watch.
    ///   - query: the keys to watch, percent-encoded: `prefix=…` or `key=…`.
    ///   - start: start after this revision or event; nil starts with new events.
    ///   - timeoutNanoseconds: the time budget to find a node, for each connection.
    public init(_ endpoints: [Endpoint], query: [UInt8], after start: [UInt8]?, timeoutNanoseconds: UInt64) {
        self.endpoints = endpoints
        members = MemberNotes(KnownMembers(besides: endpoints))
        self.query = query
        position = WatchPosition(after: start)
        self.timeoutNanoseconds = timeoutNanoseconds
    }

    /// Passes events to `body` until it returns false.
    ///
    /// - Parameter body: receives each event. Returns false to end the watch.
    /// - Returns: nil if `body` ended the watch, or else the final error response of a node.
    /// - Throws: `ClientError` if no node can be reached.
    public mutating func run(_ body: @escaping (WatchEvent) -> Bool) throws(ClientError) -> ClientResponse? {
        var agreement = comparesClusters ? ClusterAgreement(endpoints) : nil
        while true {
            do throws(ClientError) {
                return try follow(&agreement, body)
            } catch {
                guard hasBegun, let onOutage else { throw error }
                let usable = members.known.usableEndpoints()
                guard !usable.allSatisfy(endpoints.contains) else { throw error }
                onOutage(error)
                (endpoints, first) = (usable, 0)
                sleep(until: MonotonicTime.now.advanced(by: Self.reconnectDelayNanoseconds))
            }
        }
    }

    private mutating func follow(
        _ agreement: inout ClusterAgreement?, _ body: @escaping (WatchEvent) -> Bool
    ) throws(ClientError) -> ClientResponse? {
        while true {
            var client = ClusterClient(
                Array(endpoints[first...] + endpoints[..<first]), timeoutNanoseconds: timeoutNanoseconds)
            client.agreement = agreement
            defer { agreement = client.agreement }
            if comparesClusters, try !compareCluster(&client), undecidedComparisons < 50 {
                undecidedComparisons += 1
                first = (first + 1) % max(1, endpoints.count)
                sleep(until: MonotonicTime.now.advanced(by: Self.reconnectDelayNanoseconds))
                continue
            }
            undecidedComparisons = 0
            if sendsCurrentKeys && id == nil { keys.beginCurrentKeys() }
            let sink = WatchSink(position, keys, body)
            if let onOutage {
                sink.onBegin = { onOutage(nil) }
                // Members are replaced while one connection lasts.
                sink.onHeartbeat = { [members, client] in members.refreshIfDue(by: client) }
            }
            do throws(ClientError) {
                defer { hasBegun = hasBegun || sink.hasBegun }
                let response = try client.send(request, to: sink)
                if !response.isSuccess {
                    guard restart(after: response) else { return response }
                    continue
                }
            } catch {
                if case .interrupted = error {} else if !sink.isCancelled { throw error }
            }
            if sink.isCancelled { return nil }
            (position, keys) = (sink.position, sink.keys)
            first = (first + 1) % max(1, endpoints.count)
            if !sink.hasEvents {
                sleep(until: MonotonicTime.now.advanced(by: Self.reconnectDelayNanoseconds))
            }
        }
    }

    private var request: ClientRequest {
        var request = ClientRequest(.get, path: "/watch")
        request.query = query
        request.addField("Accept", "application/x-ndjson".utf8)
        request.addField(WatchLines.progressField.name, WatchLines.progressField.value.utf8)
        if sendsCurrentKeys { request.add("initial") }
        if let id {
            request.addField("Last-Event-ID", id)
        } else if let start = position.start {
            request.add("since", start)
        }
        return request
    }

    // Other clusters --------------------------------------------------------------------------------------

    /// Starts again if the node that responds first belongs to another cluster than the last event. The
    /// client then sends the watch to the same node.
    ///
    /// - Returns: false if that node is starting, or belongs to no cluster yet. If the watch waited for it,
    ///   the new cluster could pass the last event's revision meanwhile.
    private mutating func compareCluster(_ client: inout ClusterClient) throws(ClientError) -> Bool {
        let response = try client.send(ClientRequest(.get, path: "/status"))
        guard let found = members.known.learn(from: response) else {
            return clusterID == nil || response.isDenied
        }
        if let clusterID, clusterID != found, id != nil {
            onRestart(.otherCluster)
            // Before any event. If that is too old, the response names the first possible revision.
            restart(since: 0)
        }
        clusterID = found
        return true
    }

    /// Starts again if the response says that the watch cannot resume. Returns false for any other error.
    private mutating func restart(after response: ClientResponse) -> Bool {
        guard response.status == 410 else { return false }
        let oldest = JSONValue(response.body)?["oldest"]?.number
        guard id != nil else {
            // The user's `--since` is too old, unless the watch has started again before the first event.
            guard isRestarted, !sendsCurrentKeys, let oldest, position.start != Array("\(oldest)".utf8) else {
                return false
            }
            restart(since: oldest)
            return true
        }
        let isFuture = position.revision.map { $0 > response.number("Rast-Revision") ?? .max } ?? false
        // Without the current keys, the lost events cannot be made up for.
        guard isFuture || sendsCurrentKeys else { return false }
        onRestart(isFuture ? .otherCluster : .eventsGone)
        restart(since: oldest ?? 0)
        return true
    }

    private var isRestarted = false

    private mutating func restart(since revision: UInt64) {
        position = WatchPosition(after: sendsCurrentKeys ? nil : Array("\(revision)".utf8))
        isRestarted = true
    }
}

/// The members that a watch knows. Its sink refreshes them.
private final class MemberNotes {
    var known: KnownMembers
    private var nextRefresh = MonotonicTime.now.advanced(by: MemberNotes.refreshNanoseconds)

    private static let refreshNanoseconds: UInt64 = 15_000_000_000

    init(_ known: KnownMembers) { self.known = known }

    func refreshIfDue(by client: ClusterClient) {
        guard MonotonicTime.now >= nextRefresh else { return }
        nextRefresh = MonotonicTime.now.advanced(by: Self.refreshNanoseconds)
        var client = client
        client.timeoutNanoseconds = 1_000_000_000
        guard let response = try? client.send(ClientRequest(.get, path: "/status")) else { return }
        known.learn(from: response)
    }
}

/// The keys that exist according to the events so far.
///
/// When the current keys are sent again, the keys that have disappeared meanwhile are those that are missing.
private struct ReportedKeys {
    private var keys: Set<[UInt8]> = []
    private var missing: Set<[UInt8]> = []
    /// Whether the current keys are being received.
    private(set) var isReceivingCurrentKeys = false
    /// Whether the keys are recorded. Without the current keys there is no use for them.
    private var isRecording = false

    mutating func beginCurrentKeys() {
        isRecording = true
        isReceivingCurrentKeys = true
        missing = keys
    }

    mutating func record(_ event: WatchEvent) {
        guard isRecording else { return }
        if event.kind == "put" {
            keys.insert(event.key)
            missing.remove(event.key)
        } else {
            keys.remove(event.key)
        }
    }

    /// Returns the keys that have disappeared, in their order.
    mutating func endCurrentKeys() -> [[UInt8]] {
        isReceivingCurrentKeys = false
        keys.subtract(missing)
        defer { missing = [] }
        return missing.sorted { $0.lexicographicallyPrecedes($1) }
    }
}

/// Splits the stream into lines, parses the events, and keeps the last id.
private final class WatchSink: BodySink {
    private var lines = WatchLines()
    private let body: (WatchEvent) -> Bool
    private(set) var position: WatchPosition
    private(set) var keys: ReportedKeys
    private(set) var hasEvents = false
    private(set) var isCancelled = false
    /// Whether the first `progress` event has arrived.
    private(set) var hasBegun = false
    /// Are called for the first `progress` event, and for each later one.
    var onBegin: () -> Void = {}
    var onHeartbeat: () -> Void = {}

    init(_ position: WatchPosition, _ keys: ReportedKeys, _ body: @escaping (WatchEvent) -> Bool) {
        self.position = position
        self.keys = keys
        self.body = body
    }

    var idleTimeoutNanoseconds: UInt64? { lines.silentSecondsMax * 1_000_000_000 }

    func received(_ bytes: ArraySlice<UInt8>) -> Bool {
        for line in lines.append(bytes) {
            // Reconnect after a line that cannot be parsed.
            guard let document = JSONValue(line) else { return false }
            let event = WatchEvent(text: line, document: document)
            if event.kind == "lagging" { return false }
            if let id = document["id"]?.bytes {
                position.advance(to: id, isProgress: event.kind == "progress")
            }
            if event.kind == "progress" {
                if hasBegun { onHeartbeat() } else { onBegin() }
                hasBegun = true
                if keys.isReceivingCurrentKeys, !reportDisappeared(at: event) { return false }
            } else if !pass(event) {
                return false
            }
        }
        return true
    }

    private func pass(_ event: WatchEvent) -> Bool {
        hasEvents = true
        keys.record(event)
        if !body(event) { isCancelled = true }
        return !isCancelled
    }

    /// Passes a `delete` event for each key that has disappeared since the current keys were last sent.
    private func reportDisappeared(at progress: WatchEvent) -> Bool {
        for key in keys.endCurrentKeys() {
            let text = JSONWriter.object {
                $0.field("event", "delete")
                $0.field("id", progress.document["id"]?.string ?? "")
                $0.field("revision", progress.document["revision"]?.number ?? 0)
                $0.field("key", utf8: key)
            }
            guard let document = JSONValue(text) else { continue }
            if !pass(WatchEvent(text: text, document: document)) { return false }
        }
        return true
    }
}
