// Asks the nodes why there is no leader.

extension ClusterView {
    /// Asks the members that responded why none of them leads.
    ///
    /// - Parameter timeoutNanoseconds: the limit for each response.
    /// - Returns: the reason of one member. Nil if none has a reason, as after an election meanwhile.
    public func reasonForNoLeader(timeoutNanoseconds: UInt64) -> NodeFailure? {
        // Any request that needs the leader has the reason in its error.
        var request = ClientRequest.read("/kv".utf8)
        request.add("limit", "1")
        request.add("keys")
        let members = rows.compactMap { $0.status == nil ? nil : $0.endpoint }
        let answers = ClusterClient.send(request, toEach: members, timeoutNanoseconds: timeoutNanoseconds)
        let reasons = answers.compactMap { answer -> NodeFailure? in
            guard case .success(let response) = answer, response.problem?.code == "no_leader" else {
                return nil
            }
            return NodeFailure(response.endpoint, .noLeader, response)
        }
        return reasons.first { !$0.missing.isEmpty } ?? reasons.first
    }
}
