// The fittest voter leads, and leadership does not flap (rule 45).
internal import RaftCore
internal import RastReplica
internal import RastWire

extension Operator {
    func checkLeaderChoice(ledBy leader: Machine) {
        let preferred = anyMember(besides: leader)
        let small = anyMember(besides: leader, preferred)
        then { preferred.flags.leaderPriority = 5 }
        then { preferred.start() }
        expectLeader(preferred, within: 10)
        if happens(500_000) {
            checkSmallMember(small, beside: preferred)
        } else {
            checkFlapping(of: preferred)
        }
        for machine in [preferred, small] {
            then {
                machine.flags.leaderPriority = LeadershipReport.defaultPriority
                (machine.flags.storeBytesMax, machine.syncs.time) = (.max, 0)
                machine.start()
            }
            heal()
        }
    }

    private func expectLeader(_ machine: Machine, within seconds: UInt64) {
        expect("n\(machine.number) leads", within: seconds) { [checker] _ in checker.leader === machine }
    }

    /// A member that cannot hold the store neither gets leadership by its priority, nor keeps it.
    private func checkSmallMember(_ small: Machine, beside preferred: Machine) {
        expectSameTerm("the priority of a member that is too small") {
            then {
                (small.flags.leaderPriority, small.flags.storeBytesMax) = (9, 100)
                small.start()
            }
            wait(6_000...6_000)
        }
        then { preferred.iterate { $0.replica.transferLeadership(to: small.id) } }
        wait(300...300)
        // It transfers leadership to the first voter that responds. The priority counts after that.
        expect("another member leads", within: 1) { [checker] _ in (checker.leader ?? small) !== small }
        expectLeader(preferred, within: 10)
    }

    /// The preferred member's disk is slow for 4 s of every 9. It could lose and regain leadership each time.
    private func checkFlapping(of preferred: Machine) {
        var before: UInt64 = 0
        then { [self] in before = term }
        for _ in 0..<5 {
            then { preferred.syncs.time = 200 * millisecond }
            wait(4_000...4_000)
            then { preferred.syncs.time = 0 }
            wait(5_000...5_000)
        }
        then { [self] in if term > before + 6 { site.fail("flapping: \(term - before) leaders in 45 s") } }
        expectLeader(preferred, within: 45)
    }
}
