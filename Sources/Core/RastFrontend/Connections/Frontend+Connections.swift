// Drives connections and their calls: events, deferred work, flushing and timeouts (http-api.md §10).
internal import DequeModule
internal import RaftCore
internal import RastAPI
public import RastCollections
internal import RastService

extension Frontend {
    public mutating func take(_ readiness: TransportEvent, of token: SlotToken) {
        guard connections.contains(token) else { return }
        defer { if !calls.schedule.closed.isEmpty { removeClosed() } }
        if let connection = connections[token].successor { return take(readiness, of: connection) }
        let id = connections[token].id
        guard calls.isOpen(id) else { return calls.close(id) }
        if readiness.isHungUp { return calls.dismiss(id) }
        if readiness.isReadable {
            connections[token].noteReadable()
            if readiness.isEnding {
                calls[id].sender.isEnding = true
                // TCP does not tell whether the client has left. One that still reads gets `429`.
                calls[id].delayed?.place.withdraw()
                // The client has closed its side, so the long poll has no reader.
                if calls[id].phase.isPolling { return calls.close(id) }
                if calls[id].phase.isListening { calls.report(.clientEnded, to: id) }
                calls.scheduler.stopScan(id, &calls)
            }
            if calls.budget.isOver, !calls[id].sender.isPeer { calls.makeRunnable(id) } else { process(id) }
        }
        if readiness.isWritable, !calls[id].sink.isEmpty { calls.flushLater(id) }
    }

    /// Continues a call and its connection as far as their bytes and limits allow.
    ///
    /// - Parameters:
    ///   - id: the call.
    ///   - isContinued: it was processed in this iteration already.
    mutating func process(_ id: CallID, isContinued: Bool = false) {
        guard let token = calls[id].connection else {
            while advance(id) {}
            return
        }
        if !isContinued { connections[token].beginIteration() }
        while true {
            let needsInput =
                calls[id].phase.isIdle || calls[id].phase.isReceiving && calls[id].message.body == nil
            guard needsInput ? connections[token].read(&calls) : advance(id) else { return }
            calls.budget.noteStep()
            if calls.budget.isOver, !calls[id].sender.isPeer { return calls.makeRunnable(id) }
        }
    }

    // Deferred work ---------------------------------------------------------------------------------------

    /// Continues calls that earlier iterations deferred.
    public mutating func continueDeferred() {
        calls.scheduler.resumeList(&calls)
        swap(&calls.schedule.runnable, &running)
        for (index, id) in running.enumerated() {
            if calls.budget.isOver || index >= Schedule.continuedMax {
                calls.schedule.runnable.insert(contentsOf: running[index...], at: 0)
                break
            }
            if let connection = connection(named: id) {
                connection.isRunnable = false
                read(connection)
            } else if calls.isOpen(id) {
                calls[id].isRunnable = false
                process(id)
            }
            calls.budget.checkClock()
        }
        if !running.isEmpty { running.removeAll(keepingCapacity: true) }
        calls.scheduler.resumeLong(&calls)
        resumePostponed()
    }

    /// Continues connections for which the service has done something in this iteration.
    public mutating func continueAnswered() {
        // The service has taken these peers' requests, so their bytes are not needed any more.
        if !submitting.isEmpty {
            swap(&submitting, &running)
            for id in running where calls.isOpen(id) {
                calls.finish(id)
                process(id, isContinued: true)
            }
            running.removeAll(keepingCapacity: true)
        }
        if !answered.isEmpty {
            swap(&answered, &running)
            for id in running where calls.isOpen(id) {
                if calls.budget.isOver { calls.makeRunnable(id) } else { process(id, isContinued: true) }
            }
            running.removeAll(keepingCapacity: true)
        }
        if !calls.budget.isSpent { resumePostponed() }
    }

    // Sending ---------------------------------------------------------------------------------------------

    public mutating func flush() {
        answered.removeAll(keepingCapacity: true)
        calls.releaseMemoryForOthers()
        calls.abandonRevoked()
        deliverForwardedResponses()
        calls.shareCounts()
        for id in calls.schedule.unflushed where calls.isOpen(id) {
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
        let end = calls.clocks.monotonicNanoseconds + FrontendTimes.sendingBudget
        repeat {
            guard let id = calls.schedule.sending.popFirst() else { return }
            guard calls.isOpen(id) else { continue }
            calls[id].sink.isSending = false
            if !calls[id].sink.isEmpty || calls[id].sink.closesWhenSent || calls[id].stream != nil {
                flush(id)
            }
        } while calls.clocks.monotonicNanoseconds < end
    }

    private mutating func flush(_ id: CallID) {
        guard let token = calls[id].connection else { return flushStream(id) }
        guard calls.flush(id) else { return }
        if calls[id].sink.closesWhenSent {
            connections[token].endSending(&calls)
        } else if calls[id].phase.isIdle ? connections[token].hasInput : calls[id].phase.continuesWhenSent {
            calls.makeRunnable(id)
        }
    }

    mutating func flushStream(_ id: CallID) {
        guard calls.flush(id) else { return }
        if calls[id].sink.closesWhenSent { return calls.close(id) }
        if calls[id].phase.continuesWhenSent { calls.makeRunnable(id) }
    }

    // Timeouts --------------------------------------------------------------------------------------------

    public mutating func expireTimers() {
        for _ in 0..<Schedule.continuedMax {
            guard let id = calls.schedule.timers.due(at: now).map(CallID.init(rawValue:)) else { return }
            if let connection = connection(named: id) { connection.timerFired(&calls) }
            guard calls.timerFired(id) else { continue }
            expire(id)
            // Every connection must have an armed timer.
            if calls[id].deadline.firesAt == .max { calls.setDeadline(id, after: calls.settings.idleTime) }
        }
    }

    private mutating func expire(_ id: CallID) {
        if now >= calls[id].expiresAt {
            calls[id].stream?.end = .failure(.deadlineExceeded, cause: nil)
            return calls.dismiss(id)
        }
        switch calls[id].phase.expiry {
        case .none: return
        case .input:
            if let token = calls[id].connection { return connections[token].expire(&calls) }
            if calls[id].phase.isIdle { return calls.close(id) }
            if calls[id].message.body == nil { calls.refuse(id, .requestTimeout, closing: true) }
        case .notify: if isStuck(id) { calls.close(id) } else { calls.report(.timeIsOver, to: id) }
        case .output:
            // If the response waits for this node, the client is not to blame.
            if !calls[id].isRunnable, calls[id].phase.background?.isBusy != true { calls.close(id) }
        }
    }

    /// Whether the client of an open stream has taken nothing for the idle time. The connection of a gRPC
    /// stream notices a client that is gone, so such a stream may wait unless it holds a large event.
    private func isStuck(_ id: CallID) -> Bool {
        calls[id].hasOpenStream && calls[id].sink.blockedSince != nil
            && now >= calls[id].sink.progress.at + calls.settings.idleTime.nanoseconds
            && (!calls[id].speaksGRPC || !calls[id].sink.largePortions.isEmpty)
    }
}
