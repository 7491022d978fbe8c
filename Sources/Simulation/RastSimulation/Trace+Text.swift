// The trace's text for messages, disk operations, calls, outcomes and the events of a node.
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastWire

extension Trace {
    /// The beginning of a node's line: `1 `
    mutating func node(_ index: Int) {
        number(UInt64(index) + 1)
        text("  ")
    }

    /// `1  send→2 `
    mutating func ends(_ from: Int, _ verb: StaticString, _ to: Int) {
        node(from)
        text(verb)
        number(UInt64(to) + 1)
        text(" ")
    }

    /// `term 3: append after 2.4 [3.5–3.9] commit 4`
    mutating func message(_ message: Message) {
        guard isEnabled else { return }
        text("term ", message.term.rawValue)
        if message.incarnation.rawValue > 1 { text(" incarnation ", message.incarnation.rawValue) }
        text(": ")
        switch message.body {
        case .append(let append): self.append(append)
        case .appended(let match): text("appended ", match.rawValue)
        case .full(let last): text("full ", last)
        case .rejected(let after, let hint):
            text("rejected ", after.rawValue)
            text(" hint ", hint)
        case .heartbeat(let commit, let round):
            text("heartbeat commit ", commit.rawValue)
            text(" round ", round)
        case .heard(let round, let isFull):
            text("heard round ", round)
            if isFull { text(" full") }
        case .preVote(let last): text("pre-vote last ", last)
        case .preVoted(let granted): text(granted ? "pre-voted yes" : "pre-voted no")
        case .vote(let last, let isTransfer):
            text("vote last ", last)
            if isTransfer { text(" transfer") }
        case .voted(let granted): text(granted ? "voted yes" : "voted no")
        case .timeoutNow: text("timeout-now")
        case .noted: text("noted")
        case .readIndex(let requestID): text("read-index ", requestID)
        case .readIndexed(let requestID, let index):
            text("read-indexed ", requestID)
            text(" at ", index.rawValue)
        case .chunk(let chunk):
            text("chunk of ", chunk.snapshot)
            text(" offset ", chunk.offset)
        case .chunkReceived(let snapshot, let next, let isInstalled):
            text("chunk-received ", snapshot)
            if isInstalled { text(" installed") } else { text(" next ", next) }
        }
    }

    private mutating func append(_ append: Message.Append) {
        text("append after ", append.after)
        text(" [")
        var index = append.after.index.rawValue
        for (at, run) in append.runs.enumerated() {
            if at > 0 { text(" ") }
            text("", EntryID(term: run.term, index: LogIndex(index + 1)))
            index += run.count
            if run.count > 1 { text("–", EntryID(term: run.term, index: LogIndex(index))) }
        }
        text("] commit ", append.commit.rawValue)
        guard append.recoveryIndex > .zero else { return }
        text(" recovery ", append.recoveryIndex.rawValue)
        text(" for ", append.recoveryIncarnation.rawValue)
    }

    /// `write log/2 at 4096, 8192 bytes`
    mutating func operation(_ action: DiskAction) {
        guard isEnabled else { return }
        switch action {
        case .write(let file, let offset, let slices, _):
            text("write ")
            self.file(file)
            text(" at ", offset)
            text(", ", UInt64(slices.reduce(0) { $0 + $1.count }))
            text(" bytes")
        case .prepare(let file, let offset, let bytes, _):
            text("prepare ")
            self.file(file)
            text(" at ", offset)
            text(", ", bytes)
            text(" bytes")
        case .rename(let file, let other):
            text("rename ")
            self.file(file)
            text(" to ")
            self.file(other)
        case .remove(let file):
            text("remove ")
            self.file(file)
        case .keep(let file):
            text("keep corrupted ")
            self.file(file)
        case .syncFolder(.root): text("sync folder")
        case .syncFolder(.log): text("sync folder log")
        case .syncFolder(.snapshot): text("sync folder snapshot")
        }
    }

    private mutating func file(_ file: File) {
        switch file {
        case .segment(let number): text("log/", number)
        case .spare(let number): text("spare ", number)
        case .vote: text("vote")
        case .identity: text("rast.json")
        case .identityDraft: text("rast.json.new")
        case .corruption: text("damaged")
        case .corruptionDraft: text("damaged.new")
        case .logEnd: text("stopped")
        case .tokenRequirement: text("requires-tokens")
        case .snapshot(let id): text("snapshot ", id)
        case .snapshotDraft(let id): text("draft of snapshot ", id)
        case .incoming: text("incoming snapshot")
        }
    }

