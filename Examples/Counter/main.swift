// A counter on three nodes in one process: `swift run CounterExample`. Duties are in docs/guide/raft-core.md.
import RaftCore

/// The content of a log entry. `RaftCore` sees only its term and index.
enum Entry {
    case add(Int)
    case members(ClusterConfiguration)
    case empty
}

/// A message, with the entries of an append.
struct Packet {
    let message: Message
    var entries: [Entry] = []
}

final class Node {
    private(set) var raft: Raft
    private(set) var counter = 0
    var outbox: [Packet] = []
    /// The entry with index 1 comes first.
    private var log: [Entry] = []
    private var applied = 0
    /// Completions of writes. A real node delivers each when it has synced the bytes.
    private var disk: [RaftInput] = []

    /// Duty 1: the state of a node without data.
    init(_ id: NodeID, voters: [NodeID]) {
        raft = Raft(
            settings: Raft.Settings(id: id),
            configurations: [ClusterConfiguration(index: .zero, membership: Membership(voters: voters))],
            incarnation: Incarnation(1), hardState: HardState(term: .zero, vote: nil, count: 0),
            log: LogShape(), commit: .zero, votingStatus: .healthy, seed: id.rawValue)
    }

    /// Duty 2: one iteration of the event loop.
    func iterate(at now: Instant, receiving packets: [Packet]) {
        step(.tick(now: now))
        for completion in exchange(&disk, with: []) { step(completion) }
        for packet in packets { receive(packet) }
        step(.iterationEnded)
    }

    func propose(adding amount: Int) { step(.propose(count: 1), entries: [.add(amount)]) }

    /// Duty 8: `RaftCore` cannot see the configurations among the entries by itself.
    private func receive(_ packet: Packet) {
        var configurations: [ClusterConfiguration] = []
        for case .members(let configuration) in packet.entries { configurations.append(configuration) }
        let message = packet.message.including(configurations)
        step(.received(message, exchange: Exchange(0)), entries: packet.entries)
    }

    /// Duty 3: carries out all outputs in order, before the next input. `entries` belong to the input.
    private func step(_ input: RaftInput, entries: [Entry] = []) {
        var outputs: [RaftOutput] = []
        var answers: [RaftInput] = []
        raft.step(input, into: &outputs)
        for output in outputs {
            switch output {
            // Duty 4: keep the entries. A new leader appends an empty one.
            case .appended: log += entries.isEmpty ? [.empty] : entries
            case .configurationAppended(let configuration, _): log.append(.members(configuration))
            case .accepted(let first, let last): log += entries.suffix(Int(last - first) + 1)
            case .truncated(let after): log.removeSubrange(Int(after.rawValue)...)
            // Duties 5 and 6: make entries, term and vote durable.
            case .persist(let write, _): disk.append(.persisted(write))
            case .persistVote(let state): disk.append(.persistedVote(state))
            // Duty 7: choose the size of each append, and send messages.
            case .replicate(let peer, _, let through): answers.append(.sent(to: peer, through: through))
            case .send(let message), .answer(_, let message): send(message)
            case .commit(let index): apply(through: Int(index.rawValue))
            case .became(.leader, let term, _): print("node \(raft.id) leads in term \(term)")
            // This example has no reads, snapshots or changes of the members.
            default: break
            }
        }
        for answer in answers { step(answer) }
    }

    private func send(_ message: Message) {
        var packet = Packet(message: message)
        if case .append(let append) = message.body {
            packet.entries = Array(log.dropFirst(Int(append.after.index.rawValue)).prefix(Int(append.count)))
        }
        outbox.append(packet)
    }

    /// Duty 9: committed entries change the state, in order and once.
    private func apply(through index: Int) {
        for case .add(let amount) in log[applied..<index] { counter += amount }
        applied = index
    }
}

/// The nodes with a simulated network and clock.
struct Cluster {
    static let ids = [1, 2, 3].map(NodeID.init)
    let nodes = ids.map { Node($0, voters: ids) }
    var isolated: NodeID?
    var now = Instant(nanoseconds: 0)

    var leader: Node? { nodes.first { $0.raft.role == .leader && $0.raft.id != isolated } }

    mutating func run(seconds: Int) {
        for _ in 0..<seconds * 100 {
            now = now + .milliseconds(10)
            let packets = nodes.flatMap { exchange(&$0.outbox, with: []) }
                .filter { $0.message.from != isolated && $0.message.to != isolated }
            for node in nodes {
                node.iterate(at: now, receiving: packets.filter { $0.message.to == node.raft.id })
            }
        }
        print("counters:", nodes.map(\.counter))
    }
}

var cluster = Cluster()
cluster.run(seconds: 3)
for amount in 1...4 { cluster.leader?.propose(adding: amount) }
cluster.run(seconds: 1)

print("the leader is cut off, and cannot commit +1000")
cluster.leader?.propose(adding: 1_000)
cluster.isolated = cluster.leader?.raft.id
cluster.run(seconds: 3)
cluster.leader?.propose(adding: 5)
cluster.run(seconds: 1)

print("it returns, and drops that entry")
cluster.isolated = nil
cluster.run(seconds: 3)
