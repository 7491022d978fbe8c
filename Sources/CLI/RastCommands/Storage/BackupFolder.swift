// A folder of dated backups: the names of its files, and the removal of old ones.
internal import Glibc
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem
internal import RastWire

/// A folder that may also hold other files, and the backups of other clusters.
struct BackupFolder {
    /// Ends with a slash.
    private let path: String

    /// Creates the folder and its parents, if they are absent.
    init(creating path: String) throws(StartFailure) {
        self.path = path.hasSuffix("/") ? path : path + "/"
        for folder in try Path.createFolders(path, mode: 0o700) {
            _ = AtomicFile.sync(folder: Path.parent(of: folder))
        }
    }

    /// All runs begin with this name, so that they exclude each other, and reuse the file of a killed run.
    var draft: String { path + "rast-backup" }

    /// The path for a backup that is complete now. Names sort by time.
    func newPath(for cluster: ClusterID) -> String {
        let time = Timestamp.text(milliseconds: wallClockMilliseconds()).filter { $0 != "-" && $0 != ":" }
        return path + "rast-" + time + Self.suffix(for: cluster)
    }

    private static func suffix(for cluster: ClusterID) -> String {
        "-\(cluster.description.prefix(8)).ndjson.gz"
    }

    /// Removes the cluster's oldest backups, until `count` remain up to `newest`. Returns their paths.
    ///
    /// Later files do not count: they are those of a later run, or of a wrong clock.
    func prune(to count: Int, upTo newest: String, of cluster: ClusterID) throws(StartFailure) -> [String] {
        let older = try Path.names(inFolder: path).filter { Self.isName($0, of: cluster) }.map { path + $0 }
            .filter { $0 < newest && BackupFile.cluster(of: $0, followsLink: false) == cluster }
        let surplus = Array(older.sorted().dropLast(count - 1))
        for file in surplus where unlink(file) != 0 && errno != ENOENT {
            throw StartFailure(
                "\(newest) is complete, but \(file) could not be removed: "
                    + "\(String(cString: strerror(errno))).")
        }
        return surplus
    }

    private static func isName(_ name: String, of cluster: ClusterID) -> Bool {
        let (start, end) = ("rast-00000000T000000.000Z", suffix(for: cluster))
        return name.utf8.count == start.count + end.count && name.hasSuffix(end)
            && zip(name.utf8, start.utf8).allSatisfy { $1 == UInt8(ascii: "0") ? $0 &- $1 < 10 : $0 == $1 }
    }

    private func names() throws(StartFailure) -> [String] {
        guard let folder = opendir(path) else {
            throw StartFailure(
                "Cannot list \(path) to remove old backups: \(String(cString: strerror(errno))).")
        }
        defer { closedir(folder) }
        var names: [String] = []
        while let entry = readdir(folder) {
            // An entry may be shorter than its type, so the name must not be copied as a whole.
            let offset = MemoryLayout<dirent>.offset(of: \.d_name) ?? 0
            names.append(
                String(cString: UnsafeRawPointer(entry).assumingMemoryBound(to: CChar.self) + offset))
        }
        return names
    }
}
