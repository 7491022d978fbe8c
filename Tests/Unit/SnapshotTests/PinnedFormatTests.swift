// Pins the results of seeded runs in released formats, which must never change (rule 25).
import RastKeyValue
import Testing

/// Release 0.10.0 computed these digests. If one differs, members of two releases would reach different
/// states, and a replayed undo or revert could change its result. Never update a digest: apply the new rule
/// only from the next format on, with a property of `ReplayRules`.
@Suite("pinned results of released formats")
struct PinnedFormatTests {
    @Test(
        "entries of format 10 have the results of 0.10.0",
        arguments: [
            (2, 6_782_521_355_555_421_843), (3, 11_253_612_066_366_893_341), (4, 17_095_480_008_856_889_488),
        ] as [(UInt64, UInt64)])
    func format10(seed: UInt64, expected: UInt64) throws {
        var traffic = SeededTraffic(seed: seed, format: 10)
        traffic.run(steps: 1_500)
        #expect(traffic.hasPooledFolders)
        try traffic.model.reload()
        traffic.deleteMoreThanBudget()
        traffic.run(steps: 200)
        traffic.purge()
        traffic.run(steps: 200)
        traffic.lowerBudget(to: 120_000)
        traffic.run(steps: 300)
        #expect(traffic.hasJoinedGaps)
        #expect(traffic.acceptedCount > 10)
        #expect(traffic.refusedCount > 10)
        #expect(traffic.digest == expected)
    }

    @Test("folders with names of many kinds are pooled as in 0.10.0")
    func pools() {
        var traffic = SeededTraffic(seed: 1, format: 10, budget: 8 << 20)
        for parent in 0..<32 { traffic.finishJobFamilies(in: "team-\(parent)/") }
        for budget in stride(from: 2_400_000, through: 400_000, by: -250_000) {
            traffic.lowerBudget(to: budget)
            traffic.run(steps: 1)
        }
        #expect(traffic.digest == 7_647_973_527_908_558_370)
    }

    @Test(
        "a store that has passed through older formats has the results of 0.10.0",
        arguments: [
            ([4, 5, 6, 10], 11_357_121_275_011_270_342), ([5, 7, 9, 10], 12_185_951_094_618_070_582),
            ([6, 8, 10], 12_252_359_818_812_384_161),
        ] as [([Int], UInt64)])
    func upgrades(formats: [Int], expected: UInt64) throws {
        var traffic = SeededTraffic(seed: UInt64(formats[0]), format: formats[0], budget: 100_000)
        for format in formats {
            traffic.model.activate(format: format)
            traffic.run(steps: 400)
            try traffic.model.reload()
        }
        #expect(traffic.digest == expected)
    }
}
