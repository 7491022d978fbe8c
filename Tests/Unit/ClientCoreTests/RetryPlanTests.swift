// Properties of the retry plan, against random nodes on a simulated clock.
import RaftCore
import RastClientCore
import Testing

private let millisecond: UInt64 = 1_000_000

/// One request, carried out as a client must.
private struct SimulatedRequest {
    /// The fate of an attempt. The answer of the plan is whether the response settles.
    struct Fate {
        var result: AttemptResult<Bool>
        /// Nil if the request is never transmitted.
        var connectsAfter: UInt64? = 0
        var endsAfter = millisecond
        var isApplied = false
    }

    var attempts: [(attempt: RetryAttempt, at: UInt64)] = []
    /// The starts of the attempts that a node has applied.
    var applied: [UInt64] = []
    /// The tokens of those attempts, if the token is rotated before each attempt.
    var appliedTokens: [Int] = []
    var wasSettled = false
    var now: UInt64 = 0
    var end = RetryStep<Bool>.beginRound

    init(
        _ terms: RetryTerms, _ endpoints: [Endpoint], _ choice: inout NodeChoice, addresses: Int = 1,
        jitter: UInt64 = 0, fate: (RetryAttempt) -> Fate
    ) {
        var plan = RetryPlan<Bool>(terms, at: MonotonicTime(nanoseconds: 0), jitter: jitter)
        let deadline = plan.deadline.nanoseconds
        var open: [(attempt: RetryAttempt, fate: Fate, start: UInt64, due: UInt64, wasSent: Bool)] = []
        for _ in 0..<100_000 {
            end = plan.next(&choice, at: time)
            switch end {
            case .answered, .outcomeUnknown, .failed: return
            case .beginRound: plan.beginRound(over: endpoints, choice, at: time)
            case .send(let attempt):
                let next = fate(attempt)
                attempts.append((attempt, now))
                open.append((attempt, next, now, now + (next.connectsAfter ?? next.endsAfter), false))
            case .wait(let limit):
                open.removeAll { !plan.isOpen($0.attempt.id) }
                open.sort { $0.due < $1.due }
                guard var first = open.first, min(first.due, deadline) <= limit.nanoseconds else {
                    now = limit.nanoseconds
                    continue
                }
                now = min(open.removeFirst().due, deadline)
                if first.due >= deadline {
                    let failure = NodeFailure(first.attempt.node.endpoint, .timedOut, "silent")
                    plan.finish(first.attempt.id, .failed(failure, wasSent: first.wasSent), &choice, at: time)
                } else if first.fate.connectsAfter != nil, !first.wasSent {
                    plan.noteProgress(of: first.attempt.id, wasSent: true, at: time)
                    if first.fate.isApplied {
                        applied.append(first.start)
                        let read = attempts.last {
                            $0.attempt.id <= first.attempt.id && !$0.attempt.keepsToken
                        }
                        appliedTokens.append(read?.attempt.id ?? 0)
                    }
                    (first.wasSent, first.due) = (true, now + first.fate.endsAfter)
                    open.append(first)
                } else {
                    if case .answered(_, settles: true) = first.fate.result { wasSettled = true }
                    plan.finish(first.attempt.id, first.fate.result, addresses: addresses, &choice, at: time)
                }
            }
        }
        Issue.record("the plan does not end")
    }

    private var time: MonotonicTime { MonotonicTime(nanoseconds: now) }

    var outcome: String {
        switch end {
        case .answered(let settles): settles ? "settled" : "refused"
        case .outcomeUnknown: "unknown"
        default: "failed"
        }
    }
}

extension Random {
    fileprivate mutating func pick<Value>(_ values: [Value]) -> Value {
        values[Int(next(below: UInt64(values.count)))]
    }
}

@Suite("Retry plan")
struct RetryPlanTests {
    private typealias Fate = SimulatedRequest.Fate
    private let endpoints: [Endpoint]
    private let success = Fate(result: .answered(true, settles: true), isApplied: true)
    private let keyed = RetryTerms(
        isWrite: true, isRepeatable: true, timeout: 30_000 * millisecond, patience: 500 * millisecond)

