// Lists of keys, complete or in pages, and their counts (http-api.md §2).
internal import NIOHTTP1

/// A part of a list, from one revision.
///
/// ```swift
/// var page: RastPage?
/// repeat {
///     let next = try await client.page(delimiter: "/", limit: 100, cursor: page?.next, at: page?.revision)
///     print("keys:", next.entries.map(\.key), "folders:", next.prefixes)
///     page = next
/// } while page?.next != nil
/// ```
public struct RastPage: Hashable, Sendable {
    /// The entries in the order of their keys' bytes, such as `a/1`, `a/10`, `a/2`.
    public let entries: [RastEntry]
    /// The groups of keys that a delimiter has folded, such as `["users/admins/"]`.
    public let prefixes: [String]
    /// The store's revision. A watch continues from it with `.after(revision: page.revision)`.
    public let revision: UInt64
    /// The cursor of the next page, or `nil` on the last one.
    public let next: String?
}

private struct PageDocument: Decodable {
    let revision: UInt64
    let entries: [EntryDocument]
    let prefixes: [String]
    let next: String?
}

struct CountDocument: Decodable { let count: Int }

extension RastClient {
    /// Reads all keys with a prefix, in order, at the current revision or a past one.
    ///
    /// Beyond 10,000 keys or 4 MiB it reads several pages at that revision. The cluster may not keep it that
    /// long. Then further pages show newer states, or with `revision` the call throws
    /// ``RastError/compacted``.
    ///
    /// ```swift
    /// for entry in try await client.list(prefix: "config/") { print(entry.key, entry.value.text) }
    /// ```
    public func list(
        prefix: String, at revision: UInt64? = nil, consistency: RastConsistency = .linearizable
    ) async throws -> [RastEntry] {
        var page = try await page(prefix: prefix, limit: 10_000, at: revision, consistency: consistency)
        var entries = page.entries
        var pinned: UInt64? = page.revision
        while let cursor = page.next {
            var call = ClusterCall(prefix: prefix, at: pinned, consistency)
            call.add("limit", 10_000)
            call.add("cursor", cursor)
            // Another node may serve this page, and may be behind.
            if consistency != .linearizable { call.add("min-revision", pinned) }
            let response = try await transport.send(call)
            if !response.isSuccess, response.error == .compacted, revision == nil, pinned != nil {
                pinned = nil
                continue
            }
            page = try RastPage(response)
            entries += page.entries
        }
        return entries
    }

    /// Counts the keys with a prefix, or those from `start` up to but excluding `end`, without reading them.
    ///
    /// ```swift
    /// let waiting = try await client.count(prefix: "queue/")
    /// ```
    public func count(
        prefix: String? = nil, start: String? = nil, end: String? = nil, at revision: UInt64? = nil,
        consistency: RastConsistency = .linearizable
    ) async throws -> Int {
        var call = ClusterCall(prefix: prefix, start: start, end: end, at: revision, consistency)
        call.add("count", true)
        return try await transport.send(call).decoded(as: CountDocument.self).count
    }

    /// Reads one page of the keys with a prefix, or of those from `start` up to but excluding `end`.
    ///
    /// A `delimiter` folds keys into folders. With `keysOnly`, all values are empty. With the `revision` of
    /// the first page, further pages show the same state.
    ///
    /// ```swift
    /// let newest = try await client.page(prefix: "jobs/", limit: 1, reverse: true).entries.first
    /// let folders = try await client.page(delimiter: "/", keysOnly: true).prefixes
    /// ```
    public func page(
        prefix: String? = nil, start: String? = nil, end: String? = nil, delimiter: String? = nil,
        limit: Int? = nil, reverse: Bool = false, keysOnly: Bool = false, cursor: String? = nil,
        at revision: UInt64? = nil, consistency: RastConsistency = .linearizable
    ) async throws -> RastPage {
        var call = ClusterCall(prefix: prefix, start: start, end: end, at: revision, consistency)
        call.add("delimiter", delimiter)
        call.add("limit", limit)
        call.add("reverse", reverse)
        call.add("keys", keysOnly)
        call.add("cursor", cursor)
        return try await RastPage(transport.send(call))
    }
}

extension ClusterCall {
    /// A read of a range.
    fileprivate init(
        prefix: String?, start: String? = nil, end: String? = nil, at revision: UInt64?,
        _ consistency: RastConsistency
    ) {
        self.init(.GET, "/kv")
        add("prefix", prefix)
        add("start", start)
        add("end", end)
        add("at", revision)
        consistency.apply(to: &self)
    }
}

extension RastPage {
    fileprivate init(_ response: CallResponse) throws {
        let page = try response.decoded(as: PageDocument.self)
        self.init(
            entries: try page.entries.map(RastEntry.init), prefixes: page.prefixes, revision: page.revision,
            next: page.next)
    }
}
