// The order in which the lists of versions were last changed (rule 40).

/// A doubly linked ring of slots, from the one that was added longest ago. Each change takes O(1).
struct SlotOrder: Sendable {
    /// The neighbours' positions. A slot has the position `slot + 1`, and position 0 joins both ends.
    private struct Link {
        var older: Int32 = 0
        var newer: Int32 = 0
    }

    /// In chunks, so that a write after a copy of the store duplicates only a few.
    private var links: [[Link]] = []
    private var newest: Int32 = 0

    private static var chunkLinks: Int { 1_024 }

    private subscript(position: Int32) -> Link {
        @inline(__always) get { links[Int(position) / Self.chunkLinks][Int(position) % Self.chunkLinks] }
        @inline(__always) set {
            links[Int(position) / Self.chunkLinks][Int(position) % Self.chunkLinks] = newValue
        }
    }

    var oldest: Int? { slot(after: nil) }
    var newestSlot: Int? { newest == 0 ? nil : Int(newest) - 1 }

    /// The next newer slot; for nil, the oldest one.
    func slot(after slot: Int?) -> Int? {
        let position = Int32((slot ?? -1) + 1)
        return position == newest ? nil : Int(self[position].newer) - 1
    }

    func slot(before slot: Int) -> Int? {
        let position = self[Int32(slot + 1)].older
        return position == 0 ? nil : Int(position) - 1
    }

    var newestFirst: some Sequence<Int> {
        sequence(first: newest) { self[$0].older }.lazy.prefix { $0 != 0 }.map { Int($0) - 1 }
    }

    /// Adds a slot as the newest one. It must not be in the ring.
    mutating func append(_ slot: Int) {
        while (slot + 1) / Self.chunkLinks >= links.count {
            links.append(Array(repeating: Link(), count: Self.chunkLinks))
        }
        let added = Int32(slot + 1)
        self[added] = Link(older: newest)
        self[newest].newer = added
        newest = added
    }

    mutating func remove(_ slot: Int) {
        let link = self[Int32(slot + 1)]
        self[link.older].newer = link.newer
        if link.newer == 0 { newest = link.older } else { self[link.newer].older = link.older }
    }
}
