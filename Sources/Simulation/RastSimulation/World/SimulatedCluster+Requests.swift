// Requests to the service of a node, and its replies: each is checked, and goes to its sender.
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastFrontend
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica
internal import RastService
internal import RastWire

extension SimulatedCluster {
    /// Executes a request with a timeout of 0.3 to 3 s.
    func execute(
        _ operation: ServiceOperation, for ticket: SlotToken, on node: Machine
    ) throws(Violation) {
        let deadline = node.clock(at: world.now) + .milliseconds(node.random.draw(300...3_000))
        try execute(ServiceRequest(ticket: ticket, deadline: deadline, operation: operation), on: node)
    }

    func execute(_ request: ServiceRequest, on node: Machine) throws(Violation) {
        guard let process = node.process else { return }
        if case .read(.keepPlace(let key, let since), _) = request.operation {
            process.placeReports[key] = since
        }
        guard node.isChecked else { return process.service.execute(request) }
        if case .peer(let call, let body, let number, _) = request.operation {
            if TicketOwner(rawValue: request.ticket.slot) == nil {
                network.note(
                    call, body, PeerRequestNumber(connection: request.ticket, number: number), on: node)
            }
            return process.service.execute(request)
        }
        let (before, replyCount) = (process.replica.raft.log.lastIndex, process.service.replies[0].count)
        process.service.execute(request)
        process.keepAlives[request.ticket] = nil
        if case .read(.keepAlive(let lease, let since), _) = request.operation {
            process.keepAlives[request.ticket] = ([lease], since)
        }
        if case .read(.keepAlives(let leases, let since), _) = request.operation {
            process.keepAlives[request.ticket] = (leases, since)
        }
        if case .read(_, .bounded(_, let age)) = request.operation,
            process.service.replies[0].count > replyCount
        {
            try workloads.checkContact(of: node, within: age)
        }
        let last = process.replica.raft.log.last
        let entry = last.index == before ? nil : EntryID(term: last.term, index: before.next)
        process.proposals[request.ticket] = entry
        if let entry { checkers.noteProposal(entry, by: node) }
    }

    /// Checks all replies, and takes those that are not for the frontend.
    func takeReplies(_ node: Machine) throws(Violation) {
        guard let process = node.process, node.isChecked, !process.service.replies[0].isEmpty else { return }
        for reply in exchange(&process.service.replies[0], with: []) {
            var result = reply.result
            if case .pinned(let inner, _) = result { result = inner }
            try checkers.check(result, for: reply.ticket, by: node)
            let number = Int(reply.ticket.generation)
            switch TicketOwner(rawValue: reply.ticket.slot) {
            case .admin: if case .failed = result { try faults.answered(reply.ticket, nil) }
            case .peer:
                if case .peerResponse(let body, _) = result {
                    try network.answer(number, body, from: node)
                } else {
                    network.refuse(number, from: node)
                }
            case nil:
                process.service.replies[0].append(reply)
                guard case .peerResponse(let body, let number) = result else { continue }
                let request = PeerRequestNumber(connection: reply.ticket, number: number)
                guard let row = process.peerRequests.removeValue(forKey: request) else { continue }
                try network.check(answer: body, to: row, from: node)
            }
        }
    }
}
