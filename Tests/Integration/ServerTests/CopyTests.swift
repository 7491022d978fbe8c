// Every way to copy a store is complete: random stores look the same to clients before and after.
import Foundation
import RaftCore
import RastJournal
import RastKeyValue
import RastReplica
import RastServer
import RastSnapshot
import RastStorage
import RastWire
import Testing

private let cluster = ClusterID(high: 5, low: 6)

/// A store made by random commands, and the log of these.
private struct Grown {
    var store = Store()
    var generator: CommandGenerator
    private(set) var log = EntryBlock(first: LogIndex(1))

    init(seed: UInt64) {
        // A quarter of the stores has values that fill many blocks and chunks of a snapshot.
        generator = CommandGenerator(seed: seed, valueBytesMax: seed % 4 == 0 ? 60_000 : 200)
    }

    /// Applies further commands, and returns the replies.
    @discardableResult
    mutating func grow(by count: Int) -> [Reply] {
        (0..<count).map { _ in
            let command = generator.command(for: store)
            let index = LogIndex(store.appliedIndex + 1)
            log.append(index: index, term: Term(1), command: command.span)
            return store.apply(command.span, index: index.rawValue)
        }
    }

    var seen: StoreTranscript { StoreTranscript(store, asking: generator.named.suffix(40)) }

    func seen(_ copy: Store) -> StoreTranscript { StoreTranscript(copy, asking: generator.named.suffix(40)) }

    var metadata: SnapshotMetadata {
        SnapshotMetadata(
            cluster: cluster, last: EntryID(term: Term(1), index: LogIndex(store.appliedIndex)),
            configuration: ClusterConfiguration(
                index: .zero, membership: Membership(voters: [NodeID(1), NodeID(2)])))
    }

    /// The file of its snapshot.
    var snapshot: [UInt8] {
        var encoder = SnapshotEncoder(metadata, of: store)
        var file: [UInt8] = []
        while let chunk = encoder.next() { file += chunk }
        return file
    }
}

@Suite("Copies of a store")
struct CopyTests {
    /// `COPIED_STORES=5000` tests more stores.
    private static let count =
        ProcessInfo.processInfo.environment["COPIED_STORES"].flatMap { UInt64($0) } ?? 60

    /// Compares copies of many stores with the originals. `copies` gets the number of copies.
    private func compare(
        every step: UInt64 = 1, _ copy: (inout Grown) throws -> Store
    ) throws {
        var compared = 0
        for seed in stride(from: 1, through: Self.count, by: UInt64.Stride(step)) {
            var grown = Grown(seed: seed)
            grown.grow(by: 1 + grown.generator.below(400))
            let copied = try copy(&grown)
            let difference = grown.seen.difference(from: grown.seen(copied))
            try #require(difference == nil, "seed \(seed): \(difference ?? "")")
            try goesOn(grown, copied, seed)
            compared += 1
        }
        print("stores compared with their copies: \(compared)")
    }

