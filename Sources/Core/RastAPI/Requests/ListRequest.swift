// The parameters of lists and range deletes (http-api.md §2, GET /kv).
internal import RastHTTP
public import RastKeyValue

/// A request for a list: its parameters, and the format that its Accept field selects.
///
/// A class, so that requests without a list stay small. It is immutable.
public final class ListRequest: Sendable {
    let parameters: ListParameters
    /// Whether the response is a stream with one entry per line, instead of a page.
    public let isStream: Bool
    /// The position after an earlier page.
    let position: ListPosition?
    /// The list is sent only when one of its keys has changed.
    let wait: WaitRequest?
    /// The copies of this list that the client has.
    let copies: ListCopies

    init(
        _ parameters: ListParameters, isStream: Bool, position: ListPosition?, wait: WaitRequest? = nil,
        copies: ListCopies = .none
    ) {
        self.parameters = parameters
        self.isStream = isStream
        self.position = position
        self.wait = wait
        self.copies = copies
    }

    /// The maximum number of entries and prefixes on a page.
    public static let limitMax = 10_000
    /// The default number of entries and prefixes on a page.
    public static let limitDefault = 1_000
    /// The maximum size of a page in bytes. A page with a single entry may exceed it.
    public static let pageBytesMax = 4 << 20

    /// The maximum number of items. A stream has no default limit.
    public var limit: Int { parameters.limit ?? (isStream ? .max : ListRequest.limitDefault) }

    /// Whether only the number of keys is requested.
    public var isCount: Bool { parameters.isCount }

    /// Whether the differences between two states are requested.
    public var isDiff: Bool { parameters.isDiff }

    public var prefix: [UInt8] { parameters.prefix }

    /// The token whose leases are listed; nil for all leases.
    public var creator: [UInt8]? { parameters.creator }

    /// The whole range.
    public var range: KeyRange { range(after: nil) ?? KeyRange(end: []) }

    /// The whole range, as a watch names it.
    public var watchedKeys: WatchedKeys {
        parameters.start.isEmpty && parameters.end == nil ? .prefix(parameters.prefix) : .range(range)
    }

    /// The part of the range after `position`; nil if nothing is left.
    func range(after position: ListPosition?) -> KeyRange? {
        var range = KeyRange(prefix: parameters.prefix)
        if range.start.lexicographicallyPrecedes(parameters.start) { range.start = parameters.start }
        range.lower(to: parameters.end)
        switch position {
        case nil: break
        case .key(let key):
            if parameters.isReverse { range.lower(to: key) } else { range = range.after(key) }
        case .prefix(let prefix):
            if parameters.isReverse {
                range.lower(to: prefix)
            } else {
                // A delimiter is UTF-8, so such a prefix always has a next one.
                guard let next = KeyRange(prefix: prefix).end else { return nil }
                if range.start.lexicographicallyPrecedes(next) { range.start = next }
            }
        }
        return range
    }
}

/// The parameters that determine the content of a list. A cursor is valid only with the same ones.
struct ListParameters: Sendable, Equatable {
    var prefix: [UInt8] = []
    var start: [UInt8] = []
    var end: [UInt8]?
    var limit: Int?
    var hasValues = true
    var isReverse = false
    /// Keys are folded at its first occurrence after the prefix. If it is empty, they are not folded.
    var delimiter: [UInt8] = []
    var consistency = ReadConsistency.linearizable
    var isCount = false
    /// See ``KeyOptions``.
    var point: PastPoint?
    var isHistory = false
    /// For a history: whether it has the changes of keys with a TTL or lease, those of busy folders, and the
    /// earliest states.
    var hasExpiring = true
    var hasBusy = true
    var hasEarliest = true
    var isDiff = false
    /// For a history, the selected changes. For a diff, its two states.
    var changes = ChangeFilter()
    var hasPrevious = false
    var amount: Int64?
    var isExpiryChange = false
    var lockID: [UInt8]?
    var creator: [UInt8]?
    /// For a watch: whether a prefix was given, the watched key, and the last known event.
    var hasPrefix = false
    var watchedKey: [UInt8]?
    var since: EventID?
    /// Whether a watch begins with the current keys.
    var isInitial = false
    /// For a range delete: whether it may delete all keys.
    var isForAll = false
    /// Without any bound, `all` counts only with its value.
    var isAllSpelledOut = false
    /// For a range delete or a quota: whether its prefix may have a `PrefixFlaw`.
    var allowsPartialPrefix = false
    /// Whether prefix, start or end is given, but empty.
    var hasEmptyBound = false

    /// Refuses a range delete that is probably a mistake.
    func checkDeletion() throws(Refusal) {
        guard end != [] else { throw Refusal.badRequest("end must not be empty.") }
        // A single bound may cover almost all keys, and an empty one may be an unset variable of a script.
        let isPart = !hasEmptyBound && (!prefix.isEmpty || !start.isEmpty && end != nil)
        let hasBound = hasEmptyBound || !prefix.isEmpty || !start.isEmpty || end != nil
        guard isPart || isForAll && (hasBound || isAllSpelledOut) else {
            throw Refusal.badRequest(
                "Specify a non-empty prefix, or both start and end. To delete more, add all=true.")
        }
        if !allowsPartialPrefix { try Refusal.requireSeparator(endingPrefix: prefix, or: "partial=yes") }
    }

    /// Adds all parameters to a checksum, with their lengths, so that different parameters stay different.
    func mix(into checksum: inout Checksum) {
        checksum.mix(prefix)
        checksum.mix(start)
        checksum.mix(byte: end == nil ? 0 : 1)
        checksum.mix(end ?? [])
        checksum.mix(number: UInt64(limit ?? 0))
        checksum.mix(byte: hasValues ? 1 : 0)
        checksum.mix(byte: isReverse ? 1 : 0)
        checksum.mix(byte: consistency == .local ? 1 : 0)
        checksum.mix(delimiter)
        // The revision is left out, so that further pages can be read at the revision of the first one.
        if isCount { checksum.mix(byte: 1) }
        if let creator { checksum.mix(creator) }
    }
}

/// A position in a list: after this key, or after all keys with this prefix.
enum ListPosition: Sendable, Equatable {
    case key([UInt8])
    case prefix([UInt8])
}

extension KeyRange {
    mutating func lower(to bound: [UInt8]?) {
        guard let bound else { return }
        if let end, !bound.lexicographicallyPrecedes(end) { return }
        end = bound
    }
}

/// FNV-1a, 64 bits. It detects cursors that are corrupted or belong to other parameters. It does not detect
/// forged cursors, which do no harm.
struct Checksum {
    private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    mutating func mix(byte: UInt8) { value = (value ^ UInt64(byte)) &* 0x100_0000_01B3 }

    mutating func mix(number: UInt64) {
        for shift in stride(from: UInt64(0), to: 64, by: 8) {
            mix(byte: UInt8(truncatingIfNeeded: number &>> shift))
        }
    }

    mutating func mix(_ bytes: [UInt8]) {
        mix(number: UInt64(bytes.count))
        for byte in bytes { mix(byte: byte) }
    }
}
