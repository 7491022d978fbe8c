// Scheduled events, in order of time.
internal import HeapModule
internal import RaftCore
internal import RastJournal
internal import RastReplica
internal import RastWire

/// A scheduled event. Numbers are the indexes of nodes and clients. `generation` is the generation of the
/// node's process: events of an ended process are ignored.
enum SimulationEvent {
    case tick(Machine)
    case action(() throws -> Void)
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
    /// Bytes that one end of a connection has sent are through the link.
    case transmitted(SimulatedConnection, from: Int, bytes: Int)
    /// A client of etcd's API sends its next request.
    case etcdStep(Int)
    case tokenStep(Int)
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

/// An event within a node's process. It waits while the process is paused, and is never lost.
enum ProcessEvent {
    /// The current disk operation is complete.
    case disk
    case load([Extent], after: LogIndex, peer: NodeID)
    /// The worker's next operation is complete.
    case work
    /// A chunk of the node's own snapshot has been read for a peer.
    case loadChunk(of: EntryID, offset: UInt64, count: Int, peer: NodeID)
    /// The received snapshot has been read back.
    case open(keepsRecords: Bool)
    /// A part of a file has been read for the scrub.
    case scrub(ScrubRead)
    /// The node concludes that its leader has ended.
    case leaderEnded
}

private struct HeapItem: Comparable {
    let time: UInt64
    /// The insertion order, and in the lower bits the index of the event.
    let key: UInt64
    static let slotBits: UInt64 = 24
    var slot: Int { Int(key & ((1 << Self.slotBits) - 1)) }
    static func < (one: HeapItem, other: HeapItem) -> Bool { (one.time, one.key) < (other.time, other.key) }
}

/// A priority queue of events. Events at the same time keep the order in which they were added.
///
/// The heap holds only times and indexes, because events are large to move.
struct EventQueue<Event> {
    private var heap = Heap<HeapItem>()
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
        heap.insert(HeapItem(time: time, key: count << HeapItem.slotBits | UInt64(slot)))
        count += 1
    }

    mutating func next() -> (time: UInt64, event: Event)? {
        guard let first = heap.popMin() else { return nil }
        free.append(first.slot)
        return events[first.slot].take().map { (first.time, $0) }
    }
}
