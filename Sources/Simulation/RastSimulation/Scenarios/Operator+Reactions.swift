// A healthy cluster reacts within a few message delays, and keeps a leader that works (rules 32, 44).
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica
internal import RastService

extension Operator {
    /// From the response to a write until every watcher has its event: an append, the acknowledgement
    /// that reports the watcher, and the commit index. Each may wait for an earlier message, or a timer.
    var eventTimeMax: UInt64 { 8 * world.latency + 5 * millisecond }
    /// From the leader's end until a write is acknowledged: a dozen round trips, with those for new
    /// connections.
    private var failoverTimeMax: UInt64 { 32 * world.latency + 5 * millisecond }

    func checkReactions() {
        let proxyErrors = exchange(&network.proxyErrors, with: 0)
        checker.pauseWatches()
        let watched = anyMember()
        let watch = checker.open("/watch?prefix=w", at: watched)
        // Links may still pause after their attempts to reach a node that had not started.
        wait(1_100...1_200)
        checkDeferredAppends()
        checkPacedWrites(under: watch, at: watched)
        then { [checker] in checker.resumeWatches() }
        checkEvents()
        // Longer message delays would hide the pauses between events.
        if world.latency < 700_000 { then { [self] in checkCrowdedStream() } }
        if happens(300_000) { then { [self] in checkSlowWatchers() } }
        if plan.faults.contains(.leaderSuspected) { then { [self] in misleadFollowers() } }
        if plan.faults.contains(.processKilled) { then { [self] in killLeader() } }
        if plan.faults.contains(.partitioned) {
            // A node that has just started trusts no heartbeat, and so shares no read (rule 31).
            wait(1_000...1_100)
            then { [self] in checkWatchBurst() }
            if happens(300_000) { then { [self] in checkRequestedProgress() } }
        }
        then { [self] in network.proxyErrors = proxyErrors }
    }

    /// Writes `count` keys one after the other. Passes on the number of the last one.
    private func write(_ count: UInt64, at machine: Machine, _ onEnd: @escaping (Int) -> Void) {
        checker.increment(at: machine) { [self] number, status in
            guard status == 200 || status == 201 else {
                return world.fail("promptness: n\(machine.number) answers w\(number) with \(status ?? 0)")
            }
            if !machine.has(write: number) {
                world.fail("own writes: n\(machine.number) has acknowledged w\(number), and lacks it")
            }
            if count > 1 { write(count - 1, at: machine, onEnd) } else { onEnd(number) }
        }
    }

    /// Writes through changing nodes, with a pause after each response. No write may wait for a timer.
    private func write(
        _ count: UInt64, besides spared: Machine, pausing pause: UInt64, _ onEnd: @escaping (Int) -> Void
    ) {
        let (machine, began) = (anyMember(besides: spared), world.now)
        write(1, at: machine) { [self] number in
            let time = world.now - began
            if time > 4 * world.latency + eventTimeMax {
                world.fail("promptness: w\(number) takes \(time / 1_000) µs at n\(machine.number)")
            }
            guard count > 1 else { return onEnd(number) }
            world.after(pause) { [self] in write(count - 1, besides: spared, pausing: pause, onEnd) }
        }
    }

    /// Gives the leader so many batches that it defers appends and commit indexes.
    private func writeBurst(at machine: Machine) {
        for _ in 0..<40 {
            world.after(world.random.draw(0...2 * millisecond)) { [checker] in
                checker.increment(at: machine) { _, _ in }
            }
        }
    }