    init() throws { endpoints = try Endpoint.list("http://a,http://b,http://c") }

    /// Faults of one node that another node may not have.
    private func faults(at node: Endpoint) -> [Fate] {
        let (lost, forever) = (NodeFailure(node, .lost, ""), UInt64(1) << 50)
        return [
            Fate(result: .failed(NodeFailure(node, .unreachable, ""), wasSent: false), connectsAfter: nil),
            Fate(result: .failed(NodeFailure(node, .rejected, ""), wasSent: false), connectsAfter: nil),
            Fate(result: .failed(lost, wasSent: false), connectsAfter: nil, endsAfter: forever),
            Fate(
                result: .declined(NodeFailure(node, .noLeader, ""), mayBeApplied: false, retryAfterSeconds: 0)
            ),
            Fate(result: .declined(lost, mayBeApplied: true, retryAfterSeconds: 0), isApplied: true),
            Fate(result: .failed(lost, wasSent: true), isApplied: true),
            Fate(result: .failed(lost, wasSent: true), endsAfter: forever, isApplied: true),
        ]
    }

    private func anyFate(at node: Endpoint, _ random: inout Random) -> Fate {
        let others = [
            success, Fate(result: .answered(false, settles: false)), Fate(result: .redirected(to: nil)),
            Fate(result: .redirected(to: (random.pick(endpoints), []))),
            Fate(
                result: .declined(
                    NodeFailure(node, .overloaded, ""), mayBeApplied: false, retryAfterSeconds: 60)),
            Fate(result: .failed(NodeFailure(node, .mixedClusters, ""), wasSent: false), connectsAfter: nil),
        ]
        var fate = random.pick(faults(at: node) + others)
        let delays: [UInt64] = [0, 0, 0, 700, 3_000, 700_000]
        fate.endsAfter += random.pick(delays) * millisecond
        if fate.connectsAfter != nil { fate.connectsAfter = random.pick(delays) * millisecond }
        return fate
    }

    private func terms(of path: String, _ query: String) -> RetryTerms {
        var terms = RetryTerms(
            isWrite: false, isRepeatable: true, timeout: 10_000 * millisecond, patience: 500 * millisecond)
        terms.noteTarget(path: path.utf8, query: Array(query.utf8))
        return terms
    }

    @Test(
        "a node that works on a search gets no duplicate, also not by a redirect",
        arguments: [
            ("/kv", "prefix=a/&history"), ("/kv", "diff&from=2"), ("/kv", "at=2"), ("/undo", ""),
            ("/undo/check", ""),
        ],
        [1, 3])
    func slowSearch(target: (path: String, query: String), nodeCount: Int) {
        var choice = NodeChoice()
        let nodes = Array(endpoints.prefix(nodeCount))
        let request = SimulatedRequest(terms(of: target.path, target.query), nodes, &choice) {
            $0.node.endpoint == nodes[0] || $0.isForwarded
                ? Fate(result: success.result, endsAfter: 4_000 * millisecond)
                : Fate(result: .redirected(to: (nodes[0], [])))
        }
        #expect(request.outcome == "settled")
        #expect(request.attempts.count { $0.attempt.node.endpoint == nodes[0] } == 1)
    }

    @Test("a search fails over from a frozen node, also behind a load balancer", arguments: [1, 3])
    func frozenSearch(nodeCount: Int) {
        var choice = NodeChoice()
        let request = SimulatedRequest(
            terms(of: "/kv", "history"), Array(endpoints.prefix(nodeCount)), &choice
        ) {
            $0.id == 1 ? Fate(result: success.result, endsAfter: 1 << 50) : success
        }
        #expect(request.outcome == "settled")
        #expect(request.now < (nodeCount == 1 ? 6_000 : 600) * millisecond)
    }

    @Test("other reads are not searches")
    func plainReads() {
        #expect(!terms(of: "/kv", "prefix=history&start=at").isSearch)
        #expect(!terms(of: "/kv/a", "history").isSearch)
    }

