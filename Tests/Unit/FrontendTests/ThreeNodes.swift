// Three nodes in memory, for tests of a node that is behind its leader.
import RaftCore
import RastFrontend
import RastLocalNode
import RastReplica
import RastService
import RastWire

/// Delivers the messages of consensus, but no forwarded requests.
final class ThreeNodes {
    let nodes: [LocalNode]
    private var unanswered: [(sender: LocalNode, request: PeerRequest)] = []
    /// The messages from and to this node wait.
    var delayed: LocalNode?
    /// The requests in this direction are lost.
    var blocked: (from: LocalNode, to: LocalNode)?
    /// While this holds, all messages wait.
    var isCut = { false }
    /// While this is set, appends wait.
    var holdsAppends = false
    private(set) var deliveredCount = 0

    var leader: LocalNode? { nodes.first { $0.service.state.isLeader } }
    var follower: LocalNode? { nodes.first { !$0.service.state.isLeader } }

    /// `waits`: until the newest format is active.
    init(
        storeBytesMax: Int = .max, waits: Bool = true, configure: (inout Replica.Options) -> Void = { _ in }
    ) throws {
        nodes = try (1...3).map {
            try LocalNode(FrontendSettings(node: NodeID(UInt64($0))), of: 3) { options in
                options.storeBytesMax = storeBytesMax
                configure(&options)
            }
        }
        for _ in 0..<200 where waits && nodes.contains(where: { $0.service.state.format != .newest }) {
            run(milliseconds: 100)
        }
    }

    func run(milliseconds: Int) {
        for _ in 0..<milliseconds / 10 {
            for node in nodes {
                node.beginIteration(after: .milliseconds(10))
                finishIteration(of: node)
            }
            while deliver() {}
        }
    }

    /// Returns whether there was a message to deliver.
    private func deliver() -> Bool {
        var hasDelivered = false
        for sender in nodes where sender !== delayed {
            for request in exchange(&sender.peerRequests, with: []) {
                let receiver = nodes[Int(request.to.rawValue) - 1]
                if sender === blocked?.from, receiver === blocked?.to { continue }
                if receiver === delayed || holdsAppends && request.route == .append || isCut() {
                    sender.peerRequests.append(request)
                    continue
                }
                unanswered.append((sender, request))
                receiver.receive(request, body: request.head + request.body.flatMap { $0.bytes[$0.range] })
                finishIteration(of: receiver)
                hasDelivered = true
                deliveredCount += 1
            }
        }
        return hasDelivered
    }

    /// A response is for the node's latest request: only one for a read index has to wait.
    private func finishIteration(of node: LocalNode) {
        for answer in node.finishIteration() {
            guard let index = unanswered.lastIndex(where: { $0.request.to == node.service.replica.raft.id })
            else { continue }
            let (sender, request) = unanswered.remove(at: index)
            sender.service.receivedResponse(from: request.to, route: request.route, body: answer.span)
            finishIteration(of: sender)
        }
    }
}
