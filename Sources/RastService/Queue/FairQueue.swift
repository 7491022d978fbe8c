// A queue that serves its senders in turn, weighted by cost (hierarchical fair queuing).
internal import DequeModule

/// The sender of an element. Nodes share equally, then the clients of a node, then a client's connections.
public struct QueuePath: Sendable {
    fileprivate let keys: SIMD3<UInt32>

    public init(node: UInt32, client: UInt32, connection: UInt32) { keys = SIMD3(node, client, connection) }
}

/// Serves the element that would be complete first if all senders were served at once, at equal rates.
///
/// So a small element overtakes large ones, but not for ever. Elements with the same path keep their order.
public struct FairQueue<Element>: ~Copyable {
    /// One sender at one level. It exists only while it has elements.
    private final class Lane {
        let key: UInt32
        /// The virtual times at which the service of its next element begins and ends.
        var start: Int
        var finish = 0
        /// The virtual time of its sublanes: the service that each would have had by now.
        var clock = 0
        var lanesByKey: [UInt32: Lane] = [:]
        /// The sublanes, sorted by ``finish``.
        var turns: Deque<Lane> = []
        /// Only a connection has any.
        var elements: Deque<(element: Element, cost: Int)> = []

        init(_ key: UInt32, start: Int) { (self.key, self.start) = (key, start) }

        var nextCost: Int? { turns.first.map { $0.finish - $0.start } ?? elements.first?.cost }

        func append(_ element: Element, cost: Int, on path: QueuePath, level: Int) {
            guard level < path.keys.scalarCount else { return elements.append((element, cost)) }
            let known = lanesByKey[path.keys[level]]
            let lane = known ?? Lane(path.keys[level], start: clock)
            lane.append(element, cost: cost, on: path, level: level + 1)
            if known == nil {
                lanesByKey[lane.key] = lane
            } else if lane.nextCost == lane.finish - lane.start {
                return
            } else if let index = turns[..<position(after: lane.finish)].lastIndex(where: { $0 === lane }) {
                turns.remove(at: index)
            }
            schedule(lane)
        }

        func popFirst() -> (element: Element, cost: Int)? {
            guard let lane = turns.popFirst() else { return elements.popFirst() }
            // The clock reaches a finish time only with the last of the lanes that have it.
            clock += (max(lane.finish - clock, 0) + turns.count) / (turns.count + 1)
            lane.start = lane.finish
            defer { schedule(lane) }
            return lane.popFirst()
        }

        func remove(where isRemoved: (Element) -> Bool, into removed: inout [(element: Element, cost: Int)]) {
            let count = removed.count
            elements.removeAll {
                guard isRemoved($0.element) else { return false }
                removed.append($0)
                return true
            }
            for lane in turns { lane.remove(where: isRemoved, into: &removed) }
            if removed.count > count { for lane in exchange(&turns, with: []) { schedule(lane) } }
        }

        private func schedule(_ lane: Lane) {
            guard let cost = lane.nextCost else {
                lanesByKey[lane.key] = nil
                return
            }
            lane.finish = lane.start + cost
            turns.insert(lane, at: position(after: lane.finish))
        }

        private func position(after finish: Int) -> Int {
            var (low, high) = (0, turns.count)
            while low < high {
                let middle = (low + high) / 2
                if turns[middle].finish <= finish { low = middle + 1 } else { high = middle }
            }
            return low
        }
    }

    private let root = Lane(0, start: 0)
    public private(set) var count = 0
    /// The sum of all elements' costs.
    public private(set) var cost = 0

    public init() {}

    public var isEmpty: Bool { count == 0 }
    /// The cost of the element whose turn it is.
    public var nextCost: Int? { isEmpty ? nil : root.nextCost }

    public func hasElements(on path: QueuePath) -> Bool {
        root.lanesByKey[path.keys.x]?.lanesByKey[path.keys.y]?.lanesByKey[path.keys.z] != nil
    }

    public mutating func append(_ element: Element, cost: Int, on path: QueuePath) {
        root.append(element, cost: cost, on: path, level: 0)
        count += 1
        self.cost += cost
    }

    public mutating func popFirst() -> Element? {
        guard let first = root.popFirst() else { return nil }
        count -= 1
        cost -= first.cost
        return first.element
    }

    /// Returns the removed elements, those of each path in their order. Complexity: O(n log n).
    public mutating func remove(where isRemoved: (Element) -> Bool) -> [Element] {
        var removed: [(element: Element, cost: Int)] = []
        root.remove(where: isRemoved, into: &removed)
        count -= removed.count
        cost -= removed.reduce(0) { $0 + $1.cost }
        return removed.map(\.element)
    }
}
