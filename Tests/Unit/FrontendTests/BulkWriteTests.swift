// Writes that change many keys wait for each other, and other writes pass them (rule 50).
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import RastWire
import Testing

/// The folders `a/` to `f/` are filled in the revisions 2 to 7. The versions of one take about 45 kB.
@Suite("Bulk writes")
struct BulkWriteTests {
    private static let folders = ["a", "b", "c", "d", "e", "f"]
    private static let keysPerFolder = 100

    private let cluster: ThreeNodes
    private let leader: LocalNode
    private let follower: LocalNode

    init() throws { try self.init(budget: 10_000) }

    private init(budget: Int, hasLeases: Bool = false) throws {
        cluster = try ThreeNodes {
            ($0.versionBytesMax, $0.bulkKeysMax) = (budget, Self.keysPerFolder)
        }
        cluster.run(milliseconds: 3_000)
        leader = try #require(cluster.leader)
        follower = try #require(cluster.follower)
        for (number, folder) in zip(1..., Self.folders) {
            if hasLeases { send("POST /leases", #"{"ttl":"2s","id":"\#(number)"}"#) }
            let lease = hasLeases ? #","lease":"\#(number)""# : ""
            let puts = (0..<Self.keysPerFolder).map {
                #"{"put":{"key":"\#(folder)/\#($0)","value":""\#(lease)}}"#
            }
            send("POST /txn", #"{"then":[\#(puts.joined(separator: ","))]}"#)
            cluster.run(milliseconds: 30)
        }
        try #require(store.count == Self.folders.count * Self.keysPerFolder)
    }

    private var store: Store { leader.service.replica.store }
    private var lastIndex: LogIndex { leader.service.replica.raft.log.lastIndex }

    @discardableResult
    private func send(_ line: String, _ body: String? = nil, to node: LocalNode? = nil) -> LocalClient {
        let client = LocalClient(node ?? leader)
        client.send(line, body)
        return client
    }

    private func revision(of key: String) -> UInt64? { store.record(Array(key.utf8).span)?.revision.rawValue }

    /// Runs the cluster for a second. Returns the most versions that any node had after any message.
    private func peakVersionBytes() -> Int {
        var peak = 0
        cluster.isCut = { [nodes = cluster.nodes] in
            for node in nodes { peak = max(peak, node.service.replica.store.versions.bytes) }
            return false
        }
        cluster.run(milliseconds: 1_000)
        return peak
    }

    enum Way: CaseIterable {
        case prefix, transaction, nestedTransaction, deleteRange, revert, undo, revocation

        /// The request that removes the folder with this index.
        func request(_ index: Int) -> (line: String, body: String?) {
            let folder = BulkWriteTests.folders[index]
            // The Base64 of `a/` and `a0`, and so on.
            let start = ["YS", "Yi", "Yy", "ZC", "ZS", "Zi"][index] + "8="
            let end = ["YT", "Yj", "Yz", "ZD", "ZT", "Zj"][index] + "A="
            let range = #"{"key":"\#(start)","range_end":"\#(end)"}"#
            return switch self {
            case .prefix: ("DELETE /kv?prefix=\(folder)/&redirect=no", nil)
            case .transaction: ("POST /txn?redirect=no", #"{"then":[{"delete":{"prefix":"\#(folder)/"}}]}"#)
            case .nestedTransaction:
                (
                    "POST /v3/kv/txn",
                    #"{"success":[{"request_txn":{"success":[{"request_delete_range":\#(range)}]}}]}"#
                )
            case .deleteRange: ("POST /v3/kv/deleterange", range)
            case .revert: ("POST /revert?redirect=no", #"{"prefix":"\#(folder)/","to":1}"#)
            case .undo: ("POST /undo?redirect=no", #"{"revisions":[\#(index + 2)]}"#)
            case .revocation: ("DELETE /leases/\(index + 1)?redirect=no", nil)
            }
        }
    }

    private func removeAll(_ way: Way, at node: LocalNode? = nil) -> [LocalClient] {
        Self.folders.indices.map(way.request).map { send($0.line, $0.body, to: node) }
    }

    @Test("the versions exceed their budget by one bulk write at most", arguments: Way.allCases)
    func oneAtATime(way: Way) throws {
        let test = try Self(budget: 10_000, hasLeases: way == .revocation)
        let before = test.lastIndex
        let clients = test.removeAll(way)
        #expect(test.lastIndex == before.next)
        #expect(try test.leader.metric("rast_writes_waiting") == 5)
        #expect(test.peakVersionBytes() < 60_000)
        for client in clients { #expect(try client.response()?.status == 200) }
        #expect(test.store.count == 0)
    }

    @Test("the leader sends its messages after it has applied a bulk write, before it begins the next one")
    func messagesBetween() {
        let first = lastIndex.next
        var hasSentBetween = false
        cluster.isCut = { [self] in
            if leader.service.replica.applied == first, lastIndex == first { hasSentBetween = true }
            return false
        }
        _ = removeAll(.revert)
        cluster.run(milliseconds: 1_000)
        #expect(hasSentBetween && store.count == 0)
    }

    @Test("the versions are limited with a small budget, and without one", arguments: [0, 10_000])
    func budgets(budget: Int) throws {
        let test = try Self(budget: budget)
        let clients = test.removeAll(.deleteRange)
        #expect(test.peakVersionBytes() < 60_000)
        for client in clients { #expect(try client.response()?.status == 200) }
    }

    @Test("a follower forwards one bulk write at a time, and small writes past them", arguments: Way.allCases)
    func forwarded(way: Way) throws {
        let test = try Self(budget: 10_000, hasLeases: way == .revocation)
        test.cluster.run(milliseconds: 200)
        let clients = test.removeAll(way, at: test.follower)
        #expect(test.follower.forwardedRequests.count == 1)
        test.send("PUT /kv/small?redirect=no", "1", to: test.follower)
        #expect(test.follower.forwardedRequests.count == 2)
        withExtendedLifetime(clients) {}
    }

    @Test("expired leases leave only marks in the buffers, so their expiry need not wait")
    func expiry() throws {
        let test = try Self(budget: 10_000, hasLeases: true)
        for _ in 0..<3 { #expect(test.peakVersionBytes() < 30_000) }
        #expect(test.store.versions.runs.archive.bytes == 0)
        #expect(test.store.count == 0)
    }

    @Test("small writes and small ranges pass, but not on the connection of a bulk write")
    func order() throws {
        _ = removeAll(.prefix)
        let connection = LocalHTTP2(leader)
        connection.ask("PUT", "/kv/f/earlier", "1")
        connection.ask("DELETE", "/kv?prefix=f/")
        connection.ask("PUT", "/kv/f/later", "1")
        send("PUT /kv/small", "1")
        let smallRange = send("DELETE /kv?prefix=e/1&partial")
        cluster.run(milliseconds: 1_000)
        #expect(revision(of: "small") == 10)
        #expect(try smallRange.response()?.text.contains(#""deleted":11"#) == true)
        #expect(revision(of: "f/earlier") == nil)
        #expect(revision(of: "f/later") == store.revision.rawValue)
    }

    @Test("the leader tells the connections of a follower's client apart")
    func forwardedOrder() throws {
        cluster.run(milliseconds: 200)
        let connection = LocalHTTP2(follower)
        connection.ask("DELETE", "/kv?prefix=f/&redirect=no")
        connection.ask("PUT", "/kv/f/later?redirect=no", "1")
        send("PUT /kv/small?redirect=no", "1", to: follower)
        send("DELETE /kv?prefix=a/")
        let peer = LocalClient(leader)
        for request in follower.forwardedRequests { peer.propose(request) }
        cluster.run(milliseconds: 1_000)
        #expect(["small", "f/later"].map(revision) == [9, 11])
    }

    @Test("a call of etcd's API waits beyond the default timeout, but not beyond its client's")
    func patience() throws {
        send("DELETE /kv?prefix=a/")
        let (line, body) = Way.deleteRange.request(1)
        let json = send(line, body)
        let withoutDeadline = LocalHTTP2(leader)
        let withDeadline = LocalHTTP2(leader)
        let patient = withoutDeadline.call("KV/DeleteRange", [1: "c/", 2: "c0"])
        let limited = withDeadline.call("KV/DeleteRange", [1: "d/", 2: "d0"], [("grpc-timeout", "3S")])
        // Only heartbeats pass, so the leader stays, and commits nothing.
        cluster.holdsAppends = true
        cluster.run(milliseconds: 2_600)
        cluster.holdsAppends = false
        cluster.run(milliseconds: 1_000)
        for connection in [withoutDeadline, withDeadline] { connection.run() }
        #expect(try json.response()?.status == 200)
        #expect(patient.grpcStatus == 0)
        #expect(limited.grpcStatus == 8)
        #expect(revision(of: "d/0") != nil)
    }

    @Test("a delete through a follower is not applied after its client's short deadline")
    func forwardedDeadline() throws {
        send("DELETE /kv?prefix=a/")
        let connection = LocalHTTP2(follower)
        _ = connection.call("KV/DeleteRange", [1: "d/", 2: "d0"], [("grpc-timeout", "3S")])
        cluster.holdsAppends = true
        cluster.run(milliseconds: 2_600)
        cluster.holdsAppends = false
        cluster.run(milliseconds: 2_000)
        #expect(revision(of: "a/0") == nil)
        #expect(revision(of: "d/0") != nil)
    }

    @Test("repetitions of a delete continue together once the keys are gone")
    func repetitions() throws {
        let clients = (0..<50).map { _ in send("DELETE /kv?prefix=a/") }
        cluster.isCut = { [leader] in !leader.service.hasQueuedWrites }
        cluster.run(milliseconds: 100)
        #expect(lastIndex - leader.service.replica.applied > 40)
        cluster.isCut = { false }
        cluster.run(milliseconds: 100)
        for client in clients { #expect(try client.response()?.status == 200) }
    }

    @Test("a bulk write whose client has left is dropped")
    func withdrawn() throws {
        for client in removeAll(.prefix) { client.close() }
        cluster.run(milliseconds: 1_000)
        #expect(store.count == 5 * Self.keysPerFolder)
        #expect(try leader.metric("rast_writes_waiting") == 0)
    }
}
