// Random writes that reach every rule of retention, with a digest of their results.
import RaftCore
import RastKeyValue
import TestSupport

/// Job queues with a folder per job, settings beside them, expiring keys, undos and reverts.
///
/// `PinnedFormatTests` has digests of these writes, so they must not change either.
struct SeededTraffic {
    var model: Modelled
    /// Covers each entry's state hash and size of the versions, and some whole snapshots.
    private(set) var digest: UInt64 = 0
    /// The undos and reverts that were carried out, and those that were refused.
    private(set) var acceptedCount = 0
    private(set) var refusedCount = 0
    private var random: SplitMix64
    private var jobCount = 0

    /// Some are named almost like the jobs, so the results depend on how names are grouped.
    static let settingFolders = [
        "config/", "job-settings/", "job-7x/", "production-eu/", "production-us/", "cart:", "app/cart:",
        "app/", "app/db/", "",
    ]

    init(seed: UInt64, format: Int, budget: Int = 300_000) {
        random = SplitMix64(seed: seed)
        model = Modelled(events: 20, budget: budget, format: format)
        model.hasUpkeep = false
    }

    mutating func run(steps: Int) {
        for step in 1...steps {
            model.now += UInt64(random.below(400))
            write()
            mix(model.store.hash)
            mix(UInt64(model.store.versions.bytes))
            if step % 100 == 0 { mixSnapshot() }
        }
    }

    mutating func deleteMoreThanBudget() {
        model.put((0..<200).map { "large/\($0)" }, String(repeating: "x", count: 2_000))
        model.delete(prefix: "large/")
    }

    mutating func purge() {
        model.apply { Command.appendForget(Modelled.folder("production-"), at: $0, to: &$1) }
    }

    mutating func lowerBudget(to budget: Int) {
        model.setClock(1_800_000_000_000 + model.now, budget: budget)
    }

    /// Creates and deletes families of numbered folders. Some are small, and some have similar names.
    mutating func finishJobFamilies(in parent: String) {
        for _ in 0..<2 + random.below(16) {
            let family = (0..<1 + random.below(3)).map { _ in String(random.below(4), radix: 36) }.joined()
            let count = 1 + random.below(random.below(3) == 0 ? 70 : 10)
            let keys = (0..<count).map { "\(parent)\(family)-job-\($0)/body" }
            model.put(keys, String(repeating: "j", count: 300 + random.below(900)))
            model.delete(prefix: parent)
        }
    }

    /// Whether a folder of settings has kept more than an equal share, which only a pool of jobs allows.
    var hasPooledFolders: Bool {
        let archive = model.store.versions.runs.archive
        let settings = archive.versions.filter { $0.record.key.starts(with: "config/".utf8) }
        return jobCount > 1_024 && settings.reduce(0) { $0 + $1.bytes } > 4 * archive.bytes / jobCount
    }

    var hasJoinedGaps: Bool { model.store.versions.runs.archive.gapRecords.contains { $0.valueCount > 0 } }

    private mutating func write() {
        switch random.below(100) {
        case 0..<35: finishJobs()
        case 35..<65: model.put(settings(), value())
        case 65..<72: model.delete(prefix: settings()[0])
        case 72..<82: model.put(settings(), value(), .ttl(milliseconds: 1_000))
        case 82..<86: model.apply { Command.appendExpire([], at: $0, to: &$1) }
        case 86..<95: count(model.undo([pastRevision()]))
        default:
            let (range, past) = (Modelled.folder(settingFolder()), pastRevision())
            count(model.apply { Command.appendRevert(range, to: .revision(past), at: $0, to: &$1) })
        }
    }

    /// Creates and deletes some folders. A few of them have random names.
    private mutating func finishJobs() {
        let keys = (0..<1 + random.below(6)).map { _ in
            jobCount += 1
            let name = random.below(40) == 0 ? String(random.below(1 << 30), radix: 36) : "job-\(jobCount)"
            return name + "/body"
        }
        model.put(keys, String(repeating: "j", count: 200 + random.below(300)))
        let deletes: [Transaction.Step] = keys.map { .delete(key: Array($0.utf8)) }
        model.apply { Command.append(Transaction(then: deletes), at: $0, to: &$1) }
    }

    private mutating func settingFolder() -> String {
        Self.settingFolders[random.below(Self.settingFolders.count)]
    }

    private mutating func settings() -> [String] {
        let keys = (0..<(random.below(3) == 0 ? 4 : 1)).map { _ in "\(settingFolder())k\(random.below(25))" }
        return Set(keys).sorted()
    }

    /// There are few values, so that some writes repeat one.
    private mutating func value() -> String { String(repeating: "v", count: 60 * random.below(5)) }

    private mutating func pastRevision() -> Revision {
        let age = UInt64(random.below(random.below(4) == 0 ? 1_000 : 60))
        return Revision(max(model.store.revision.rawValue, age + 2) - age)
    }

    private mutating func count(_ reply: Reply) {
        if case .reverted = reply { acceptedCount += 1 } else { refusedCount += 1 }
        guard case .undoRefused(let refusal) = reply else { return }
        for byte in "\(refusal)".utf8.prefix(7) { mix(UInt64(byte)) }
    }

    private mutating func mixSnapshot() {
        let roster = Roster(format: FormatVersion(model.store.format))
        let file = encoded(model.store, model.store.metadata(Membership(voters: [NodeID(1)], roster: roster)))
        // A checksum of a whole file would cancel out the checksums of its blocks.
        file.withUnsafeBytes { bytes in
            for offset in stride(from: 0, through: bytes.count - 8, by: 8) {
                mix(bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            }
        }
    }

    private mutating func mix(_ number: UInt64) {
        digest = (digest ^ number) &* 0x9E37_79B9_7F4A_7C15
        digest ^= digest >> 32
    }
}
