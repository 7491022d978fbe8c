// Changes the folder of `rast init` as a whole or not at all, and keeps every file that it replaces.
internal import Glibc
internal import RastProgramSupport

/// The changes of one update. Paths are relative to the cluster's folder.
struct FolderChanges {
    struct NewFile {
        let path: String
        let bytes: [UInt8]
        /// For a file that does not exist yet. Another one keeps its mode.
        let mode: mode_t
    }

    var written: [NewFile] = []
    /// Files and folders.
    var removed: [String] = []

    var isEmpty: Bool { written.isEmpty && removed.isEmpty }
}

/// Each update gets a numbered record in `admin/history`:
///
/// | entry | has |
/// | --- | --- |
/// | `paths` | a line `+PATH` for each installed file or folder, and `-PATH` for each removed one |
/// | `new/PATH` | the new version, until it is installed |
/// | `old/PATH` | the version that it has replaced or removed |
///
/// The record is called `3.part` while all new versions are written, which is where a full disk shows. Only
/// then do renames move the old versions in and the new ones out. At last the record is renamed to `3`.
///
/// The same renames in reverse take an update back. That serves after a failure, after a crash, which the
/// next update sees by the name `3.part`, and for `--undo`. The record is then called `3.undone`.
///
/// The caller must hold the lock of the admin folder.
struct FolderHistory {
    /// Ends with a slash.
    private let folder: String
    var root: String { "\(folder)admin/history" }

    /// Takes back an update that was interrupted.
    init(of folder: String) throws {
        self.folder = folder
        for record in try records() where record.hasSuffix(".part") {
            try takeBack(record)
            printError("an interrupted update was rolled back.")
        }
    }

    /// The folder that the next update gets.
    func nextRecord() throws -> String { "\(root)/\((try records().last.flatMap(Self.number) ?? 0) + 1)" }

    /// The ids of nodes that have left, or whose update was taken back.
    func pastIDs() throws -> [Int] {
        try records().flatMap { try paths(of: "\(root)/\($0)") }.compactMap {
            ClusterNode.id(inName: $0.path.prefix { $0 != "/" })
        }
    }

    func apply(_ changes: FolderChanges) throws {
        let record = try nextRecord()
        let draft = "\(record).part"
        do {
            try Path.createFolders(draft, mode: 0o700)
            try stage(changes, in: draft)
            for (path, isInstalled) in try paths(of: draft) {
                if Path.exists(folder + path) {
                    try move(folder + path, to: "\(draft)/old/\(path)")
                }
                if isInstalled { try move("\(draft)/new/\(path)", to: folder + path) }
            }
            try move(draft, to: record)
        } catch {
            try restoreFiles(of: draft)
            Path.removeTree(draft)
            _ = rmdir(root)
            throw StartFailure("\(error) Nothing was changed.")
        }
    }

    /// Takes the last update back, and returns the folder that keeps its files.
    func undo() throws -> String {
        guard let last = try records().last, Int(last) != nil else {
            throw StartFailure("\(folder) has no update to undo. Only the last one can be undone.")
        }
        try move("\(root)/\(last)", to: "\(root)/\(last).part")
        try takeBack("\(last).part")
        return "\(root)/\(last).undone"
    }

    private func stage(_ changes: FolderChanges, in draft: String) throws {
        var lines = changes.removed.map { "-\($0)\n" }
        for file in changes.written {
            let parent = Path.parent(of: file.path)
            let staged = "\(draft)/new/\(file.path)"
            let old = Path.regularFileStatus(folder + file.path)
            try Path.createFolders(Path.parent(of: staged), mode: 0o755)
            try AtomicFile.replace(
                staged, with: file.bytes, mode: old.map { $0.st_mode & 0o777 } ?? file.mode)
            // A node that runs in this folder may have another user. Only root can give files away.
            if let old { _ = chown(staged, old.st_uid, old.st_gid) }
            // A new folder is installed as a whole.
            let line = "+\(Path.exists(folder + parent) ? file.path : parent)\n"
            if !lines.contains(line) { lines.append(line) }
        }
        try AtomicFile.replace("\(draft)/paths", with: lines.joined(), mode: 0o600)
    }

    private func takeBack(_ record: String) throws {
        try restoreFiles(of: "\(root)/\(record)")
        try move("\(root)/\(record)", to: "\(root)/\(record.dropLast(".part".count)).undone")
    }

    /// It can be repeated, from any point of an update or of itself.
    private func restoreFiles(of record: String) throws {
        for (path, isInstalled) in try paths(of: record).reversed() {
            let new = "\(record)/new/\(path)"
            let old = "\(record)/old/\(path)"
            let hasOld = Path.exists(old)
            if isInstalled || hasOld, !Path.exists(new), Path.exists(folder + path) {
                try move(folder + path, to: new)
            }
            if hasOld { try move(old, to: folder + path) }
        }
    }

    /// Empty for a record that was interrupted before its first rename.
    func paths(of record: String) throws -> [(path: String, isInstalled: Bool)] {
        guard Path.exists("\(record)/paths") else { return [] }
        let text = String(decoding: try fileContents("\(record)/paths"), as: UTF8.self)
        return try text.split(whereSeparator: \.isNewline).map { line in
            let parts = line.dropFirst().split(separator: "/")
            guard line.hasPrefix("+") || line.hasPrefix("-"), !parts.isEmpty, !parts.contains("..") else {
                throw StartFailure("\(record)/paths is damaged: move \(record) elsewhere.")
            }
            return (parts.joined(separator: "/"), line.hasPrefix("+"))
        }
    }

    /// In the order of their numbers.
    func records() throws -> [String] {
        try Path.names(inFolder: root).compactMap { name in Self.number(name).map { ($0, name) } }
            .sorted { $0.0 < $1.0 }.map(\.1)
    }

    private func move(_ source: String, to target: String) throws {
        try Path.createFolders(Path.parent(of: target), mode: 0o700)
        guard rename(source, target) == 0 else {
            throw StartFailure("Cannot move \(source) to \(target): \(String(cString: strerror(errno))).")
        }
        // Some file systems cannot sync folders.
        for path in [target, source] { _ = AtomicFile.sync(folder: Path.parent(of: path)) }
    }

    private static func number(_ record: String) -> Int? {
        Int32(record.prefix { $0 != "." }).map { Int($0) }
    }
}
