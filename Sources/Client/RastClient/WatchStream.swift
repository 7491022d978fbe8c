// One connection of a watch: its lines, and the decision to leave its node (http-api.md §3).
internal import NIOCore
internal import NIOHTTP1
internal import RastClientCore

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The members that all lines of a watch have.
struct EventDocument: Decodable {
    let event: String
    let id: String
    let revision: UInt64
    let key: String?
    /// The exact bytes of a key that is not UTF-8.
    let keyBase64: String?
    let previous: EntryDocument?
    let by: String?
}

extension ClusterCall {
    /// A watch of a `key` or a `prefix`, without its start.
    init(watching name: String, _ value: String) {
        self.init(.GET, "/watch")
        add(name, value)
        headers.add(name: "Accept", value: "application/x-ndjson")
        headers.add(name: "\(WatchLines.progressField.name)", value: WatchLines.progressField.value)
        isStream = true
    }
}

/// The pauses between the connections of a watch. Streams that end at once must not cause a busy loop.
struct ReconnectionDelay {
    private var end = CallDeadline.now

    /// The earliest time for the next connection.
    mutating func next() -> CallDeadline {
        let start = max(end, .now)
        end = start + .milliseconds(Int.random(in: 100...300))
        return start
    }
}

actor WatchStream {
    /// The revision of the node when it accepted the watch.
    nonisolated let revision: UInt64?
    private let transport: ClusterTransport
    /// Nil after the end.
    private var connection: NodeConnection?
    private var splitter: WatchLines
    private var lines: [[UInt8]]

    init(_ call: ClusterCall, by transport: ClusterTransport) async throws {
        let response = try await transport.send(call)
        guard response.isSuccess else {
            if response.error.isOutage { transport.avoid(response.node) }
            throw response.error
        }
        self.transport = transport
        revision = try? response.number("Rast-Revision")
        connection = response.stream
        var splitter = WatchLines()
        lines = splitter.append(ArraySlice(response.body))
        self.splitter = splitter
    }

    /// Waits for further complete lines. Returns nil when the stream has ended, or the task is cancelled.
    func nextLines() async -> [Data]? {
        while lines.isEmpty, let connection {
            if await receive(from: connection) { continue }
            if !Task.isCancelled { transport.avoid(connection.node) }
            self.connection = nil
        }
        return lines.isEmpty ? nil : exchange(&lines, with: []).map { Data($0) }
    }

    /// Waits for more bytes, and returns whether the stream continues.
    private func receive(from connection: NodeConnection) async -> Bool {
        let deadline = CallDeadline.now + .seconds(splitter.silentSecondsMax)
        guard let parts = try? await connection.receive(until: deadline), !parts.isEmpty else { return false }
        for part in parts {
            guard case .body(let bytes) = part else { return false }
            lines += splitter.append(ArraySlice(bytes.readableBytesView))
        }
        return splitter.incompleteCount <= CallResponse.bytesMax
    }
}
