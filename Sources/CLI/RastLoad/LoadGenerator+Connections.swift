// Opens, writes to and closes connections, and follows the leader.
internal import RastBlockingClient
internal import RastClientCore
internal import RastCollections
internal import RastSystem
internal import RastTLS

extension LoadGenerator {
    // Connecting ------------------------------------------------------------------------------------------

    /// Reopens closed connections and resumes the others after their backoff. At most ``connectingMax``
    /// connect at once.
    mutating func resume(_ now: UInt64) {
        if waitingConnections.isEmpty { return }
        var kept: [Int] = []
        let waiting = waitingConnections
        waitingConnections = []
        for id in waiting {
            let mayConnect = connections[id].state != .closed || connectingCount < Self.connectingMax
            if connections[id].resumeAt > now || !mayConnect {
                kept.append(id)
            } else if connections[id].state == .closed {
                open(id, now)
            } else {
                markDirty(id)
            }
        }
        // Connections that failed immediately were appended again.
        waitingConnections = kept + waitingConnections
    }

    private mutating func open(_ id: Int, _ now: UInt64) {
        let destination = destinations[connections[id].destination]
        connections[id].generation &+= 1
        connections[id].destinationVersion = destination.version
        connections[id].since = now
        do throws(SystemError) {
            let socket = try Descriptor.dial(destination.node.address, from: nil)
            let token = SlotToken(slot: UInt32(id), generation: connections[id].generation)
            try poller.add(socket, as: token, for: .changes)
            let endpoint = destination.node.endpoint
            if endpoint.isSecure {
                guard let session = endpoint.credentials.session(on: socket.raw, host: endpoint.host) else {
                    return close(id, .notConnected("TLS cannot be set up"), now)
                }
                connections[id].tls = session
            }
            connections[id].descriptor = socket
            connections[id].state = .connecting
            connectingCount += 1
        } catch {
            close(id, .notConnected(error.reason), now)
        }
    }

    /// Processes an event of the poller.
    mutating func becameReady(_ event: PollerEvent, _ now: inout UInt64) {
        if event.token == Self.wakeToken {
            control.wake.clear()
            return
        }
        let id = Int(event.token.slot)
        guard connections[id].generation == event.token.generation else { return }
        switch connections[id].state {
        case .closed: break
        case .connecting:
            guard event.isWritable || connections[id].tls != nil else { return }
            if let failure = connections[id].descriptor.connectFailure() {
                close(id, .notConnected(failure.reason), now)
                return
            }
            switch connections[id].tls?.handshake() {
            case .wantsRead, .wantsWrite: return
            case .failed(let reason): return close(id, .notConnected(reason), now)
            case .done, nil: break
            }
            connectingCount -= 1
            connections[id].state = .open
            markTried(id)
            markDirty(id)
        case .open:
            if event.isReadable { receive(id, &now) }
            if event.isWritable, connections[id].state == .open { sendUnsent(id, now) }
        }
    }

    private mutating func markTried(_ id: Int) {
        if connections[id].hasBeenTried { return }
        connections[id].hasBeenTried = true
        untriedCount -= 1
    }

    /// Closes a connection. Its requests without a response fail.
    ///
    /// `error`: nil if the connection closed without a fault.
    mutating func close(_ id: Int, _ error: RequestError?, _ now: UInt64) {
        if connections[id].state == .connecting { connectingCount -= 1 }
        markTried(id)
        for _ in 0..<connections[id].written {
            let request = takeOldest(of: id)
            fail(request, error ?? .lost, now)
        }
        if let error, case .notConnected = error {
            lastError = error
            if now >= measuredFrom { statistics.recordConnectionError(error) }
        }
        connections[id].state = .closed
        connections[id].tls = nil
        connections[id].descriptor = .none
        connections[id].responses = ResponseSplitter()
        connections[id].unsent = []
        connections[id].unsentStart = 0
        if error == nil {
            // Reconnect to a new leader at once, and to a node that closed the connection after a pause.
            let isStale =
                connections[id].destinationVersion != destinations[connections[id].destination].version
            connections[id].resumeAt = isStale ? now : now + LoadConnection.backoffMin
        } else {
            connections[id].backOff(from: now)
            if connections[id].destination == 0 {
                // A paused process still accepts connections, so wait until the leader is known again.
                if error == .timedOut { connections[id].resumeAt = now + LoadConnection.silentLeaderBackoff }
                searchLeader()
            } else {
                // Try the next read target.
                connections[id].destination = 1 + connections[id].destination % (destinations.count - 1)
            }
        }
        waitingConnections.append(id)
    }

