// Scheduled events, in order of time.
internal import RaftCore
internal import RastJournal
internal import RastReplica
internal import RastWire

/// A scheduled event. Nodes and clients are identified by their index. `generation` is the generation of the
/// node's process: events of an ended process are ignored.
enum SimulationEvent {
    case tick(Int)
    case endIteration(Int, generation: Int)
    case request(Delivery)
    case answer(exchange: Int, body: [UInt8], generation: Int)
    /// `from` learns that a request to `to` was lost.
    case lost(from: Int, generation: Int, to: Int, PeerChannel)
    /// The current disk operation is complete.
    case disk(Int, generation: Int)
    case load(Int, generation: Int, [Extent], after: LogIndex, peer: NodeID)
    /// The worker's next operation is complete.
    case work(Int, generation: Int)
    case loadChunk(ChunkRead, generation: Int)
    /// The received snapshot has been read back.
    case open(Int, generation: Int)
    /// A part of a file has been read for the scrub.
    case scrub(Int, generation: Int, ScrubRead)
    case crash(Int, generation: Int, isPower: Bool)
    case restart(Int)
    case pause(Int)
    case wake(Int)
    case heal(UInt64)
    case nodeFault
    /// The next step of an availability run.
    case stepLastingFault(Int)
    /// Some clients start a call.
    case startCalls
    /// The client repeats its call.
    case repeatCall(Int)
    /// This many more bytes of a connection reach its node.
    case toNode(SimulatedConnection, bytes: Int)
    case toClient(SimulatedConnection)
    /// A node's attempt to connect to a peer ends.
    case dialed(SimulatedConnection, isSilent: Bool)
    case clientTimeout(SimulatedConnection, request: Int)
    /// A client of etcd's API sends its next request.
    case etcdStep(Int)
    /// A workload client sends its next request, or repeats the last one.
    case workloadStep(Int)
    /// A watcher receives events, or connects to another node.
    case watcherStep(Int)
    /// The other nodes are added, if the first one is ready.
    case grow
    /// The next phase of a scripted fault may begin.
    case outlivedLeader
    /// The operator changes members or versions.
    case operatorStep
}

/// A request to a peer in transit.
struct Delivery {
    let exchange: Int
    let route: PeerRoute
    let body: [UInt8]
    let isCorrupted: Bool
}

private struct HeapItem {
    let time: UInt64
    /// The insertion order, and in the lower bits the index of the event.
    let key: UInt64
    static let slotBits: UInt64 = 24
    var slot: Int { Int(key & ((1 << Self.slotBits) - 1)) }
    func isBefore(_ other: HeapItem) -> Bool {
        time < other.time || time == other.time && key < other.key
    }
}

/// A priority queue of events. Events at the same time keep the order in which they were added.
///
/// The heap holds only times and indexes, because events are large to move.
struct EventQueue<Event> {
    private var heap: [HeapItem] = []
    private var events: [Event?] = []
    private var free: [Int] = []
    private var count: UInt64 = 0

    mutating func add(_ event: Event, at time: UInt64) {
        let slot: Int
        if let last = free.popLast() {
            slot = last
            events[slot] = event
        } else {
            slot = events.count
            events.append(event)
        }
        precondition(
            slot < 1 << Int(HeapItem.slotBits), "more pending events than the queue's index has bits for")
        let row = HeapItem(time: time, key: count << HeapItem.slotBits | UInt64(slot))
        count += 1
        heap.append(row)
        var at = heap.count - 1
        while at > 0, row.isBefore(heap[(at - 1) / 2]) {
            heap[at] = heap[(at - 1) / 2]
            at = (at - 1) / 2
        }
        heap[at] = row
    }

    mutating func next() -> (time: UInt64, event: Event)? {
        guard let first = heap.first else { return nil }
        let last = heap.removeLast()
        if !heap.isEmpty { sink(last) }
        free.append(first.slot)
        return events[first.slot].take().map { (first.time, $0) }
    }

    /// Inserts `row` at the root, and moves it down to its position.
    private mutating func sink(_ row: HeapItem) {
        var at = 0
        while true {
            var least = 2 * at + 1
            guard least < heap.count else { break }
            if least + 1 < heap.count, heap[least + 1].isBefore(heap[least]) { least += 1 }
            guard heap[least].isBefore(row) else { break }
            heap[at] = heap[least]
            at = least
        }
        heap[at] = row
    }
}
