// One HTTP request to one endpoint, as a state machine driven by poll(2) (RFC 9112 §9).
internal import Glibc
internal import RastClientCore
internal import RastHTTP
internal import RastSystem
internal import RastTLS

/// A request in flight, and its result. ``run(_:)`` drives several at once.
final class HTTPExchange {
    private enum ExchangeState {
        case resolving(HostLookup)
        case connecting
        case handshaking(TLSSession, events: Int32)
        case open
    }

    let endpoint: Endpoint
    private var deadline: MonotonicTime
    /// The longest pause in a streamed body. Each chunk extends the deadline by it.
    private let idleTimeout: UInt64
    /// The deadline for the connection.
    private let connectBy: MonotonicTime
    private var result: Result<ClientResponse, NodeFailure>?
    private var state = ExchangeState.connecting
    private var socket = Descriptor.none
    private var tls: TLSSession?
    private var addresses: ArraySlice<SocketAddress> = []
    private let rotation: Int
    private(set) var addressCount = 1
    /// The deadline for the current address.
    private var addressDeadline: MonotonicTime
    private var lastError = "cannot resolve the host name"

    private var out: [UInt8]
    private var sent = 0
    /// The body of a request with `Expect: 100-continue`: sent after `100 Continue`, or after a timeout.
    private var deferredBody: [UInt8]
    private var continueDeadline: MonotonicTime?
    private let isRepeatable: Bool
    private var mayWrite = true
    private var reader: ResponseReader

    /// The response, or why there is none so far.
    var outcome: Result<ClientResponse, NodeFailure> {
        result ?? .failure(NodeFailure(endpoint, .timedOut, "the request timed out"))
    }
    /// Whether any byte of the request may have been sent. If so, the outcome of a failed write is unknown.
    var wasSent: Bool { sent > 0 }
    /// Whether a sink receives the body.
    var isStreaming: Bool { reader.isStreaming }
    var isFinished: Bool { result != nil }
    /// Whether no other exchange of the request may proceed: it would repeat a write, or the sink's body.
    var excludesOthers: Bool { isStreaming || wasSent && !isRepeatable }
    /// When the exchange last made progress.
    private(set) var activeAt = MonotonicTime.now

    /// How long to wait for `100 Continue` before sending the body anyway (RFC 9110 §10.1.1).
    private static let continueTimeoutNanoseconds: UInt64 = 1_000_000_000

    /// - Parameters:
    ///   - request: the request.
    ///   - target: the request target.
    ///   - endpoint: the node.
    ///   - connectBy: the deadline for the connection.
    ///   - deadline: the deadline for the response, or for the first chunk of a streamed body.
    ///   - sink: receives the body of a successful response.
    ///   - idleTimeout: nanoseconds that a streamed body may pause.
    ///   - rotation: selects the address to begin with, as in ``NodeRoute``.
    init(
        _ request: ClientRequest, target: [UInt8], at endpoint: Endpoint, connectBy: MonotonicTime,
        deadline: MonotonicTime,
        to sink: (any BodySink)? = nil, idleTimeout: UInt64 = 0, rotation: Int = 0
    ) {
        self.endpoint = endpoint
        self.idleTimeout = idleTimeout
        self.rotation = rotation
        isRepeatable = request.isRepeatable
        reader = ResponseReader(to: sink)
        self.deadline = deadline
        self.connectBy = min(connectBy, deadline)
        addressDeadline = self.connectBy
        out = request.head(target: target, at: endpoint)
        deferredBody = request.expectsContinue ? request.body ?? [] : []
        if !request.expectsContinue, let body = request.body { out += body }
        let host = HostPort(host: endpoint.host, port: endpoint.port)
        if endpoint.isDowngrade {
            fail(.unreachable, "its URL is http, and this client does not downgrade from https")
        } else if let literal = host.literal {
            addresses = [literal]
            connectNext()
        } else if let lookup = HostLookup(host) {
            state = .resolving(lookup)
        } else {
            fail(.unreachable, "no thread could be started to resolve its name")
        }
    }

