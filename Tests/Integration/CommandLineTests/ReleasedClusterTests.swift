// Killed clusters of every format open with the keys, history and state hash that a released binary reported.
// Tests/Releases/record describes the archives.
import Foundation
import RaftCore
import RastKeyValue
import RastSnapshot
import RastWire
import Testing

/// The files of a killed cluster, extracted into the folder of a test cluster.
private struct RecordedCluster {
    static let names = (1...10).map { "format-\($0)" } + ["format-3-wiped", "format-5-joint"]

    let cluster: TestCluster
    private let admin: String
    /// The responses by path, for each node that was started after the others had elected a leader.
    private let responses: [Int: [String: Any]]

    init(_ name: String, into cluster: TestCluster) throws {
        let folder = cluster.folder.path
        let archive = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appendingPathComponent("../../Releases/clusters/\(name).tar.xz").path
        try #require(try ProgramRun("tar", ["-xJf", archive, "--no-same-owner", "-C", folder]).end == 0)
        let json = try Data(contentsOf: URL(fileURLWithPath: folder + "/expected.json"))
        let expected = try #require(try JSONSerialization.jsonObject(with: json) as? [String: Any])
        let starts = try #require(expected["starts"] as? [[String: Any]]).map { start in
            (try #require(start["late"] as? Int), try #require(start["responses"] as? [String: Any]))
        }
        self.cluster = cluster
        admin = try #require(expected["admin"] as? String)
        responses = Dictionary(uniqueKeysWithValues: starts)
        cluster.options = try #require(expected["options"] as? [String])
        cluster.options += ["--tokens", folder + "/tokens.json"]
        cluster.options += ["--peer-secret-file", folder + "/peer-secret"]
    }

    func responses(withLate node: Int) throws -> [String: Any] { try #require(responses[node]) }

    func get(_ path: String, at node: Int) throws -> [String: Any] {
        let call = HTTPCall(url: cluster.url(node, path), fields: ["Authorization: Bearer \(admin)"])
        guard case .response(let response) = cluster.sendUntilDecided(call) else {
            throw Unexpected("node \(node) does not answer \(path)")
        }
        return try #require(response.object)
    }

    func snapshot(at path: String) throws -> SnapshotDecoder.Decoded {
        let bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: path)))
        var decoder = SnapshotDecoder()
        try decoder.feed(bytes.span)
        return try decoder.finish()
    }

    /// Whether a node's snapshots have the newest format, and no rows of the structure before format 10.
    func hasOnlyNewSnapshots(_ node: Int) -> Bool {
        let folder = cluster[node].data + "/snapshot/"
        let files = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        let stores = files.map { try? snapshot(at: folder + $0).store }
        return !stores.isEmpty
            && stores.allSatisfy { $0?.format == FormatVersion.newest.rawValue && $0?.versions.lists == nil }
    }

    /// The store after a node's snapshot and its log up to `last`.
    func replay(_ node: Int, through last: UInt64) throws -> Store {
        let folder = cluster[node].data + "/snapshot/"
        let file = try FileManager.default.contentsOfDirectory(atPath: folder).first
        var store = try file.map { try snapshot(at: folder + $0).store } ?? Store()
        let log = try ProgramRun(TestCluster.program, ["log", cluster[node].data])
        try #require(log.end == 0, "\(log.output)")
        for text in log.output.split(separator: "\n") {
            let bytes = Array(text.utf8) + [UInt8(ascii: "\n")]
            let line = try EntryLine.read(bytes.span, at: 0)
            let index = line.id.index.rawValue
            guard index > store.appliedIndex, index <= last else { continue }
            _ = store.apply(bytes.span.extracting(line.command), index: index)
        }
        return store
    }
}

/// JSON in a canonical form, without the members that depend on when the cluster was opened.
private func comparable(_ json: Any?) -> String {
    switch json {
    case let array as [Any]:
        return "[" + array.map(comparable).joined(separator: ",") + "]"
    case var object as [String: Any]:
        object["remaining"] = nil
        if object["ttl"] != nil { object["ttl"] = "running" }
        // History that begins with the upgrade has the time of the upgrade.
        if object["cause"] as? String == "start" { object["time"] = nil }
        // Messages may be reworded, and memory estimates may change.
        (object["detail"], object["usedBytes"]) = (nil, nil)
        let members = object.keys.sorted().map { "\($0):\(comparable(object[$0]))" }
        return "{" + members.joined(separator: ",") + "}"
    default:
        return json.map { "\($0)" } ?? "absent"
    }
}

