// The least that a program needs to use rast with SwiftNIO alone: one connection, and Foundation's JSON.
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix

struct BareClient {
    struct Entry: Decodable {
        let key: String?
        let value: String?
        let revision: UInt64
    }

    private struct Page: Decodable {
        let entries: [Entry]
        let next: String?
    }

    private typealias Connection = NIOAsyncChannel<HTTPClientResponsePart, HTTPPart<HTTPRequestHead, IOData>>

    private var inbound: NIOAsyncChannelInboundStream<HTTPClientResponsePart>.AsyncIterator
    private let outbound: NIOAsyncChannelOutboundWriter<HTTPPart<HTTPRequestHead, IOData>>
    /// The beginning of a line of a watch.
    private var unread = ByteBuffer()
    private(set) var watched: [String: String] = [:]

    static func with<Value>(port: Int, _ body: (inout BareClient) async throws -> Value) async throws -> Value
    {
        let connection = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connect(host: "127.0.0.1", port: port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    return try Connection(wrappingChannelSynchronously: channel)
                }
            }
        return try await connection.executeThenClose { inbound, outbound in
            var client = BareClient(inbound: inbound.makeAsyncIterator(), outbound: outbound)
            return try await body(&client)
        }
    }

    private init(
        inbound: NIOAsyncChannelInboundStream<HTTPClientResponsePart>.AsyncIterator,
        outbound: NIOAsyncChannelOutboundWriter<HTTPPart<HTTPRequestHead, IOData>>
    ) {
        self.inbound = inbound
        self.outbound = outbound
    }

    mutating func get(_ key: String) async throws -> String {
        String(decoding: try await ask(.GET, "/kv/\(key)"), as: UTF8.self)
    }

    mutating func put(_ key: String, _ value: String) async throws -> UInt64 {
        try JSONDecoder().decode(Entry.self, from: await ask(.PUT, "/kv/\(key)", value)).revision
    }

    mutating func list(prefix: String) async throws -> [Entry] {
        var entries: [Entry] = []
        var cursor: String? = ""
        while let next = cursor {
            let target = "/kv?prefix=\(prefix)&limit=10000" + (next.isEmpty ? "" : "&cursor=\(next)")
            let page = try JSONDecoder().decode(Page.self, from: await ask(.GET, target))
            entries += page.entries
            cursor = page.next
        }
        return entries
    }

    /// Loads the keys into ``watched``. The connection then serves only ``applyEvents(until:)``.
    mutating func follow(prefix: String) async throws {
        try await send(.GET, "/watch?prefix=\(prefix)&initial", "", accepting: "application/x-ndjson")
        // The first event without a key ends the current keys.
        try await applyEvents { $0.key == nil }
    }

    mutating func applyEvents(until isLast: (Entry) -> Bool) async throws {
        let decoder = JSONDecoder()
        while true {
            while let end = unread.readableBytesView.firstIndex(of: UInt8(ascii: "\n")) {
                let line = unread.readBytes(length: end + 1 - unread.readerIndex) ?? []
                let event = try decoder.decode(Entry.self, from: Data(line))
                if let key = event.key { watched[key] = event.value }
                if isLast(event) { return }
            }
            unread.discardReadBytes()
            guard let bytes = try await nextBytes() else { throw WrongResult(what: "end of the watch") }
            unread.writeImmutableBuffer(bytes)
        }
    }

    private mutating func ask(
        _ method: HTTPMethod, _ target: String, _ body: String = ""
    ) async throws -> Data {
        try await send(method, target, body, accepting: "*/*")
        var content = Data()
        while let bytes = try await nextBytes() { content.append(contentsOf: bytes.readableBytesView) }
        return content
    }

    private func send(
        _ method: HTTPMethod, _ target: String, _ body: String, accepting type: String
    ) async throws {
        let headers: HTTPHeaders = [
            "Host": "localhost", "Accept": type, "Content-Length": "\(body.utf8.count)",
        ]
        let head = HTTPRequestHead(version: .http1_1, method: method, uri: target, headers: headers)
        try await outbound.write(contentsOf: [
            .head(head), .body(.byteBuffer(ByteBuffer(string: body))), .end(nil),
        ])
    }

    /// Nil at the end of a response.
    private mutating func nextBytes() async throws -> ByteBuffer? {
        while true {
            switch try await inbound.next() {
            case .head(let head): if head.status.code >= 300 { throw WrongResult(what: "\(head.status)") }
            case .body(let bytes): return bytes
            case .end: return nil
            case nil: throw WrongResult(what: "closed connection")
            }
        }
    }
}
