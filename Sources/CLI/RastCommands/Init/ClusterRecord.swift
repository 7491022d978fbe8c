// The revisions of a cluster's directory, and the cluster as `rast apply` last saw it.
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

/// The file `admin/history/cluster.json`. It guards against mistakes, and never marks a step as done.
///
/// A *revision* identifies the contents of all node folders, as in `7-3fa9c1d2e4b5a6f7`. `rast apply` leaves
/// the current revision on each host that it changes. A copy of the directory that does not list a host's
/// revision has missed a change, and would roll it back. The counter distinguishes a return to earlier
/// contents, as when a token is added and removed again.
struct ClusterRecord {
    private let folder: String
    private(set) var revisions: [String] = []
    /// Nil until a run has seen a leader.
    var clusterID: String?
    /// Empty until the cluster has run. Nil if the directory is older than this file.
    var members: [Int]?
    /// Other nodes that may be running: those started before any leader was seen, which may have formed a
    /// cluster since, and removed nodes that are yet to be stopped.
    var started: [Int] = []

    var path: String { "\(folder)/cluster.json" }

    init(of layout: ClusterLayout) throws(StartFailure) {
        folder = "\(layout.adminFolder)/history"
        guard Path.exists(path) else { return }
        let file = JSONFile(try fileContents(path), name: path)
        guard let document = JSONValue(file.text), let listed = document["revisions"]?.elements else {
            throw StartFailure("\(path) is corrupted: restore it from your copy of the directory.")
        }
        revisions = listed.compactMap(\.string)
        clusterID = document["cluster"]?.bytes.map { printable($0) }
        members = document["members"]?.elements?.compactMap(\.number).map { Int(clamping: $0) }
        started = (document["started"]?.elements ?? []).compactMap(\.number).map { Int(clamping: $0) }
    }

    /// Does nothing if the files are unchanged, or if the nodes run in their folders and have no hosts.
    mutating func addRevision(of layout: ClusterLayout) throws {
        guard !layout.runsInPlace else { return }
        let files = try layout.nodes.flatMap {
            try NodeFile.all(in: layout.nodeFolder($0.id), prefix: "\($0.name)/")
        }
        let listing = files.map { "\($0.hash) \($0.name)\n" }.joined()
        let hash = hexadecimalHash(of: Array(listing.utf8)).prefix(16)
        if revisions.last?.hasSuffix(hash) != true { revisions.append("\(revisions.count + 1)-\(hash)") }
    }

    func save() throws(StartFailure) {
        let text = JSONWriter.line { json in
            json.array("revisions", revisions) { $0.field(nil, $1) }
            if let clusterID { json.field("cluster", clusterID) }
            if !started.isEmpty { json.array("started", started) { $0.field(nil, UInt64($1)) } }
            if let members { json.array("members", members) { $0.field(nil, UInt64($1)) } }
        }
        if (try? fileContents(path)) == text { return }
        try Path.createFolders(folder, mode: 0o700)
        try AtomicFile.replace(path, with: text, mode: 0o600)
    }
}
