// Reads a call's request, and spells its responses, in the client's protocol: HTTP or gRPC (decision 30).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

/// The table and its owners pass values to these functions, and do not know the protocol. Each function that
/// appends a response returns its status.
extension Call {
    /// Whether its response is sent as the messages and the status of gRPC. The response to a forwarded call
    /// of gRPC travels in one of HTTP.
    var speaksGRPC: Bool { stream != nil && message.isGRPC }
    /// Whether its client sends messages while it gets responses.
    var isDuplex: Bool { speaksGRPC && request.etcdCall?.isDuplex == true }
    /// Whether its client sends a deadline beside the request, and observes that itself.
    var hasOwnDeadline: Bool { message.isGRPC }
    /// Whether it waits for a lost quorum until its deadline. Clients of gRPC repeat no write, and ask for a
    /// quick failure with `hasleader`.
    var awaitsQuorum: Bool { message.isGRPC && phase.isWrite && stream?.needsLeader == false }

    // The request -----------------------------------------------------------------------------------------

    /// Interprets the head.
    @inline(__always)
    mutating func readRequest(
        _ limits: borrowing FrontendLimits, at now: UInt64, scratch: inout [UInt8]
    ) throws(Refusal) {
        let (bytes, range) = (message.bytes.bytes, message.bytes.range)
        if message.isGRPC {
            let milliseconds = millisecondsLeft(at: now)
            request = try Request(
                grpc: message.head, in: bytes.span.extracting(range), limits: limits.requests,
                within: milliseconds)
        } else {
            request = try Request(
                message.head, in: bytes.span.extracting(range),
                limits: isFromPeer ? limits.forwardedRequests : limits.requests, scratch: &scratch)
        }
    }

    /// The time until the client's own deadline; 0 without one. A forwarded call has only a long one, or
    /// that of a possible bulk write.
    mutating func millisecondsLeft(at now: UInt64) -> UInt64 {
        guard isFromPeer else { return expiresAt == .max ? 0 : (max(expiresAt, now) - now) / 1_000_000 + 1 }
        return message.field(named: "rast-timeout").flatMap { UInt64(String(decoding: $0, as: UTF8.self)) }
            ?? 0
    }

    // Heads -----------------------------------------------------------------------------------------------

    /// The writer of its response. `isLast`: the connection ends after it.
    @inline(__always)
    func writer(
        _ fields: CommonFields, isLast: Bool, _ policy: OriginPolicy?, now: ClusterTime
    ) -> ResponseWriter {
        var options = ResponseOptions(isHead: message.isHead)
        // Errors take the form of the request's API.
        (options.isForEtcd, options.isForGRPC) = (message.isGRPC || route?.isEtcd == true, message.isGRPC)
        // The node that the client has asked adds the rest.
        if isFromPeer || message.isGRPC { return ResponseWriter(.bare, options, now: now) }
        options.keepAlive = !isLast && message.hasHead && message.head.keepAlive
        options.isVersion10 = sink.framing == .untilClose
        if case .watch = request.route { return writer(forBrowser: fields, options, policy, now: now) }
        if policy != nil { return writer(forBrowser: fields, options, policy, now: now) }
        return ResponseWriter(fields, options, now: now)
    }

    /// Adapts a writer to an `EventSource`, and to a web page that --allow-origin accepts.
    @inline(never)
    private func writer(
        forBrowser fields: CommonFields, _ options: ResponseOptions, _ policy: OriginPolicy?, now: ClusterTime
    ) -> ResponseWriter {
        var (options, fields) = (options, fields)
        message.bytes.withSpan {
            if message.hasHead, case .watch = request.route {
                options.isForEventSource = ResponseOptions.isEventSource(message.head, in: $0)
            }
            guard let policy else { return }
            fields =
                message.hasHead
                ? policy.fields(fields, for: message.head, in: $0) : policy.fields(fields, forIncomplete: $0)
        }
        return ResponseWriter(fields, options, now: now)
    }

    // Responses -------------------------------------------------------------------------------------------

    func encoder(_ writer: ResponseWriter) -> ResponseEncoder {
        ResponseEncoder(writer: writer, speaksGRPC: speaksGRPC)
    }

