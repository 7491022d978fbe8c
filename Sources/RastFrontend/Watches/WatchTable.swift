// The watched keys and prefixes, so that an event finds its watchers by binary search (http-api.md §3).
internal import RastAPI
internal import RastKeyValue

/// The watchers of one key, one prefix or one range.
final class WatchTopic {
    let keys: WatchedKeys
    /// The key or the prefix. Of a range: the prefix that all of its keys have.
    let bytes: [UInt8]
    /// Of a prefix: the longest other prefix that this one begins with. Of a range: the topic of its prefix.
    fileprivate(set) var parent: WatchTopic?
    /// Of a prefix: the ranges whose keys all have it, and no longer one. Each counts as a watcher.
    fileprivate var ranges: [WatchTopic] = []
    /// The number of watchers and long polls, live or not.
    fileprivate(set) var count = 0
    /// The live watchers, by the format of their streams.
    let feeds = WatchFormat.allCases.map { _ in WatchFeed() }
    /// Long polls that wait for the next change.
    var polls = WatcherSet()

    // While events are written:

    /// The last event. Whether it is the last of its revision for this topic is not known yet.
    var held: Event?
    /// The batch that is being written has an event for it.
    var isTouched = false

    // So that of thousands of long polls that begin together, not each has to look at the history:

    /// Of the events that were served, none after this revision is of this topic.
    private var quietAfter: Revision
    /// An event of this topic has this revision; nil: none is known.
    private var lastEvent: Revision?

    fileprivate init(_ keys: WatchedKeys, written: Revision) {
        self.keys = keys
        quietAfter = written
        switch keys {
        case .key(let key): bytes = key
        case .prefix(let prefix): bytes = prefix
        case .range(let range): bytes = range.sharedPrefix
        }
    }

    /// Whether everything that was served after this position is of other topics.
    func isQuiet(after id: EventID) -> Bool { id >= .end(of: quietAfter) }

    /// Whether an event after this position is known.
    func hasEvent(after id: EventID) -> Bool { lastEvent.map { $0 > id.revision } ?? false }

    func noteEvent(at revision: Revision) {
        quietAfter = revision
        lastEvent = revision
    }

    /// Events are missing up to this revision.
    func resetQuiet(after revision: Revision) { quietAfter = revision }

    /// A long poll that began at `start` has looked at the history.
    func note(_ found: FoundEvents, after start: EventID) {
        if let match = found.matches.last {
            lastEvent = max(lastEvent ?? match.event.revision, match.event.revision)
        } else if found.isComplete, quietAfter <= found.cursor.revision {
            quietAfter = min(quietAfter, start.revision)
        }
    }
}

extension KeyRange {
    /// The longest prefix of all its keys that its bounds tell.
    fileprivate var sharedPrefix: [UInt8] {
        guard let end else { return [] }
        return zip(start, end).prefix(while: { $0 == $1 }).map(\.0)
    }
}

/// All topics: keys and prefixes, each sorted.
///
/// One search finds all prefixes of a key. They are the last prefix that is not greater than the key, and its
/// parents: everything that sorts between a prefix and a key with it begins with that prefix, too.
struct WatchTable {
    private var keys: [WatchTopic] = []
    private var prefixes: [WatchTopic] = []
    /// The number of watchers and long polls.
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    /// Adds a watcher. Returns its topic. `written` is the last revision of which events were written.
    mutating func join(_ watched: WatchedKeys, written: Revision) -> WatchTopic {
        count += 1
        let topic: WatchTopic
        switch watched {
        case .key(let key):
            let index = Self.index(after: key.span, in: keys)
            if index > 0, keys[index - 1].bytes == key {
                topic = keys[index - 1]
            } else {
                topic = WatchTopic(watched, written: written)
                keys.insert(topic, at: index)
            }
        case .prefix(let prefix): topic = self.topic(prefix, written)
        case .range: topic = self.topic(ofRange: watched, written)
        }
        topic.count += 1
        return topic
    }

    private mutating func topic(ofRange watched: WatchedKeys, _ written: Revision) -> WatchTopic {
        let new = WatchTopic(watched, written: written)
        let parent = topic(new.bytes, written)
        parent.count += 1
        if let present = parent.ranges.first(where: { $0.keys == watched }) { return present }
        new.parent = parent
        parent.ranges.append(new)
        return new
    }

    private mutating func topic(_ prefix: [UInt8], _ written: Revision) -> WatchTopic {
        let index = Self.index(after: prefix.span, in: prefixes)
        if index > 0, prefixes[index - 1].bytes == prefix { return prefixes[index - 1] }
        let topic = WatchTopic(.prefix(prefix), written: written)
        var parent = index > 0 ? prefixes[index - 1] : nil
        while let above = parent, !prefix.starts(with: above.bytes) { parent = above.parent }
        topic.parent = parent
        prefixes.insert(topic, at: index)
        forEachBelow(index) { if $0.parent === parent { $0.parent = topic } }
        return topic
    }

    /// Removes a watcher.
    mutating func leave(_ topic: WatchTopic) {
        count -= 1
        remove(topic)
    }

    private mutating func remove(_ topic: WatchTopic) {
        topic.count -= 1
        if case .range = topic.keys, let parent = topic.parent {
            if topic.count == 0 { parent.ranges.removeAll { $0 === topic } }
            return remove(parent)
        }
        guard topic.count == 0 else { return }
        switch topic.keys {
        case .key(let key): keys.remove(at: Self.index(after: key.span, in: keys) - 1)
        case .prefix(let prefix):
            let index = Self.index(after: prefix.span, in: prefixes) - 1
            forEachBelow(index) { if $0.parent === topic { $0.parent = topic.parent } }
            prefixes.remove(at: index)
        case .range: return
        }
    }

    /// The prefixes that begin with the one at `index`: they follow it.
    private func forEachBelow(_ index: Int, _ body: (WatchTopic) -> Void) {
        let prefix = prefixes[index].bytes
        var next = index + 1
        while next < prefixes.count, prefixes[next].bytes.starts(with: prefix) {
            body(prefixes[next])
            next += 1
        }
    }

    func forEachTopic(of key: Span<UInt8>, _ body: (WatchTopic) -> Void) {
        if !keys.isEmpty {
            let index = Self.index(after: key, in: keys)
            if index > 0, Self.compare(keys[index - 1].bytes, key) == 0 { body(keys[index - 1]) }
        }
        if prefixes.isEmpty { return }
        let index = Self.index(after: key, in: prefixes)
        var next = index > 0 ? prefixes[index - 1] : nil
        while let topic = next {
            if Self.compare(topic.bytes, key.extracting(first: topic.bytes.count)) == 0 {
                body(topic)
                for range in topic.ranges where range.keys.range.contains(key) { body(range) }
            }
            next = topic.parent
        }
    }

    func forEachTopic(_ body: (WatchTopic) -> Void) {
        for topic in keys { body(topic) }
        for topic in prefixes {
            body(topic)
            for range in topic.ranges { body(range) }
        }
    }

    /// The number of topics that are not greater than these bytes.
    private static func index(after bytes: Span<UInt8>, in topics: [WatchTopic]) -> Int {
        var (low, high) = (0, topics.count)
        while low < high {
            let middle = (low + high) / 2
            if compare(topics[middle].bytes, bytes) > 0 { high = middle } else { low = middle + 1 }
        }
        return low
    }

    private static func compare(_ topic: [UInt8], _ key: Span<UInt8>) -> Int { compareBytes(topic.span, key) }
}