    @Test("whatever the nodes do, the outcome is true and timely, and a write takes effect at most once")
    func safety() throws {
        var outcomes: Set<String> = []
        for seed in 0..<4_000 as Range<UInt64> {
            var (random, choice) = (Random(seed: seed), NodeChoice())
            let (isWrite, isRepeatable) = random.pick([(false, true), (true, true), (true, false)])
            var terms = RetryTerms(
                isWrite: isWrite, isRepeatable: isRepeatable,
                timeout: random.pick([0, 100, 5_000, 3_600_000]) * millisecond, patience: 500 * millisecond)
            terms.isForwardable = random.pick([true, false])
            if !isWrite { terms.wait = random.pick([0, 10_000]) * millisecond }
            let named = Array(endpoints.prefix(random.pick([1, 2, 3])))
            let run = SimulatedRequest(terms, named, &choice, jitter: random.next()) {
                anyFate(at: $0.node.endpoint, &random)
            }
            outcomes.insert(run.outcome)
            let mayBeApplied = isWrite && !run.applied.isEmpty
            try #require(run.now <= terms.wait + terms.timeout, "seed \(seed)")
            try #require(run.wasSettled == (run.outcome == "settled"), "seed \(seed)")
            if mayBeApplied { try #require(["settled", "unknown"].contains(run.outcome), "seed \(seed)") }
            if !isWrite { try #require(run.outcome != "unknown", "seed \(seed)") }
            if !isRepeatable { try #require(run.applied.count <= 1, "seed \(seed)") }
            if isWrite { try #require(Set(run.appliedTokens).count <= 1, "seed \(seed)") }
        }
        #expect(outcomes == ["settled", "refused", "unknown", "failed"])
    }

    @Test("one working address is found, however the resolver shuffles, and later requests begin there")
    func liveness() throws {
        for seed in 0..<1_000 as Range<UInt64> {
            var (random, choice) = (Random(seed: seed), NodeChoice())
            let named = Array(endpoints.prefix(random.pick([1, 2, 3])))
            let addresses = Array(0..<random.pick([1, 2, 3]))
            let working = (random.pick(named), random.pick(addresses))
            func send() -> SimulatedRequest {
                SimulatedRequest(keyed, named, &choice, addresses: addresses.count, jitter: seed) {
                    let shift = random.pick(addresses)
                    let resolved = Array(addresses[shift...] + addresses[..<shift])
                    let address = NodeRoute.order(resolved, rotation: $0.node.rotation)[0]
                    return ($0.node.endpoint, address) == working
                        ? success : random.pick(faults(at: $0.node.endpoint))
                }
            }
            let first = send()
            try #require(first.outcome == "settled", "seed \(seed)")
            try #require(first.attempts.count <= named.count * (addresses.count + 1), "seed \(seed)")
            let second = send()
            try #require(
                second.attempts.first?.attempt.node == first.attempts.last?.attempt.node, "seed \(seed)")
        }
    }

    @Test(
        "an open attempt wins over already_applied, which counts only if that attempt fails",
        arguments: [true, false])
    func alreadyApplied(isFirstAnswered: Bool) {
        let lost = AttemptResult<Bool>.failed(NodeFailure(endpoints[0], .lost, ""), wasSent: true)
        let first = Fate(result: isFirstAnswered ? success.result : lost, endsAfter: 5_000 * millisecond)
        let repeated = Fate(result: AttemptResult(final: false, status: 409, code: "already_applied"))
        var choice = NodeChoice()
        let run = SimulatedRequest(keyed, endpoints, &choice) { $0.id == 1 ? first : repeated }
        #expect(run.outcome == (isFirstAnswered ? "settled" : "refused"))
        #expect(run.attempts.count == 2)
    }

    @Test("retries back off, and those of a write in doubt end before nodes forget its idempotency key")
    func longOutage() throws {
        let terms = RetryTerms(
            isWrite: true, isRepeatable: true, timeout: 3_600_000 * millisecond, patience: 500 * millisecond)
        for fault in faults(at: endpoints[0]) where fault.isApplied {
            var choice = NodeChoice()
            let run = SimulatedRequest(terms, [endpoints[0]], &choice) { _ in fault }
            let seconds = Int(try #require(run.applied.last) / (1_000 * millisecond))
            #expect((400..<600).contains(seconds))
            #expect(run.attempts.count < 5 * seconds)
        }
    }
}
