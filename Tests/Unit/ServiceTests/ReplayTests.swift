// A start that applies its log and merges its versions beside the reading of the log.
import RaftCore
import RastJournal
import RastKeyValue
import RastReplica
import RastService
import RastSnapshot
import Synchronization
import Testing

/// Applies entries as late as possible, and merges as early as possible.
private final class LateHost: ReplayHost {
    private let waiting = Mutex<[@Sendable () -> Void]>([])
    let chunkCount = Mutex(0)
    let mergeCount = Mutex(0)

    func enqueue(_ work: @escaping @Sendable () -> Void) {
        waiting.withLock { $0.append(work) }
        chunkCount.withLock { $0 += 1 }
    }

    func waitUntilIdle() {
        for work in waiting.withLock({ exchange(&$0, with: []) }) { work() }
    }

    func run(_ merge: MergeWork) {
        if merge.hasMerge { mergeCount.withLock { $0 += 1 } }
        merge.run()
    }
}

@Suite struct ReplayTests {
    private func put(_ key: String, _ value: String) -> String {
        #"{"at":0,"put":{"key":"\#(key)","value":"\#(value)"}}"#
    }

    /// A node that keeps 256 KiB of versions, and has written these commands.
    private func node(after commands: [String]) throws -> WritingNode {
        var node = try WritingNode.founding()
        node.write([#"{"epoch":1800000000000,"keep":262144,"do":\#(put("first", "1"))}"#])
        for start in stride(from: 0, to: commands.count, by: 1_000) {
            node.write(Array(commands[start...].prefix(1_000)))
        }
        node.stop()
        return node
    }

    private func restarted(_ node: WritingNode, on host: LateHost) throws -> Store {
        var options = RecoveredNode.StartOptions(
            node: WritingNode.id, settings: JournalSettings(), namesPeers: false,
            incarnationStep: Incarnation(1))
        options.host = host
        return try RecoveredNode(options, from: node.disk) { id throws(SnapshotError) in
            try SnapshotReader.decode(.snapshot(id), from: node.disk)
        }.replay.store
    }

    @Test func aStartPassesItsMergesToTheHostAndKeepsTheSameVersions() throws {
        let node = try node(after: (0..<8_000).map { put("app-\($0 % 7)/\($0 * 31 % 900)", "\($0)") })
        let host = LateHost()
        let store = try restarted(node, on: host)
        #expect(host.chunkCount.withLock { $0 } > 5)
        #expect(host.mergeCount.withLock { $0 } > 1)
        #expect(store.hash == node.store.hash)
        #expect(store.versions.bytes == node.store.versions.bytes)
    }

    @Test func anEntryThatExceedsAChunkIsAppliedBetweenItsNeighbours() throws {
        let large = String(repeating: "x", count: 100_000)
        let node = try node(after: [put("a", "1"), put("a", large), put("b", large), put("b", "2")])
        let store = try restarted(node, on: LateHost())
        #expect(store.values == ["first": "1", "a": large, "b": "2"])
        #expect(store.hash == node.store.hash)
    }

    @Test func prefetchingInALargeStoreAcceptsKeysThatAreShortEscapedOrOutsideTheTree() throws {
        let keys = (0..<60_000).map { "a/long/shared/prefix/\($0 * 7_919 % 60_000)" }
        let odd = ["a", "a/long", "!", "zzz", #"a/\"quoted\""#, #"\\"#, "a/long/shared/prefix/"]
        let node = try node(after: (keys + odd + keys.prefix(2_000)).map { put($0, "v") })
        let store = try restarted(node, on: LateHost())
        #expect(store.count == 1 + keys.count + odd.count)
        #expect(store.hash == node.store.hash)
    }

    @Test(arguments: [
        (#"{"origin":[2,5,17],"do":{"at":1,"put":{"key":"a/b","value":"x"}}}"#, "a/b"),
        (#"{"at":1,"delete":{"key":"a/b"}}"#, ""),
        (#"{"at":1,"put":{"key":"cut off"#, "cut off"),
    ])
    func theLikelyKeyIsThatOfTheFirstPut(command: String, key: String) {
        let bytes = Array(command.utf8)
        #expect(Array(bytes[Command.likelyKey(in: bytes.span)]) == Array(key.utf8))
    }
}
