// Carries out a shutdown: passes its phases to the I/O threads, and closes the listener.
internal import Logging
internal import RastFrontend
internal import RastService
internal import RastStorage
internal import RastSystem

extension Node {
    mutating func take(signal: Int32) {
        if reloader.handle(signal) { return }
        if !shutdown.hasBegun { onShutdown() }
        let phase = frontend.phase
        shutdown.request(
            signal: signal, drainTime: configuration.process.drainTime,
            quorumWait: configuration.process.quorumWait, &frontend, &host.service)
        followShutdown(from: phase)
    }

    mutating func continueShutdown() {
        let phase = frontend.phase
        var surroundings = Shutdown.Surroundings(acceptedAt: source.acceptedAt)
        (surroundings.hasWaits, surroundings.isBusy) = (ioThreads.hasWaits, ioThreads.isBusy)
        surroundings.hasRequestsInFlight = ioThreads.hasRequestsInFlight
        host.proceed(&shutdown, &frontend, surroundings)
        followShutdown(from: phase)
    }

    private mutating func followShutdown(from phase: ServicePhase) {
        for message in exchange(&shutdown.messages, with: []) { log.log(message) }
        if frontend.phase != phase { ioThreads.announce(frontend.phase) }
        guard shutdown.refusesConnections, !source.isClosed else { return }
        _ = frontend.acceptConnections(at: &source, polledBy: poller, log)
        source.listener.stopListening()
        source.isClosed = true
        // It may not be registered: with TLS, or while descriptors are short.
        try? poller.remove(source.listener.descriptor)
        listensAgainAt = nil
    }

    /// After the last iteration: sends the responses that are written.
    mutating func close() {
        frontend.flush()
        ioThreads.end()
        host.disk.close()
        log.notice("stopped")
    }
}

extension ServiceHost {
    fileprivate mutating func proceed(
        _ shutdown: inout Shutdown, _ frontend: inout Frontend, _ surroundings: Shutdown.Surroundings
    ) {
        shutdown.proceed(&frontend, &service, surroundings)
        health.isStopping = shutdown.isDraining
    }
}
