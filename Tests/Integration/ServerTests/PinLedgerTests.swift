// The memory that old copies of the store keep alive: how it is counted, and which copies are revoked.
import RastKeyValue
import RastServer
import RastService
import Testing

private let megabyte = 1 << 20

/// A store with 20 values of 1 MiB, whose history keeps two replaced ones, and its ledger.
private struct PinnedStore {
    var store = Store()
    var ledger = PinLedger()

    init(hasPrevious: Bool = true) {
        if hasPrevious { apply { $0 += #"{"at":1,"members":{"voters":[1],"format":3}}"#.utf8 } }
        let limits = Store.HistoryLimits(historyEvents: 1_000, historyBytes: 2 * megabyte + 100)
        apply { Command.append(limits, at: .zero, to: &$0) }
        put(0..<20)
    }

    private mutating func apply(updates: Bool = true, _ write: (inout [UInt8]) -> Void) {
        var command: [UInt8] = []
        write(&command)
        #expect(store.apply(command.span, index: store.appliedIndex + 1) != .malformed)
        if updates { ledger.update(to: store) }
    }

    private static let value = [UInt8](repeating: 0x61, count: megabyte)

    mutating func put(_ numbers: some Sequence<Int>, updates: Bool = true) {
        for number in numbers {
            let (key, value) = (Array("k\(number)".utf8), Self.value)
            apply(updates: updates) {
                Command.appendPut(
                    key: key.span, value: value.span, contentType: Span(), precondition: .none, at: .zero,
                    to: &$0)
            }
        }
    }

    mutating func putSmall(count: Int, lifetime: Lifetime = .unbounded) {
        for number in 0..<count {
            let key = Array("small/\(100_000 + number)".utf8)
            apply {
                Command.appendPut(
                    key: key.span, value: key.span, contentType: Span(), precondition: .none,
                    lifetime: lifetime, at: .zero, to: &$0)
            }
        }
    }

    mutating func delete(prefix: String) {
        apply { Command.appendDelete(range: KeyRange(prefix: Array(prefix.utf8)), at: .zero, to: &$0) }
    }

    mutating func pin(waited: UInt64 = 0) -> StorePin {
        let pin = ledger.pin(store)
        pin.noteBlocked(at: 0)
        pin.noteSent(at: waited)
        return pin
    }

    /// The ledger's sums in whole megabytes.
    mutating func held() -> [Int] {
        ledger.update(to: store)
        return [ledger.bytes / megabyte, ledger.budgetedBytes / megabyte]
    }

    mutating func revoke(beyond limit: Int, spare: Int = 1_000) -> Int {
        ledger.revoke(beyond: limit * megabyte, spareBytes: spare * megabyte, at: 1_000)
    }
}

@Suite struct PinLedgerTests {
    @Test("a copy costs the records that are replaced and have left the history, until its pin is gone")
    func replaced() {
        var pinned = PinnedStore()
        var pin: StorePin? = pinned.pin()
        pinned.put(0..<2)
        #expect(pinned.held() == [0, 0])
        pinned.put(2..<8)
        #expect(pinned.held() == [6, 0])
        // Newer values of the same key are not in the copy.
        pinned.put(repeatElement(0, count: 10))
        #expect(pinned.held() == [8, 0])
        #expect(pin.take()?.isRevoked == false)
        #expect(pinned.held() == [0, 0])
    }

    @Test("a range delete costs the leaves of its range, and not one leaf per key")
    func rangeDelete() {
        var pinned = PinnedStore()
        pinned.putSmall(count: 20_000)
        let (pin, before) = (pinned.pin(), pinned.store)
        pin.holdsPast = true
        for digit in 1...5 { pinned.delete(prefix: "small/100\(digit)") }
        let recordBytes = before.memoryBytes - pinned.store.memoryBytes
        #expect(pinned.store.count == before.count - 500)
        #expect(pinned.ledger.bytes >= recordBytes + 500 / 31 * Tree.leafBytes)
        #expect(pinned.ledger.bytes < 500 / 2 * Tree.leafBytes)
        #expect(!pin.isRevoked)
    }

    @Test(
        "a range delete costs one leaf per key with a TTL, because the index of deadlines has another order")
    func rangeDeleteWithTTLs() {
        var pinned = PinnedStore()
        pinned.putSmall(count: 20_000, lifetime: .ttl(milliseconds: 60_000))
        let pin = pinned.pin()
        pin.holdsPast = true
        pinned.delete(prefix: "small/1001")
        #expect(pinned.store.count == 19_900 + PinnedStore().store.count)
        #expect(pinned.ledger.bytes >= 100 * Tree.leafBytes)
    }

    @Test("records count once, however many copies share them; other copies than the largest are budgeted")
    func shared() {
        var pinned = PinnedStore()
        var pins = (0..<5).map { _ in pinned.pin() }
        pinned.put(0..<6)
        pins.append(pinned.pin())
        pinned.put(Array(0..<4) + [0, 0])
        #expect(pinned.held() == [10, 4])
        pins.removeFirst(4)
        #expect(pinned.held() == [10, 4])
        pins.removeLast()
        #expect(pinned.held() == [6, 0])
        withExtendedLifetime(pins) {}
    }

    @Test("without previous records, or with a gap in the events, nothing is overlooked")
    func unknown() {
        var old = PinnedStore(hasPrevious: false)
        var skipping = PinnedStore()
        let pins = [old.pin(), skipping.pin()]
        old.put(0..<5)
        #expect(old.held() == [5, 0])
        skipping.put(0..<5, updates: false)
        // The history still has two of the five replaced values.
        #expect(skipping.held() == [3, 0])
        withExtendedLifetime(pins) {}
    }

    @Test("a response costs at most its own records; those of a past revision count once the history ends")
    func described() {
        var pinned = PinnedStore()
        let (small, past) = (pinned.pin(), pinned.pin())
        (small.bytesMax, past.bytesMax) = (megabyte, 3 * megabyte)
        past.pastRevision = pinned.store.oldestReadable
        #expect(pinned.held() == [0, 0])
        pinned.put(20..<22)
        #expect(pinned.held() == [2, 0])
        pinned.put(0..<8)
        #expect(pinned.held() == [4, 1])
        withExtendedLifetime((small, past)) {}
    }

    @Test("the copies that have waited longest for their clients are revoked, and no more than needed")
    func revoked() {
        var pinned = PinnedStore()
        let pins = [10, 900, 0, 500].map { (waited: UInt64) -> StorePin in
            defer { pinned.put(0..<5) }
            return pinned.pin(waited: waited)
        }
        pinned.put([0, 0])
        #expect(pinned.held() == [20, 15])
        #expect(pinned.revoke(beyond: 16) == 0)
        #expect(pinned.revoke(beyond: 6) == 2)
        #expect(pins.map(\.isRevoked) == [false, true, false, true])
        // The last one has the spare memory.
        #expect(pinned.revoke(beyond: 0) == 1)
        #expect(!pins[2].isRevoked && pinned.held() == [5, 0])
    }

    @Test("the only copy is revoked if a snapshot needs the memory, but not for records that they share")
    func snapshot() {
        var pinned = PinnedStore()
        let (pin, first) = (pinned.pin(), pinned.pin())
        pinned.ledger.setPaced(true, first)
        pinned.put(0..<10)
        #expect(pinned.revoke(beyond: 1, spare: 5) == 0)
        pinned.ledger.remove(first)
        let second = pinned.pin()
        pinned.ledger.setPaced(true, second)
        pinned.put(0..<6)
        #expect(pinned.revoke(beyond: 1, spare: 11) == 1)
        #expect(pin.isRevoked)
        #expect(!second.isRevoked)
    }

    @Test("a copy with its own history also costs the events that the store has dropped since")
    func past() {
        var pinned = PinnedStore()
        let pin = pinned.pin()
        pin.holdsPast = true
        pinned.put(repeatElement(0, count: 10))
        #expect(pinned.held() == [3, 0])
        withExtendedLifetime(pin) {}
    }
}
