// The ordered tree, compared with a sorted array: random operations, copies and ranges.
import RastKeyValue
import TestSupport
import Testing

/// A record whose value and numbers come from one number.
private func makeRecord(_ key: [UInt8], _ number: UInt64) -> Record {
    let value = Array("value \(number)".utf8)
    let contentType: [UInt8] = []
    return Record(
        key: key.span, value: value.span, contentType: contentType.span, revision: Revision(number),
        createdRevision: Revision(1), version: number)
}

/// A sorted array with the operations of the tree.
private struct Model: Equatable {
    struct Row: Equatable {
        let key: [UInt8]
        let number: UInt64
    }
    var rows: [Row] = []

    func place(of key: [UInt8]) -> (place: Int, found: Bool) {
        var low = 0
        var high = rows.count
        while low < high {
            let middle = (low + high) / 2
            if rows[middle].key.lexicographicallyPrecedes(key) { low = middle + 1 } else { high = middle }
        }
        return (low, low < rows.count && rows[low].key == key)
    }

    mutating func put(_ key: [UInt8], _ number: UInt64) -> UInt64? {
        let (place, found) = place(of: key)
        if found {
            let old = rows[place].number
            rows[place] = Row(key: key, number: number)
            return old
        }
        rows.insert(Row(key: key, number: number), at: place)
        return nil
    }

    mutating func remove(_ key: [UInt8]) -> UInt64? {
        let (place, found) = place(of: key)
        return found ? rows.remove(at: place).number : nil
    }

    func rows(in range: KeyRange, reversed: Bool, limit: Int) -> [Row] {
        let inside = rows.filter { row in
            !row.key.lexicographicallyPrecedes(range.start)
                && (range.end.map { row.key.lexicographicallyPrecedes($0) } ?? true)
        }
        return Array((reversed ? inside.reversed() : inside).prefix(limit))
    }
}

extension Tree {
    fileprivate func rows(in range: KeyRange = .all, reversed: Bool = false, limit: Int = .max) -> [Model.Row]
    {
        var rows: [Model.Row] = []
        forEach(in: range, reversed: reversed, limit: limit) { record in
            rows.append(Model.Row(key: record.key, number: record.revision.rawValue))
            return true
        }
        return rows
    }
}

/// The shape of the keys in a run. Each shape exercises different cases of heads and prefixes.
enum KeyShape: CaseIterable, Sendable {
    case short, decimal, longPrefix, folders, zeros, mixed

    func key(_ random: inout SplitMix64) -> [UInt8] {
        switch self {
        case .short: return random.bytes(count: 1 + random.below(2))
        case .decimal: return Array("user/\(random.below(3_000))/name".utf8)
        case .longPrefix:
            let prefix = [UInt8](repeating: UInt8(ascii: "p"), count: 40 * random.below(3) + 1)
            return prefix + Array(String(random.below(1_500)).utf8)
        case .folders:
            // Within a folder, the first heads are equal, and so are some of the second heads.
            return Array("svc/team-\(random.below(3))/deployments/\(random.below(20_000))".utf8)
        case .zeros:
            return (0..<(1 + random.below(14))).map { _ in random.below(4) == 0 ? 1 : 0 }
        case .mixed:
            let shapes: [KeyShape] = [.short, .decimal, .longPrefix, .zeros]
            return shapes[random.below(4)].key(&random)
        }
    }
}