    /// The copy replies to further commands as the original does, and gets the same state.
    private func goesOn(_ grown: Grown, _ copied: Store, _ seed: UInt64) throws {
        var (grown, copied) = (grown, copied)
        for _ in 0..<20 {
            let command = grown.generator.command(for: grown.store)
            let index = grown.store.appliedIndex + 1
            let (reply, other) = (
                grown.store.apply(command.span, index: index), copied.apply(command.span, index: index)
            )
            try #require(
                reply == other && grown.store.hash == copied.hash,
                "seed \(seed): \(reply) and \(other) to \(String(decoding: command, as: UTF8.self))")
        }
    }

    private func decoded(_ file: [UInt8], chunkBytes: Int) throws(SnapshotError) -> SnapshotDecoder.Decoded {
        var decoder = SnapshotDecoder()
        for start in stride(from: 0, to: file.count, by: chunkBytes) {
            try decoder.feed(file.span.extracting(start..<min(start + chunkBytes, file.count)))
        }
        return try decoder.finish()
    }

    @Test("the generated commands are of every kind, and nearly all have an effect")
    func commands() {
        var replies: [String: Int] = [:]
        for seed in 1...20 as ClosedRange<UInt64> {
            var grown = Grown(seed: seed)
            for reply in grown.grow(by: 300) {
                replies[String("\(reply)".prefix { $0.isLetter }), default: 0] += 1
            }
        }
        for name in [
            "written", "deleted", "conditionFailed", "transacted", "granted", "leaseExists", "leaseNotFound",
            "revoked", "replayed", "keyReused", "none",
        ] {
            #expect(replies[name, default: 0] > 10, "\(name): \(replies)")
        }
        #expect(replies["malformed"] == nil)
    }

    @Test("a loaded snapshot is complete")
    func snapshots() throws {
        try compare { grown in
            let file = grown.snapshot
            return try decoded(file, chunkBytes: 1 + grown.generator.below(file.count)).store
        }
    }

    @Test("a start replays the log completely")
    func restarts() throws {
        try compare { grown in try replayed(grown.log, after: .zero, on: Store()) }
    }

    @Test("a start loads a snapshot and replays the log after it")
    func laterEntries() throws {
        try compare { grown in
            let (file, last) = (grown.snapshot, grown.metadata.last.index)
            grown.grow(by: 1 + grown.generator.below(100))
            return try replayed(grown.log, after: last, on: decoded(file, chunkBytes: 1 << 20).store)
        }
    }

    private func replayed(_ log: EntryBlock, after last: LogIndex, on store: Store) throws -> Store {
        var replay = Replay(store)
        for place in log.starts.indices {
            let line = try EntryLine.read(log.bytes.span, at: Int(log.starts[place]))
            if line.id.index > last { replay.apply(log.bytes.span, line) }
        }
        return replay.store
    }

    @Test("a follower installs the leader's snapshot completely")
    func installations() throws {
        try compare { grown in
            var follower = Follower()
            return try follower.install(grown.snapshot, grown.metadata)
        }
    }

    @Test("a restored backup has the same keys and leases, a later revision, and no history")
    func backups() throws {
        var compared = 0
        for seed in stride(from: 1, through: Self.count, by: 4) {
            var grown = Grown(seed: seed)
            grown.grow(by: 1 + grown.generator.below(400))
            let revision = Revision(grown.store.revision.rawValue + UInt64(grown.generator.below(3)) * 1_000)
            let restored = try restored(grown, at: revision)
            let seen = StoreTranscript(restored, asking: [])
            var expected = StoreTranscript(grown.store, asking: [])
            expected.events = ["after \(revision), whole: true", "readable from \(revision)"]
            expected.counters[0] = "revision \(revision)"
            expected.counters[3] = "\(grown.store.leaseCount) leases, 0 answers"
            expected.counters[6] = "entry \(restored.appliedIndex), hash \(grown.store.hash)"
            #expect(restored.appliedIndex > grown.store.appliedIndex + 1_000_000_000)
            let difference = expected.difference(from: seen)
            try #require(difference == nil, "seed \(seed): \(difference ?? "")")
            compared += 1
        }
        print("stores compared with what was restored of their backups: \(compared)")
    }

    /// As `GET /backup` writes it, `rast restore` reads it, and the new node starts with it.
    private func restored(_ grown: Grown, at revision: Revision) throws -> Store {
        var encoder = BackupEncoder(grown.metadata, of: grown.store)
        var decoder = BackupDecoder()
        while let chunk = encoder.next() { try decoder.feed(chunk.span) }
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        defer { try? FileManager.default.removeItem(at: folder) }
        try RestoredDirectory(at: folder.path).write(
            try decoder.finish().store, cluster: cluster, node: NodeID(1), revision: revision
        ) { _ in }
        let directory = try DataDirectory.open(folder.path)
        let ids = try Journal.snapshots(in: directory)
        return try SnapshotReader.decode(.snapshot(try #require(ids.first)), from: directory).store
    }
}

/// A member without data that receives a leader's snapshot, as a complete node does, except for the disk.
private struct Follower {
    private static let leader = NodeID(1)
    private static let id = NodeID(2)
    private var replica: Replica
    private var effects: [Effect] = []
    private var received: [UInt8] = []

    init() {
        let origin = Replica.RecoveredState(
            incarnation: Incarnation(1), cluster: cluster,
            hardState: HardState(term: Term(1), vote: nil, count: 1), runs: [],
            commit: .zero, tail: [], replay: Replay(), isCorrupted: false, hasLostData: false,
            hasRequirementFile: false)
        replica = Replica(
            settings: Replica.Options(node: Self.id, peers: [Self.leader, Self.id]), recovered: origin,
            seed: 1)
        replica.started()
        replica.tick(Instant(nanoseconds: 1_000_000))
    }

    /// The member's state once it has all chunks.
    mutating func install(_ file: [UInt8], _ metadata: SnapshotMetadata) throws -> Store {
        let sum = checksum(file.span, in: 0..<file.count)
        let chunkBytes = 100_000
        for start in stride(from: 0, to: file.count, by: chunkBytes) {
            let chunk = Message.Chunk(
                snapshot: metadata.last, sum: sum, bytes: UInt64(file.count), offset: UInt64(start))
            let message = Message(
                from: Self.leader, to: Self.id, incarnation: Incarnation(1), term: Term(1),
                body: .chunk(chunk))
            var body: [UInt8] = []
            Envelope(cluster: cluster, message: message).encode(into: &body)
            body += file[start..<min(start + chunkBytes, file.count)]
            replica.receivedRequest(.snapshot, body: body.span, exchange: Exchange(UInt64(start) + 1))
            while try takeTurn() {}
        }
        replica.checkInvariants()
        try #require(received == file && replica.applied == metadata.last.index)
        return replica.store
    }

    /// Carries out the member's disk operations. Answers false if there are none.
    private mutating func takeTurn() throws -> Bool {
        replica.iterationEnded()
        effects.removeAll()
        replica.takeEffects(into: &effects)
        var isBusy = false
        for effect in effects {
            switch effect {
            case .receiveChunk(let bytes, let offset, _):
                received += bytes
                replica.received(upTo: offset + UInt64(bytes.count))
            case .openSnapshot:
                var decoder = SnapshotDecoder()
                try decoder.feed(received.span)
                let decoded = try decoder.finish()
                replica.opened(
                    OpenedSnapshot(
                        head: decoded.head, store: decoded.store, sum: decoded.sum, bytes: decoded.bytes))
            case .installSnapshot(_, _, let write): replica.persisted(write)
            default: continue
            }
            isBusy = true
        }
        return isBusy
    }
}
