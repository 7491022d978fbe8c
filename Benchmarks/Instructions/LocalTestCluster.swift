// Three members in one thread with immediate delivery, so that each can be counted separately.
import CCallgrind
import RaftCore
import RastReplica
import RastWire

/// A cluster of three.
struct LocalTestCluster {
    private(set) var members: [LocalMember]
    private(set) var leader = 0
    private var milliseconds: UInt64 = 0
    /// The member whose instructions are counted.
    var counting: CountedMember = .none

    enum CountedMember { case none, leader, follower }

    init() throws {
        members = try (1...3).map { try LocalMember($0, of: 3) }
    }

    /// Runs `body` on a member, and counts it if it is the selected one.
    private mutating func with(_ index: Int, _ body: (inout LocalMember) throws -> Void) rethrows {
        let isCounted =
            switch counting {
            case .none: false
            case .leader: index == leader
            case .follower: index == (leader + 1) % 3
            }
        if isCounted { callgrind_toggle() }
        defer { if isCounted { callgrind_toggle() } }
        try body(&members[index])
    }

    /// Advances the time until there is a leader.
    mutating func elect() throws {
        while milliseconds < 20_000 {
            milliseconds += 10
            for index in members.indices {
                members[index].tick(Instant(nanoseconds: milliseconds * 1_000_000))
            }
            for index in members.indices { try finishIteration(index, []) }
            try exchange([])
            let leaders = members.indices.filter { members[$0].replica.raft.role == .leader }
            if let found = leaders.first, members.allSatisfy({ $0.replica.view.leader == members[found].id })
            {
                leader = found
                return
            }
        }
        throw UnexpectedResult.noLeader
    }

    private mutating func finishIteration(_ index: Int, _ sent: [[UInt8]]) throws {
        let sent = index == leader ? sent : []
        try with(index) {
            try $0.finishIteration(sent)
            // Disk completions belong to the next iteration.
            if $0.finishWrites() { try $0.finishIteration(sent) }
        }
    }

    /// Delivers messages until there are none left.
    private mutating func exchange(_ sent: [[UInt8]]) throws {
        while let from = members.firstIndex(where: { !$0.peerRequests.isEmpty }) {
            let peerRequests = members[from].peerRequests
            members[from].peerRequests.removeAll(keepingCapacity: true)
            for peerRequest in peerRequests { try deliver(peerRequest, from: from, sent) }
        }
    }

    private mutating func deliver(_ peerRequest: PeerRequest, from: Int, _ sent: [[UInt8]]) throws {
        guard let to = members.firstIndex(where: { $0.id == peerRequest.to }) else { return }
        var body = peerRequest.head
        for slice in peerRequest.body { body += slice.bytes[slice.range] }
        with(to) { $0.replica.receivedRequest(peerRequest.route, body: body.span, exchange: Exchange(1)) }
        try finishIteration(to, sent)
        let answers = members[to].answers
        members[to].answers.removeAll(keepingCapacity: true)
        for answer in answers {
            with(from) {
                $0.replica.receivedResponse(
                    from: peerRequest.to, route: peerRequest.route, body: answer.body.span)
            }
        }
        try finishIteration(from, sent)
    }

    /// Serves requests that arrive in one iteration. All responses must have this status.
    mutating func serve(_ requests: [[UInt8]], expecting status: String) throws {
        milliseconds += 1
        let now = Instant(nanoseconds: milliseconds * 1_000_000)
        for index in members.indices { members[index].tick(now) }
        members[leader].beginBatch()
        try with(leader) { for request in requests { try $0.take(request) } }
        try finishIteration(leader, requests)
        try exchange(requests)
        guard members[leader].answered == requests.count,
            String(decoding: members[leader].output.prefix(status.utf8.count), as: UTF8.self) == status
        else { throw UnexpectedResult.answers(members[leader].answered) }
    }

    /// Only parses requests.
    mutating func parse(_ requests: [[UInt8]]) throws {
        try with(leader) { for request in requests { _ = try $0.parse(request) } }
    }
}
