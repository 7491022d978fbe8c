// Drives connections and their calls: events, deferred work, flushing and timeouts (http-api.md §10).
internal import DequeModule
internal import RaftCore
internal import RastAPI
public import RastIO
internal import RastService

extension Frontend {
    public mutating func take(_ readiness: TransportEvent, of token: SlotToken) {
        guard connections.contains(token), calls.contains(connections[token].id) else { return }
        let id = connections[token].id
        defer { if !calls.schedule.closed.isEmpty { removeClosed() } }
        if readiness.isHungUp { return calls.close(id) }
        if readiness.isReadable {
            connections[token].noteReadable()
            if readiness.isEnding {
                calls[id].sender.isEnding = true
                // The client has closed its side, so the long poll has no reader.
                if calls[id].isPolling { return calls.close(id) }
                // A watcher's client may be gone: an early progress event tells.
                if calls[id].watcher != nil { calls.setDeadline(id, after: .milliseconds(1_000)) }
            }
            if calls.budget.isOver, !calls[id].sender.isPeer { calls.makeRunnable(id) } else { process(id) }
        }
        if readiness.isWritable, calls.contains(id), !calls[id].sink.isEmpty { calls.flushLater(id) }
    }

    /// Continues a call and its connection as far as their bytes and limits allow.
    ///
    /// - Parameters:
    ///   - id: the call.
    ///   - isContinued: it was processed in this iteration already.
    mutating func process(_ id: CallID, isContinued: Bool = false) {
        guard let token = calls[id].connection else {
            while calls.contains(id), advance(id) {}
            return
        }
        if !isContinued { connections[token].beginIteration() }
        while true {
            let needsInput = calls[id].isIdle || calls[id].isReceiving && calls[id].message.body == nil
            guard needsInput ? connections[token].read(&calls) : advance(id), calls.contains(id) else {
                return
            }
            calls.budget.noteStep()
            if calls.budget.isOver, !calls[id].sender.isPeer { return calls.makeRunnable(id) }
        }
    }

    // Deferred work ---------------------------------------------------------------------------------------

    /// Continues calls that earlier iterations deferred.
    public mutating func continueDeferred() {
        calls.scheduler.resumeList(&calls)
        swap(&calls.schedule.runnable, &running)
        for (index, id) in running.enumerated() where calls.contains(id) {
            if calls.budget.isOver || index >= Schedule.continuedMax {
                calls.schedule.runnable.insert(contentsOf: running[index...], at: 0)
                break
            }
            calls[id].isRunnable = false
            process(id)
            calls.budget.checkClock()
        }
        if !running.isEmpty { running.removeAll(keepingCapacity: true) }
        calls.scheduler.resumeLong(&calls)
        calls.scheduler.resumePostponed(&calls)
    }

    /// Continues connections for which the service has done something in this iteration.
    public mutating func continueAnswered() {
        // The service has taken these peers' requests, so their bytes are not needed any more.
        if !submitting.isEmpty {
            swap(&submitting, &running)
            for id in running where calls.contains(id) {
                calls.finish(id)
                process(id, isContinued: true)
            }
            running.removeAll(keepingCapacity: true)
        }
        if !answered.isEmpty {
            swap(&answered, &running)
            for id in running where calls.contains(id) {
                if calls.budget.isOver { calls.makeRunnable(id) } else { process(id, isContinued: true) }
            }
            running.removeAll(keepingCapacity: true)
        }
        if !calls.budget.isSpent { calls.scheduler.resumePostponed(&calls) }
    }

    // Sending ---------------------------------------------------------------------------------------------

    public mutating func flush() {
        answered.removeAll(keepingCapacity: true)
        calls.releaseMemoryForOthers()
        calls.abandonRevoked()
        EtcdAPI.endLeaderless(&calls)
        deliverForwardedResponses()
        calls.shareCounts()
        for id in calls.schedule.unflushed where calls.contains(id) {
            calls[id].sink.isUnflushed = false
            if let token = calls[id].connection { connections[token].releaseInput(&calls) }
            if calls[id].sink.buffer.count > BufferPool.bufferBytes { calls.sendLater(id) } else { flush(id) }
        }
        calls.schedule.unflushed.removeAll(keepingCapacity: true)
        if !calls.schedule.sending.isEmpty { continueSending() }
        calls.releaseLargeEvents()
        calls.resumeStarved()
        flushFrames()
        removeClosed()
    }

    private mutating func continueSending() {
        let end = calls.clocks.monotonicNanoseconds + TimeBudget.sendingTime
        repeat {
            guard let id = calls.schedule.sending.popFirst() else { return }
            guard calls.contains(id) else { continue }
            calls[id].sink.isSending = false
            if !calls[id].sink.isEmpty { flush(id) }
        } while calls.clocks.monotonicNanoseconds < end
    }

    private mutating func flush(_ id: CallID) {
        guard let token = calls[id].connection else { return flushStream(id) }
        if calls[id].sender.usesHTTP2, let http2 = calls[id].http2 { return http2.flushLater() }
        guard calls.flush(id), calls[id].watcher == nil else { return }
        if calls[id].sink.closesWhenSent {
            connections[token].endSending(&calls)
        } else if !calls[id].isIdle || connections[token].hasInput {
            calls.makeRunnable(id)
        }
    }

    private mutating func flushStream(_ id: CallID) {
        guard calls.flush(id), calls[id].watcher == nil else { return }
        if calls[id].sink.closesWhenSent { return calls.close(id) }
        if !calls[id].isIdle { calls.makeRunnable(id) }
    }

    // Timeouts --------------------------------------------------------------------------------------------

    public mutating func expireTimers() {
        for _ in 0..<Schedule.continuedMax {
            guard let id = calls.schedule.timers.due(at: now).map(CallID.init(rawValue:)) else { return }
            guard calls.timerFired(id) else { continue }
            expire(id)
            // Every connection must have an armed timer.
            if calls.contains(id), calls[id].timer.firesAt == .max {
                calls.setDeadline(id, after: calls.settings.idleTime)
            }
        }
    }

    private mutating func expire(_ id: CallID) {
        if now >= calls[id].expiresAt {
            calls[id].stream?.endStatus = .deadlineExceeded
            return calls.dismiss(id)
        }
        switch calls[id].phase {
        case .idle where calls[id].stream != nil: calls.close(id)
        case .receiving where calls[id].stream != nil:
            if calls[id].message.body == nil { calls.refuse(id, .requestTimeout, closing: true) }
        case .idle, .receiving: if let token = calls[id].connection { connections[token].expire(&calls) }
        case .multiplexing(let http2): http2.expire(&calls)
        // The connection notices a client that is gone. One that only does not read a stream keeps it.
        case .listening: return
        case .following where calls[id].message.isGRPC: return
        // The service has a deadline of its own for it.
        case .waiting, .submitting: return
        // The leader should have answered by now. The service knows whether it has the request.
        case .forwarded(let leader): calls.notify(.cancelForwarding(to: leader), for: id)
        case .polling, .watching: calls.watches.expire(id, &calls)
        case .streaming, .following, .encoding:
            // If the response waits for this node, the client is not to blame.
            if !calls[id].isRunnable, calls[id].background?.isBusy != true { calls.close(id) }
        }
    }
}
