// When the log has that a member is silent, and that it is back: once each.
import RaftCore
import RastServer
import Testing

private let second: UInt64 = 1_000_000_000
private let start: UInt64 = 100 * second
private let node = NodeID(2)

/// A node that observes one member. `#expect` cannot call mutating functions, so it is a class.
private final class Observer {
    var members: MemberMonitor

    init(electionTimeout milliseconds: UInt64) {
        members = MemberMonitor(electionTimeout: .milliseconds(milliseconds))
    }

    /// The news while a member answers in these seconds after the start, a tenth of a second apart.
    func reports(
        _ seconds: Range<UInt64>, answering: (UInt64) -> Bool
    ) -> [MemberMonitor.MemberNews] {
        var answeredAt: UInt64?
        return (seconds.lowerBound * 10..<seconds.upperBound * 10).compactMap { tenth in
            let now = start + tenth * second / 10
            if answering(tenth / 10) { answeredAt = now }
            return members.observe(node, answeredAt: answeredAt, at: now)
        }
    }
}

@Suite struct MemberMonitorTests {
    @Test("a member that stops answering is reported once, and once more when it is back")
    func once() {
        let observer = Observer(electionTimeout: 500)
        let found = observer.reports(0..<60) { !(10..<30).contains($0) }
        #expect(found.count == 2)
        guard case .silent(node, for: let silence?) = found.first,
            case .back(node, after: let pause?) = found.last
        else {
            Issue.record("\(found)")
            return
        }
        #expect(silence >= observer.members.silence && silence < 2 * second)
        #expect(pause / second == 20)
    }

    @Test("when a whole cluster starts, a member has five seconds, and is reported if it never answers")
    func start() {
        #expect(Observer(electionTimeout: 500).reports(0..<60) { $0 >= 4 } == [])
        let observer = Observer(electionTimeout: 500)
        #expect(observer.reports(0..<5) { _ in false } == [])
        #expect(observer.reports(5..<60) { _ in false } == [.silent(node, for: nil)])
        #expect(observer.reports(60..<70) { _ in true } == [.back(node, after: nil)])
    }

    @Test("a short pause is not reported, and a long election timeout makes the monitor patient")
    func patience() {
        #expect(Observer(electionTimeout: 100).members.silence == second)
        #expect(Observer(electionTimeout: 500).reports(0..<60) { $0 % 2 == 0 || $0 < 9 }.count > 10)
        #expect(Observer(electionTimeout: 2_000).reports(0..<60) { $0 % 2 == 0 } == [])
        #expect(Observer(electionTimeout: 4_000).reports(0..<60) { !(10..<17).contains($0) } == [])
    }
}
