// Lists of keys, complete or in pages (Interface §2).
internal import NIOHTTP1

/// A part of a list, from one revision.
///
/// ```swift
/// var cursor: String?
/// repeat {
///     let page = try await client.page(prefix: "users/", limit: 100, cursor: cursor)
///     print(page.entries.map(\.key))
///     cursor = page.next
/// } while cursor != nil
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

extension RastClient {
    /// Reads all keys with a prefix, in order.
    ///
    /// Beyond 10,000 keys or 4 MiB it reads several pages, each at its own revision. A watch from
    /// ``RastWatchStart/snapshot`` gives one revision at any size.
    ///
    /// ```swift
    /// for entry in try await client.list(prefix: "config/") { print(entry.key, entry.value.text) }
    /// ```
    public func list(prefix: String, consistency: RastConsistency = .linearizable) async throws -> [RastEntry]
    {
        var entries: [RastEntry] = []
        var cursor: String?
        repeat {
            let page = try await page(prefix: prefix, limit: 10_000, cursor: cursor, consistency: consistency)
            entries += page.entries
            cursor = page.next
        } while cursor != nil
        return entries
    }

    /// Reads one page of the keys with a prefix, or of those from `start` up to but excluding `end`.
    ///
    /// A `delimiter` folds keys into folders. With `keysOnly`, all values are empty.
    ///
    /// ```swift
    /// let newest = try await client.page(prefix: "jobs/", limit: 1, reverse: true).entries.first
    /// let folders = try await client.page(delimiter: "/", keysOnly: true).prefixes
    /// ```
    public func page(
        prefix: String? = nil, start: String? = nil, end: String? = nil, delimiter: String? = nil,
        limit: Int? = nil, reverse: Bool = false, keysOnly: Bool = false, cursor: String? = nil,
        consistency: RastConsistency = .linearizable
    ) async throws -> RastPage {
        var call = ClusterCall(.GET, "/kv")
        call.add("prefix", prefix)
        call.add("start", start)
        call.add("end", end)
        call.add("delimiter", delimiter)
        call.add("limit", limit)
        call.add("reverse", reverse)
        call.add("keys", keysOnly)
        call.add("cursor", cursor)
        consistency.apply(to: &call)
        let page = try await transport.send(call).decoded(as: PageDocument.self)
        return RastPage(
            entries: try page.entries.map(RastEntry.init), prefixes: page.prefixes, revision: page.revision,
            next: page.next)
    }
}
