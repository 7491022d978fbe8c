// Snapshots of a member: taken when the log is long, sent to peers, received and installed.
import RaftCore
import RastKeyValue
import RastReplica
import RastSnapshot
import RastWire
import Testing

@Suite("Snapshots")
struct SnapshotTests {
    private static let fileBytes: UInt64 = 2_500

    /// A leader of three members that has applied this many puts. Node 2 follows, and node 3 has never
    /// answered.
    private func leader(entries: Int, change: (inout Replica.Options) -> Void = { _ in }) -> Member {
        var member = Member(1, of: [1, 2, 3]) { settings in
            settings.snapshotEntries = 10
            settings.chunkBytes = 1_000
            change(&settings)
        }
        member.elect()
        member.acknowledge()
        for at in 0..<entries {
            member.put("key-\(at)", "value", ticket: UInt64(at) + 1)
            member.acknowledge()
        }
        return member
    }

    private func taken(_ effects: [Effect]) -> (metadata: SnapshotMetadata, store: Store)? {
        for case .takeSnapshot(let metadata, let store) in effects { return (metadata, store) }
        return nil
    }

    @Test("§7 a snapshot of the applied state is due after a number of entries, and only one is in progress")
    func due() throws {
        var member = leader(entries: 8)
        #expect(taken(member.takeEffects()) == nil)
        member.put("one", "more", ticket: 50)
        member.acknowledge()
        let (metadata, store) = try #require(taken(member.takeEffects()))
        #expect(metadata.last.index == member.replica.applied && metadata.last.index == LogIndex(10))
        #expect(metadata.last.term == member.replica.raft.term)
        #expect(metadata.cluster == cluster && store.count == 9)
        #expect(metadata.configuration.membership.voters == [NodeID(1), NodeID(2), NodeID(3)])
        for at in 0..<20 {
            member.put("later-\(at)", "value", ticket: 100 + UInt64(at))
            member.acknowledge()
        }
        #expect(taken(member.takeEffects()) == nil, "one is in progress")
        #expect(store.count == 9, "the frozen state does not change")
        member.replica.snapshotTaken(metadata.last, sum: 1, bytes: Self.fileBytes)
        member.endIteration()
        let effects = member.takeEffects()
        #expect(effects.compactions == [metadata.last])
        #expect(taken(effects) != nil, "twenty more were applied meanwhile")
    }

    @Test("§7 a snapshot is due after a number of bytes, even with few entries")
    func large() throws {
        var member = leader(entries: 8) { settings in
            settings.snapshotEntries = 1_000_000
            settings.snapshotBytes = 10_000
        }
        #expect(taken(member.takeEffects()) == nil)
        member.put("one", String(repeating: "x", count: 9_500), ticket: 50)
        member.acknowledge()
        let (metadata, _) = try #require(taken(member.takeEffects()))
        #expect(metadata.last.index == member.replica.applied)
    }

    @Test("a failed snapshot is retried later")
    func failed() throws {
        var member = leader(entries: 20)
        let (metadata, _) = try #require(taken(member.takeEffects()))
        member.replica.snapshotFailed(metadata.last)
        member.endIteration()
        #expect(taken(member.takeEffects()) == nil)
        for _ in 0..<40 {
            member.advance(1_000)
            member.response(by: 2, term: member.replica.raft.term.rawValue, .heard(round: 0))
        }
        let effects = member.takeEffects()
        #expect(taken(effects) != nil)
        #expect(effects.compactions.isEmpty)
    }

    @Test("a snapshot that failed for lack of space is retried as soon as there is some")
    func spaceAgain() throws {
        var member = leader(entries: 20)
        let (metadata, _) = try #require(taken(member.takeEffects()))
        member.replica.diskSpaceLeft(1 << 20)
        member.replica.snapshotFailed(metadata.last)
        member.endIteration()
        #expect(taken(member.takeEffects()) == nil)
        member.replica.diskSpaceLeft(nil)
        member.endIteration()
        #expect(taken(member.takeEffects()) != nil)
    }

