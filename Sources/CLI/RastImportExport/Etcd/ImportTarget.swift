// Writes to the target under the protection of the checkpoint.
internal import RastBlockingClient
internal import RastClientCore

/// The target's keys, as long as this process owns the checkpoint.
///
/// Each transaction requires the checkpoint of the previous one. So neither a delayed retry nor a second
/// import can overwrite newer values. The revision of each is known before, so any other change is noticed.
final class ImportTarget {
    private let client: GatewayClient
    private let source: String
    private let owner = Int64.random(in: 1 ... .max)
    /// The revision of the checkpoint's key; 0 if it does not exist.
    private var checkpointRevision: Int64 = 0
    /// All changes up to this revision of the target are accounted for.
    private var knownRevision: Int64 = 0
    private(set) var position = ImportPosition.unknown

    private static let key = base64String(ImportCheckpoint.key)
    private static let claimsMax = 100
    /// The source may go on for a while, with expiring leases or a forgotten client. Its revisions must not
    /// be taken for the target's.
    private static let revisionGap: Int64 = 1_000_000
    private static let replaceAdvice =
        "--replace makes rast equal to etcd, and deletes all other keys and leases."
    static let changed = ImportError.outdated("rast has lost a lease or was changed by another client")

    /// Takes over the checkpoint, or creates it. With `replaces`, the target may hold anything.
    init(_ client: GatewayClient, source: String, replaces: Bool) throws(ImportError) {
        self.client = client
        self.source = source
        for _ in 0..<Self.claimsMax {
            do throws(ImportError) {
                try claim(replaces: replaces)
                return
            } catch {
                switch error {
                // Another import or a lease has changed the target in between.
                case .superseded, .outdated: continue
                case .unavailable, .refused, .failed: throw error
                }
            }
        }
        throw .failed("rast is still being written to: stop its clients and other imports.")
    }

    private func claim(replaces: Bool) throws(ImportError) {
        let checkpoint = try readCheckpoint()
        position = .unknown
        if !replaces, checkpoint == nil { try requireEmpty() }
        if !replaces, let checkpoint { try resume(from: checkpoint) }
        try commit([], reaching: position)
    }

    /// Finds the position after a failure, which may have hidden the outcome of a transaction.
    func recover() throws(ImportError) {
        guard let checkpoint = try readCheckpoint(), checkpoint.owner == owner else { throw .superseded }
        try resume(from: checkpoint)
    }

    func requireUnchanged() throws(ImportError) {
        if try client.revision() != knownRevision { throw Self.changed }
    }

    /// Applies changes of distinct keys and records the position, all or nothing.
    func commit(_ changes: [ImportedKey], reaching new: ImportPosition) throws(ImportError) {
        let after = max(new.revision ?? 0, changes.map(\.modified).max() ?? 0)
        let expected = max(knownRevision + 1, after) + 1
        let value = ImportCheckpoint(
            source: source, owner: owner, targetRevision: expected, position: new
        ).encoded
        var revision = try write(changes + [ImportedKey(ImportCheckpoint.key, value: value)], after: after)
        if revision == nil {
            // An earlier attempt may have been applied without a response.
            let entry = try client.call("kv/range", ["key": Self.key]).list("kvs").first
            guard ImportCheckpoint(entry)?.owner == owner else { throw .superseded }
            guard entry?["value"]?.base64 == value else { throw Self.changed }
            revision = try ImportedKey(entry).modified
        }
        guard revision == expected else { throw Self.changed }
        (checkpointRevision, knownRevision, position) = (expected, expected, new)
    }

    /// Removes the checkpoint, so that no import continues. Later revisions are above the source's `latest`.
    func release(after latest: Int64) throws(ImportError) {
        for _ in 0..<Self.claimsMax {
            let removal = ImportedKey(ImportCheckpoint.key, value: nil)
            if try write([removal], after: latest + Self.revisionGap) != nil { return }
            guard let checkpoint = try readCheckpoint() else { return }
            guard checkpoint.owner == owner else { throw .superseded }
        }
        throw Self.changed
    }

    /// Returns the new revision; nil if the target is not as it was known.
    private func write(_ changes: [ImportedKey], after: Int64) throws(ImportError) -> Int64? {
        try client.importKeys(changes, after: after, ifAt: knownRevision)
    }

    private func readCheckpoint() throws(ImportError) -> ImportCheckpoint? {
        let response = try client.call("kv/range", ["key": Self.key])
        let entry = response.list("kvs").first
        checkpointRevision = try entry?.counter("mod_revision") ?? 0
        knownRevision = try response.revision()
        return ImportCheckpoint(entry)
    }

    private func requireEmpty() throws(ImportError) {
        let keys = try client.call(
            "kv/range", ["key": openBound, "range_end": openBound, "count_only": jsonTrue]
        ).counter("count")
        let leases = try client.call("lease/leases").list("leases").count
        guard keys == 0, leases == 0 else {
            throw .failed("rast is not empty (keys: \(keys), leases: \(leases)). \(Self.replaceAdvice)")
        }
    }

    /// Deleted keys are copied again, because leases expire while no import runs. A written key means that
    /// clients use the target already.
    private func resume(from checkpoint: ImportCheckpoint) throws(ImportError) {
        guard checkpoint.source == source else {
            throw .failed("rast holds an unfinished import from another cluster. \(Self.replaceAdvice)")
        }
        position = checkpoint.targetRevision == knownRevision ? checkpoint.position : .unknown
        let gaps = [
            (checkpoint.targetRevision, checkpointRevision - 1), (checkpointRevision + 1, knownRevision),
        ]
        for (first, last) in gaps where first <= last {
            let written = try client.call(
                "kv/range",
                [
                    "key": openBound, "range_end": openBound, "keys_only": jsonTrue,
                    "limit": integerString(1),
                    "min_mod_revision": integerString(first), "max_mod_revision": integerString(last),
                ])
            guard let entry = written.list("kvs").first else { continue }
            let key = printable(try ImportedKey(entry).key, charactersMax: 100)
            throw .failed(
                "another client has written \"\(key)\" to rast, so the import stops. "
                    + "If the clients have moved, "
                    + "run `rast delete \(printable(ImportCheckpoint.key))`. Otherwise \(Self.replaceAdvice)")
        }
    }
}
