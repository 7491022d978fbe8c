// The window keeps a model link busy, and its backlog short.
import RaftCore
import RastService
import Testing

@Suite("The window of writes")
struct WriteWindowTests {
    /// The rate with the window, as a part of the rate without one.
    private func speed(of link: inout ModelLink, _ count: Int, writers: Int, cost: Int) -> Double {
        var unlimited = link
        unlimited.window = nil
        return link.run(count, writers: writers, cost: cost).bytesPerSecond
            / unlimited.run(count, writers: writers, cost: cost).bytesPerSecond
    }

    @Test(
        "a lone client gets the full speed",
        arguments: [(100, 300), (2_000, 2_000), (40_000, 2_000), (2_000, 600_000)], [400, 16_000, 500_000])
    func fullSpeed(times: (roundTrip: Int, sync: Int), cost: Int) {
        for seed: UInt64 in 0..<4 {
            var link = ModelLink(megabits: 1_000, roundTrip: times.roundTrip, sync: times.sync, seed: seed)
            link.run(1_000, writers: 128, cost: cost)
            let speed = speed(of: &link, 6_000, writers: 128, cost: cost)
            #expect(speed > 0.9, "seed \(seed)")
        }
    }

    @Test(
        "a flood leaves a short backlog",
        arguments: [(400.0, 500_000, 60), (40, 500_000, 210), (40, 16_000, 45)], 0..<4)
    func backlog(flood: (megabits: Double, cost: Int, milliseconds: Int), seed: Int) {
        var link = ModelLink(megabits: flood.megabits, seed: UInt64(seed))
        let figures = link.run(2_000, writers: 512, cost: flood.cost)
        #expect((1...flood.milliseconds).contains(figures.milliseconds))
    }

    @Test("the window follows the latency up and down", arguments: [40_000, 600_000], 0..<4)
    func changedLatency(sync: Int, seed: Int) {
        var link = ModelLink(megabits: 400, seed: UInt64(seed))
        link.run(500, writers: 64, cost: 500_000)
        link.sync = sync
        link.run(200, writers: 64, cost: 500_000)
        let speed = speed(of: &link, 2_000, writers: 64, cost: 500_000)
        #expect(speed > 0.85)
        link.sync = 2_000
        link.run(2_200, writers: 64, cost: 500_000)
        let figures = link.run(500, writers: 64, cost: 500_000)
        #expect((1...60).contains(figures.milliseconds))
    }

    @Test("a stall or an election neither closes nor widens the window", arguments: [false, true], 0..<8)
    func recovery(isElection: Bool, seed: Int) {
        var link = ModelLink(megabits: 400, roundTrip: 40_000, seed: UInt64(seed))
        link.run(1_000 + 250 * seed, writers: 256, cost: 100_000)
        if isElection {
            link.replaceLeader()
        } else {
            link.stall(milliseconds: 3_000)
            link.run(130, writers: 256, cost: 100_000)
        }
        let figures = link.run(300, writers: 256, cost: 100_000)
        #expect(figures.bytesPerSecond > 0.75 * 50e6)
        #expect(figures.milliseconds < 300)
    }
}
