// Watches whose events come with their author, or the entry that they replace or delete (http-api.md §3).

extension RastWatch {
    /// The same events, each with the entry that it replaces or deletes.
    ///
    /// `previous` is nil for a new key and for a snapshot. It is also nil for an event that is older than the
    /// past revisions of the node.
    ///
    /// ```swift
    /// for try await (event, previous) in try await client.watch(prefix: "services/").withPrevious {
    ///     if case .expire = event, let previous { print("disconnect from", previous.value.text) }
    /// }
    /// ```
    public var withPrevious:
        some AsyncSequence<(event: RastEvent, previous: RastEntry?), any Error> & Sendable
    {
        var watch = self
        watch.call.add("previous", true)
        return DetailedWatch(watch: watch) { (event: $0.event, previous: $0.previous) }
    }

    /// The same events, each with the name of the token that made the change.
    ///
    /// `by` is nil for a change without a token, for an expiry and for a snapshot.
    ///
    /// ```swift
    /// for try await (event, by) in try await client.watch(prefix: "config/").withAuthor {
    ///     if case .put(let entry) = event { print(by ?? "somebody", "changed", entry.key) }
    /// }
    /// ```
    public var withAuthor: some AsyncSequence<(event: RastEvent, by: String?), any Error> & Sendable {
        DetailedWatch(watch: self) { (event: $0.event, by: $0.by) }
    }
}

struct DetailedEvent: Sendable {
    let event: RastEvent
    let previous: RastEntry?
    let by: String?
}

/// A watch whose elements are a part of each ``DetailedEvent``.
struct DetailedWatch<Element>: AsyncSequence, Sendable {
    let watch: RastWatch
    let select: @Sendable (DetailedEvent) -> Element

    struct AsyncIterator: AsyncIteratorProtocol {
        var reader: WatchReader?
        let select: @Sendable (DetailedEvent) -> Element

        nonisolated(nonsending) mutating func next() async throws -> Element? {
            do {
                return (try await reader?.next()).map(select)
            } catch {
                reader = nil
                throw error
            }
        }
    }

    func makeAsyncIterator() -> AsyncIterator { AsyncIterator(reader: WatchReader(watch), select: select) }
}