    /// A leader whose log starts after entry 21, and node 3 without any entry.
    private func sender(
        fileBytes: UInt64 = Self.fileBytes, change: (inout Replica.Options) -> Void = { _ in }
    ) throws -> (member: Member, snapshot: EntryID) {
        var member = leader(entries: 20, change: change)
        let (first, _) = try #require(taken(member.takeEffects()))
        member.replica.snapshotTaken(first.last, sum: 1, bytes: fileBytes)
        member.endIteration()
        let (metadata, _) = try #require(taken(member.takeEffects()))
        member.replica.snapshotTaken(metadata.last, sum: 7, bytes: fileBytes)
        member.endIteration()
        member.replica.compacted(through: metadata.last.index)
        member.advance(200)
        member.response(
            by: 3, term: member.replica.raft.term.rawValue,
            .rejected(after: member.replica.raft.log.lastIndex, hint: .zero))
        return (member, metadata.last)
    }

    private func wanted(_ effects: [Effect]) -> (offset: UInt64, count: Int)? {
        for case .loadChunk(_, let offset, let count, NodeID(3)) in effects { return (offset, count) }
        return nil
    }

    private func chunk(_ peerRequest: PeerRequest) throws -> Message.Chunk? {
        let bytes = peerRequest.head + peerRequest.body.flatMap { $0.bytes[$0.range] }
        guard case .chunk(let chunk) = try Envelope.request(.snapshot, bytes.span).envelope.message.body
        else {
            return nil
        }
        return chunk
    }

    @Test(
        "chunks follow their responses at the maximum rate, and late iterations are made up for within limits"
    )
    func rate() throws {
        // One chunk of 1,000 bytes every 20 ms.
        var (member, snapshot) = try sender(fileBytes: 50_000) { $0.snapshotBytesPerSecond = 50_000 }
        let term = member.replica.raft.term.rawValue
        func wanted(_ member: inout Member) -> Bool { self.wanted(member.takeEffects()) != nil }
        func answer(_ member: inout Member, _ offset: UInt64) {
            member.replica.loadedChunk(
                Array(repeating: 1, count: 1_000), of: snapshot, offset: offset, for: NodeID(3))
            member.response(
                by: 3, term: term,
                .chunkReceived(snapshot: snapshot, next: offset + 1_000, isInstalled: false))
        }
        #expect(wanted(&member))
        answer(&member, 0)
        #expect(!wanted(&member), "it is not due yet")
        member.advance(20)
        #expect(wanted(&member))
        // After a late iteration, the next chunk follows its response at once.
        member.advance(40)
        answer(&member, 1_000)
        #expect(wanted(&member))
        // At most the chunks of one heartbeat interval are made up for: five, and the one that is due.
        member.advance(400)
        var burst = 0
        for number in 2..<20 {
            answer(&member, UInt64(number) * 1_000)
            if !wanted(&member) { break }
            burst += 1
        }
        #expect(burst == 6)
    }

