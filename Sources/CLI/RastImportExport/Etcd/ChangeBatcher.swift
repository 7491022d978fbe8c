// Groups changes into transactions that the target accepts.
internal import RastClientCore

/// Collects changes, of which the last one of each key is written.
struct ChangeBatcher {
    private let target: ImportTarget
    private let leases: LeaseMirror
    /// Receives the description of a key that is left out. Without it, an oversized key is an error.
    private let skip: ((String) -> Void)?
    private var changes: [[UInt8]: ImportedKey] = [:]
    private var bytes = 0
    private var position: ImportPosition?

    /// The API allows 128 operations, and the checkpoint takes one.
    private static let changesMax = 127
    private static let bytesMax = 1 << 20

    init(target: ImportTarget, leases: LeaseMirror, skip: ((String) -> Void)?) {
        self.target = target
        self.leases = leases
        self.skip = skip
    }

    /// Adds changes that stay in one transaction, if they fit into one.
    mutating func add(_ group: [ImportedKey], reaching new: ImportPosition) throws(ImportError) {
        let size = group.reduce(0) { $0 + $1.size }
        if changes.count + group.count > Self.changesMax || bytes + size > Self.bytesMax {
            try flush()
        }
        for change in group { changes[change.key] = change }
        bytes += size
        position = new
    }

    mutating func flush() throws(ImportError) {
        guard let new = position else { return }
        for change in changes.values { try leases.provide(change.lease) }
        try write(changes.values.sorted { $0.key.lexicographicallyPrecedes($1.key) }[...], reaching: new)
        (changes, bytes, position) = ([:], 0, nil)
    }

    /// Halves the changes until they fit, because the limits depend on the options of the target.
    private func write(_ part: ArraySlice<ImportedKey>, reaching new: ImportPosition) throws(ImportError) {
        if part.count <= Self.changesMax {
            do throws(ImportError) {
                return try target.commit(Array(part), reaching: new)
            } catch {
                if error.mentions("lease not found") { throw ImportTarget.changed }
                guard error.isAboutSize, let first = part.first else { throw error }
                if part.count == 1 { return try leaveOut(first, reaching: new) }
            }
        }
        try write(part.prefix(part.count / 2), reaching: target.position)
        try write(part.dropFirst(part.count / 2), reaching: new)
    }

    private func leaveOut(_ change: ImportedKey, reaching new: ImportPosition) throws(ImportError) {
        // A key that is too long to delete does not exist.
        guard let value = change.value else { return try write([], reaching: new) }
        let valueBytes = value.count(where: { $0 != UInt8(ascii: "=") }) * 3 / 4
        let name = printable(change.key, charactersMax: 100)
        let problem =
            "\"\(name)\" is too large for rast (key: \(change.key.count) bytes, value: \(valueBytes) bytes)"
        guard let skip else {
            throw .failed(
                "\(problem). Keys have at most 4096 bytes, and the nodes' "
                    + "--max-value-size limits values. Raise that and run the import again, or add "
                    + "--skip-oversized."
            )
        }
        skip(problem)
        // An older value must not pass for the current one.
        try write([ImportedKey(change.key, value: nil)], reaching: new)
    }
}
