// Errors that prevent a node from starting with its data directory, and what the operator can do.
public import RaftCore
public import RastWire

public enum RecoveryError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A file could not be read.
    case disk(DiskFailure)
    /// The data directory belongs to another node.
    case node(found: NodeID, expected: NodeID, File)
    /// The data directory contains files of two clusters.
    case cluster(found: ClusterID, expected: ClusterID, File)
    /// A newer version of rast wrote the file.
    case newer(File)
    /// A segment in the middle of the log is missing.
    case missing(segment: UInt64)
    /// The log continues a snapshot up to this entry, and there is none.
    case missingSnapshot(through: LogIndex)
    /// The log continues this snapshot, which is corrupted, and no other member can repair the node.
    case corruptedSnapshot(EntryID)
    /// The log lacks entries that were durable, and no other member can repair the node.
    case corruptedLog(Corruption)
    /// An earlier start has recorded corruption, and no other member can repair the node.
    case recordedCorruption(Corruption)
    /// The node has voted, so it had a log, and there is none.
    case missingLog
    /// A valid batch or segment contradicts the log before it.
    case inconsistent(segment: UInt64, offset: UInt64)
    /// The file of a segment has the header of another one.
    case misnamed(segment: UInt64, content: UInt64)
    /// The state machine cannot apply a committed entry.
    case entry(EntryID, reason: String)

    public var description: String {
        switch self {
        case .disk(let failure):
            "\(failure.message); nothing was changed: \(failure.whatToDo), and start again"
        // That file has the same name as the file of the options, so the message does not name it.
        case .node(let found, let expected, .identity):
            "the data directory belongs to node \(found), and this is node \(expected): start it with the "
                + "right id or data directory, or move data that you no longer need out of the directory"
        case .node(let found, let expected, let file):
            "\(file) belongs to node \(found), and this is node \(expected): "
                + "start it with the right id or data directory"
        case .cluster(let found, let expected, let file):
            "\(file) belongs to cluster \(found), and the data directory to \(expected): "
                + "the file was copied here by mistake"
        case .newer(let file):
            "\(file) was written by a newer version of rast: start with that version"
        case .missing(let segment):
            "\(File.segment(segment)) is missing; nothing was changed: put it back, and start again. "
                + Self.ifLost
        case .missingSnapshot(let index):
            "the log continues a snapshot up to entry \(index), and snapshot/ has none; nothing was changed: "
                + "mount or put back that folder, or the log files before that entry, and start again. "
                + Self.ifLost
        case .corruptedSnapshot(let id):
            "\(File.snapshot(id)) is corrupted, and the log continues it; nothing was changed: "
                + "put back a good copy, and start again. \(Self.ifLost)"
        case .corruptedLog(let corruption):
            "\(corruption); nothing was changed: put back a good copy of the file, and start again. "
                + Self.ifAlone
        case .recordedCorruption(let corruption):
            "an earlier start has found that \(corruption); nothing was changed. \(Self.ifAlone)"
        case .missingLog:
            "log/ is empty, and this node had a log; nothing was changed: "
                + "mount or put back that folder, and start again. \(Self.ifLost)"
        case .inconsistent(let segment, let offset):
            "\(File.segment(segment)) is valid, but contradicts the log before byte \(offset): "
                + "please report this. \(Self.ifLost)"
        case .misnamed(let segment, let content):
            "\(File.segment(segment)) has the content of \(File.segment(content)); nothing was changed: "
                + "put the right file back, and start again. \(Self.ifLost)"
        case .entry(let id, let reason):
            "entry \(id) cannot be applied (\(reason)): "
                + "start with the version of rast that the other nodes run"
        }
    }
}

extension RecoveryError {
    /// The advice for a folder or file that cannot be put back.
    private static var ifLost: String {
        "If it is permanently lost, a single node needs `rast recover` or a backup. Only if a majority of "
            + "the members is healthy, empty the data directory instead: they restore this node"
    }

    private static var ifAlone: String {
        "This node knows no other member that can repair it: if there are some, specify them with --peers "
            + "or --join. Otherwise `rast recover` reports and keeps the readable data"
    }

    /// The result of a read from the data directory, whose failure ends the recovery.
    public static func reading<Value>(
        _ read: @autoclosure () throws(DiskFailure) -> Value
    ) throws(Self) -> Value {
        do { return try read() } catch { throw .disk(error) }
    }

    /// A second read of a file has found other bytes.
    static func changed(_ file: File) -> RecoveryError {
        .disk(DiskFailure(reason: .failed, message: "\(file) has changed while it was read"))
    }

    /// Whether files are corrupted or missing, so that some data may be lost.
    public var isLoss: Bool {
        switch self {
        case .missing, .missingSnapshot, .corruptedSnapshot, .corruptedLog, .recordedCorruption, .missingLog,
            .inconsistent, .misnamed:
            true
        case .disk, .node, .cluster, .newer, .entry: false
        }
    }
}

extension DiskFailure {
    fileprivate var whatToDo: String {
        switch reason {
        case .readOnly: "let this user read the file"
        case .full: "free some space"
        case .absent: "put the file back"
        case .failed: "correct this"
        }
    }
}

extension File: CustomStringConvertible {
    /// The path in the data directory.
    public var description: String {
        switch self {
        case .segment(let number): "log/\(number).ndjson"
        case .spare(let number): "log/\(number).spare"
        case .vote: "vote"
        case .identity: "rast.json"
        case .identityDraft: "rast.json.new"
        case .corruption: "damaged"
        case .corruptionDraft: "damaged.new"
        case .logEnd: "stopped"
        case .tokenRequirement: "requires-tokens"
        case .snapshot(let id): "snapshot/\(id.index)-\(id.term).ndjson"
        case .snapshotDraft(let id): "snapshot/\(id.index)-\(id.term).new"
        case .incoming: "snapshot/incoming.new"
        }
    }
}
