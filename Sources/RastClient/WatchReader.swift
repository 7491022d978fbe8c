// Reads the lines of a watch, and resumes it on another node after the last complete one (http-api.md §3).
internal import FoundationEssentials
internal import NIOCore
internal import NIOHTTP1

/// The state of one iteration. Its methods run off the caller's actor, because snapshots can be large.
actor WatchReader {
    private struct EventDocument: Decodable {
        let event: String
        let id: String
        let revision: UInt64
        let key: String?
        let previous: EntryDocument?
    }

    private let watch: RastWatch
    private var connection: NodeConnection?
    private var lines = CircularBuffer<Data>()
    private var incompleteLine = Data()
    /// The id of the last event; nil until the cluster is known to have reached the start of the watch.
    private var position: String?
    /// The part of a snapshot that has arrived.
    private var snapshot: [RastEntry] = []
    private var reconnectsAt = CallDeadline.now

    /// A node sends `progress` every 15 s.
    private static let silenceMax = Duration.seconds(35)

    init(_ watch: RastWatch) {
        self.watch = watch
        if watch.isReached { position = watch.revision?.description }
    }

    private var awaitsSnapshot: Bool { watch.revision == nil && position == nil }

    func next() async throws -> (event: RastEvent, previous: RastEntry?) {
        while true {
            try Task.checkCancellation()
            if let line = lines.popFirst() {
                let document = try CallResponse.decode(EventDocument.self, from: line)
                guard let event = try event(document, in: line) else { continue }
                return (event, try document.previous.map(RastEntry.init))
            } else if let connection {
                if await receive(from: connection) { continue }
                if !Task.isCancelled { watch.transport.avoid(connection.endpoint) }
                self.connection = nil
            } else {
                try await connect()
            }
        }
    }

    private func connect() async throws {
        // Streams that end at once must not cause a busy loop.
        try await Task.sleep(until: reconnectsAt)
        reconnectsAt = .now + .milliseconds(Int.random(in: 100...300))
        (incompleteLine, snapshot) = (Data(), [])
        var call = watch.call
        if let position {
            // Unlike `since`, this fails on a cluster that was restored to an earlier revision.
            call.headers.add(name: "Last-Event-ID", value: position)
        } else {
            call.query.append(watch.revision.map { "since=\($0)" } ?? "initial")
        }
        do {
            let response = try await watch.transport.send(call)
            guard response.isSuccess else { throw response.error }
            if position == nil, let start = watch.revision,
                let reached = try? response.number("Rast-Revision")
            {
                if start <= reached { position = "\(start)" }
            }
            connection = response.stream
            append(response.body)
        } catch RastError.unavailable {
            return
        } catch RastError.compacted where watch.revision == nil {
            position = nil
        }
    }

    /// Waits for more bytes, and returns whether the stream continues.
    private func receive(from connection: NodeConnection) async -> Bool {
        let deadline = CallDeadline.now + Self.silenceMax
        while let parts = try? await connection.receive(
            until: min(deadline, .now + watch.transport.attemptTime))
        {
            for part in parts {
                guard case .body(let bytes) = part else { return false }
                append(Data(bytes.readableBytesView))
            }
            if !parts.isEmpty { return incompleteLine.count <= CallResponse.bytesMax }
            guard .now < deadline, await watch.transport.isReady(connection.endpoint) else { break }
        }
        return false
    }

    private func append(_ bytes: Data) {
        var rest = bytes
        while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            incompleteLine += rest[..<end]
            lines.append(exchange(&incompleteLine, with: Data()))
            rest = rest[(end + 1)...]
        }
        incompleteLine += rest
    }

    private func event(_ document: EventDocument, in line: Data) throws -> RastEvent? {
        guard document.id.utf8.allSatisfy("0123456789.".utf8.contains) else {
            throw RastError.invalidResponse("An event has an invalid id.")
        }
        var event: RastEvent?
        switch (document.event, document.key) {
        case ("put", _):
            let entry = try RastEntry(CallResponse.decode(EntryDocument.self, from: line))
            if awaitsSnapshot {
                snapshot.append(entry)
                return nil
            }
            event = .put(entry)
        case ("delete", let key?): event = .delete(key: key, revision: document.revision)
        case ("expire", let key?): event = .expire(key: key, revision: document.revision)
        case ("progress", _):
            // The first one repeats the start, which may be a future revision.
            if position == nil, document.revision == watch.revision { return nil }
            if awaitsSnapshot {
                event = .snapshot(exchange(&snapshot, with: []), revision: document.revision)
            }
        // After `lagging`, the stream ends, and the next node reports whether it has the events.
        default: return nil
        }
        position = document.id
        return event
    }
}
