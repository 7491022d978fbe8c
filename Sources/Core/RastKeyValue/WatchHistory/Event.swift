// Events: single changes of keys, for watches (http-api.md §3, rule 24).

/// An event's id, the same on every node: its revision, and its position in the revision, from 0.
///
/// An id also marks a position in the history: after its event, or after all events of a revision.
public struct EventID: Hashable, Comparable, Sendable {
    public let revision: Revision
    public let index: UInt32

    @inlinable public init(_ revision: Revision, index: UInt32) {
        self.revision = revision
        self.index = index
    }

    /// The position after all events of a revision, and before all of the next.
    @inlinable public static func end(of revision: Revision) -> EventID {
        EventID(revision, index: endPosition)
    }

    /// A position that no event has.
    @usableFromInline static let endPosition = UInt32.max

    /// Whether this is the position after all events of its revision.
    @inlinable public var isEnd: Bool { index == Self.endPosition }

    /// The last revision whose events are all at or before this position.
    public var completeRevision: Revision {
        isEnd || revision.rawValue == 0 ? revision : Revision(revision.rawValue - 1)
    }

    @inlinable public static func < (a: Self, b: Self) -> Bool {
        a.revision == b.revision ? a.index < b.index : a.revision < b.revision
    }
}

/// A key was put, deleted, or has expired.
public struct Event: Sendable {
    /// The kind of change.
    public enum Kind: UInt8, CaseIterable, Sendable {
        case put, delete, expire
    }

    /// The record that was put, shared with the store. For a deleted or expired key, it has only the key.
    public let record: Record
    /// The record that was replaced or removed. Nil for a new key, and up to ``EventHistory/previousFloor``.
    public internal(set) var previous: Record?
    public let revision: Revision
    /// The position in the revision, and the kind in the two lowest bits. So an event takes 32 bytes.
    private let positionAndKind: UInt32
    /// The record's bytes, which count towards the history's limit.
    let bytes: UInt32

    init(_ kind: Kind, _ record: Record, previous: Record?, at revision: Revision, index: UInt32) {
        self.previous = previous
        self.record = record
        self.revision = revision
        positionAndKind = index &<< 2 | UInt32(kind.rawValue)
        bytes = UInt32(clamping: record.keyCount + record.contentTypeCount + record.valueCount)
    }

    public var index: UInt32 { positionAndKind &>> 2 }
    public var kind: Kind { Kind(rawValue: UInt8(truncatingIfNeeded: positionAndKind & 3)) ?? .put }
    public var id: EventID { EventID(revision, index: index) }

    /// The memory of the records that it keeps alive.
    public var recordMemoryBytes: Int { record.memoryBytes + (previous?.memoryBytes ?? 0) }

    /// The same event, which does not keep the replaced record alive.
    public var withoutPrevious: Event {
        var event = self
        event.previous = nil
        return event
    }
}

extension [Event] {
    /// Starts to load the records of an event, which have usually left the processor's cache.
    @inline(__always)
    func prefetch(_ index: Int) {
        guard index < count else { return }
        unsafe withUnsafeBytes { events in
            guard let first = events.baseAddress else { return }
            // An event begins with its two references.
            let event = unsafe first + index * MemoryLayout<Event>.stride
            unsafe prefetchObject(referencedAt: event, bytes: 128)
            unsafe prefetchObject(referencedAt: event + MemoryLayout<Record>.stride, bytes: 64)
        }
    }
}