    /// The leader refuses it while a write is uncommitted, so the response lacks that write's commit index.
    private func forwardRefusedRequest(at machine: Machine) {
        let (body, delay) = (Array(#"{"id":999}"#.utf8), world.latency / 2)
        network.call("POST /cluster/leader?redirect=no", body: body, to: machine, delay: delay) { [self] in
            if $0?.status != 404 { world.fail("transfer: a member that does not exist gets no 404") }
        }
    }

    /// A follower without clients gets the end of a burst 10 ms later, though nothing wakes the leader.
    private func checkDeferredAppends() {
        var isDone = false
        then { [self] in
            write(4, at: checker.leader ?? members[0]) { [self] number in
                world.after(eventTimeMax + 10 * millisecond) { [self] in
                    isDone = true
                    for member in members where !member.has(write: number) {
                        world.fail("promptness: n\(member.number) still lacks the deferred w\(number)")
                    }
                }
            }
        }
        expect("all nodes have the burst") { _ in isDone }
    }

    /// Writes with short pauses may reach a node 10 ms later, but only one without watchers and local reads.
    private func checkPacedWrites(under watch: MemoryPipe, at watched: Machine) {
        var isDone = false
        then { [self] in
            let polled = anyMember(besides: watched)
            _ = checker.open("/kv/idle?consistency=local", at: polled)
            let pause = world.random.draw(millisecond...5 * millisecond)
            // A node that forwards a write would get the others at once for that reason alone.
            write(world.random.draw(17...28), besides: polled, pausing: pause) { [self] number in
                world.after(eventTimeMax) { [self] in
                    if !watch.written.contains(text: "\"w\(number)\"") {
                        world.fail("promptness: a watch on n\(watched.number) still lacks w\(number)")
                    }
                    if !polled.has(write: number) {
                        world.fail("promptness: local reads on n\(polled.number) still lack w\(number)")
                    }
                }
                world.after(eventTimeMax + 10 * millisecond) { [self] in
                    isDone = true
                    for member in members where !member.has(write: number) {
                        world.fail("promptness: n\(member.number) still lacks w\(number)")
                    }
                }
            }
        }
        expect("all nodes have the paced writes") { _ in isDone }
        then { watch.capacity = 0 }
    }

    private func checkEvents() {
        var watches: [MemoryPipe] = []
        then { [self] in watches = members.map { checker.open("/watch?prefix=w", at: $0) } }
        then { [self] in world.isPrompt = true }
        expect("the watches are open") { _ in
            watches.allSatisfy { $0.written.starts(with: "HTTP/1.1 200".utf8) }
        }
        for round in 0..<5 {
            var isDone = false
            then { [self] in
                let isLast = round == 4
                let machine = (isLast ? checker.leader : nil) ?? anyMember()
                // The leader's response then overtakes the entry.
                if round % 2 == 1 {
                    network.lateAppends = (machine, world.now + 8 * world.latency + millisecond)
                }
                if isLast {
                    forwardRefusedRequest(at: anyMember(besides: machine))
                } else if happens(500_000) {
                    writeBurst(at: machine)
                }
                write(isLast ? 1 : world.random.draw(1...3), at: machine) { [self] number in
                    world.after(eventTimeMax) { [self] in
                        isDone = true
                        for (member, watch) in zip(members, watches)
                        where !watch.written.contains(text: "\"w\(number)\"") {
                            world.fail("promptness: a watch on n\(member.number) still lacks w\(number)")
                        }
                    }
                }
            }
            expect("the watches have the event") { _ in isDone }
        }
        then { [self] in world.isPrompt = false }
        then { for watch in watches { watch.capacity = 0 } }
    }

    /// Shows followers some of the signs of the leader's end, but no majority all of them.
    private func misleadFollowers() {
        guard let leader = checker.leader, let term = leader.process?.service.state.term else { return }
        let follower = anyMember(besides: leader)
        let (kind, time) = (world.random.index(3), world.random.draw(20...200) * millisecond)
        world.counts.count(.leaderSuspected)
        world.line(
            leader, ["has a proxy that restarts", "has one cut link", "has a full accept queue"][kind])
        switch kind {
        case 0:
            network.dialFailure = { $1 === leader ? .refused : nil }
            network.breakConnections { $1 === leader }
        case 1:
            func isCut(_ from: Machine, _ to: Machine) -> Bool {
                from === leader && to === follower || from === follower && to === leader
            }
            network.dialFailure = { isCut($0, $1) ? .refused : nil }
            network.breakConnections(where: isCut)
        default:
            network.dialFailure = { $1 === leader ? .reset : nil }
            network.breakConnections { $0 === leader || $1 === leader }
        }
        world.after(time) { [self] in network.dialFailure = { _, _ in nil } }
        wait(1_500...1_600)
        then { [self] in
            if members.allSatisfy({ $0.process?.service.state.term == term }) { return }
            world.fail("unseated: n\(leader.number) has worked all the time, and lost its term \(term)")
        }
    }

    /// Each follower needs only the end of its connections, and one refusal. It need not wait for its disk.
    func killNoticeably(_ leader: Machine) {
        let id = leader.process?.replica.raft.id
        leader.kill()
        world.after(6 * world.latency + 3 * millisecond) { [self] in
            for member in members where member !== leader && member.process?.replica.raft.leader == id {
                world.fail("failover: n\(member.number) still follows the killed leader")
            }
        }
    }

    private func killLeader() {
        guard let leader = checker.leader, let term = leader.process?.service.state.term else { return }
        let follower = anyMember(besides: leader)
        var isDone = false
        // The followers' logs then differ.
        if happens(700_000) { writeBurst(at: leader) }
        world.after(world.random.draw(0...8 * world.latency + 4 * millisecond)) { [self] in
            let killedAt = world.now
            world.counts.count(.processKilled)
            world.line(leader, "is killed")
            killNoticeably(leader)
            // An earlier write could be lost with the connection to the leader.
            world.after(2 * world.latency) { [self] in
                write(1, at: follower) { [self] _ in
                    isDone = true
                    let (time, terms) = (
                        world.now - killedAt, (follower.process?.service.state.term ?? 0) - term
                    )
                    if time <= failoverTimeMax, terms == 1 { return }
                    world.fail(
                        "failover: it takes \(time / millisecond) ms and \(terms) terms, with a message "
                            + "delay of \(world.latency / 1_000) µs")
                }
            }
        }
        expect("the killed leader is replaced") { _ in isDone }
        then { leader.start() }
        heal()
    }
}

extension Machine {
    func has(write number: Int) -> Bool {
        process?.replica.store.record(Array("w\(number)".utf8).span) != nil
    }
}
