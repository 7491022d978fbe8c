// Copies the keys and leases of etcd into rast, and follows their changes.
internal import Glibc
internal import RastClientCore

/// The progress of an import.
public enum ImportEvent {
    /// Keys of the source that were read in this pass, and the number that it will read.
    case copying(keys: Int64, of: Int64, bytes: UInt64)
    /// A pass is complete. `changes` counts the keys that had to be written or deleted.
    case copied(keys: Int64, changes: Int, revision: Int64)
    /// The target has caught up with this revision of the source.
    case current(revision: Int64, leases: Int)
    /// A sentence about a problem that the import handles.
    case notice(String)
}

/// One run of an import. It can be killed at any time, because its progress is stored with the keys.
public final class Importer {
    private let source: GatewayClient
    private let targetClient: GatewayClient
    private let target: ImportTarget
    private let leases: LeaseMirror
    private let report: (ImportEvent) -> Void
    private let emptyBatch: ChangeBatcher
    private var nextLeaseCheck = ContinuousClock.now

    /// Passes in a row that may fail before the import gives up.
    private static let restartsMax = 10
    private static let v2Advice =
        "The import reads the v3 API: convert them first, with `etcdctl migrate` of etcd 3.4."
    private static let pauseMilliseconds: Int32 = 200

    /// Contacts both clusters, and takes the target over from an earlier import.
    public init(
        from etcd: ImportCluster, to rast: ImportCluster, replaces: Bool, skipsOversized: Bool,
        report: @escaping (ImportEvent) -> Void
    ) throws(ImportError) {
        self.report = report
        (source, targetClient) = (GatewayClient(.etcd, etcd), GatewayClient(.rast, rast))
        try targetClient.requireRast()
        let (revision, _) = (try source.revision(), try targetClient.revision())
        guard source.clusterID != targetClient.clusterID else {
            throw .failed("--from-etcd and --endpoints point to the same cluster.")
        }
        if revision <= 1, source.hasV2Keys() {
            throw .failed("etcd has only v2 keys, so nothing was changed. \(Self.v2Advice)")
        }
        target = try ImportTarget(targetClient, source: source.clusterID, replaces: replaces)
        leases = try LeaseMirror(source: source, target: targetClient)
        emptyBatch = ChangeBatcher(
            target: target, leases: leases,
            skip: skipsOversized ? { report(.notice("Skipped: \($0).")) } : nil)
        try leases.renewAll()
    }

    /// Follows the source, also across outages of either cluster. It ends only with an error.
    public func follow() throws(ImportError) -> Never {
        var isInterrupted = false
        while true {
            do throws(ImportError) {
                if isInterrupted { try target.recover() }
                let revision = try catchUp()
                if isInterrupted { report(.notice("Both clusters are available again.")) }
                isInterrupted = false
                report(.current(revision: revision, leases: leases.count))
            } catch {
                guard case .unavailable = error else { throw error }
                if !isInterrupted { report(.notice("\(error) The import keeps trying.")) }
                isInterrupted = true
            }
            _ = poll(nil, 0, Self.pauseMilliseconds)
        }
    }

    /// Catches up once, and ends the import. Returns the revision of the source that the target equals.
    public func finish() throws(ImportError) -> (revision: Int64, leases: Int) {
        let revision = try catchUp()
        let latest = try source.revision()
        try leases.renewAll()
        try target.release(after: latest)
        if latest > revision {
            report(.notice("etcd is still changing: its revisions after \(revision) are not copied."))
        }
        if source.hasV2Keys() { report(.notice("etcd's v2 keys are not copied. \(Self.v2Advice)")) }
        // Older releases of etcd can lose a lease in a restart, and then keep its keys forever.
        for key in leases.orphanedKeys {
            let name = printable(key, charactersMax: 100)
            report(.notice("\"\(name)\" will expire in rast: etcd no longer has its lease."))
        }
        return (revision, leases.count)
    }

    private func catchUp() throws(ImportError) -> Int64 {
        var restarts = 0
        while true {
            do throws(ImportError) {
                let revision = try replay(
                    after: completeCopy(from: restarts > 0 ? .unknown : target.position))
                if restarts > 0 || ContinuousClock.now >= nextLeaseCheck {
                    try leases.synchronize()
                    nextLeaseCheck = .now + .seconds(1)
                }
                try target.requireUnchanged()
                return revision
            } catch {
                guard case .outdated(let reason) = error, restarts < Self.restartsMax else { throw error }
                restarts += 1
                try target.recover()
                try leases.renewAll()
                report(.notice("\(reason). Comparing all keys again."))
            }
        }
    }

    /// Returns the revision of the source of which the target is a complete copy.
    private func completeCopy(from position: ImportPosition) throws(ImportError) -> Int64 {
        switch position {
        case .unknown:
            let revision = try source.revision()
            try target.commit([], reaching: .copying(revision: revision, next: [0]))
            try copy(revision, from: [0])
            return revision
        case .copying(let revision, let next):
            report(.notice("Resuming the copy of revision \(revision)."))
            try copy(revision, from: next)
            return revision
        case .following(let revision): return revision
        }
    }

    /// Walks through the keys of both clusters, and writes the differences.
    private func copy(_ revision: Int64, from start: [UInt8]) throws(ImportError) {
        var (wanted, present) = (
            KeyPager(source, from: start, at: revision), KeyPager(targetClient, from: start, at: 0)
        )
        var batch = emptyBatch
        var (keys, bytes, changes) = (Int64(0), UInt64(0), 0)
        func write(_ change: ImportedKey) throws(ImportError) {
            try batch.add([change], reaching: .copying(revision: revision, next: change.key))
            changes += 1
        }
        var old = try present.next()
        while let new = try wanted.next() {
            while let surplus = old, surplus.key.lexicographicallyPrecedes(new.key) {
                try write(ImportedKey(surplus.key, value: nil))
                old = try present.next()
            }
            let same = old?.key == new.key ? old : nil
            if same != nil { old = try present.next() }
            if same?.value != new.value || same?.lease != new.lease
                || new.numbers ?? same?.numbers != same?.numbers
            {
                try write(new)
            }
            (keys, bytes) = (keys + 1, bytes + UInt64(new.size))
            report(.copying(keys: keys, of: wanted.total, bytes: bytes))
        }
        while let surplus = old {
            try write(ImportedKey(surplus.key, value: nil))
            old = try present.next()
        }
        try batch.add([], reaching: .following(revision: revision))
        try batch.flush()
        report(.copied(keys: keys, changes: changes, revision: revision))
    }

    /// Applies the source's history up to its current revision. Returns the last applied one.
    private func replay(after start: Int64) throws(ImportError) -> Int64 {
        let goal = try source.revision()
        guard goal >= start else {
            throw .failed(
                "etcd is at revision \(goal), but rast holds its revision \(start). "
                    + "If etcd was restored and its older data is wanted, add --replace.")
        }
        var (applied, batch) = (start, emptyBatch)
        while applied < goal {
            for changes in try HistoryReader.read(source, after: applied, to: goal) {
                applied += 1
                try batch.add(changes, reaching: .following(revision: applied))
            }
            try batch.flush()
        }
        return applied
    }
}
