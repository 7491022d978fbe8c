// A TCP proxy for each pair of nodes that can cut, delay, slow and reset connections.
import Foundation

/// A proxy for TCP connections between nodes on one machine, on one thread.
///
/// Each node knows the other nodes by ports of this proxy, so every connection has a known source and target.
/// The proxy does not read from a cut direction. The data stays with the sender, as if it were not
/// acknowledged, and arrives after the cut if the connection still exists.
package final class FaultProxy: NetworkFaults, @unchecked Sendable {
    private let lock = NSLock()
    /// Protected by `lock`.
    private var faults: [Link: LinkFault] = [:]
    private var isOver = false
    private var mustBreak = false
    private var hitCount = 0
    /// The number of changes of the faults, and the last change that the thread has applied.
    private var faultsVersion = 0
    private var appliedVersion = 0

    private var listeners: [(link: Link, socket: Int32, target: (host: String, port: UInt16))] = []
    /// The proxy's port for each pair of nodes.
    package let ports: [Link: UInt16]
    private let finished = DispatchSemaphore(value: 0)
    private var isRunning = false

    // Used only by the thread.
    private var streams: [Stream] = []
    private var random = SplitMix64(seed: 99)

    /// One connection, with its two sockets.
    private final class Stream {
        let link: Link
        let target: (host: String, port: UInt16)
        var dialer: Int32
        /// −1 until both directions are open, because a handshake needs both.
        var called: Int32 = -1
        var up = Direction()
        var down = Direction()
        var isBroken = false

        init(_ link: Link, _ dialer: Int32, _ target: (host: String, port: UInt16)) {
            self.link = link
            self.dialer = dialer
            self.target = target
        }
    }

    /// The buffered data of one direction.
    private struct Direction {
        var segments: [(due: Double, bytes: [UInt8])] = []
        var count = 0
        var isBlocked = false
        /// The source has closed its side. The other side is closed once all data is delivered.
        var hasEnded = false
        var isEndForwarded = false
        var lastDue = 0.0

        mutating func deliver(by time: Double) {
            segments = segments.map { (min($0.due, time), $0.bytes) }
            lastDue = time
        }
    }

    package init(_ nodes: [(id: Int, host: String, port: UInt16)]) throws {
        var ports: [Link: UInt16] = [:]
        let free = try Ports.free(nodes.count * (nodes.count - 1), except: nodes.map(\.port))
        for from in nodes {
            for to in nodes where to.id != from.id {
                let link = Link(from: from.id, to: to.id)
                let port = free[ports.count]
                ports[link] = port
                listeners.append((link, try Sockets.listen(port), (to.host, to.port)))
            }
        }
        self.ports = ports
        isRunning = true
        Thread.detachNewThread { [self] in
            run()
            finished.signal()
        }
    }

    package func url(_ link: Link, of port: UInt16, at host: String) -> String {
        "http://127.0.0.1:\(ports[link] ?? port)"
    }

    package func source(_ id: Int) -> String? { nil }

    /// Returns once the thread applies the new faults.
    package func set(_ faults: [Link: LinkFault]) {
        let wanted = lock.withLock {
            self.faults = faults
            hitCount = 0
            faultsVersion += 1
            return faultsVersion
        }
        _ = Clock.poll(seconds: 5, every: 1_000) { lock.withLock { appliedVersion >= wanted } }
    }

    package var hits: Int { lock.withLock { hitCount } }

    /// Resets every connection, and returns when that is done.
    package func breakAll() {
        lock.withLock { mustBreak = true }
        _ = Clock.poll(seconds: 5, every: 1_000) { lock.withLock { !mustBreak } }
    }

    package func end() {
        lock.withLock { isOver = true }
        if isRunning { finished.wait() }
        isRunning = false
    }

    // The thread -------------------------------------------------------------------------------------------

    private func run() {
        while true {
            let (networkFaults, mustEnd, isToBreak) = lock.withLock {
                appliedVersion = faultsVersion
                return (faults, isOver, mustBreak)
            }
            if mustEnd { break }
            runOnce(networkFaults)
            guard isToBreak else { continue }
            for stream in streams {
                stream.isBroken = true
                close(stream)
            }
            streams = []
            lock.withLock { mustBreak = false }
        }
        for stream in streams { close(stream) }
        for listener in listeners { Glibc.close(listener.socket) }
    }

    private func runOnce(_ networkFaults: [Link: LinkFault]) {
        var polled: [pollfd] = listeners.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
        for stream in streams {
            let (up, down) = faults(of: stream, networkFaults)
            polled.append(
                pollfd(fd: stream.dialer, events: pollEvents(stream.up, up, stream.down, down), revents: 0))
            polled.append(
                pollfd(fd: stream.called, events: pollEvents(stream.down, down, stream.up, up), revents: 0))
        }
        // Sockets without requested events are not polled: a cut also hides that the other side has closed.
        for index in polled.indices where polled[index].events == 0 { polled[index].fd = -1 }
        _ = poll(&polled, nfds_t(polled.count), pollTimeout())
        for (index, listener) in listeners.enumerated() where polled[index].revents != 0 {
            let socket = accept(listener.socket, nil, nil)
            if socket >= 0 {
                Sockets.setNonblocking(socket)
                streams.append(Stream(listener.link, socket, listener.target))
            }
        }
        let now = Clock.now
        for stream in streams {
            let (up, down) = faults(of: stream, networkFaults)
            if stream.called < 0 && !up.isCut && !down.isCut { dial(stream) }
            guard stream.called >= 0, !stream.isBroken else { continue }
            if !up.isCut { pass(stream, \.up, stream.dialer, stream.called, up, now) }
            if !down.isCut { pass(stream, \.down, stream.called, stream.dialer, down, now) }
        }
        streams.removeAll { stream in
            let isOver = stream.isBroken || stream.up.isEndForwarded && stream.down.isEndForwarded
            if isOver { close(stream) }
            return isOver
        }
    }

    private func faults(
        of stream: Stream, _ networkFaults: [Link: LinkFault]
    ) -> (up: LinkFault, down: LinkFault) {
        let back = Link(from: stream.link.to, to: stream.link.from)
        return (networkFaults[stream.link] ?? LinkFault(), networkFaults[back] ?? LinkFault())
    }

    private static let heldBytesMax = 1 << 20

    /// The events to wait for on one socket: readable while there is buffer space, and writable while output
    /// is blocked.
    private func pollEvents(
        _ from: Direction, _ fromPassage: LinkFault, _ to: Direction, _ toPassage: LinkFault
    ) -> Int16 {
        var events: Int32 = 0
        if !fromPassage.isCut, !from.hasEnded, from.count < Self.heldBytesMax { events |= POLLIN }
        if !toPassage.isCut, to.isBlocked { events |= POLLOUT }
        return Int16(events)
    }

    /// Milliseconds until the next delayed data is due, at most 10 to notice changed faults.
    private func pollTimeout() -> Int32 {
        let next = streams.flatMap { [$0.up.segments.first?.due, $0.down.segments.first?.due] }.compactMap {
            $0
        }
        .min()
        guard let next else { return 10 }
        return Int32(max(1, min(10, (next - Clock.now) * 1_000)))
    }

    private func dial(_ stream: Stream) {
        guard let socket = Sockets.connect(stream.target.host, stream.target.port) else {
            stream.isBroken = true
            return
        }
        Sockets.setNonblocking(socket)
        stream.called = socket
    }

    private func pass(
        _ stream: Stream, _ direction: ReferenceWritableKeyPath<Stream, Direction>, _ source: Int32,
        _ sink: Int32,
        _ fault: LinkFault, _ now: Double
    ) {
        // An ended fault must not hold data back any longer: a limited rate may have left a long queue.
        let latest = now + fault.delay + fault.jitter
        if fault.bytesPerSecond == nil, fault.lostPercent == 0, stream[keyPath: direction].lastDue > latest {
            stream[keyPath: direction].deliver(by: latest)
        }
        read(stream, direction, source, fault, now)
        while let segment = stream[keyPath: direction].segments.first, segment.due <= now {
            let sent = send(sink, segment.bytes, segment.bytes.count, Int32(MSG_NOSIGNAL))
            if sent < 0 {
                stream[keyPath: direction].isBlocked = errno == EAGAIN
                if errno != EAGAIN { stream.isBroken = true }
                return
            }
            stream[keyPath: direction].isBlocked = false
            stream[keyPath: direction].count -= sent
            if sent == segment.bytes.count {
                stream[keyPath: direction].segments.removeFirst()
            } else {
                stream[keyPath: direction].segments[0].bytes.removeFirst(sent)
            }
        }
        if stream[keyPath: direction].hasEnded, stream[keyPath: direction].segments.isEmpty,
            !stream[keyPath: direction].isEndForwarded
        {
            stream[keyPath: direction].isEndForwarded = true
            shutdown(sink, Int32(SHUT_WR))
        }
    }

    private func read(
        _ stream: Stream, _ direction: ReferenceWritableKeyPath<Stream, Direction>, _ source: Int32,
        _ fault: LinkFault,
        _ now: Double
    ) {
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while !stream[keyPath: direction].hasEnded, stream[keyPath: direction].count < Self.heldBytesMax {
            let count = recv(source, &buffer, buffer.count, 0)
            if count < 0 {
                if errno != EAGAIN { stream.isBroken = true }
                return
            }
            if count == 0 {
                stream[keyPath: direction].hasEnded = true
                return
            }
            var due = now + fault.delay + fault.jitter * chance()
            var isHit = fault.delay > 0 || fault.bytesPerSecond != nil
            if fault.lostPercent > 0, Int(random.next() % 100) < fault.lostPercent {
                isHit = true
                // A lost segment is sent again after a while, and some connections break.
                due += 0.2 + 0.4 * chance()
                if random.next() % 20 == 0 { stream.isBroken = true }
            }
            if isHit { lock.withLock { hitCount += 1 } }
            due = max(due, stream[keyPath: direction].lastDue)
            if let rate = fault.bytesPerSecond { due += Double(count) / Double(rate) }
            stream[keyPath: direction].lastDue = due
            stream[keyPath: direction].count += count
            stream[keyPath: direction].segments.append((due, Array(buffer[..<count])))
        }
    }

    private func chance() -> Double { Double(random.next() >> 11) / Double(1 << 53) }

    /// Closes both sockets. A broken connection is reset.
    private func close(_ stream: Stream) {
        for socket in [stream.dialer, stream.called] where socket >= 0 {
            if stream.isBroken { Sockets.setReset(socket) }
            Glibc.close(socket)
        }
    }
}
