// Records the progress and the results of attempts, and follows redirects.

extension RetryPlan {
    /// Once a write that must not be repeated was sent, its other attempts are no longer open.
    package mutating func noteProgress(of id: Int, wasSent: Bool, at time: MonotonicTime) {
        guard let index = open.firstIndex(where: { $0.id == id }) else { return }
        open[index].wasSent = wasSent
        open[index].activeAt = time
        if wasSent, !terms.isRepeatable { open = [open[index]] }
    }

    /// `addresses` is the number of addresses of the attempt's host.
    package mutating func finish(
        _ id: Int, _ result: AttemptResult<Answer>, addresses: Int = 1, _ choice: inout NodeChoice,
        at now: MonotonicTime
    ) {
        guard let index = open.firstIndex(where: { $0.id == id }) else { return }
        let attempt = open.remove(at: index)
        let failure: NodeFailure
        let (isInDoubt, isUnreachable): (Bool, Bool)
        switch result {
        case .answered(let value, let settles):
            answer = (value, settles)
            if settles || !mayBeApplied { choice.preferred = attempt.node.endpoint }
            return
        case .alreadyApplied(let value):
            alreadyApplied = value
            choice.preferred = attempt.node.endpoint
            return
        case .redirected(let location): return redirect(attempt, to: location, &choice, at: now)
        case .declined(let reason, let mayBeApplied, let seconds):
            nextRoundAt = max(nextRoundAt, now.advanced(by: seconds * 1_000_000_000))
            (failure, isInDoubt) = (reason, terms.isWrite && mayBeApplied)
            isUnreachable = reason.isClosedToClient || reason.cause == .rejected
        case .failed(let reason, let wasSent):
            (failure, isInDoubt, isUnreachable) = (reason, terms.isWrite && wasSent, true)
        }
        if isUnreachable, !isInDoubt, now < lastStart, let follower = attempt.redirect?.from {
            choice.bypass(attempt.node.endpoint, at: now)
            return forward(attempt, by: follower)
        }
        // All nodes pass writes to the same overloaded leader.
        if failure.cause != .overloaded { leave(attempt, isUnreachable: isUnreachable, &choice, at: now) }
        if isInDoubt { doubt = failure } else { record(failure, of: attempt, addresses: addresses) }
    }

    /// Steers further attempts away from the nodes of this one.
    func leave(
        _ attempt: RetryAttempt, isUnreachable: Bool, _ choice: inout NodeChoice, at now: MonotonicTime
    ) {
        let endpoint = attempt.node.endpoint
        if isUnreachable, endpoint == choice.leader { choice.bypass(endpoint, at: now) }
        choice.noteFailure(of: attempt.origin, among: endpoints)
        choice.noteFailure(of: attempt.node, among: endpoints)
    }

    private mutating func record(_ failure: NodeFailure, of attempt: RetryAttempt, addresses: Int = 1) {
        let endpoint = attempt.origin.endpoint
        lastFailures[endpoint] =
            attempt.isLate ? failure.unlessCutShort(after: lastFailures[endpoint]) : failure
        if failure.cause == .mixedClusters { conflict = failure }
        // The first rotation may begin with the same address as a later one.
        if failure.cause == .rejected {
            rejectionsLeft[endpoint, default: addresses > 1 ? addresses + 1 : 1] -= 1
        }
    }

    private mutating func redirect(
        _ attempt: RetryAttempt, to location: (endpoint: Endpoint, target: [UInt8])?,
        _ choice: inout NodeChoice, at now: MonotonicTime
    ) {
        let node = attempt.node
        // A node that is asked to forward does not redirect, unless a proxy drops the parameter.
        guard !attempt.isForwarded, attempt.redirects < RetryLimits.redirectsMax else {
            let reason = "the nodes redirect to each other: a leader is being elected"
            leave(attempt, isUnreachable: false, &choice, at: now)
            return record(NodeFailure(node.endpoint, .noLeader, reason), of: attempt)
        }
        guard now < min(deadline, repeatsUntil) else {
            return record(NodeFailure(node.endpoint, .timedOut, "the request timed out"), of: attempt)
        }
        // Nodes do not know the path prefix of a proxy, so their redirects lack it.
        guard let location, !location.endpoint.isDowngrade, node.endpoint.pathPrefix.isEmpty else {
            choice.bypass(node.endpoint, at: now)
            return forward(attempt, by: node)
        }
        if choice.bypasses(location.endpoint, at: now) || isSearching(location.endpoint, at: now) {
            return forward(attempt, by: node)
        }
        choice.leader = location.endpoint
        var next = attempt
        (next.node, next.redirect) = (choice.route(to: location.endpoint), (node, location.target))
        next.redirects += 1
        followUp = next
    }

    /// Asks a follower to forward the request to the leader.
    private mutating func forward(_ attempt: RetryAttempt, by follower: NodeRoute) {
        var next = attempt
        (next.node, next.redirect, next.isForwarded) = (follower, nil, true)
        followUp = next
    }
}
