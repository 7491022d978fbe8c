// Accepted connections: events, flushing, closing, and timeouts (http-api.md §10).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastHTTP
public import RastIO
internal import RastService
internal import Synchronization

extension Frontend {
    /// How long a head may take.
    func headTime(isReserved: Bool) -> Interval {
        isReserved
            ? min(settings.headTime, ReservedConnections.idleTime) : settings.headTime
    }

    public mutating func take(_ readiness: TransportEvent, of token: SlotToken) {
        guard connections.contains(token) else { return }
        let slot = Int(token.slot)
        if readiness.isHungUp {
            close(slot)
            return
        }
        if readiness.isReadable {
            connections[slot].mayRead = true
            if readiness.isEnding {
                connections[slot].isEnding = true
                // The client has closed its side, so the long poll has no reader.
                if case .polling = connections[slot].state { return close(slot) }
                probeWatcher(slot)
            }
            if budget.isOver, !connections[slot].isPeer { makeRunnable(slot) } else { process(slot) }
        }
        guard connections.contains(token) else { return }
        if readiness.isWritable && !connections[slot].outbound.isEmpty { flushLater(slot) }
    }

    /// Closes a connection. A reply of the service to it is ignored.
    mutating func close(_ slot: Int) {
        if connections[slot].caller?.isUnaudited == true { audit(slot, status: nil) }
        if let exchange = connections[slot].call.etcd { EtcdAPI.withdraw(exchange, slot, &self) }
        memory.remove(connections[slot].load)
        connections[slot].inbound.discard(to: &pool)
        endStream(slot)
        endLong(slot)
        leaveWatch(slot)
        if connections[slot].origin == nil { identity.share.connections.subtract(1, ordering: .relaxed) }
        _ = connections.remove(connections.token(at: slot))
    }

    // Deferred work ---------------------------------------------------------------------------------------

    /// Continues a connection in the next iteration.
    mutating func makeRunnable(_ slot: Int) {
        if connections[slot].isRunnable { return }
        connections[slot].isRunnable = true
        schedule.runnable.append(connections.token(at: slot))
    }

    /// Continues connections that earlier iterations deferred.
    public mutating func continueDeferred() {
        resumeList()
        if !schedule.runnable.isEmpty { continueRunnable() }
        continueLong()
        resumePostponed()
    }

    private mutating func continueRunnable() {
        swap(&schedule.runnable, &schedule.running)
        for (place, token) in schedule.running.enumerated() where connections.contains(token) {
            if budget.isOver || place >= Schedule.continuedMax {
                schedule.runnable.insert(contentsOf: schedule.running[place...], at: 0)
                break
            }
            connections[Int(token.slot)].isRunnable = false
            process(Int(token.slot))
            budget.checkClock()
        }
        schedule.running.removeAll(keepingCapacity: true)
    }

    /// Continues connections for which the service has done something in this iteration.
    public mutating func continueAnswered() {
        // The service has taken these peers' requests, so their bytes are not needed any more.
        if !schedule.submitting.isEmpty {
            swap(&schedule.submitting, &schedule.running)
            for token in schedule.running where connections.contains(token) {
                finishRequest(Int(token.slot))
                process(Int(token.slot), isContinued: true)
            }
            schedule.running.removeAll(keepingCapacity: true)
        }
        if !schedule.answered.isEmpty {
            swap(&schedule.answered, &schedule.running)
            for token in schedule.running where connections.contains(token) {
                if budget.isOver {
                    makeRunnable(Int(token.slot))
                } else {
                    process(Int(token.slot), isContinued: true)
                }
            }
            schedule.running.removeAll(keepingCapacity: true)
        }
        if !budget.isSpent { resumePostponed() }
    }

    // Sending ---------------------------------------------------------------------------------------------

    /// Flushes the output of a connection at the end of the iteration.
    mutating func flushLater(_ slot: Int) {
        if connections[slot].isUnflushed { return }
        connections[slot].isUnflushed = true
        if connections[slot].origin != nil {
            schedule.forwardedResponses.append(connections.token(at: slot))
            return
        }
        schedule.unflushed.append(UInt32(slot))
    }

    public mutating func flush() {
        schedule.answered.removeAll(keepingCapacity: true)
        releaseMemoryForOthers()
        abandonRevoked()
        deliverForwardedResponses()
        shareCounts()
        for number in schedule.unflushed where connections.isTaken(Int(number)) {
            let slot = Int(number)
            guard connections[slot].isUnflushed else { continue }
            connections[slot].isUnflushed = false
            if connections[slot].outbound.count > BufferPool.bufferBytes {
                sendLater(slot)
            } else {
                flush(slot)
            }
        }
        schedule.unflushed.removeAll(keepingCapacity: true)
        if !schedule.sending.isEmpty { continueSending() }
        releaseLargeEvents()
        resumeStarved()
    }

    /// Sends a large output in parts, in turn with those of others.
    private mutating func sendLater(_ slot: Int) {
        if connections[slot].load.isSending { return }
        connections[slot].load.isSending = true
        schedule.sending.append(connections.token(at: slot))
    }

    private mutating func continueSending() {
        let end = clocks.monotonicNanoseconds + TimeBudget.sendingTime
        repeat {
            guard let token = schedule.sending.popFirst() else { return }
            guard connections.contains(token) else { continue }
            connections[Int(token.slot)].load.isSending = false
            if !connections[Int(token.slot)].outbound.isEmpty { flush(Int(token.slot)) }
        } while clocks.monotonicNanoseconds < end
    }

