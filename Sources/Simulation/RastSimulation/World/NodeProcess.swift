// The process of a simulated node: the server's service, frontend and peer exchanges.
internal import RaftCore
internal import RastCollections
internal import RastFrontend
internal import RastKeyValue
internal import RastLocalNode
internal import RastLoop
internal import RastReplica
internal import RastService
internal import RastWire

/// The core of a node, and everything else that ends with a crash.
final class NodeProcess {
    let core: NodeCore
    let host: MemoryHost
    var inputs: [ProcessInput] = []
    /// The peers in the places of ``PeerExchanges``.
    var peers: [(id: NodeID, url: String)?] = []
    /// When it last accepted a connection, by its own clock.
    var acceptedAt: UInt64 = 0
    var backlog: BacklogCheck?
    var backups: [SlowBackup] = []
    var copyCheck = CopyCheck()
    var heap: GrowingHeap?
    /// The requests of peers on connections that wait for their responses.
    var peerRequests: [PeerRequestNumber: PeerExchange] = [:]
    /// The entry of each write that waits for its reply.
    var proposals: [SlotToken: EntryID] = [:]
    /// The lease and the arrival of each keepalive that waits for its reply.
    var keepAlives: [SlotToken: (leases: [UInt64], since: Instant)] = [:]
    /// The clock may jump within an iteration, after a message was made.
    var iterationBeganAt = Instant(nanoseconds: 0)
    /// By node: when its last message arrived, by this node's clock.
    var heardAt: [NodeID: Instant] = [:]
    /// Since when it leads with wrong limits of the past.
    var wrongPastLimitsSince: UInt64?
    /// Nil unless it led at the end of its last iteration.
    var pastLimits: ObservedPastLimits?
    /// When it last measured a disk with free space, by its own clock.
    var hadDiskSpaceAt: Instant?
    /// The end of the log when its proposals last got their times.
    private var timedThrough = LogIndex.zero

    var service: Service {
        _read { yield core.service }
        _modify { yield &core.service }
    }

    var frontend: Frontend {
        _read { yield core.frontend }
        _modify { yield &core.frontend }
    }

    /// By the key of a place in a lock's queue: when a node last reported its waiter to this process.
    var placeReports: [[UInt8]: Instant] = [:]

    var exchanges: PeerExchanges {
        _read { yield core.exchanges }
        _modify { yield &core.exchanges }
    }

    var replica: Replica {
        _read { yield service.replica }
        _modify { yield &service.replica }
    }

    /// A stored property: reading it copies nothing else.
    var leads: Bool { replica.raft.leadership != nil }
    var remainingTimes: (UInt64) -> Interval? { read(&replica) { $0.remainingTimes } }
    /// Its progress, and whether it has applied the first entry of its term.
    var leaderProgress: (term: Term, moment: LeaseHistory.LeaderProgress, hasBegun: Bool) {
        read(&replica) {
            let (term, applied) = ($0.raft.term, $0.applied)
            return (
                term,
                LeaseHistory.LeaderProgress(time: $0.time, applied: applied, last: $0.raft.log.lastIndex),
                $0.raft.log.term(at: applied) == term
            )
        }
    }
    /// The cluster time in milliseconds, and the replica's own clock.
    var times: (cluster: UInt64, own: Instant) { read(&replica) { ($0.clusterTime.milliseconds, $0.time) } }
    var cluster: ClusterID? { read(&replica) { $0.cluster } }

    /// When it is to notice its election timeout; nil if it does not wait for one.
    var campaignDeadline: Instant? {
        read(&replica) { replica in
            replica.nextDeadline == nil ? nil : replica.raft.campaignDeadline.map { max($0, replica.time) }
        }
    }

    var obstacle: String { read(&replica) { $0.obstacle.map { "\($0)" } ?? "ready" } }

    var copyProblem: String? {
        let memory = service.settings.memory
        return read(&replica) { copyCheck.problem(in: $0, memory) }
    }

    func checkInvariants() { read(&replica) { $0.checkInvariants() } }

    /// Passes the value `inout`: a computed property on a class's stored struct would first copy the
    /// struct.
    @inline(never)
    private func read<Owner, Part>(_ owner: inout Owner, _ part: (inout Owner) -> Part) -> Part {
        part(&owner)
    }

    init(_ service: consuming Service, _ settings: FrontendSettings, _ credentials: AccessCredentials) {
        let host = MemoryHost(seed: service.replica.raft.incarnation.rawValue)
        let exchanges = PeerExchanges(
            electionTimeout: settings.electionTimeout, seed: service.replica.raft.incarnation.rawValue)
        self.host = host
        let frontend = Frontend(
            settings, FrontendIdentity(0, in: FrontendGroup(ioThreads: 0)), credentials, host: host)
        core = NodeCore(service, frontend, exchanges)
    }

    /// Records the wall clock for the entries that this leader has proposed since the last call.
    func noteProposalTimes(in times: inout [EntryID: UInt64]) {
        let (timed, leads) = (timedThrough, leads)
        timedThrough = read(&replica) { replica in
            let (last, term) = (replica.raft.log.lastIndex, replica.raft.term)
            var index = last
            while leads, index > timed, replica.raft.log.term(at: index) == term {
                times[EntryID(term: term, index: index)] = replica.wallClock
                index = index.previous
            }
            return last
        }
    }

    /// When the next iteration is due though nothing happens, by the node's clock.
    var wakeAt: Instant { Instant(nanoseconds: core.hasWork || !host.chunks.isEmpty ? 0 : core.wakeAt) }
}