    /// Runs all exchanges until each has a result, or until the time that `end` returns.
    static func run(_ exchanges: [HTTPExchange], until end: (MonotonicTime) -> MonotonicTime? = { _ in nil })
    {
        while true {
            let open = exchanges.filter { $0.result == nil }
            if open.isEmpty { return }
            let now = MonotonicTime.now
            let limit = end(now) ?? .never
            if now >= limit { return }
            for (exchange, readiness) in zip(open, wait(for: open, until: limit)) {
                exchange.advance(readiness, at: .now)
            }
        }
    }

    /// Runs exchanges of the same request until one has a result, or until `end`. One that
    /// ``excludesOthers`` runs alone to its end.
    static func race(_ exchanges: [HTTPExchange], until end: MonotonicTime) {
        while !exchanges.isEmpty, !exchanges.contains(where: \.isFinished) {
            for (exchange, readiness) in zip(exchanges, wait(for: exchanges, until: end)) {
                exchange.advance(readiness, at: .now)
                if exchange.excludesOthers { return run([exchange]) }
            }
            if MonotonicTime.now >= end { return }
        }
    }

    /// Returns the readiness of each exchange.
    private static func wait(for open: [HTTPExchange], until limit: MonotonicTime) -> [Int16] {
        var polls = open.map(\.pollRequest)
        let wait = open.map(\.nextDeadline).reduce(limit, min).pollMilliseconds(from: .now)
        // Interrupted by a signal: nothing is ready, but deadlines may have passed.
        let isInterrupted = poll(&polls, nfds_t(polls.count), wait) < 0
        return polls.map { isInterrupted ? 0 : $0.revents }
    }

    private var pollRequest: pollfd {
        switch state {
        case .resolving(let lookup): return pollfd(fd: lookup.descriptor, events: Int16(POLLIN), revents: 0)
        case .connecting: return pollfd(fd: socket.raw, events: Int16(POLLOUT), revents: 0)
        case .handshaking(_, let events): return pollfd(fd: socket.raw, events: Int16(events), revents: 0)
        case .open:
            let events = mayWrite && sent < out.count ? POLLIN | POLLOUT : POLLIN
            return pollfd(fd: socket.raw, events: Int16(events), revents: 0)
        }
    }

    private var nextDeadline: MonotonicTime {
        switch state {
        case .resolving, .handshaking: connectBy
        case .connecting: addressDeadline
        case .open: continueDeadline ?? deadline
        }
    }

    private func advance(_ readiness: Int16, at now: MonotonicTime) {
        if readiness != 0 { activeAt = now }
        switch state {
        case .resolving(let lookup):
            if let found = lookup.result {
                addresses = NodeRoute.order(found, rotation: rotation)[...]
                addressCount = found.count
                connectNext()
            } else if now >= connectBy {
                fail(.unreachable, "the host name lookup timed out")
            }
        case .connecting:
            if readiness != 0 {
                finishConnecting()
            } else if now >= addressDeadline {
                lastError = "no answer"
                connectNext()
            }
        case .handshaking(let session, _): continueHandshake(session)
        case .open:
            if readiness & Int16(POLLOUT) != 0 { send() }
            if readiness & Int16(POLLIN | POLLHUP | POLLERR) != 0 { receive() }
            guard result == nil else { return }
            if let until = continueDeadline, now >= until { sendDeferredBody() }
            if now >= deadline { fail(.timedOut, "the request timed out") }
        }
    }

    // Connecting ------------------------------------------------------------------------------------------

    /// Connects to the next address, or fails with the last error.
    private func connectNext() {
        while true {
            socket = .none
            let now = MonotonicTime.now
            guard let address = addresses.popFirst() else { return fail(.unreachable, lastError) }
            guard now < connectBy else { return fail(.unreachable, "no answer") }
            // Split the remaining time evenly between the addresses that are left.
            addressDeadline = now.advanced(by: connectBy.since(now) / UInt64(addresses.count + 1))
            state = .connecting
            do throws(SystemError) {
                socket = try Descriptor.dial(address, from: nil)
                return
            } catch {
                lastError = error.reason
            }
        }
    }