/// A search's response without the changes that only the watch history has, which released binaries omitted.
/// Other responses are unchanged.
private func reduced(_ response: [String: Any]?, to recorded: Any) -> [String: Any]? {
    guard var response, let changes = response["changes"] as? [[String: Any]],
        let known = (recorded as? [String: Any])?["changes"] as? [[String: Any]]
    else { return response }
    func size(_ change: [String: Any]) -> Int {
        (change["put"] as? Int ?? 0) + (change["deleted"] as? Int ?? 0)
    }
    response["changes"] = known.compactMap { old -> [String: Any]? in
        guard var new = changes.first(where: { $0["revision"] as? Int == old["revision"] as? Int }) else {
            return nil
        }
        new["missing"] = nil
        if size(new) > size(old) { for name in ["put", "deleted", "keys"] { new[name] = old[name] } }
        return new
    }
    for name in ["unknown", "gaps", "unknownThrough"] { response[name] = nil }
    return response
}

extension CLI {
    @Suite("ReleasedClusters", .serialized)
    struct ReleasedClusters {
        @Test("each node replays its log to the released binary's state", arguments: RecordedCluster.names)
        func replays(name: String) throws {
            try withCluster(isStarted: false) { cluster in
                let recorded = try RecordedCluster(name, into: cluster)
                let expected = try recorded.snapshot(at: cluster.folder.path + "/committed").store
                for node in name.hasSuffix("wiped") ? [1, 2] : [1, 2, 3] {
                    let store = try recorded.replay(node, through: expected.appliedIndex)
                    try #require(store.appliedIndex == expected.appliedIndex, "node \(node)")
                    // These are the parts of the hash that members compare (rule 25).
                    #expect(store.hash == expected.hash, "node \(node)")
                    #expect(store.history.floor == expected.history.floor, "node \(node)")
                    #expect(store.history.count == expected.history.count, "node \(node)")
                    #expect(store.storedReplyCount == expected.storedReplyCount, "node \(node)")
                    #expect(store.versions.bytes == expected.versions.bytes, "node \(node)")
                    #expect(store.slotsHash == expected.slotsHash, "node \(node)")
                }
            }
        }

        /// Only node 1 has the tail. It is committed if node 3 is missing, and discarded if node 1 is.
        @Test(
            "two nodes serve all keys and their history, and the third node joins them later",
            arguments: RecordedCluster.names.flatMap { name in
                (name.hasSuffix("wiped") ? [3] : [3, 1]).map { (name, $0) }
            })
        func opens(name: String, missing: Int) throws {
            try withCluster(isStarted: false) { cluster in
                let recorded = try RecordedCluster(name, into: cluster)
                let responses = try recorded.responses(withLate: missing)
                for node in cluster.ids where node != missing { try cluster.start(node) }
                try cluster.ready()
                let keys = comparable(responses["/kv?prefix="])
                #expect(comparable(try recorded.get("/kv?prefix=", at: 2)) == keys)

                try cluster.start(missing)
                try cluster.ready()
                for node in cluster.ids {
                    for (path, response) in responses {
                        let query = path.hasPrefix("/kv") ? "&consistency=local" : ""
                        let expected = comparable(response)
                        var found = ""
                        // A ready node may not have applied the latest activation yet.
                        _ = Clock.poll(seconds: 5) {
                            found = comparable(
                                reduced(try? recorded.get(path + query, at: node), to: response))
                            return found == expected
                        }
                        try #require(found == expected, "\(path) at node \(node)")
                    }
                    #expect(Clock.poll(seconds: 30) { recorded.hasOnlyNewSnapshots(node) }, "node \(node)")
                }
            }
        }

        @Test("the backup restores all committed keys", arguments: RecordedCluster.names.prefix(10))
        func restores(name: String) throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let recorded = try RecordedCluster(name, into: cluster)
                try FileManager.default.removeItem(atPath: cluster[1].data)
                let arguments = ["restore", cluster.folder.path + "/backup.gz", "--data", cluster[1].data]
                try #require(try ProgramRun(TestCluster.program, arguments).end == 0)
                try cluster.start(1)
                try cluster.ready()
                let expected = try recorded.responses(withLate: 1)["/kv?prefix="] as? [String: Any]
                let found = try recorded.get("/kv?prefix=", at: 1)
                #expect(comparable(found["entries"]) == comparable(try #require(expected?["entries"])))
            }
        }
    }
}
