// Where keys with a TTL or a lease have lost a version, in format 4 (rule 40).

/// Such keys have no kept versions. A few prefixes tell which past states are incomplete without them.
struct VanishedKeys: Sendable {
    /// In byte order. None begins with another one.
    private(set) var prefixes: [(bytes: [UInt8], last: WriteMoment)] = []

    static let countMax = 64

    /// Whether a key of the range has lost a version after the point.
    func hasAny(in range: KeyRange, after point: PastPoint) -> Bool {
        prefixes.contains { prefix, last in
            !point.includes(last)
                && (range.contains(prefix.span) || range.start.starts(with: prefix))
        }
    }

    /// Each gap reaches from the lowest to the highest possible key with its prefix.
    func gaps(_ cause: GapCause, in range: KeyRange) -> [KeyGap] {
        prefixes.filter { range.contains($0.bytes.span) || range.start.starts(with: $0.bytes) }
            .map { prefix, moment in
                let first = prefix.isEmpty ? [0] : prefix
                let last = prefix + repeatElement(0xFF, count: Command.keyBytesMax - prefix.count)
                return KeyGap(
                    converting: VersionGap(
                        cause, from: first.span, through: last.span, spansFolders: true, at: moment))
            }
    }

    /// The prefixes as the keys of marks.
    func marks(_ mark: VersionMark) -> [Record] {
        prefixes.map { prefix, last in
            Record(
                key: prefix.span, value: Span(), contentType: Span(), revision: last.revision,
                createdRevision: Revision(mark.rawValue), version: 0, stamp: last.stamp)
        }
    }

    mutating func add(_ key: [UInt8], at moment: WriteMoment) {
        var (low, high) = (0, prefixes.count)
        while low < high {
            let middle = (low + high) / 2
            let prefix = prefixes[middle].bytes
            if compareBytes(key.span, prefix.span) < 0 { high = middle } else { low = middle + 1 }
        }
        if low > 0, key.starts(with: prefixes[low - 1].bytes) {
            prefixes[low - 1].last = moment
            return
        }
        prefixes.insert((key, moment), at: low)
        merge(under: key)
        guard prefixes.count > Self.countMax else { return }
        let shared = zip(prefixes, prefixes.dropFirst()).map { one, next in
            one.bytes.prefix(zip(one.bytes, next.bytes).prefix(while: ==).reduce(0) { count, _ in count + 1 })
        }
        merge(under: Array(shared.max { $0.count < $1.count } ?? []))
    }

    private mutating func merge(under prefix: [UInt8]) {
        guard let first = prefixes.firstIndex(where: { $0.bytes.starts(with: prefix) }) else { return }
        let covered = prefixes[first...].prefix { $0.bytes.starts(with: prefix) }
        let last = covered.lazy.map(\.last).max { $0.revision < $1.revision } ?? prefixes[first].last
        prefixes.replaceSubrange(covered.indices, with: [(prefix, last)])
    }
}