    private func finishConnecting() {
        if let error = socket.connectFailure() {
            lastError = error.reason
            connectNext()
            return
        }
        if !endpoint.isSecure {
            beginRequest()
        } else if let session = endpoint.credentials.session(on: socket.raw, host: endpoint.host) {
            continueHandshake(session)
        } else {
            fail(.rejected, "TLS cannot be set up for this host")
        }
    }

    private func continueHandshake(_ session: TLSSession) {
        switch session.handshake() {
        case .done:
            tls = session
            beginRequest()
            // poll(2) does not report bytes that arrived with the handshake.
            receive()
        case .failed(let reason) where session.isRejected:
            let needsCA = session.isUntrusted && !endpoint.credentials.hasCA
            fail(.rejected, needsCA ? "\(reason). Specify the CA file with --cacert or RAST_CACERT" : reason)
        case .failed(let reason):
            lastError = reason
            connectNext()
        case _ where MonotonicTime.now >= connectBy: fail(.unreachable, "the TLS handshake timed out")
        case .wantsRead: state = .handshaking(session, events: POLLIN)
        case .wantsWrite: state = .handshaking(session, events: POLLOUT)
        }
    }

    private func beginRequest() {
        state = .open
        if !deferredBody.isEmpty {
            continueDeadline = min(deadline, MonotonicTime.now.advanced(by: Self.continueTimeoutNanoseconds))
        }
        send()
    }

    // Sending and receiving -------------------------------------------------------------------------------

    private func send() {
        while mayWrite && sent < out.count {
            let transfer = out[sent...].withUnsafeBytes { SocketStream(socket.raw, tls: tls).write($0) }
            switch transfer {
            case .bytes(let count): sent += count
            case .blocked: return
            // A response may have arrived before the connection broke, so keep reading.
            case .ended, .broken: mayWrite = false
            }
        }
    }

    private func sendDeferredBody() {
        continueDeadline = nil
        out += deferredBody
        deferredBody = []
        send()
    }

    private func receive() {
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while result == nil {
            let (transfer, code) = buffer.withUnsafeMutableBytes {
                (SocketStream(socket.raw, tls: tls).read(into: $0), errno)
            }
            switch transfer {
            case .bytes(let count): received(buffer[..<count])
            case .blocked: return
            case .ended where reader.endsWithConnection: succeed()
            case .ended: fail(.lost, "it closed the connection before the response was complete")
            case .broken:
                let reason = tls?.failure ?? SystemError("recv", code: code).reason
                guard tls?.isOwnCertificateRefused == true, reader.status == 0 else {
                    return fail(.lost, "the connection was lost: \(reason)")
                }
                // In TLS 1.3 this is the end of the server's handshake, so it has not read the request.
                sent = 0
                fail(.rejected, "\(reason). See --cert and --key")
            }
        }
    }

    private func received(_ bytes: ArraySlice<UInt8>) {
        do throws(MessageError) {
            let step = try reader.received(bytes)
            if step == .continueReceived { sendDeferredBody() }
            if reader.isStreaming {
                deadline = MonotonicTime.now.advanced(by: reader.sink?.idleTimeoutNanoseconds ?? idleTimeout)
            }
            if step == .cancelled { fail(.malformed, "the transfer was cancelled") }
            if step == .complete { succeed() }
        } catch {
            fail(.malformed, "its response is not valid HTTP: \(error.message)")
        }
    }

    private func succeed() {
        result = .success(
            ClientResponse(status: reader.status, body: reader.body, endpoint: endpoint, head: reader.head))
    }

    private func fail(_ cause: NodeFailure.Cause, _ reason: String) {
        result = .failure(NodeFailure(endpoint, cause, reason))
    }
}