    /// Appends a response that needs no writer, as most of gRPC. Returns nil for any other.
    mutating func append(bare response: Response) -> Int? {
        guard speaksGRPC, case .message(let message, _) = response else { return nil }
        let bytes = message.joined
        if sink.isEmpty, sink.buffer.bytes.isEmpty, bytes.capacity <= HTTP2Stream.smallBytesMax {
            // As the sink's own buffer, its memory is kept for the next response.
            sink.buffer.bytes = bytes
        } else {
            sink.buffer.append(whole: bytes)
        }
        stream?.end = .success
        return 200
    }

    /// Takes the memory of an empty sink, for a message that ``append(bare:)`` puts back.
    mutating func takeSpareBuffer() -> [UInt8] {
        speaksGRPC && sink.buffer.bytes.isEmpty ? exchange(&sink.buffer.bytes, with: []) : []
    }

    mutating func append(_ response: Response, _ writer: ResponseWriter) -> Int {
        switch response {
        case .message(let message, let written) where !speaksGRPC:
            return writer.append(message: message.joined, written: written, to: &sink.buffer.bytes)
        case .http, .message, .error:
            let encoded = encoder(writer).encode(response)
            sink.buffer.append(whole: encoded.text.joined)
            stream?.end = encoded.end
            return encoded.status
        }
    }

    mutating func append(_ response: ForwardedResponse, _ writer: ResponseWriter) -> Int {
        if speaksGRPC, case let own = Response(grpc: response) {
            return append(bare: own) ?? append(own, writer)
        }
        response.bytes.withSpan { _ = writer.append(forwarded: $0, to: &sink.buffer.bytes) }
        return response.status
    }

    // Streams ---------------------------------------------------------------------------------------------

    /// Begins a response without a length. All streams of gRPC have the same head.
    mutating func append(streamHead head: CallTable.Writing, _ writer: ResponseWriter) -> Int {
        guard speaksGRPC else { return head(writer, &sink.buffer.bytes) }
        stream?.owesHead = true
        return 200
    }

    /// Tells the client why its stream is not complete. Returns false if the protocol cannot.
    @discardableResult
    func append(reason: HTTP2Stream.End) -> Bool {
        if speaksGRPC { stream?.end = reason }
        return speaksGRPC
    }

    // Failures --------------------------------------------------------------------------------------------

    mutating func append(_ failure: CallFailure, _ writer: ResponseWriter) -> Int {
        guard !message.isGRPC else {
            // The request may not have been checked.
            let procedure =
                message.hasHead
                ? message.slice(message.head.path).withSpan { EtcdCall.find(method: $0) } : nil
            return append(
                Response(grpc: failure, isStream: speaksGRPC && procedure?.isDuplex == true), writer)
        }
        if invitesBody(before: failure) { MessageWriter.appendContinue(to: &sink.buffer.bytes) }
        let message = message
        switch failure.cause {
        case .notLeader(let leader, let url?, _) where request.mayRedirect && !isFromPeer:
            return message.bytes.withSpan {
                writer.appendRedirect(
                    leader: leader.rawValue, url: Array(url.utf8).span, head: message.head, in: $0,
                    to: &sink.buffer.bytes)
            }
        case .notLeader(_, _, let noLeader), .noLeader(let noLeader):
            return writer.append(noLeader, to: &sink.buffer.bytes)
        case .timedOut(let outcome):
            return writer.appendTimeout(
                request.action.traits.contains(.read) ? nil : outcome, to: &sink.buffer.bytes)
        case .storeFull(let bytes, let bytesMax):
            return writer.appendStoreFull(
                bytes: UInt64(bytes), bytesMax: UInt64(bytesMax), to: &sink.buffer.bytes)
        case .refused(let refusal) where refusal.code == .unauthorized:
            return writer.appendUnauthorized(
                refusal, offersBasic: message.field(named: "x-requested-with") == nil, to: &sink.buffer.bytes)
        case .refused(let refusal): return writer.append(refusal, to: &sink.buffer.bytes)
        }
    }

    /// Without `100 Continue` before a failure, Java 17's HttpClient never returns. Other clients see the
    /// failure at the same moment, and stop sending. For a very large body it is left out, so that none is
    /// sent.
    private func invitesBody(before failure: CallFailure) -> Bool {
        guard message.awaitsContinue else { return false }
        if case .length(let length) = message.head.framing, length > 8 << 20 { return false }
        // A caller without access is not invited, unless it would hang otherwise.
        guard case .refused(let refusal) = failure.cause, refusal.deniesAccess else { return true }
        return message.field(named: "user-agent")?.starts(with: "Java".utf8) == true
    }
}
