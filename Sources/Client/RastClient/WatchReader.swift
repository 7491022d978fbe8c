// Reads the lines of a watch, and resumes it on another node after the last complete one (http-api.md §3).
internal import NIOHTTP1
internal import RastClientCore

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The state of one iteration. Its methods run off the caller's actor, because snapshots can be large.
actor WatchReader {
    private let watch: RastWatch
    private var stream: WatchStream?
    private var lines: ArraySlice<Data> = []
    private var position: WatchPosition
    /// The part of a snapshot that has arrived.
    private var snapshot: [RastEntry] = []
    private var delay = ReconnectionDelay()
    /// Whether a node has accepted the watch, which shows that the client's settings are right.
    private var hasBegun: Bool

    init(_ watch: RastWatch) {
        self.watch = watch
        hasBegun = watch.isReached
        position = WatchPosition(after: watch.revision.map { Array("\($0)".utf8) })
        if watch.isReached, let revision = watch.revision { position.reach(revision) }
    }

    private var awaitsSnapshot: Bool { position.start == nil && position.id == nil }

    func next() async throws -> DetailedEvent {
        while true {
            try Task.checkCancellation()
            if let line = lines.popFirst() {
                let document = try CallResponse.decode(EventDocument.self, from: line)
                guard let event = try event(document, in: line) else { continue }
                return DetailedEvent(
                    event: event, previous: try document.previous.map(RastEntry.init), by: document.by)
            } else if let received = await stream?.nextLines() {
                lines = received[...]
            } else {
                try await connect()
            }
        }
    }

    private func connect() async throws {
        try await Task.sleep(until: delay.next())
        snapshot = []
        var call = watch.call
        if let id = position.id {
            call.headers.add(name: "Last-Event-ID", value: String(decoding: id, as: UTF8.self))
        } else {
            call.query.append(watch.revision.map { "since=\($0)" } ?? "initial")
        }
        do {
            stream = try await WatchStream(call, by: watch.transport)
            if let reached = stream?.revision { position.reach(reached) }
            hasBegun = true
        } catch RastError.unavailable {
            return
        } catch let error as RastError where hasBegun && error.isOutage {
            return
        } catch RastError.compacted where watch.revision == nil {
            position = WatchPosition(after: nil)
        }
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
