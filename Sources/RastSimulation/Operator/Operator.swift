// An operator who sets a cluster up, makes mistakes one after the other, and follows the manual after each.
internal import RaftCore
internal import RastReplica
internal import RastWire

/// One run with an operator. Its scripts are lists of steps, each of which may add further ones.
final class Operator {
    private struct ScriptStep {
        /// The condition that it waits for, as a violation would name it.
        var goal = ""
        var seconds: UInt64 = 0
        /// Gets the time at which the step began. Returns whether it is done.
        let attempt: (UInt64) -> Bool
    }

    let site: Site
    let checker: PromiseChecker
    /// The machines of the cluster, as the operator knows them.
    var members: [Machine]
    /// By machine: a copy of its volume from an earlier time.
    var oldVolumes: [SimulatedDisk?]
    /// No protocol could keep the promises from now on, so a failed check only ends the run.
    var isBeyondLimit = false

    let plan: SimulationPlan
    /// Every second run has one.
    private let goClient: GoClient?
    private var steps: [ScriptStep] = []
    private var added: [ScriptStep] = []
    private var stepBegan: UInt64 = 0
    /// The end of the last fault of the network or a process. Time limits count from then.
    private var calmFrom: UInt64 = 0
    /// The time that the checks of reactions have taken. It does not shorten the time for mistakes.
    private var reactionTime: UInt64 = 0

    init(_ plan: SimulationPlan, trace: Trace) {
        self.plan = plan
        let count = max(3, plan.nodes)
        site = Site(seed: plan.seed, machines: count + 1, trace: trace)
        checker = PromiseChecker(at: site)
        var random = site.random.fork()
        goClient = random.happens(500_000) ? GoClient(at: site, checker, random: random) : nil
        members = Array(site.machines.prefix(count))
        oldVolumes = site.machines.map { _ in nil }
    }

    func run() -> SimulationReport {
        if plan.faults.contains(.proxyFailed), happens(300_000) { site.proxyErrors = 50_000 }
        setUp()
        heal()
        then { [self] in
            let began = site.now
            checkReactions()
            checkLongIterations()
            checkOutages()
            then { [self] in checkConditions() }
            then { [self] in checkElection() }
            then { [self] in checkIncident() }
            then { [self] in
                reactionTime = site.now - began
                makeMistakes()
            }
        }
        steps = exchange(&added, with: [])
        proceed()
        var committed = 0
        site.run {
            if steps.isEmpty { committed = checker.answeredCount }
            return steps.isEmpty
        }
        (steps, added) = ([], [])
        if isBeyondLimit, site.violation != nil { site.counts.count(.limitReached) }
        return SimulationReport(
            plan: plan, violation: isBeyondLimit ? nil : site.violation, traceHash: site.trace.hash,
            events: site.trace.count, lastLines: site.trace.last, faults: site.counts.counts,
            milliseconds: site.now / millisecond, committed: committed, terms: checker.highestTerm.rawValue,
            calls: checker.callCount, answered: checker.answeredCount)
    }

    /// A mistake that does not fit the cluster takes no time. 100 such `misfits` in a row end the run.
    private func makeMistakes(misfits: Int = 0) {
        let mistakes = Fault.mistakes.filter { plan.faults.contains($0) && $0 != .valueLimitRaised }
        let began = site.now
        guard began - reactionTime < plan.milliseconds * millisecond, !mistakes.isEmpty, misfits < 100 else {
            // Its large value would slow down everything after it.
            if plan.faults.contains(.valueLimitRaised), happens(40_000) { make(.valueLimitRaised) }
            return
        }
        make(mistakes[site.random.index(mistakes.count)])
        then { [self] in makeMistakes(misfits: site.now == began ? misfits + 1 : 0) }
    }

    // Scripts -----------------------------------------------------------------------------------------------

    private func proceed() {
        while let step = steps.first, site.violation == nil, step.attempt(stepBegan) {
            steps.replaceSubrange(0...0, with: exchange(&added, with: []))
            stepBegan = site.now
        }
        if let step = steps.first, step.seconds > 0,
            site.now > max(stepBegan, calmFrom) + step.seconds * 1_000 * millisecond
        {
            let states = members.map { "n\($0.number): \($0.failure ?? $0.process?.obstacle ?? "down")" }
            site.fail("standstill: after \(step.seconds) s, still not: \(step.goal); \(states)")
        }
        site.after(50 * millisecond) { [self] in proceed() }
    }

    func then(_ action: @escaping () -> Void) {
        added.append(
            ScriptStep { _ in
                action()
                return true
            })
    }

    func wait(_ milliseconds: ClosedRange<UInt64>) {
        let time = site.random.draw(milliseconds) * millisecond
        added.append(ScriptStep { [site] in site.now >= $0 + time })
    }

    func expect(_ goal: String, within seconds: UInt64 = 15, _ isReached: @escaping (UInt64) -> Bool) {
        added.append(ScriptStep(goal: goal, seconds: seconds, attempt: isReached))
    }

    /// Rule 36: no step of the operator is needed.
    func expectWrites(within seconds: UInt64 = 15) {
        expect("a write is acknowledged", within: seconds) { [checker] in checker.lastWriteAt > $0 }
    }

    /// Repeats a request to the leader until it has one of these statuses.
    func administer(_ line: String, body: String = "", until statuses: [Int] = [200]) {
        var (isWaiting, isDone) = (false, false)
        expect("\(line) succeeds") { [self] _ in
            if isWaiting || isDone { return isDone }
            isWaiting = true
            site.request(line, body: Array(body.utf8), to: checker.leader) {
                (isWaiting, isDone) = (false, statuses.contains($0?.status ?? 0))
            }
            return false
        }
    }

