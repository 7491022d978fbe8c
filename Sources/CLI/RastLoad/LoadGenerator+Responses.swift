// Reads and counts responses, handles errors, checks timeouts, and publishes progress.
internal import DequeModule
internal import RastBlockingClient
internal import RastClientCore
internal import RastCollections
internal import RastHTTP
internal import RastSystem
internal import RastTLS
internal import Synchronization

extension LoadGenerator {
    // Responses --------------------------------------------------------------------------------------------

    /// Reads all responses that have arrived, and updates `now` to the time of reading.
    mutating func receive(_ id: Int, _ now: inout UInt64) {
        let stream = SocketStream(connections[id].descriptor.raw, tls: connections[id].tls)
        while true {
            let transfer = stream.read(into: receiveBuffer)
            guard case .bytes(let count) = transfer else {
                if transfer == .blocked { return }
                // A node may close an idle connection.
                close(id, connections[id].written == 0 && transfer == .ended ? nil : .lost, now)
                return
            }
            now = monotonicNanoseconds()
            guard takeResponses(UnsafeRawBufferPointer(rebasing: receiveBuffer[..<count]), id, now) else {
                return
            }
            guard connections[id].tls?.mayHaveMore ?? (count == receiveBuffer.count) else { return }
        }
    }

    /// Returns false if the connection was closed.
    private mutating func takeResponses(_ bytes: UnsafeRawBufferPointer, _ id: Int, _ now: UInt64) -> Bool {
        let elements = bytes.assumingMemoryBound(to: UInt8.self)
        let span = Span(_unsafeElements: elements)
        var offset = 0
        do {
            while let status = try connections[id].responses.next(span, at: &offset) {
                guard connections[id].written > 0 else {
                    // A response without a request: the node refuses the connection, for example.
                    close(id, errorCode(status, on: id), now)
                    return false
                }
                takeResponse(status, id, now)
                guard connections[id].responses.keepsAlive else {
                    close(id, connections[id].written == 0 && status < 300 ? nil : .lost, now)
                    return false
                }
            }
            return true
        } catch {
            close(id, .malformed, now)
            return false
        }
    }

    private mutating func takeResponse(_ status: Int, _ id: Int, _ now: UInt64) {
        let request = takeOldest(of: id)
        connections[id].since = now
        if status < 300 {
            lastResponse = now
            keysDone += phase == .preload ? 1 : 0
            if now >= measuredFrom { statistics.record(isRead: request.isRead, now - request.start) }
            if connections[id].backoff != LoadConnection.backoffMin {
                connections[id].backoff = LoadConnection.backoffMin
            }
        } else {
            let error = errorCode(status, on: id)
            fail(request, error, now)
            // A permanent error would fail every key, so there is nothing to measure.
            if phase == .preload, 400..<500 ~= status, status != 408, status != 429 {
                (end, drainUntil) = (now, now)
            }
            if status < 400 || status == 429 || status >= 500 {
                if connections[id].resumeAt <= now { waitingConnections.append(id) }
                connections[id].backOff(from: now)
                if connections[id].destination == 0 && status != 429 && status != 507 { searchLeader() }
            }
        }
        // Close the connection to a former leader after its last response.
        if connections[id].destinationVersion != destinations[connections[id].destination].version {
            markDirty(id)
        }
    }

    private func errorCode(_ status: Int, on id: Int) -> RequestError {
        let code = String(decoding: connections[id].responses.errorCode, as: UTF8.self)
        return .refused(status: status, code: code)
    }

    /// Removes the oldest request of a connection, which frees a slot of its client.
    mutating func takeOldest(of id: Int) -> PendingRequest {
        let request = pending[id * plan.pipeline + connections[id].head]
        connections[id].head += 1
        if connections[id].head == plan.pipeline { connections[id].head = 0 }
        connections[id].count -= 1
        connections[id].written -= 1
        inFlight -= 1
        idleClients.append(UInt32(client(of: id)))
        return request
    }

    mutating func fail(_ request: PendingRequest, _ error: RequestError, _ now: UInt64) {
        lastError = error
        if phase == .preload { retries.append(request.key) }
        if now >= measuredFrom { statistics.record(error) }
    }

    // Periodic checks -------------------------------------------------------------------------------------

    mutating func tick(_ now: UInt64) {
        adoptLeader(now)
        resume(now)
        if cpuTimeAtStart == nil, now >= measuredFrom { cpuTimeAtStart = threadNanoseconds() }
        guard now >= nextCheck else { return }
        nextCheck = now + Self.checkNanoseconds
        for id in 0..<connectionsCount {
            switch connections[id].state {
            case .closed: break
            case .connecting:
                if now - min(now, connections[id].since) > plan.timeoutNanoseconds {
                    close(id, .notConnected("no answer in time"), now)
                }
            case .open:
                if connections[id].written > 0,
                    now - min(now, connections[id].since) > plan.timeoutNanoseconds
                {
                    close(id, .timedOut, now)
                }
            }
        }
        // End a preload that has stalled.
        if phase == .preload, now > lastResponse + plan.timeoutNanoseconds * 2 + Self.stallNanoseconds {
            end = now
            drainUntil = now
        }
        publish(now)
    }
    private static var stallNanoseconds: UInt64 { 1_000_000_000 }

    private mutating func publish(_ now: UInt64) {
        guard now >= publishedAt + Self.publishNanoseconds else { return }
        var progress = LoadProgress()
        progress.isMeasuring = now >= measuredFrom
        progress.nanoseconds = progress.isMeasuring ? now - measuredFrom : 0
        progress.answered = statistics.answered
        progress.failed = statistics.failed
        let seconds = Double(now - publishedAt) / 1e9
        progress.rate = publishedAt == 0 ? 0 : Double(statistics.answered - publishedResponses) / seconds
        let all = statistics.all
        progress.p50 = all.percentile(50)
        progress.p99 = all.percentile(99)
        if let schedule, now < end {
            let due = schedule.count(before: now)
            progress.overdue = due > nextArrival ? due - nextArrival : 0
        }
        progress.leader = destinations[0].node.leaderURL
        publishedAt = now
        publishedResponses = statistics.answered
        control.progress.withLock { $0 = progress }
    }

    /// Completes the statistics. Requests without a response count as timed out.
    mutating func finish(at now: UInt64) {
        let last = phase == .preload ? now : max(end, lastResponse)
        statistics.nanoseconds = last > measuredFrom ? last - measuredFrom : 0
        statistics.leader = destinations[0].node.leaderURL
        if let before = cpuTimeAtStart { statistics.processorNanoseconds = threadNanoseconds() - before }
        if let schedule {
            let due = schedule.count(before: end)
            statistics.unsent = due > nextArrival ? due - nextArrival : 0
        }
        for id in 0..<connectionsCount where connections[id].count > 0 {
            connections[id].written = connections[id].count
            while connections[id].count > 0 {
                _ = takeOldest(of: id)
                if phase == .measurement, measuredFrom != .max { statistics.record(.timedOut) }
            }
        }
    }
}
