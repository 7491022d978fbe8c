// Large events and revisions: another thread encodes them once, and all subscribers send the same bytes.
internal import RastKeyValue

/// A large ``EventPortion`` in one coding.
final class LargePortion {
    /// Identifies it at the thread that encodes it.
    fileprivate let number: UInt64
    fileprivate let ids: [EventID]
    fileprivate let coding: Int
    fileprivate let endsRevision: Bool
    /// From then on, a remaining TTL in its bytes would be wrong; nil if it has none.
    fileprivate let staleAt: UInt64?
    /// Nil while it is encoded.
    fileprivate(set) var bytes: [UInt8]?
    /// The memory that it takes. Until it is encoded, an estimate.
    fileprivate var bytesHeld: Int
    /// When it was last needed.
    fileprivate var neededAt: UInt64
    /// The calls that continue once it is encoded.
    var waiting: [CallID] = []

    /// Smaller portions are encoded by the loop.
    static let bytesMin = 64 << 10

    fileprivate init(_ portion: EventPortion, coding: Int, bytes: Int, number: UInt64, at now: UInt64) {
        ids = portion.events.map(\.event.id)
        endsRevision = portion.endsRevision
        staleAt = portion.last.record.expiry.end == nil ? nil : now + FrontendTimes.encodedTTL
        self.coding = coding
        self.number = number
        bytesHeld = bytes
        neededAt = now
    }
}

/// The large portions that subscribers are sending, or may need soon.
struct LargePortions {
    private var portions: [LargePortion] = []
    private var last: UInt64 = 0
    /// The memory of all portions. Each counts once, however many connections send it.
    private(set) var bytesHeld = 0

    /// The portion in this coding, if it was needed before.
    func known(_ portion: EventPortion, _ coding: any EventCoding, at now: UInt64) -> LargePortion? {
        let number = coding.number
        let known = portions.last {
            $0.coding == number && $0.endsRevision == portion.endsRevision && now < $0.staleAt ?? .max
                && $0.ids.elementsEqual(portion.events) { $0 == $1.event.id }
        }
        known?.neededAt = now
        return known
    }

    /// Has another thread encode a portion, which takes at most `bytesMax`.
    mutating func encode(
        _ portion: EventPortion, _ coding: any EventCoding, bytesMax: Int, at now: UInt64,
        _ time: ClusterTime, _ writers: WriterNames, on host: any FrontendHost
    ) -> LargePortion {
        last += 1
        let large = LargePortion(portion, coding: coding.number, bytes: bytesMax, number: last, at: now)
        portions.append(large)
        bytesHeld += bytesMax
        let events = portion.events.indices.map { (portion.events[$0].event, portion.isLast($0)) }
        let source = SingleChunk {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(bytesMax)
            for (event, isLast) in events {
                coding.append(event, isLast: isLast, now: time, writers: writers, to: &bytes)
            }
            return bytes
        }
        host.makeNext(of: source, for: .watchers(ofEvent: last), on: .events)
        return large
    }

    /// Takes the bytes of a portion. Returns the calls that wait for it.
    mutating func receive(_ bytes: [UInt8], of number: UInt64, at now: UInt64) -> [CallID] {
        guard let large = portions.first(where: { $0.number == number }) else { return [] }
        bytesHeld += bytes.count - large.bytesHeld
        (large.bytes, large.bytesHeld, large.neededAt) = (bytes, bytes.count, now)
        return exchange(&large.waiting, with: [])
    }

    /// Releases encoded portions that no connection has any more.
    ///
    /// - Parameters:
    ///   - now: the time.
    ///   - isMemoryShort: whether to release those, too, that further subscribers may need soon.
    mutating func releaseUnused(at now: UInt64, isMemoryShort: Bool) {
        for index in portions.indices.reversed() where portions[index].bytes != nil {
            guard isMemoryShort || portions[index].neededAt + FrontendTimes.largeEventKept <= now,
                isKnownUniquelyReferenced(&portions[index])
            else { continue }
            bytesHeld -= portions.remove(at: index).bytesHeld
        }
    }
}