@Suite("The ordered tree")
struct TreeTests {
    @Test(
        "behaves like a sorted array, for all shapes of keys", .needsOptimisation,
        arguments: KeyShape.allCases)
    func againstModel(shape: KeyShape) {
        for seed: UInt64 in 1...4 {
            var random = SplitMix64(seed: seed)
            var tree = Tree()
            var model = Model()
            var frozen: [(tree: Tree, model: Model)] = []
            // Growing, then shrinking, then growing again: splits, rotations and merges at every level.
            for (operations, removals) in [(4_000, 20), (5_000, 85), (3_000, 30)] {
                for step in 0..<operations {
                    let key = shape.key(&random)
                    if random.below(100) < removals {
                        // Usually remove an existing key.
                        let present =
                            model.rows.isEmpty ? key : model.rows[random.below(model.rows.count)].key
                        let victim = random.below(4) == 0 ? key : present
                        #expect(tree.remove(victim.span)?.revision.rawValue == model.remove(victim))
                    } else {
                        let number = random.next() >> 11
                        #expect(
                            tree.put(makeRecord(key, number))?.revision.rawValue == model.put(key, number))
                    }
                    if step % 257 == 0 { tree.checkInvariants() }
                    if step % 1_001 == 0 { frozen.append((tree, model)) }
                    let probe = shape.key(&random)
                    let (place, found) = model.place(of: probe)
                    #expect(
                        tree.record(probe.span)?.revision.rawValue == (found ? model.rows[place].number : nil)
                    )
                }
                tree.checkInvariants()
                #expect(tree.count == model.rows.count)
                #expect(tree.rows() == model.rows)
            }
            for (tree, model) in frozen {
                tree.checkInvariants()
                #expect(tree.rows() == model.rows)
            }
            for row in model.rows.shuffled(using: &random) { tree.remove(row.key.span) }
            tree.checkInvariants()
            #expect(tree.count == 0)
            #expect(tree.nodeCount == 0)
        }
    }

    @Test("gives ranges forward and backward, from any bound, up to any limit", .needsOptimisation)
    func ranges() {
        var random = SplitMix64(seed: 7)
        for shape in KeyShape.allCases {
            var tree = Tree()
            var model = Model()
            for number: UInt64 in 1...1_200 {
                let key = shape.key(&random)
                tree.put(makeRecord(key, number))
                _ = model.put(key, number)
            }
            for _ in 0..<150 {
                let start = random.below(5) == 0 ? [] : shape.key(&random)
                let end = random.below(5) == 0 ? nil : shape.key(&random)
                let range = random.below(3) == 0 ? KeyRange(prefix: start) : KeyRange(start: start, end: end)
                let limit = random.below(3) == 0 ? Int.max : random.below(200)
                for reversed in [false, true] {
                    #expect(
                        tree.rows(in: range, reversed: reversed, limit: limit)
                            == model.rows(in: range, reversed: reversed, limit: limit))
                }
            }
        }
    }

    @Test("continuing after the last key of each page gives every key once")
    func pages() {
        var tree = Tree()
        for number: UInt64 in 0..<1_000 { tree.put(makeRecord(Array("k\(number)".utf8), number)) }
        var paged: [Model.Row] = []
        var range = KeyRange(prefix: Array("k".utf8))
        while let last = tree.rows(in: range, limit: 37).last {
            paged += tree.rows(in: range, limit: 37)
            range = range.after(last.key)
        }
        #expect(paged == tree.rows())
    }

    @Test("stops when the closure does, and rethrows its error")
    func stops() {
        struct Enough: Error {}
        var tree = Tree()
        for number: UInt64 in 0..<500 { tree.put(makeRecord(Array("k\(number)".utf8), number)) }
        var seen = 0
        tree.forEach(in: .all) { _ in
            seen += 1
            return seen < 70
        }
        #expect(seen == 70)
        #expect(throws: Enough.self) {
            try tree.forEach(in: .all) { _ throws(Enough) in
                seen += 1
                if seen == 200 { throw Enough() }
                return true
            }
        }
        #expect(seen == 200)
    }

    @Test("a copy shares all nodes, and a write copies only the path to its key")
    func freezing() {
        var random = SplitMix64(seed: 3)
        var tree = Tree()
        for number: UInt64 in 0..<20_000 { tree.put(makeRecord(random.bytes(count: 12), number)) }
        let frozen = tree
        #expect(tree.nodeCount(notSharedWith: frozen) == 0)
        let present = tree.rows(limit: 10_000)[9_999].key
        tree.put(makeRecord(present, 1))
        #expect((1...tree.depth).contains(tree.nodeCount(notSharedWith: frozen)))
        // The path is no longer shared, so the next write there copies nothing.
        let after = tree
        let cost = tree.nodeCount(notSharedWith: frozen)
        tree.put(makeRecord(present, 2))
        #expect(tree.nodeCount(notSharedWith: frozen) == cost)
        #expect(after.record(present.span)?.revision == Revision(1))
        // Removing an absent key copies nothing.
        let before = tree
        #expect(tree.remove([0xFF].span) == nil)
        #expect(tree.nodeCount(notSharedWith: before) == 0)
        // A removal copies its path and at most one sibling a level.
        tree.remove(present.span)
        #expect(tree.nodeCount(notSharedWith: before) <= 2 * tree.depth)
    }

    @Test("releasing a copy frees exactly the records that only it has, also in many batches")
    func releasing() {
        struct Observer { weak var storage: AnyObject? }
        var random = SplitMix64(seed: 5)
        var tree = Tree()
        let keys = (0..<30_000).map { _ in random.bytes(count: 12) }
        let observers = keys.map { key in
            let record = makeRecord(key, 1)
            tree.put(record)
            return Observer(storage: Mirror(reflecting: record).children.first?.value as AnyObject)
        }
        var copy: Tree? = tree
        // Some subtrees remain shared, and others lose a part of their records.
        let isKept = keys.map { $0[0] < 64 || $0[11] < 64 }
        for (key, isKept) in zip(keys, isKept) where !isKept { tree.remove(key.span) }
        #expect(observers.allSatisfy { $0.storage != nil })
        #expect(copy.take()?.count == keys.count)
        #expect(observers.map { $0.storage != nil } == isKept)
        #expect(keys.map { tree.record($0.span)?.key == $0 } == isKept)
    }

    @Test("keys that come in order fill their leaves")
    func ascending() {
        var tree = Tree()
        for number: UInt64 in 10_000..<40_000 { tree.put(makeRecord(Array("k\(number)".utf8), number)) }
        tree.checkInvariants()
        #expect(tree.nodeCount < 30_000 / 55)
    }

    @Test("a count descends only to the two ends of its range")
    func countCost() {
        var tree = Tree()
        for number: UInt64 in 10_000..<40_000 { tree.put(makeRecord(Array("k\(number)".utf8), number)) }
        var visits = 0
        let range = KeyRange(start: Array("k10007".utf8), end: Array("k39000".utf8))
        #expect(tree.count(in: range, visits: &visits) == 28_993)
        #expect(visits < 2 * tree.depth)
    }

    enum Order: CaseIterable, Sendable {
        case ascending, descending, random
    }

    @Test(
        "removals in any order leave few nodes, the right records, and copies unchanged",
        arguments: Order.allCases)
    func slack(order: Order) {
        var random = SplitMix64(seed: 5)
        var tree = Tree()
        for number: UInt64 in 0..<20_000 { tree.put(makeRecord(random.bytes(count: 10), number)) }
        let full = tree
        let rows = tree.rows()
        let nodes = tree.nodeCount
        let removed: [Model.Row] =
            switch order {
            case .ascending: Array(rows.prefix(18_000))
            case .descending: rows.suffix(18_000).reversed()
            case .random: Array(rows.shuffled(using: &random).prefix(18_000))
            }
        for (i, row) in removed.enumerated() {
            #expect(tree.remove(row.key.span)?.revision.rawValue == row.number)
            if i % 3_000 == 0 { tree.checkInvariants() }
        }
        tree.checkInvariants()
        #expect(tree.nodeCount < nodes / 4)
        let gone = Set(removed.map(\.number))
        #expect(tree.rows() == rows.filter { !gone.contains($0.number) })
        full.checkInvariants()
        #expect(full.rows() == rows)
    }

    @Test("a copy can be read on other threads during writes")
    func concurrentReaders() async {
        var tree = Tree()
        for number: UInt64 in 0..<5_000 { tree.put(makeRecord(Array("k\(number)".utf8), number)) }
        await withTaskGroup(of: Bool.self) { group in
            for round: UInt64 in 0..<20 {
                let frozen = tree
                let expected = tree.rows()
                group.addTask { (0..<5).allSatisfy { _ in frozen.rows() == expected } }
                for number: UInt64 in 0..<500 {
                    tree.put(makeRecord(Array("k\(number * 7 % 6_000)".utf8), round * 1_000 + number))
                    tree.remove(Array("k\(number * 13 % 6_000)".utf8).span)
                }
            }
            for await same in group { #expect(same) }
        }
        tree.checkInvariants()
    }

    @Test("the range of a prefix ends before the first key that does not begin with it")
    func prefixRange() {
        #expect(KeyRange(prefix: [1, 2]) == KeyRange(start: [1, 2], end: [1, 3]))
        #expect(KeyRange(prefix: [1, 0xFF, 0xFF]) == KeyRange(start: [1, 0xFF, 0xFF], end: [2]))
        #expect(KeyRange(prefix: [0xFF]) == KeyRange(start: [0xFF], end: nil))
        #expect(KeyRange(prefix: []) == .all)
    }
}