    mutating func flush(_ slot: Int) {
        switch connections[slot].flush() {
        case .blocked:
            extendDeadline(slot)
            noteBlocked(slot)
            if mustBeCutOff(slot) { close(slot) }
        case .paused:
            extendDeadline(slot)
            sendLater(slot)
        case .broken: close(slot)
        case .sent:
            if connections[slot].load.blockedSince.take() != nil {
                connections[slot].call.pin?.noteSent(at: now)
            }
            if connections[slot].load.bytesCounted > 0 { updateMemory(slot) }
            if connections[slot].watcher != nil { noteWatcherSent(slot) }
            if connections[slot].closesWhenSent {
                endSending(slot)
            } else if connections[slot].hasMore {
                makeRunnable(slot)
            }
        }
    }

    /// The last response is sent. A client that may still be sending gets time to read it before the
    /// connection is closed.
    private mutating func endSending(_ slot: Int) {
        connections[slot].transport?.announceEnd()
        // The kernel has everything, so a stream in HTTP/1.0 is complete.
        if connections[slot].isCloseDelimited { connections[slot].transport?.resetWhenClosed(false) }
        if connections[slot].isEnding, !connections[slot].mayRead {
            close(slot)
            return
        }
        connections[slot].transport?.shutDownWriting()
        connections[slot].closesWhenSent = false
        connections[slot].state = .closing
        connections[slot].inbound.discard(to: &pool)
        setDeadline(slot, after: .milliseconds(2_000))
        makeRunnable(slot)
    }

    // Timeouts --------------------------------------------------------------------------------------------

    mutating func setDeadline(_ slot: Int, after interval: Interval) {
        setDeadline(slot, at: now + interval.nanoseconds)
    }

    mutating func setDeadline(_ slot: Int, at deadline: UInt64) {
        // A forwarded request has no socket to be closed, and the service ends it in time.
        if connections[slot].origin != nil { return }
        connections[slot].timer.deadline = deadline
        // A timer that fires earlier checks the deadline then. One that fires later would be too late.
        if deadline < connections[slot].timer.firesAt { setTimer(slot, at: deadline) }
    }

    /// The kernel is still to take a part of the output: the client has as much time as an idle one.
    private mutating func extendDeadline(_ slot: Int) {
        switch connections[slot].state {
        // The deadline is that of the next request, whose client has chosen it.
        case .polling, .forwarded: return
        case .head, .body, .discarding, .waiting, .submitting, .watching, .following, .streaming,
            .compressing, .closing:
            let deadline = now + settings.idleTime.nanoseconds
            setDeadline(slot, at: max(connections[slot].timer.deadline, deadline))
        }
    }

    /// Sets a deadline with a timer of its own.
    mutating func setTimer(_ slot: Int, after interval: Interval) {
        let deadline = now + interval.nanoseconds
        connections[slot].timer.deadline = deadline
        setTimer(slot, at: deadline)
    }

    private mutating func setTimer(_ slot: Int, at deadline: UInt64) {
        connections[slot].timer.firesAt = deadline
        schedule.timers.set(deadline, for: connections.token(at: slot).rawValue)
    }

    public mutating func expireTimers() {
        for _ in 0..<Schedule.continuedMax {
            guard let name = schedule.timers.due(at: now) else { return }
            let token = SlotToken(rawValue: name)
            if connections.contains(token) { expireTimer(token) }
        }
    }

    private mutating func expireTimer(_ token: SlotToken) {
        let slot = Int(token.slot)
        // An earlier timer was set since. It has fired, and set the next one.
        if connections[slot].timer.firesAt > now { return }
        // The timer has fired; the next deadline sets another one.
        connections[slot].timer.firesAt = .max
        let deadline = connections[slot].timer.deadline
        if deadline > now {
            setDeadline(slot, at: deadline)
            return
        }
        expireDeadline(slot)
        // Every connection must have an armed timer.
        if connections.contains(token), connections[slot].timer.firesAt == .max {
            setTimer(slot, after: settings.idleTime)
        }
    }

    private mutating func expireDeadline(_ slot: Int) {
        let hasPeerRequests = !connections[slot].peerRequests.isEmpty
        switch connections[slot].state {
        // The service has a deadline of its own for it.
        case .waiting, .submitting: setTimer(slot, after: settings.idleTime)
        case .head where hasPeerRequests: setTimer(slot, after: settings.idleTime)
        case .head where connections[slot].inbound.isEmpty:
            if connections[slot].outbound.isEmpty { connections[slot].transport?.announceEnd() }
            close(slot)
        case .head, .body:
            if connections[slot].outbound.isEmpty {
                refuse(slot, .requestTimeout, closing: true)
                setTimer(slot, after: .milliseconds(2_000))
            } else {
                // The client does not read its responses.
                close(slot)
            }
        case .forwarded(let leader):
            // The leader should have answered by now. The service knows whether it has the request.
            setTimer(slot, after: settings.idleTime)
            notify(.cancelForwarding(to: leader), for: slot)
        case .polling:
            setTimer(slot, after: settings.idleTime)
            endPoll(slot)
        case .watching: expireWatcher(slot)
        case .streaming, .following, .compressing:
            // If the response waits for this node, the client is not to blame.
            if connections[slot].isRunnable || isCompressing(slot) {
                setTimer(slot, after: settings.idleTime)
            } else {
                close(slot)
            }
        case .discarding, .closing: close(slot)
        }
    }
}
