// The names of the data directory's files (docs/internals/storage-format.md).
internal import RaftCore
internal import RastJournal

extension File {
    /// The folder, and the file's name in it.
    var location: (folder: Folder, name: String) {
        let name =
            switch self {
            case .segment(let number): "\(number).ndjson"
            case .spare(let number): "\(number).spare"
            case .vote: "vote"
            case .identity: "rast.json"
            case .identityDraft: "rast.json.new"
            case .corruption: "damaged"
            case .corruptionDraft: "damaged.new"
            case .logEnd: "stopped"
            case .snapshot(let id): "\(id.index)-\(id.term).ndjson"
            case .snapshotDraft(let id): "\(id.index)-\(id.term).new"
            case .incoming: "incoming.new"
            }
        return (folder, name)
    }

    /// The file with this name in a folder; nil if the name is not rast's.
    init?(_ name: String, in folder: Folder) {
        switch folder {
        case .root:
            let files: [File] = [.vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd]
            guard let file = files.first(where: { $0.location.name == name }) else { return nil }
            self = file
        case .log: self.init(logName: name)
        case .snapshot: self.init(snapshotName: name)
        }
    }

    private init?(logName name: String) {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let number = Self.number(parts[0]) else { return nil }
        switch parts[1] {
        case "ndjson": self = .segment(number)
        case "spare": self = .spare(number)
        default: return nil
        }
    }

    private init?(snapshotName name: String) {
        if name == "incoming.new" {
            self = .incoming
            return
        }
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard let numbers = parts.first?.split(separator: "-", omittingEmptySubsequences: false),
            parts.count == 2, numbers.count == 2, let index = Self.number(numbers[0]),
            let term = Self.number(numbers[1])
        else { return nil }
        let id = EntryID(term: Term(term), index: LogIndex(index))
        switch parts[1] {
        case "ndjson": self = .snapshot(id)
        case "new": self = .snapshotDraft(id)
        default: return nil
        }
    }

    /// A number in its only valid form. The largest one is not used, since it has no successor.
    private static func number(_ digits: Substring) -> UInt64? {
        guard let number = UInt64(digits), String(number) == digits, number < maxSafeInteger else {
            return nil
        }
        return number
    }
}
