// The data directory after a restore, and after a restore that was interrupted.
import Foundation
import Glibc
import RaftCore
import RastJournal
import RastKeyValue
import RastProgramSupport
import RastServer
import RastSnapshot
import RastStorage
import RastWire
import Testing

private let newCluster = ClusterID(high: 3, low: 4)

/// A folder that is removed with its owner.
private final class RestoreFolder {
    private let folder: TemporaryFolder
    var path: String { folder.path }

    init() throws { folder = try TemporaryFolder() }

    deinit { folder.remove() }

    var data: String { path + "/data" }

    static func names(_ path: String) -> [String] {
        guard let list = opendir(path) else { return [] }
        defer { closedir(list) }
        var names: [String] = []
        while let row = readdir(list) {
            let name = withUnsafePointer(to: &row.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != "." && name != ".." { names.append(name) }
        }
        return names.sorted()
    }

    func write(_ name: String, _ bytes: [UInt8] = [1]) throws {
        let file = try #require(fopen("\(data)/\(name)", "w"))
        fwrite(bytes, 1, bytes.count, file)
        fclose(file)
    }
}

@Suite struct RestoreTests {
    /// A backup's content: the number of keys, the revision and the hash.
    private func whole(_ keys: Int) throws -> SnapshotDecoder.Decoded {
        var store = Store()
        for number in 0..<keys {
            var command: [UInt8] = []
            let key = Array("key \(number)".utf8)
            Command.appendPut(
                key: key.span, value: [UInt8](repeating: 7, count: 1_000).span, contentType: [UInt8]().span,
                precondition: .none, at: ClusterTime(milliseconds: 77), to: &command)
            _ = store.apply(command.span, index: UInt64(number) + 5)
        }
        let metadata = SnapshotMetadata(
            cluster: ClusterID(high: 1, low: 2), last: EntryID(term: Term(9), index: LogIndex(4_000)),
            configuration: ClusterConfiguration(
                index: LogIndex(30), membership: Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])))
        var encoder = BackupEncoder(metadata, of: store)
        var decoder = BackupDecoder()
        while let slice = encoder.next() { try decoder.feed(slice.span) }
        return try decoder.finish()
    }

    private func restore(_ keys: Int, at path: String) throws {
        try RestoredDirectory(at: path).write(
            try whole(keys).store, cluster: newCluster, node: NodeID(4), revision: Revision(1_000_000)
        ) { _ in }
    }

    /// The data that a start finds in the directory.
    private func verify(_ place: RestoreFolder, keys: Int) throws {
        let directory = try DataDirectory.open(place.data)
        let ids = try Journal.snapshots(in: directory)
        #expect(ids.map(\.term) == [Term(1)] && ids[0].index > LogIndex(1_000_000_000))
        let found = try SnapshotReader.decode(.snapshot(ids[0]), from: directory)
        let source = try whole(keys)
        #expect(found.head.cluster == newCluster && found.head.last == ids[0])
        var members = Membership(voters: [NodeID(4)])
        members.roster.format = .oldestServed
        #expect(found.head.configuration == ClusterConfiguration(index: .zero, membership: members))
        #expect(found.store.revision == Revision(1_000_000) && found.store.count == keys)
        #expect(found.store.hash == source.store.hash && found.store.clusterTime == source.store.clusterTime)
        let (_, recovered) = try Journal.recover(node: NodeID(4), snapshot: ids[0], from: directory) {
            _, _ throws(RecoveryError) in Issue.record("there is no entry")
        }
        #expect(recovered.corruption == nil && !recovered.hasLostData && recovered.hasHistory)
        #expect(recovered.cluster == newCluster && recovered.base == ids[0] && recovered.last == ids[0])
        #expect(recovered.commit == ids[0].index && recovered.incarnation > Incarnation(1))
        #expect(recovered.hardState.term == Term(1) && recovered.hardState.vote == nil)
    }

    @Test("a node finds a complete snapshot, a log after it, no vote in term 1, and no corruption")
    func ordinary() throws {
        for keys in [0, 1, 3_000] {
            let place = try RestoreFolder()
            try restore(keys, at: place.data)
            #expect(RestoreFolder.names(place.data) == ["lock", "log", "rast.json", "snapshot", "vote"])
            try verify(place, keys: keys)
        }
    }

    @Test("a snapshot with another one's name is not taken for that one")
    func renamed() throws {
        let place = try RestoreFolder()
        try restore(3, at: place.data)
        let folder = place.data + "/snapshot"
        let name = try #require(FileManager.default.contentsOfDirectory(atPath: folder).first)
        try #require(rename("\(folder)/\(name)", "\(folder)/9-1.ndjson") == 0)
        let directory = try DataDirectory.open(place.data)
        let id = EntryID(term: Term(1), index: LogIndex(9))
        #expect(throws: SnapshotError(offset: 0, problem: .name)) {
            try SnapshotReader.decode(.snapshot(id), from: directory)
        }
    }

    @Test("after an interruption at any step, no node starts, and the next restore completes")
    func interrupted() throws {
        let steps = ["restoring", "rast.json", "vote", "log/1.ndjson"]
        for count in 1...steps.count {
            let place = try RestoreFolder()
            _ = try DataDirectory.open(place.data)
            for name in steps[..<count] { try place.write(name, Array(repeating: 0x7B, count: 5_000)) }
            do {
                _ = try DataDirectory.open(place.data)
                Issue.record("a node starts after \(count) steps")
            } catch {
                #expect(error.description.contains("was interrupted"))
            }
            try restore(20, at: place.data)
            try verify(place, keys: 20)
        }
    }

    @Test("a restore that is not completed leaves nothing, not even the folder that it created")
    func abandoned() throws {
        let place = try RestoreFolder()
        do { _ = try RestoredDirectory(at: place.data) }
        #expect(RestoreFolder.names(place.path) == [])
        mkdir(place.data, 0o755)
        mkdir(place.data + "/lost+found", 0o755)
        do { _ = try RestoredDirectory(at: place.data) }
        #expect(RestoreFolder.names(place.data) == ["lost+found"])
        try restore(3, at: place.data)
        try verify(place, keys: 3)
    }

    @Test(
        "other content of a directory is left unchanged",
        arguments: [
            "rast.json", "vote", "log/1.ndjson", "log/7.spare", "snapshot/9-1.new", "damaged", "mine",
        ])
    func notEmpty(name: String) throws {
        let place = try RestoreFolder()
        _ = try DataDirectory.open(place.data)
        try place.write(name)
        for isMarked in [false, true] {
            // Such a directory may have more than the files of an interrupted restore.
            if isMarked, ["rast.json", "vote", "log/1.ndjson"].contains(name) { continue }
            if isMarked { try place.write("restoring") }
            do {
                _ = try RestoredDirectory(at: place.data)
                Issue.record("taken though it holds \(name)")
            } catch {
                #expect(error.description.contains("is not empty (it contains \(name))"))
            }
            #expect(access("\(place.data)/\(name)", F_OK) == 0)
        }
    }

    @Test("a directory that a node uses is refused, and so is one with a restore under way")
    func inUse() throws {
        let place = try RestoreFolder()
        let held = try DataDirectory.open(place.data)
        #expect(throws: StartFailure.self) { try RestoredDirectory(at: place.data) }
        withExtendedLifetime(held) {}
        let other = try RestoreFolder()
        let first = try RestoredDirectory(at: other.data)
        #expect(throws: StartFailure.self) { try RestoredDirectory(at: other.data) }
        #expect(throws: StartFailure.self) { try DataDirectory.open(other.data) }
        try first.write(
            try whole(2).store, cluster: newCluster, node: NodeID(4), revision: Revision(1_000_000)
        ) {
            _ in
        }
    }
}
