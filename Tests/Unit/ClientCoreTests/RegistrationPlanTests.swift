// The rounds that keep a key registered.
import RastClientCore
import Synchronization
import Testing

@Suite("Registration plan")
struct RegistrationPlanTests {
    private struct Refusal: Error {}

    private final class Reports: Sendable { let all = Mutex<[String]>([]) }

    private let reports = Reports()

    private func plan(isReady: Bool = true) -> RegistrationPlan<Int> {
        RegistrationPlan(key: Array("a".utf8), isReady: isReady) { [reports] text, _ in
            reports.all.withLock { $0.append(text) }
        }
    }

    /// The steps of one round with these outcomes.
    private func round(
        _ plan: inout RegistrationPlan<Int>, _ outcomes: RegistrationPlan<Int>.Outcome...
    ) -> String {
        let steps = [plan.firstStep].compactMap { $0 } + outcomes.compactMap { plan.next(after: $0) }
        return steps.map { "\($0)" }.joined(separator: " ")
    }

    @Test("only the first write replaces a value, also if it needs several rounds")
    func firstWrite() {
        var plan = plan()
        #expect(round(&plan, .granted(1)) == "grantLease store(1, replaces: true)")
        plan.noteFailure(Refusal())
        #expect(round(&plan, .granted(2), .stored) == "grantLease store(2, replaces: true)")
        #expect(round(&plan, .renewed(hasKey: true)) == "renew(2)")
        #expect(
            round(&plan, .renewed(hasKey: false), .read(isPresent: false), .granted(3), .stored)
                == "renew(2) read grantLease store(3, replaces: false)")
        #expect(plan.takeLease() == 3)
    }

    @Test("a lease without the key is neither renewed nor revoked, and the problem is reported once")
    func otherWriter() {
        var plan = plan()
        _ = round(&plan, .granted(1), .stored)
        #expect(round(&plan, .renewed(hasKey: false), .read(isPresent: true)) == "renew(1) read")
        #expect(round(&plan, .read(isPresent: true)) == "read")
        #expect(plan.takeLease() == nil)
        _ = round(&plan, .read(isPresent: false), .granted(2), .stored)
        let expected = [
            "another client has written \"a\": its value is kept.", "the key \"a\" is registered again.",
        ]
        #expect(reports.all.withLock { $0 } == expected)
    }

    @Test("the key exists only while the service is ready, and its return is not reported as a loss")
    func readiness() {
        var plan = plan(isReady: false)
        #expect(round(&plan) == "")
        plan.noteReady()
        #expect(round(&plan, .granted(1), .stored) == "grantLease store(1, replaces: true)")
        plan.withdraw(because: "it is sick")
        #expect(round(&plan, .revoked) == "revoke(1)")
        #expect(round(&plan) == "")
        plan.noteReady()
        #expect(
            round(&plan, .read(isPresent: false), .granted(2), .stored)
                == "read grantLease store(2, replaces: false)")
        let expected = [
            "the key \"a\" is being removed, because it is sick.", "the key \"a\" is registered again.",
        ]
        #expect(reports.all.withLock { $0 } == expected)
    }

    @Test("a revocation that fails is repeated, and the lease is renewed only once the service is ready")
    func failedWithdrawal() {
        var plan = plan()
        _ = round(&plan, .granted(1), .stored)
        plan.withdraw(because: "it is sick")
        plan.noteFailure(Refusal())
        #expect(round(&plan) == "revoke(1)")
        plan.noteReady()
        #expect(round(&plan, .renewed(hasKey: true)) == "renew(1)")
    }

    @Test("each kind of failure is reported once per outage, even if the kinds alternate")
    func changingReasons() {
        var plan = plan()
        for outage in 1...2 {
            for _ in 1...3 {
                plan.noteFailure(ClientError.unreachable([]))
                plan.noteFailure(ClientError.mixedClusters("a new cluster id"))
                plan.noteFailure(Refusal())
            }
            let lines = reports.all.withLock { $0 }
            #expect(lines.count { $0.contains("keeps trying") } == 3 * outage)
            #expect(lines.count { $0.contains("a new cluster id") } == outage)
            _ = plan.next(after: .stored)
        }
    }
}
