// The log cache: entries that are written, sent to peers, and read back from disk.
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("Log cache and peers")
struct LogTests {
    /// A leader of three members. Node 2 has all entries, and node 3 has never answered.
    private func leader(entries: Int, change: (inout Replica.Options) -> Void = { _ in }) -> Member {
        var member = Member(1, of: [1, 2, 3], change: change)
        member.elect()
        member.acknowledge()
        for at in 0..<entries {
            member.put("key-\(at)", String(repeating: "x", count: 100), ticket: UInt64(at) + 1)
            member.acknowledge()
        }
        return member
    }

    @Test("the same valid lines are written to disk and sent to peers")
    func sameBytes() throws {
        var member = Member(1, of: [1, 2, 3])
        member.elect()
        member.acknowledge()
        _ = member.takeEffects()
        member.put("a", "1", ticket: 1)
        let effects = member.takeEffects()
        var written: [UInt8] = []
        for case .persist(_, let slices, _, _) in effects {
            written += slices.flatMap { $0.bytes[$0.range] }
        }
        let sent = try #require(effects.appends(to: 2).last)
        #expect(sent.append.count == 1)
        #expect(sent.lines == written)
        #expect(try EntryLine.read(sent.lines.span, at: 0).id.index == LogIndex(2))
    }

    @Test("an append holds as many entries as fit, but at least one")
    func appendSizes() throws {
        for (limit, expected) in [(1, [UInt64](repeating: 1, count: 8)), (1 << 20, [8])] {
            var member = leader(entries: 7) { $0.appendBytesMax = limit }
            _ = member.takeEffects()
            // Node 3 answers for the first time, with an empty log.
            member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: .zero))
            let appends = try member.takeEffects().appends(to: 3)
            #expect(appends.map(\.append.count).filter { $0 > 0 } == expected)
            var next: UInt64 = 1
            for (append, lines) in appends where append.count > 0 {
                #expect(try EntryLine.read(lines.span, at: 0).id.index == LogIndex(next))
                next += append.count
            }
        }
    }

    @Test("entries that the cache no longer has are read from disk, verified and sent")
    func loads() throws {
        var member = leader(entries: 40) { $0.cacheBytesMax = 1_000 }
        _ = member.takeEffects()
        member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: .zero))
        var wanted: (after: LogIndex, through: LogIndex)?
        for case .load(let after, let through, NodeID(3)) in member.takeEffects() {
            wanted = (after, through)
        }
        let load = try #require(wanted)
        #expect(load.after == .zero && load.through >= LogIndex(40))
        // No further read is requested while the disk is busy.
        member.advance(300)
        #expect(!member.takeEffects().contains { if case .load = $0 { true } else { false } })
        let term = member.replica.raft.term.rawValue
        let bytes = lines(from: 1, count: 20, term: term)
        let block = try EntryBlock(
            bytes.span, in: 0..<bytes.count, after: .zero, runs: [Message.Run(term: Term(term), count: 20)])
        member.replica.loaded([block], for: NodeID(3))
        member.endIteration()
        let sent = try #require(member.takeEffects().appends(to: 3).first { $0.append.count > 0 })
        #expect(sent.append.after == .zero)
        #expect(sent.append.count == 20)
        #expect(sent.lines == bytes)
    }

    @Test("small single writes reserve little more memory than they need")
    func smallBlocks() {
        var member = leader(entries: 0)
        for size in [10, 100, 5_000, 10, 100] {
            for at: UInt64 in 0..<3 {
                _ = member.takeEffects()
                member.put("key", String(repeating: "x", count: size), ticket: UInt64(size) * 10 + at)
                for case .persist(_, let slices, _, _) in member.takeEffects() {
                    for slice in slices {
                        #expect(slice.bytes.capacity <= 2 * slice.bytes.count + 64, "\(size) bytes")
                    }
                }
            }
        }
    }

    @Test(
        "after seconds, the cache keeps only the entries that an answering peer lacks",
        arguments: [true, false])
    func oldEntries(isThirdAnswering: Bool) {
        var member = leader(entries: 40)
        let bytes = member.replica.logCacheBytes
        let term = member.replica.raft.term.rawValue
        for number in 0..<50 {
            member.advance(100)
            // Slow writes must not keep the earlier ones.
            if number % 20 == 0 { member.put("heartbeat", "1", ticket: 100 + UInt64(number)) }
            member.acknowledge()
            if isThirdAnswering { member.response(by: 3, term: term, .appended(match: LogIndex(20))) }
        }
        #expect(member.replica.raft.role == .leader)
        let percent = 100 * member.replica.logCacheBytes / bytes
        #expect((isThirdAnswering ? 50..<60 : 0..<5).contains(percent))
    }

    /// Whether the cache has removed the first of 200 small entries, which are proposed in groups.
    private func isTrimmed(entriesAtOnce: Int) -> Bool {
        var member = leader(entries: 0) { $0.cacheBytesMax = 65_000 }
        let value = [UInt8](repeating: UInt8(ascii: "x"), count: 100)
        for at in 1...200 {
            member.replica.put(
                key: [UInt8](repeating: UInt8(ascii: "k"), count: 10).span, value: value.span,
                contentType: Span(), precondition: .none, for: Ticket(UInt64(at)), until: member.later(10_000)
            )
            guard at % entriesAtOnce == 0 else { continue }
            member.endIteration()
            member.acknowledge()
        }
        _ = member.takeEffects()
        member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: .zero))
        return member.takeEffects().contains { if case .load = $0 { true } else { false } }
    }

    @Test("the cache's limit counts memory, of which many small blocks need more than a few large ones")
    func cacheMemory() {
        #expect(!isTrimmed(entriesAtOnce: 100))
        #expect(isTrimmed(entriesAtOnce: 1))
    }

    @Test("loaded entries of another history are not sent")
    func staleLoad() throws {
        var member = leader(entries: 40) { $0.cacheBytesMax = 1_000 }
        member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: .zero))
        _ = member.takeEffects()
        let bytes = lines(from: 1, count: 20, term: 1)
        let block = try EntryBlock(
            bytes.span, in: 0..<bytes.count, after: .zero, runs: [Message.Run(term: Term(1), count: 20)])
        member.replica.loaded([block], for: NodeID(3))
        member.endIteration()
        let effects = member.takeEffects()
        #expect(try effects.appends(to: 3).allSatisfy { $0.append.count == 0 })
        #expect(effects.contains { if case .load = $0 { true } else { false } }, "it is requested again")
    }

    @Test("a failed read from disk is retried after a pause")
    func failedLoad() throws {
        var member = leader(entries: 40) { $0.cacheBytesMax = 1_000 }
        member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: .zero))
        _ = member.takeEffects()
        func isWanted() -> Bool {
            member.takeEffects().contains { if case .load = $0 { true } else { false } }
        }
        for _ in 0..<3 {
            member.replica.notLoaded(for: NodeID(3))
            member.endIteration()
            for _ in 0..<9 {
                #expect(!isWanted(), "no retry before the pause ends")
                member.advance(10)
            }
            // After a further response, for example to a heartbeat, the leader offers the missing entries.
            member.advance(20)
            member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: .zero))
            #expect(isWanted())
        }
    }

    @Test("a leader that reads a corrupted entry steps down")
    func corruptedEntry() {
        var member = leader(entries: 5)
        member.replica.foundCorruption(at: LogIndex(2))
        member.endIteration()
        #expect(member.replica.raft.role == .follower)
        #expect(member.replica.raft.votingStatus == .retired)
    }

    @Test("after a conflict, the new entries are applied and written to disk")
    func truncation() {
        var member = Member(1, of: [1, 2, 3])
        member.request(
            by: 2, term: 1, append(after: 0, of: 0, [(1, 5)]), lines: lines(from: 1, count: 5, term: 1))
        member.request(
            by: 3, term: 2, append(after: 2, of: 1, [(2, 1)], commit: 3),
            lines: lines(from: 3, count: 1, term: 2))
        #expect(member.replica.raft.log.lastIndex == LogIndex(3))
        #expect(member.replica.applied == LogIndex(3))
        var persisted: [(first: LogIndex, last: EntryID)] = []
        for case .persist(_, _, let first, let last) in member.takeEffects() {
            persisted.append((first, last))
        }
        #expect(persisted.map(\.first) == [LogIndex(1), LogIndex(3)])
        #expect(persisted.last?.last == EntryID(term: Term(2), index: LogIndex(3)))
        #expect(member.replica.store.count == 3)
    }

    @Test("an append with corrupted, missing or wrong entries is refused completely")
    func badEntries() {
        let good = lines(from: 1, count: 2, term: 1)
        var flipped = good
        flipped[good.count - 10] ^= 1
        for bad in [flipped, Array(good.dropLast(40)), good + good, lines(from: 2, count: 2, term: 1), []] {
            var member = Member(1, of: [1, 2, 3])
            let exchange = member.request(by: 2, term: 1, append(after: 0, of: 0, [(1, 2)]), lines: bad)
            let effects = member.takeEffects()
            guard case .malformed = effects.refusal(of: exchange) else {
                Issue.record("\(bad.count) bytes were not refused")
                continue
            }
            #expect(member.replica.raft.log.lastIndex == .zero)
        }
    }

    @Test("messages from another cluster, to another node, or from this node itself are refused")
    func strangers() {
        func refusal(_ cluster: ClusterID, from: UInt64, to: UInt64) -> PeerRefusal? {
            var member = Member(1, of: [1, 2, 3])
            var bytes: [UInt8] = []
            Envelope(
                cluster: cluster,
                message: Message(
                    from: NodeID(from), to: NodeID(to), incarnation: Incarnation(1), term: Term(9),
                    body: .heartbeat(commit: .zero, round: 1))
            ).encode(into: &bytes)
            member.replica.receivedRequest(.heartbeat, body: bytes.span, exchange: Exchange(1))
            member.endIteration()
            #expect(member.replica.raft.term == Term(from == 2 && to == 1 && cluster.high == 7 ? 9 : 1))
            return member.takeEffects().refusal(of: Exchange(1))
        }
        #expect(refusal(cluster, from: 2, to: 1) == nil)
        for (cluster, from, to) in [
            (ClusterID(high: 8, low: 9), 2, 1), (cluster, 2, 3), (cluster, 1, 1),
        ] as [(ClusterID, UInt64, UInt64)] {
            guard case .wrongCluster = refusal(cluster, from: from, to: to) else {
                Issue.record("from \(from) to \(to) was not refused")
                continue
            }
        }
    }
}
