// Fuzzing idempotency keys: the parser agrees with a plain one, and no write takes effect twice.
import RastKeyValue

extension FuzzTarget {
    /// Takes one idempotency key per line, and sends a put with each valid one.
    func feedSlots(_ bytes: [UInt8]) throws(Contradiction) {
        var store = Store()
        var applied: Set<[UInt8]> = []
        var sequences: [[UInt8]: UInt64] = [:]
        var ordinaryKeys: Set<[UInt8]> = []
        for key in bytes.split(separator: 0x0A).map(Array.init) {
            let slot = IdempotencyKey(parsing: key.span, request: .init(high: 1, low: 2)).slot
            try expect(slot == Self.slot(of: key), "the parsers disagree")
            guard key.count <= IdempotencyKey.keyBytesMax, key.allSatisfy({ (0x20...0x7E).contains($0) })
            else { continue }
            var command: [UInt8] = []
            Command.appendPut(
                key: key.span, value: Span(), contentType: Span(), precondition: .none,
                idempotencyKey: IdempotencyKey(key: key, request: .init(high: 1, low: 2), slot: slot),
                at: .zero, to: &command)
            let revision = store.revision
            _ = store.apply(command.span, index: store.appliedIndex + 1)
            var isDue = !ordinaryKeys.contains(key)
            if let slot {
                isDue = sequences[slot.name].map { $0 < slot.sequence } ?? true
                if isDue { sequences[slot.name] = slot.sequence }
            } else {
                ordinaryKeys.insert(key)
            }
            try expect((store.revision > revision) == isDue, "a write is applied wrongly, or not at all")
            try expect(!isDue || applied.insert(key).inserted, "a write is applied twice")
        }
        try expect(store.storedReplyCount == sequences.count + ordinaryKeys.count, "a reply too many or few")
    }

    private static func slot(of key: [UInt8]) -> IdempotencySlot? {
        let fields = key.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        guard fields.count == 4, fields[0].elementsEqual("rast-slot".utf8),
            !fields.contains(where: \.isEmpty),
            fields[2].allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }),
            let sequence = UInt64(String(decoding: fields[2], as: UTF8.self))
        else { return nil }
        return IdempotencySlot(name: Array(fields[1]), sequence: sequence)
    }
}
