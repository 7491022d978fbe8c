// The names of the data directory's files (docs/internals/storage-format.md).
internal import RaftCore
internal import RastJournal

extension File {
    /// The folder, and the file's name in it.
    var location: (folder: Folder, name: String) {
        (folder, String(description.split(separator: "/").last ?? ""))
    }

    /// The file with exactly this name in a folder; nil if the name is not rast's.
    init?(_ name: String, in folder: Folder) {
        // The largest number is not used, since it has no successor.
        let numbers = name.split { !$0.isNumber }.compactMap { UInt64($0) }.filter { $0 < maxSafeInteger }
        var files: [File] = [
            .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd, .incoming,
        ]
        if numbers.count == 1 { files = [.segment(numbers[0]), .spare(numbers[0])] }
        if numbers.count == 2 {
            let id = EntryID(term: Term(numbers[1]), index: LogIndex(numbers[0]))
            files = [.snapshot(id), .snapshotDraft(id)]
        }
        guard let file = files.first(where: { $0.location == (folder, name) }) else { return nil }
        self = file
    }
}
