// A request that arrives late in a long iteration counts from its arrival (rule 17).
internal import RaftCore
internal import RastKeyValue
internal import RastReplica

extension Operator {
    /// It is too short to cause an election.
    private static let longIterationTime = 150 * millisecond

    func checkLongIterations() {
        administer("POST /leases", body: #"{"id":"7","ttl":"1s"}"#, until: [200, 201, 409])
        then { [self] in if let leader = checker.leader { checkLifetimes(at: leader) } }
        if plan.faults.contains(.partitioned) { then { [self] in checkStaleness(at: anyMember()) } }
    }

    /// A follower may forward the requests.
    private func checkLifetimes(at leader: Machine) {
        let key = Array("brief".utf8)
        leader.longIterationSince = site.clock
        site.after(Self.longIterationTime) { [self] in
            expectLifetime(after: "PUT /kv/brief?ttl=1s&redirect=no", at: leader) {
                $0.records.record(key.span) != nil
            }
            expectLifetime(after: "POST /leases/7/keepalive?redirect=no", at: leader) { $0.lease(7) != nil }
            site.after(4 * site.latency + millisecond) { leader.longIterationSince = nil }
        }
        wait(1_200...1_200)
    }

    /// If the request succeeds, its key or lease must last for a second, less the rounding of cluster time.
    private func expectLifetime(after line: String, at leader: Machine, _ exists: @escaping (Store) -> Bool) {
        var isAcknowledged = false
        site.request(line, to: anyMember()) { isAcknowledged = $0?.status == 200 || $0?.status == 201 }
        site.after(999 * millisecond) { [site] in
            guard isAcknowledged, let process = leader.process, !exists(process.replica.store) else { return }
            site.fail("clock: the time of \(line) ends early")
        }
    }

    private func checkStaleness(at machine: Machine) {
        site.counts.count(.partitioned)
        (site.isolated, machine.longIterationSince) = (machine, site.clock)
        site.after(Self.longIterationTime) { [self] in
            let read = checker.open("/kv/idle?consistency=local&max-staleness=140ms", at: machine)
            if !read.written.isEmpty, !read.written.contains(text: "too_stale") {
                site.fail("clock: n\(machine.number) answers from a state beyond max-staleness")
            }
            (site.isolated, machine.longIterationSince) = (nil, nil)
        }
        heal()
    }
}