    /// ` put 7 of key 2 if revision 5`
    mutating func call(_ call: RecordedCall) {
        guard isEnabled else { return }
        switch call.action {
        case .read: text(" read")
        case .put(let value): text(" put ", value)
        case .delete: text(" delete")
        }
        text(" of key ", UInt64(call.key))
        switch call.condition {
        case .none: return
        case .isAbsent: text(" if absent")
        case .isAt(let revision, _): text(" if revision ", revision.rawValue)
        }
    }

    /// ` read 7 of revision 5 at 9`
    mutating func outcome(_ outcome: CallOutcome) {
        guard isEnabled else { return }
        switch outcome {
        case .unknown: text(" unknown")
        case .refused: text(" not applied")
        case .written(_, let revision, _, let version):
            text(" written at ", revision.rawValue)
            text(" version ", version)
        case .deleted(let count, let revision):
            text(" deleted ", UInt64(count))
            text(" at ", revision.rawValue)
        case .conditionFailed(let current, let revision):
            text(" failed its condition at ", revision.rawValue)
            if let current { text(", is ", current.rawValue) }
        case .read(let found?, let revision):
            text(" read ", found.value)
            text(" of revision ", found.revision.rawValue)
            text(" at ", revision.rawValue)
        case .read(nil, let revision): text(" read nothing at ", revision.rawValue)
        }
    }
}

extension OperatorEvent {
    func traceText(on node: NodeID) -> String {
        switch self {
        case .became(_, let term, let leader?) where leader != node: "follower of \(leader) in term \(term)"
        case .became(let role, let term, _): "\(role) in term \(term)"
        case .waitingFor(let peers): "waits for nodes \(peers)"
        case .joinedCluster: "has joined the cluster"
        case .otherCluster(let peer, _): "finds data of another cluster on node \(peer)"
        case .conflictingClusters(let others): "finds data of other clusters on nodes \(others)"
        case .clustersMatch: "finds no data of other clusters any more"
        case .readmitsRolledBack(let peer): "readmits, with an older disk, node \(peer)"
        case .setsDataAside(let leader, let commit):
            "has committed entries that its leader lacks: leader \(leader) up to \(commit)"
        case .lostData: "has lost its data"
        case .transferred(let isDone): isDone ? "transferred leadership" : "keeps leadership"
        case .recovered: "has repaired its log"
        case .refusedPeer(let peer, let why): "refused \(peer.map { "\($0)" } ?? "a peer"): \(why)"
        case .handsOver(let handover): "hands over to \(handover.successor): \(handover.reason)"
        case .majorityDiskFull(let lack): "has \(lack ? "" : "no ")followers with full disks"
        case .storeFull: "has a full store"
        case .storeBelowLimit: "has capacity in its store again"
        case .corruptedEntry(let index): "has read a corrupted entry \(index)"
        case .snapshotTaken(let id, _): "has a snapshot at \(id)"
        case .sendsSnapshot(let id, let peer): "sends \(peer) the snapshot at \(id)"
        case .receivesSnapshot(let id, let peer, _): "receives from \(peer) the snapshot at \(id)"
        case .installedSnapshot(let id, _): "has installed the snapshot at \(id)"
        case .invalidSnapshot(let id): "cannot use the snapshot at \(id)"
        case .admits(let peer, _): "admits \(peer)"
        case .admitted: "was admitted as learner"
        case .rejoined: "has its vote back"
        case .divergedState(let index): "has a diverged state at \(index)"
        case .stateRepaired: "has the majority's state again"
        case .divergedPeer(let peer): "learns of a diverged state from \(peer)"
        case .noStateMajority(let index): "finds no majority with equal states at \(index)"
        case .members(.formatActive(let format)): "activates format \(format.rawValue)"
        case .members(.removed): "knows that it was removed"
        case .membership(let members, let isCommitted):
            "\(isCommitted ? "commits" : "has") voters \(members.voters) \(members.outgoing) "
                + "\(members.learners)"
        }
    }
}