    // The leader ------------------------------------------------------------------------------------------

    /// Searches the leader again, because it may have changed.
    mutating func searchLeader() {
        if isSearchingLeader { return }
        isSearchingLeader = true
        leaderFinder.search(after: leaderVersion)
    }

    /// Redirects writes if the leader has changed.
    mutating func adoptLeader(_ now: UInt64) {
        let knownLeader = leaderFinder.latest
        guard knownLeader.version != leaderVersion else { return }
        leaderVersion = knownLeader.version
        isSearchingLeader = false
        let isOther = knownLeader.leader != destinations[0].node
        if isOther {
            destinations[0] = Destination(
                knownLeader.leader, version: destinations[0].version + 1, isLeader: true, plan)
        }
        for id in 0..<connectionsCount where connections[id].destination == 0 {
            // Resume all connections to the leader. Those to the former leader are replaced.
            if connections[id].resumeAt > now { connections[id].resumeAt = now }
            if isOther, connections[id].state != .closed { markDirty(id) }
        }
    }

    // Sending ---------------------------------------------------------------------------------------------

    /// Writes all pending requests of a connection with as few calls as possible.
    mutating func write(to id: Int, _ now: UInt64) {
        connections[id].isDirty = false
        guard connections[id].state != .closed else { return }
        if connections[id].destinationVersion != destinations[connections[id].destination].version {
            // A former leader gets no new requests, but may still respond to earlier ones.
            if connections[id].written == 0 || connections[id].state == .connecting { close(id, nil, now) }
            return
        }
        guard connections[id].state == .open, connections[id].resumeAt <= now, connections[id].unsent.isEmpty
        else {
            return
        }
        let destination = destinations[connections[id].destination]
        while connections[id].written < connections[id].count {
            if connections[id].written == 0 { connections[id].since = now }
            let used = fill(id, destination)
            let sent = send(UnsafeRawBufferPointer(rebasing: sendBuffer[..<used]), on: id)
            if sent == used { continue }
            if sent < 0 {
                closeBroken(id, now)
            } else {
                connections[id].unsent = Array(sendBuffer[sent..<used])
                connections[id].unsentStart = 0
            }
            return
        }
    }

    /// Fills the send buffer with pending requests. Returns their size in bytes.
    private mutating func fill(_ id: Int, _ destination: Destination) -> Int {
        guard let out = sendBuffer.baseAddress else { return 0 }
        let base = id * plan.pipeline
        var used = 0
        while connections[id].written < connections[id].count {
            var index = connections[id].head + connections[id].written
            if index >= plan.pipeline { index -= plan.pipeline }
            let next = pending[base + index]
            let size = next.isRead ? destination.read.count : destination.write.count
            if used + size > sendBuffer.count { break }
            let value = next.isRead ? values.first : values.next(&random)
            used +=
                next.isRead
                ? destination.read.write(key: next.key, value: value, to: out + used)
                : destination.write.write(key: next.key, value: value, to: out + used)
            connections[id].written += 1
        }
        return used
    }

    /// Returns the number of bytes sent, or -1 if the connection is broken.
    private mutating func send(_ bytes: UnsafeRawBufferPointer, on id: Int) -> Int {
        let stream = SocketStream(connections[id].descriptor.raw, tls: connections[id].tls)
        var done = 0
        while done < bytes.count {
            switch stream.write(UnsafeRawBufferPointer(rebasing: bytes[done...])) {
            case .bytes(let count): done += count
            case .blocked: return done
            case .ended, .broken: return -1
            }
        }
        return done
    }

    /// Closes a broken connection, after reading a response that may explain why.
    private mutating func closeBroken(_ id: Int, _ now: UInt64) {
        var time = now
        receive(id, &time)
        if connections[id].state == .open { close(id, .lost, time) }
    }

    private mutating func sendUnsent(_ id: Int, _ now: UInt64) {
        if connections[id].unsent.isEmpty { return }
        let unsent = connections[id].unsent
        let sent = unsent.withUnsafeBytes {
            send(UnsafeRawBufferPointer(rebasing: $0[connections[id].unsentStart...]), on: id)
        }
        if sent < 0 {
            closeBroken(id, now)
            return
        }
        connections[id].since = now
        connections[id].unsentStart += sent
        guard connections[id].unsentStart == unsent.count else { return }
        connections[id].unsent = []
        markDirty(id)
    }
}
