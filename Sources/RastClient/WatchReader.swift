// Reads the lines of a watch, and resumes it on another node after the last complete one (http-api.md §3).
internal import FoundationEssentials
internal import NIOCore
internal import NIOHTTP1
internal import RastClientCore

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
    private var lines = CircularBuffer<[UInt8]>()
    private var splitter = WatchLines()
    private var position: WatchPosition
    /// The part of a snapshot that has arrived.
    private var snapshot: [RastEntry] = []
    private var reconnectsAt = CallDeadline.now
    /// Whether a node has accepted the watch, which shows that the client's settings are right.
    private var hasBegun: Bool

    init(_ watch: RastWatch) {
        self.watch = watch
        hasBegun = watch.isReached
        position = WatchPosition(after: watch.revision.map { Array("\($0)".utf8) })
        if watch.isReached, let revision = watch.revision { position.reach(revision) }
    }

    private var awaitsSnapshot: Bool { position.start == nil && position.id == nil }

    func next() async throws -> (event: RastEvent, previous: RastEntry?) {
        while true {
            try Task.checkCancellation()
            if let line = lines.popFirst().map({ Data($0) }) {
                let document = try CallResponse.decode(EventDocument.self, from: line)
                guard let event = try event(document, in: line) else { continue }
                return (event, try document.previous.map(RastEntry.init))
            } else if let connection {
                if await receive(from: connection) { continue }
                if !Task.isCancelled { watch.transport.avoid(connection.node) }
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
        (splitter, snapshot) = (WatchLines(), [])
        var call = watch.call
        if let id = position.id {
            call.headers.add(name: "Last-Event-ID", value: String(decoding: id, as: UTF8.self))
        } else {
            call.query.append(watch.revision.map { "since=\($0)" } ?? "initial")
        }
        do {
            let response = try await watch.transport.send(call)
            guard response.isSuccess else {
                if response.error.isOutage { watch.transport.avoid(response.node) }
                throw response.error
            }
            if let reached = try? response.number("Rast-Revision") { position.reach(reached) }
            (connection, hasBegun) = (response.stream, true)
            append(response.body)
        } catch RastError.unavailable {
            return
        } catch let error as RastError where hasBegun && error.isOutage {
            return
        } catch RastError.compacted where watch.revision == nil {
            position = WatchPosition(after: nil)
        }
    }

    /// Waits for more bytes, and returns whether the stream continues.
    private func receive(from connection: NodeConnection) async -> Bool {
        let deadline = CallDeadline.now + .seconds(WatchPosition.silentSecondsMax)
        while let parts = try? await connection.receive(
            until: min(deadline, .now + watch.transport.attemptTime))
        {
            for part in parts {
                guard case .body(let bytes) = part else { return false }
                append(bytes.readableBytesView)
            }
            if !parts.isEmpty { return splitter.incompleteCount <= CallResponse.bytesMax }
            guard .now < deadline, await watch.transport.isReady(connection.node) else { break }
        }
        return false
    }

    private func append(_ bytes: some Sequence<UInt8>) {
        lines.append(contentsOf: splitter.append(ArraySlice(bytes)))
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
            if awaitsSnapshot {
                event = .snapshot(exchange(&snapshot, with: []), revision: document.revision)
            }
        // After `lagging`, the stream ends, and the next node reports whether it has the events.
        default: return nil
        }
        position.advance(to: Array(document.id.utf8), isProgress: document.event == "progress")
        return event
    }
}
