// The connections on which nodes forward their clients' requests to the leader (rule 18).
internal import RaftCore
internal import RastIO
internal import RastService
internal import RastWire

extension SimulatedCluster {
    func forward(_ forwarded: ForwardedRequest, from node: SimulatedNode) {
        guard let process = node.process else { return }
        let to = Int(forwarded.leader.rawValue) - 1
        let connection =
            process.forwarding[to]
            ?? SimulatedConnection(.forwarder(node.index, generation: node.generation), to: to)
        process.forwarding[to] = connection
        counts.count(.requestForwarded)
        connection.flights.append(forwarded.ticket)
        if isLost(node.index, to) { connection.isStalled = true }
        let head = "POST /raft/propose HTTP/1.1\r\nHost: node\r\nContent-Type: application/x-ndjson\r\n"
        let body = forwarded.header + forwarded.request
        send(Array("\(head)Content-Length: \(body.count)\r\n\r\n".utf8) + body, on: connection)
    }

    /// The client's time is over. The connection ends too if the leader is silent on it.
    func cancelForwarding(of ticket: SlotToken, to leader: NodeID, from node: SimulatedNode) {
        guard let connection = node.process?.forwarding[Int(leader.rawValue) - 1],
            let place = connection.flights.firstIndex(of: ticket)
        else { return }
        connection.flights[place] = nil
        node.process?.service.notForwarded(ticket, wasSent: true)
        if place == 0 || connection.isStalled { disconnect(connection, wasSent: true, node) }
    }

    func endForwarded(
        _ connection: SimulatedConnection, _ end: RequestEnd, _ node: SimulatedNode
    ) throws(Violation) {
        guard let process = node.process, !connection.isClosed else { return }
        updateClock(of: node)
        switch end {
        case .unreachable: disconnect(connection, wasSent: false, node)
        case .lost: disconnect(connection, wasSent: true, node)
        case .response(let response):
            guard !connection.flights.isEmpty else {
                throw Violation("wire: a response to no forwarded request")
            }
            guard let ticket = connection.flights.removeFirst() else { return }
            process.service.forwarded(status: response.status, ByteSlice(response.body), for: ticket)
        }
        try endIterationSoon(node)
    }

    private func disconnect(_ connection: SimulatedConnection, wasSent: Bool, _ node: SimulatedNode) {
        close(connection)
        node.process?.forwarding[connection.node] = nil
        for case let ticket? in connection.flights {
            node.process?.service.notForwarded(ticket, wasSent: wasSent)
        }
    }
}
