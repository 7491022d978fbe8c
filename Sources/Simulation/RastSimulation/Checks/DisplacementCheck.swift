// Checks that values which were promised to fit survive the merges that follow their deletion (rule 40).
internal import RastKeyValue

/// Deletes a folder in a copy of a store whose budget is full, and then lets the copy merge its buffers.
struct DisplacementCheck {
    private let store: Store

    /// Filling the buffers of a larger budget would slow the run.
    private static let budgetMax = 1 << 20
    private static let filler = [UInt8](repeating: UInt8(ascii: "~"), count: 1_000)

    init(_ store: Store) { self.store = store }

    var problem: String? {
        guard store.rules.keepsSortedRuns, store.revision.rawValue % 4 == 0, let range = drawFolder() else {
            return nil
        }
        let verdict = Displacement(of: [range], in: store)
        guard verdict.fits, verdict.bytes > verdict.budget / 64, (1...Self.budgetMax).contains(verdict.budget)
        else { return nil }
        let view = merged(store.afterDeleting(range)).versions.view(of: range)
        var lost: Record?
        store.forEach(in: range) { record in
            if !record.hasExpiry, !view.list(of: record.key.span).has(record) { lost = record }
            return lost == nil
        }
        return lost.map {
            "displacement: at revision \(store.revision), \(verdict.bytes) bytes fit, but a merge drops "
                + String(decoding: $0.key, as: UTF8.self)
        }
    }

    /// The top folder of some key, or all keys if that key is in no folder.
    private func drawFolder() -> KeyRange? {
        guard store.count > 0 else { return nil }
        var key: [UInt8] = []
        store.forEach(in: .all, limit: 1 + Int(store.revision.rawValue / 4) % store.count) {
            key = $0.key
            return true
        }
        return KeyRange(prefix: key.firstIndex(of: UInt8(ascii: "/")).map { Array(key[...$0]) } ?? [])
    }

    /// Overwrites a key with a TTL until the earlier versions have left the buffers. Such writes fill the
    /// buffers, but take no share of the budget.
    private func merged(_ store: Store) -> Store {
        var (copy, command) = (store, [UInt8]())
        Command.appendPut(
            key: Self.filler.span, value: Span(), contentType: Span(), precondition: .none,
            lifetime: .ttl(milliseconds: 60_000), at: store.clusterTime, to: &command)
        for _ in 0..<Self.budgetMax / Self.filler.count {
            let runs = copy.versions.runs
            let oldest = runs.archive.versions.count
            guard oldest < runs.count, runs[oldest].version.moment.revision <= store.revision else { break }
            let revision = copy.revision
            _ = copy.apply(command.span, index: copy.appliedIndex + 1)
            // A cluster with tokens refuses a write without an author.
            if copy.revision == revision { break }
        }
        return copy
    }
}
