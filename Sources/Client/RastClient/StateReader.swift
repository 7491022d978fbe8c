// Turns the lines of a watch into whole states of its prefix (http-api.md §3).

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// One iteration of `follow`. Its methods run off the caller's actor, because states can be large.
///
/// Unlike a watch, it never resumes: each connection begins with the current keys. That costs one transfer of
/// the prefix for each lost connection. In return, the first state of a connection is linearizable, which
/// proves that an outage has ended. And neither lost history nor a restored cluster needs a rule of its own.
actor StateReader {
    private let transport: ClusterTransport
    private let call: ClusterCall
    private var stream: WatchStream?
    private var assembler = StateAssembler()
    private var delay = ReconnectionDelay()
    /// The state that the consumer has; nil before the first.
    private var published: RastState?

    init(prefix: String, _ transport: ClusterTransport) {
        var call = ClusterCall(watching: "prefix", prefix)
        call.query.append("initial")
        self.call = call
        self.transport = transport
    }

    func start() async throws { try await connect() }

    func next() async throws -> RastState {
        try Task.checkCancellation()
        let state: RastState
        if let published {
            state = try await successor(of: published)
        } else {
            if stream == nil { try await connect() }
            state = assembler.takeState()
        }
        published = state
        return state
    }

    private func successor(of last: RastState) async throws -> RastState {
        while true {
            while let lines = await stream?.nextLines() {
                try assembler.append(lines)
                if assembler.hasChanged { return assembler.takeState() }
            }
            do {
                try await connect()
                let state = assembler.takeState()
                if last.isStale || !state.hasSameWrites(as: last) { return state }
            } catch let error as RastError where error.isOutage {
                if last.isStale { continue }
                var state = last
                state.isStale = true
                return state
            }
        }
    }

    /// Returns when a new connection has delivered the current keys.
    private func connect() async throws {
        let deadline = CallDeadline.now + transport.timeout
        stream = nil
        repeat {
            try await Task.sleep(until: delay.next())
            let stream = try await WatchStream(call, by: transport)
            assembler = StateAssembler()
            while assembler.isLoading, let lines = await stream.nextLines() { try assembler.append(lines) }
            if !assembler.isLoading {
                self.stream = stream
                return
            }
            try Task.checkCancellation()
        } while .now < deadline
        throw RastError.unavailable("every connection was closed before all keys had arrived")
    }
}

/// An event together with the entry that it stores, so that each line is parsed only once.
private struct ChangeDocument: Decodable {
    let event: EventDocument
    let entry: EntryDocument?

    init(from decoder: any Decoder) throws {
        event = try EventDocument(from: decoder)
        entry = event.event == "put" && event.keyBase64 == nil ? try EntryDocument(from: decoder) : nil
    }
}

/// Applies the events of one connection, each revision as a whole.
///
/// The current keys come first, and a `progress` event ends them. After that, the events of revision 11 have
/// the ids `11.0`, `11.1`, and finally `11`. So changes wait in `pending` until an id has no dot.
private struct StateAssembler {
    private(set) var isLoading = true
    /// Whether the state has changed since it was last taken.
    private(set) var hasChanged = false
    private var state = RastState(entries: [], revision: 0)
    /// An entry of nil stands for a deletion.
    private var pending: [(key: String, entry: RastEntry?)] = []

    mutating func takeState() -> RastState {
        hasChanged = false
        return state
    }

    mutating func append(_ lines: [Data]) throws {
        for line in lines {
            let change = try CallResponse.decode(ChangeDocument.self, from: line)
            let document = change.event
            switch document.event {
            case "put", "delete", "expire":
                if let key = document.key, document.keyBase64 == nil {
                    pending.append((key, try change.entry.map { try RastEntry($0) }))
                }
                if !isLoading, !document.id.contains(".") { commit(at: document.revision) }
            case "progress":
                isLoading = false
                commit(at: document.revision)
            // After `lagging`, the stream ends.
            default: continue
            }
        }
    }

    private mutating func commit(at revision: UInt64) {
        for (key, entry) in pending { state.update(key, to: entry) }
        hasChanged = hasChanged || !pending.isEmpty
        state.revision = revision
        pending = []
    }
}