    @Test("§7 a peer that needs removed entries gets the snapshot in chunks, and then the later entries")
    func sends() throws {
        var (member, snapshot) = try sender()
        let term = member.replica.raft.term.rawValue
        var next: UInt64 = 0
        var effects: [Effect] = []
        for expected in [1_000, 1_000, 500] {
            effects += member.takeEffects()
            if wanted(effects) == nil {
                member.advance(50)
                effects = member.takeEffects()
            }
            let (offset, count) = try #require(wanted(effects))
            #expect(offset == next && count == expected)
            #expect(try effects.appends(to: 3).allSatisfy { $0.append.count == 0 })
            member.replica.loadedChunk(
                Array(repeating: 1, count: count), of: snapshot, offset: offset, for: NodeID(3))
            member.endIteration()
            effects = member.takeEffects()
            let peerRequest = try #require(effects.peerRequests(to: 3, .snapshot).first)
            #expect(peerRequest.channel == .snapshots)
            #expect(
                try chunk(peerRequest)
                    == Message.Chunk(snapshot: snapshot, sum: 7, bytes: 2_500, offset: offset))
            next = offset + UInt64(count)
            member.response(
                by: 3, term: term,
                .chunkReceived(snapshot: snapshot, next: next, isInstalled: next == Self.fileBytes))
        }
        member.put("after", "it", ticket: 99)
        member.advance(20)
        let appends = try member.takeEffects().appends(to: 3).filter { $0.append.count > 0 }
        #expect(appends.first?.append.after == snapshot)
    }

    enum Receiver: CaseIterable { case advances, verifies, isDown, receivesNothing, repeatsPosition }

    @Test("the leader warns only about a transfer that makes no progress", arguments: Receiver.allCases)
    func stalledTransfer(receiver: Receiver) throws {
        var (member, snapshot) = try sender(fileBytes: 100_000)
        let term = member.replica.raft.term.rawValue
        func acknowledge(_ next: UInt64) {
            member.response(
                by: 3, term: term, .chunkReceived(snapshot: snapshot, next: next, isInstalled: false))
        }
        func stuck() -> [NodeID?] {
            member.replica.clusterWarnings.filter { $0.code == .memberStuck }.map(\.member)
        }
        for step in 1...75 as ClosedRange<UInt64> {
            member.advance(200)
            member.response(by: 2, term: term, .heard(round: 1))
            member.acknowledge()
            if receiver != .isDown { member.response(by: 3, term: term, .heard(round: 1)) }
            switch receiver {
            case .advances: acknowledge(step * 1_000)
            case .verifies: acknowledge(100_000)
            case .repeatsPosition: acknowledge(1_000)
            case .isDown, .receivesNothing: member.replica.connectionLost(NodeID(3), .snapshots)
            }
        }
        let isStalled = receiver == .receivesNothing || receiver == .repeatsPosition
        #expect(stuck() == (isStalled ? [NodeID(3)] : []))
        #expect(member.replica.view.members[2].isHealthy == (!isStalled && receiver != .isDown))
        guard isStalled else { return }
        acknowledge(2_000)
        #expect(stuck().isEmpty)
    }

    @Test("after a broken connection, the last chunk is sent again, and the peer reports its position")
    func resumes() throws {
        var (member, snapshot) = try sender()
        let term = member.replica.raft.term.rawValue
        _ = member.takeEffects()
        member.replica.loadedChunk(
            Array(repeating: 1, count: 1_000), of: snapshot, offset: 0, for: NodeID(3))
        member.endIteration()
        member.replica.connectionLost(NodeID(3), .snapshots)
        _ = member.takeEffects()
        member.advance(200)
        #expect(try #require(wanted(member.takeEffects())).offset == 0)
        member.replica.loadedChunk(
            Array(repeating: 1, count: 1_000), of: snapshot, offset: 0, for: NodeID(3))
        member.endIteration()
        member.response(
            by: 3, term: term, .chunkReceived(snapshot: snapshot, next: 2_000, isInstalled: false))
        member.advance(100)
        #expect(try #require(wanted(member.takeEffects())).offset == 2_000)
    }

    @Test("the late report of a lost append does not interrupt a transfer")
    func outlastsLostAppend() throws {
        var (member, snapshot) = try sender()
        _ = member.takeEffects()
        member.replica.connectionLost(NodeID(3), .appends)
        member.endIteration()
        member.replica.loadedChunk(
            Array(repeating: 1, count: 1_000), of: snapshot, offset: 0, for: NodeID(3))
        member.endIteration()
        #expect(member.takeEffects().peerRequests(to: 3, .snapshot).count == 1)
    }

    @Test("a transfer continues from chunks of another size, which an earlier leader sent")
    func otherChunkSize() throws {
        var (member, snapshot) = try sender()
        let term = member.replica.raft.term.rawValue
        _ = member.takeEffects()
        for (held, offset, count) in [(1_800, 1_800, 700), (2_500, 1_500, 1_000)] as [(UInt64, UInt64, Int)] {
            member.replica.loadedChunk(
                Array(repeating: 1, count: 1_000), of: snapshot, offset: 0, for: NodeID(3))
            member.endIteration()
            member.response(
                by: 3, term: term, .chunkReceived(snapshot: snapshot, next: held, isInstalled: false))
            for _ in 0..<3 {
                member.advance(200)
                member.response(by: 2, term: term, .heard(round: 0))
            }
            #expect(try #require(wanted(member.takeEffects())) == (offset, count))
        }
    }

    @Test("a late chunk of an earlier, longer file of the same entry is ignored")
    func lateChunk() throws {
        var (member, snapshot) = try sender()
        let bytes = [UInt8](repeating: 1, count: 1_000)
        #expect(try #require(wanted(member.takeEffects())).offset == 0)
        for offset in [Self.fileBytes, 1 << 40, .max] {
            member.replica.loadedChunk(bytes, of: snapshot, offset: offset, for: NodeID(3))
        }
        member.endIteration()
        #expect(member.takeEffects().peerRequests(to: 3, .snapshot).isEmpty)
        member.replica.loadedChunk(bytes, of: snapshot, offset: 0, for: NodeID(3))
        member.endIteration()
        #expect(member.takeEffects().peerRequests(to: 3, .snapshot).count == 1)
    }

    @Test("the leader takes a new snapshot if the file is unreadable, or invalid for the peer")
    func replaces() throws {
        for isUnreadable in [true, false] {
            var (member, snapshot) = try sender()
            member.put("one", "more", ticket: 90)
            member.acknowledge()
            let term = member.replica.raft.term.rawValue
            _ = member.takeEffects()
            if isUnreadable {
                member.replica.loadedChunk(nil, of: snapshot, offset: 0, for: NodeID(3))
            } else {
                for offset in stride(from: UInt64(0), to: 2_500, by: 1_000) {
                    let count = Int(min(1_000, 2_500 - offset))
                    member.replica.loadedChunk(
                        Array(repeating: 1, count: count), of: snapshot, offset: offset, for: NodeID(3))
                    member.endIteration()
                    member.response(
                        by: 3, term: term,
                        .chunkReceived(
                            snapshot: snapshot, next: offset + 1_000 > 2_500 ? 0 : offset + 1_000,
                            isInstalled: false))
                    member.advance(50)
                }
            }
            member.endIteration()
            let (metadata, _) = try #require(taken(member.takeEffects()))
            #expect(metadata.last.index > snapshot.index)
        }
    }

    enum DelayEnd: CaseIterable { case peerStartsOver, diskFills }

    @Test(
        "a transfer delays compaction only while it advances and there is space", arguments: DelayEnd.allCases
    )
    func delayedCompaction(end: DelayEnd) throws {
        var (member, sent) = try sender()
        let term = member.replica.raft.term.rawValue
        member.response(by: 3, term: term, .chunkReceived(snapshot: sent, next: 1_000, isInstalled: false))
        var taken: [EntryID] = []
        for ticket in 90...91 as ClosedRange<UInt64> {
            member.put("one", "more", ticket: ticket)
            member.acknowledge()
            member.effects = []
            member.replica.takeSnapshot(for: Ticket(ticket + 10))
            let id = member.completeSnapshot()
            taken.append(try #require(id))
            #expect(member.takeEffects().compactions.isEmpty)
        }
        switch end {
        case .diskFills: member.replica.diskSpaceLeft(1 << 20)
        case .peerStartsOver:
            member.response(by: 3, term: term, .chunkReceived(snapshot: sent, next: 0, isInstalled: false))
        }
        member.endIteration()
        #expect(member.takeEffects().compactions == taken.reversed(), "the one in between is removed too")
    }

    @Test("the file of an interrupted transfer is released once the log has its entries")
    func interruptedTransfer() {
        var member = Member(2, of: [1, 2, 3])
        member.request(by: 1, term: 3, sent(0), lines: Array(repeating: 1, count: 1_000))
        member.replica.received(upTo: 1_000)
        member.request(
            by: 1, term: 3, append(after: 0, of: 0, [(3, 9)]), lines: lines(from: 1, count: 9, term: 3))
        let isReleasedEarly = member.replica.releasesIncomingSnapshot()
        member.request(by: 1, term: 3, .heartbeat(commit: LogIndex(9), round: 1))
        let isReleased = member.replica.releasesIncomingSnapshot()
        #expect(!isReleasedEarly && isReleased)
    }

    // Receiver ----------------------------------------------------------------------------------------------

    /// The content of the leader's snapshot at entry 9 of term 3.
    private func opened(_ sum: UInt32 = 5, bytes: UInt64 = 2_500, last: EntryID = snapshot) -> OpenedSnapshot
    {
        var restoration = Restoration(
            revision: Revision(6), clusterTime: .zero, appliedIndex: last.index.rawValue, hash: 1)
        let key = Array("kept".utf8)
        let isTaken = restoration.add(
            key: key.span, value: key.span, contentType: [UInt8]().span, revision: Revision(6),
            createdRevision: Revision(6), version: 1)
        #expect(isTaken)
        let store = restoration.finish()
        var members = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])
        members.roster.format = .newest
        let metadata = SnapshotMetadata(
            cluster: cluster, last: last,
            configuration: ClusterConfiguration(index: LogIndex(1), membership: members))
        let head = SnapshotHead(metadata, of: store)
        return OpenedSnapshot(head: head, store: store, sum: sum, bytes: bytes)
    }
    private static let snapshot = EntryID(term: Term(3), index: LogIndex(9))

    private func sent(_ offset: UInt64, sum: UInt32 = 5) -> Message.Body {
        .chunk(Message.Chunk(snapshot: Self.snapshot, sum: sum, bytes: 2_500, offset: offset))
    }

    /// A follower with four uncommitted entries of term 1 that has received all chunks.
    private func receiver() throws -> (member: Member, last: Exchange) {
        var member = Member(2, of: [1, 2, 3]) { $0.snapshotEntries = 5 }
        member.request(
            by: 1, term: 1, append(after: 0, of: 0, [(1, 4)]), lines: lines(from: 1, count: 4, term: 1))
        var last = Exchange(0)
        for offset in [UInt64(0), 1_000, 2_000] {
            let count = Int(min(1_000, 2_500 - offset))
            last = member.request(by: 1, term: 3, sent(offset), lines: Array(repeating: 1, count: count))
            let effects = member.takeEffects()
            var received: (offset: UInt64, isLast: Bool)?
            for case .receiveChunk(let bytes, let offset, let isLast) in effects where bytes.count == count {
                received = (offset, isLast)
            }
            #expect(try #require(received) == (offset, offset == 2_000))
            #expect(try effects.answer(to: last, .snapshot) == nil, "only when it is on disk")
            member.replica.received(upTo: offset + UInt64(count))
            member.endIteration()
            if offset < 2_000 {
                #expect(
                    try member.effects.answer(to: last, .snapshot)
                        == .chunkReceived(snapshot: Self.snapshot, next: offset + 1_000, isInstalled: false))
            }
        }
        return (member, last)
    }

    @Test("a follower that releases its store is behind, but not corrupted, until the snapshot is loaded")
    func releasesStore() throws {
        var (member, _) = try receiver()
        let isLoadDue = member.replica.releaseStore(for: opened())
        #expect(isLoadDue)
        #expect(member.replica.stateIntegrity == .released)
        #expect(!member.replica.isReady)
        #expect(!member.replica.alarms(of: NodeID(2)).contains(.corrupted))
        member.replica.opened(opened())
        #expect(member.replica.stateIntegrity == .trusted)
        #expect(member.replica.store.count == 1)
    }

    @Test(
        "the store stays if the received file is invalid, and is repaired if the file fails only afterwards")
    func invalidBeforeOrAfterRelease() throws {
        var (early, late) = (try receiver().member, try receiver().member)
        let isLoadDue = early.replica.releaseStore(for: opened(6))
        #expect(!isLoadDue)
        #expect(early.replica.stateIntegrity == .trusted)
        _ = late.replica.releaseStore(for: opened())
        late.replica.opened(nil)
        #expect(late.replica.stateIntegrity == .diverged)
    }

    @Test("a released store is replaced by the snapshot even if its entries have arrived meanwhile")
    func committedWhileReleased() throws {
        var (member, _) = try receiver()
        _ = member.replica.releaseStore(for: opened())
        member.request(
            by: 1, term: 3, append(after: 0, of: 0, [(3, 10)]), lines: lines(from: 1, count: 10, term: 3))
        member.request(by: 1, term: 3, .heartbeat(commit: LogIndex(10), round: 1))
        #expect(member.replica.applied == .zero)
        member.replica.opened(opened())
        #expect(member.replica.stateIntegrity == .trusted)
        #expect(member.replica.applied == LogIndex(9))
        #expect(member.replica.store.record(Array("kept".utf8).span) != nil)
    }

    @Test("§7 a received snapshot replaces log and store, and is acknowledged when it is durable")
    func installs() throws {
        var (member, last) = try receiver()
        member.hasQuickDisk = false
        #expect(member.takeEffects().contains { if case .openSnapshot = $0 { true } else { false } })
        member.replica.opened(opened())
        member.endIteration()
        var effects = member.takeEffects()
        var install: (id: EntryID, discardsLog: Bool, write: WriteID)?
        for case .installSnapshot(let id, let discardsLog, let write) in effects {
            install = (id, discardsLog, write)
        }
        let (id, discardsLog, write) = try #require(install)
        #expect(id == Self.snapshot && discardsLog)
        #expect(taken(effects) == nil, "the received snapshot is not written a second time")
        #expect(try effects.answer(to: last, .snapshot) == nil)
        #expect(member.replica.applied == LogIndex(9) && member.replica.store.count == 1)
        #expect(member.replica.raft.log.base == Self.snapshot)
        // Entries after the snapshot arrive while the disk is busy. They are acknowledged after it.
        let append = member.request(
            by: 1, term: 3, append(after: 9, of: 3, [(3, 1)], commit: 10),
            lines: lines(from: 10, count: 1, term: 3))
        #expect(try member.takeEffects().answer(to: append, .append) == nil)
        member.hasQuickDisk = true
        member.replica.persisted(write)
        member.endIteration()
        effects = member.takeEffects()
        #expect(
            try effects.answer(to: last, .snapshot)
                == .chunkReceived(snapshot: Self.snapshot, next: 2_500, isInstalled: true))
        #expect(effects.compactions == [Self.snapshot])
        #expect(member.replica.applied == LogIndex(10) && member.replica.store.count == 2)
    }

    @Test("a snapshot that differs from the announced one is dropped, and requested again")
    func refuses() throws {
        let others = [
            nil, opened(6), opened(bytes: 2_499), opened(last: EntryID(term: Term(3), index: LogIndex(8))),
        ]
        for bad in others {
            var (member, last) = try receiver()
            member.replica.opened(bad)
            member.endIteration()
            let effects = member.takeEffects()
            #expect(
                try effects.answer(to: last, .snapshot)
                    == .chunkReceived(snapshot: Self.snapshot, next: 0, isInstalled: false))
            #expect(member.replica.applied == .zero && member.replica.raft.log.lastIndex == LogIndex(4))
            member.request(by: 1, term: 3, sent(0), lines: Array(repeating: 1, count: 1_000))
            #expect(member.takeEffects().contains { if case .receiveChunk = $0 { true } else { false } })
        }
    }

    @Test("a misplaced or repeated chunk, or one of another file, is answered with the current position")
    func misplaced() throws {
        var member = Member(2, of: [1, 2, 3])
        func next(_ body: Message.Body) throws -> UInt64? {
            let exchange = member.request(by: 1, term: 3, body, lines: Array(repeating: 1, count: 500))
            guard
                case .chunkReceived(_, let next, false) = try member.takeEffects().answer(
                    to: exchange, .snapshot)
            else { return nil }
            return next
        }
        #expect(try next(sent(1_000)) == 0)
        #expect(try next(sent(0)) == nil, "it must be written first")
        #expect(try next(sent(0)) == 0, "a repeated chunk meanwhile")
        member.replica.received(upTo: 500)
        member.endIteration()
        #expect(try next(sent(0)) == 500)
        #expect(try next(sent(1_000)) == 500)
        #expect(try next(sent(500, sum: 6)) == 0, "another file must start at offset 0")
        #expect(try next(sent(500)) == nil)
    }

    /// Makes node 2 the leader, with the votes of node 1.
    private func elect(_ member: inout Member) {
        while member.replica.raft.role != .leader {
            member.advance(10)
            let term = member.replica.raft.term.rawValue
            switch member.replica.raft.role {
            case .preCandidate: member.response(by: 1, term: term + 1, .preVoted(granted: true))
            case .candidate: member.response(by: 1, term: term, .voted(granted: true))
            case .follower, .leader: continue
            }
        }
    }

    /// The next leader sends a complete snapshot that does not match this log.
    private func overtake(_ member: inout Member) -> EntryID {
        let term = member.replica.raft.term.rawValue + 1
        let id = EntryID(term: Term(term), index: LogIndex(9))
        let chunk = Message.Body.chunk(Message.Chunk(snapshot: id, sum: 5, bytes: 10, offset: 0))
        member.request(by: 1, term: term, chunk, lines: Array(repeating: 1, count: 10))
        member.replica.received(upTo: 10)
        member.endIteration()
        return id
    }

    @Test("a client whose entry was discarded with the log gets its response when another entry replaces it")
    func beyond() throws {
        var member = Member(2, of: [1, 2, 3])
        elect(&member)
        for ticket: UInt64 in 100..<120 { member.put("mine", "x", ticket: ticket, deadline: 600_000) }
        #expect(member.replica.raft.log.lastIndex == LogIndex(21))
        let id = overtake(&member)
        member.replica.opened(opened(bytes: 10, last: id))
        member.endIteration()
        #expect(member.replica.raft.log.lastIndex == LogIndex(9))
        // It leads again, and other writes take the positions of the lost ones.
        elect(&member)
        _ = member.takeEffects()
        member.put("other", "y", ticket: 200)
        member.put("other", "z", ticket: 201)
        member.acknowledge(by: 1)
        let effects = member.takeEffects()
        #expect(member.replica.applied == LogIndex(12))
        #expect(effects.answers(to: 200).count == 1 && effects.answers(to: 201).count == 1)
        // The entries at 10 to 12 were replaced. The clients of 2 to 9 were answered before.
        for ticket: UInt64 in 108..<111 { #expect(effects.failure(of: ticket) == .timedOut(.notApplied)) }
        #expect(effects.failure(of: 119) == nil, "its entry is not replaced yet")
    }

    @Test("a client whose entry is covered by an installed snapshot gets an unknown outcome")
    func overtaken() throws {
        var member = Member(2, of: [1, 2, 3])
        // It led term 2, and only it has the client's write.
        elect(&member)
        member.put("mine", "x", ticket: 77, deadline: 60_000)
        let id = overtake(&member)
        #expect(member.takeEffects().answers(to: 77).isEmpty)
        member.replica.opened(opened(bytes: 10, last: id))
        member.endIteration()
        #expect(member.takeEffects().failure(of: 77) == .timedOut(.unknown))
    }

    @Test("a request for a snapshot is refused until a received snapshot is durable")
    func requestedWhileInstalling() throws {
        var member = Member(2, of: [1, 2, 3])
        elect(&member)
        let id = overtake(&member)
        member.replica.opened(opened(bytes: 10, last: id))
        member.replica.takeSnapshot(for: Ticket(78))
        member.endIteration()
        let effects = member.takeEffects()
        #expect(effects.failure(of: 78) == .noLeader(.behind))
        #expect(!effects.contains { if case .takeSnapshot = $0 { true } else { false } })
    }
}

extension [Effect] {
    var compactions: [EntryID] {
        compactMap { if case .compact(let id) = $0 { id } else { nil } }
    }
}