    /// Waits until all members are healthy voters. Only `suspect` may need the step that recovery.md gives
    /// for its status: an empty directory and `--join`.
    func heal(_ suspect: Machine? = nil) {
        var suspect = suspect
        expect("all members are healthy", within: 25) { [self] began in
            if let machine = suspect, needsEmptyDirectory(machine) {
                rejoin(machine)
                suspect = nil
            }
            guard site.now > max(began, calmFrom) + 600 * millisecond,
                checker.lastWriteAt > max(began, calmFrom),
                members.allSatisfy({ checker.isReady($0) && $0.cluster == checker.cluster }),
                let raft = checker.leader?.process?.replica.raft
            else { return false }
            return raft.configuration.index <= raft.commit && raft.membership.outgoing.isEmpty
                && raft.membership.all == raft.membership.voters
                && raft.membership.all == members.map(\.id).sorted()
                && members.allSatisfy { raft.membership.roster[$0.id]?.urls.peer == $0.url }
        }
        then { [checker] in checker.checkWrites() }
        if let goClient { expect("Go's watches are open", within: 3) { _ in goClient.watches.isSettled } }
    }

    private func needsEmptyDirectory(_ machine: Machine) -> Bool {
        machine.failure != nil || machine.cluster ?? checker.cluster != checker.cluster
            || ["outdated_disk", "removed"].contains { checker.hasWarning(machine, $0) }
    }

    func rejoin(_ machine: Machine) {
        machine.stop()
        machine.disk.eraseData()
        machine.flags = NodeFlags(join: members.filter { $0 !== machine }.map(\.url))
        machine.start()
    }

    /// Stops a node, and sometimes keeps a copy of its volume.
    func stop(_ machine: Machine) {
        machine.stop()
        if oldVolumes[machine.number] == nil || happens(200_000) { oldVolumes[machine.number] = machine.disk }
    }

    func happens(_ perMillion: UInt64) -> Bool { site.random.happens(perMillion) }

    func anyMember(besides others: Machine?...) -> Machine {
        let candidates = members.filter { machine in !others.contains { $0 === machine } }
        return candidates[site.random.index(candidates.count)]
    }

    // The first start ---------------------------------------------------------------------------------------

    private func setUp() {
        let peers = members.map { (id: NodeID(UInt64($0.number) + 1), url: $0.url) }
        let founder = members[0]
        guard happens(700_000) else { return start(members, with: peers) }
        founder.start()
        expectWrites(within: 3)
        if happens(500_000) {
            then { [self] in stop(founder) }
            then { founder.start() }
        }
        then { [self] in grow(from: founder, peers: happens(300_000) ? peers : nil) }
    }

    /// Adds the other machines, with empty directories, to a running node: by `--peers`, or else by `--join`.
    func grow(from founder: Machine, peers: [(id: NodeID, url: String)]?) {
        let rest = members.filter { $0 !== founder }
        for machine in rest { machine.disk.eraseData() }
        if let peers { return start(founder.flags.peers.isEmpty ? members : rest, with: peers) }
        for machine in rest {
            machine.flags = NodeFlags(join: [founder.url])
            wait(0...1_500)
            then { machine.start() }
        }
        // The manual recommends it, and it takes effect with the next start.
        guard happens(300_000) else { return }
        heal()
        then { founder.flags.join = rest.map(\.url) }
    }

    func start(_ machines: [Machine], with peers: [(id: NodeID, url: String)]) {
        for machine in machines {
            wait(0...1_000)
            then {
                machine.flags = NodeFlags(id: peers.first { $0.url == machine.url }?.id, peers: peers)
                machine.start()
            }
        }
    }

    // Faults beside a mistake -------------------------------------------------------------------------------

    /// In half of the cases, the network or another process fails soon. Returns whether it does.
    @discardableResult
    func disturb(sparing subject: Machine? = nil) -> Bool {
        let fault = [Fault.partitioned, .staleName, .processKilled][site.random.index(3)]
        guard plan.faults.contains(fault), happens(500_000) else { return false }
        let (delay, time) = (
            site.random.draw(0...2_000) * millisecond, site.random.draw(300...4_000) * millisecond
        )
        let victim = anyMember(besides: fault == .processKilled ? subject : nil)
        calmFrom = max(calmFrom, site.now + delay + time)
        site.after(delay) { [self] in
            site.counts.count(fault)
            site.note(victim, "\(fault) for \(time / millisecond) ms")
            if fault == .staleName { return swapNames(for: time) }
            if fault == .partitioned {
                site.isolated = victim
            } else if victim.process != nil {
                victim.kill()
            }
            let generation = victim.generation
            site.after(time) { [site] in
                site.isolated = nil
                if fault == .processKilled, victim.isEnabled, victim.generation == generation {
                    victim.start()
                }
            }
        }
        return true
    }

    /// The names of the members lead to each other's machines, or one of them to a stranger.
    func swapNames(for time: UInt64, _ member: Machine? = nil, to stranger: Machine? = nil) {
        site.staleNames = site.machines.map { _ in nil }
        let shift = 1 + site.random.index(members.count - 1)
        for (at, machine) in members.enumerated() where member ?? machine === machine {
            site.staleNames[machine.number] = (stranger ?? members[(at + shift) % members.count]).number
        }
        calmFrom = max(calmFrom, site.now + time)
        site.after(time) { [site] in site.staleNames = [] }
    }
}
