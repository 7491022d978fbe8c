// Checks the fields of a request, and writes them as a head of HTTP/1.1 (RFC 9113 §8.1.1, §8.2, §8.3).
internal import RastHTTP

/// One block of fields while it arrives.
///
/// These checks replace the library's, which refuse the `:authority` of some of etcd's clients. They leave no
/// way to end a line, so the parser of HTTP/1.1 sees exactly these fields, and checks the rest.
struct RequestFields: ~Copyable {
    /// The values of the pseudo-fields, and then the lines of the others.
    private var bytes: [UInt8] = []
    private var method: Range<Int>?
    private var scheme: Range<Int>?
    private var authority: Range<Int>?
    private var path: Range<Int>?
    /// The offset of the first line.
    private var linesStart: Int?
    private var hasFlaw = false
    private var hasContentType = false
    private var hasHost = false
    private var isGRPC = false
    private var metadata = GRPCMetadata()
    private(set) var contentLength: Int?

    /// Further fields are dropped, and the head is refused.
    private static var bytesMax: Int { HeadLimits().requestLineBytesMax + HeadLimits().fieldBytesMax }
    private static let keptBytesMax = 2 << 10

    var grpc: GRPCMetadata? { isGRPC ? metadata : nil }
    var bytesHeld: Int { bytes.capacity }
    /// Whether its memory is not kept for the next block.
    var isLarge: Bool { bytes.capacity > Self.keptBytesMax }
    var isValidTrailer: Bool { !hasFlaw && method == nil && scheme == nil && authority == nil && path == nil }

    /// Prepares for the next block.
    mutating func clear() {
        bytes.removeAll(keepingCapacity: !isLarge)
        method = nil
        scheme = nil
        authority = nil
        path = nil
        linesStart = nil
        contentLength = nil
        hasFlaw = false
        hasContentType = false
        hasHost = false
        isGRPC = false
        metadata = GRPCMetadata()
    }

    // Reading ---------------------------------------------------------------------------------------------

    mutating func add(_ name: Span<UInt8>, _ value: Span<UInt8>) {
        if hasFlaw || bytes.count > Self.bytesMax { return }
        guard Self.isValid(value: value) else {
            hasFlaw = true
            return
        }
        if name.begins(with: ":") { return addPseudoField(name, value) }
        if linesStart == nil { linesStart = bytes.count }
        guard interpret(name, value) else { return }
        bytes.append(capacity: name.count + value.count + 4) {
            $0.write(bytes: name)
            $0.write(": ")
            $0.write(bytes: value)
            $0.write("\r\n")
        }
    }

    private mutating func addPseudoField(_ name: Span<UInt8>, _ value: Span<UInt8>) {
        let range = bytes.count..<bytes.count + value.count
        let earlier: Range<Int>? =
            if name.equals(":method") {
                exchange(&method, with: range)
            } else if name.equals(":path") {
                exchange(&path, with: range)
            } else if name.equals(":scheme") {
                exchange(&scheme, with: range)
            } else if name.equals(":authority") {
                exchange(&authority, with: range)
            } else {
                range
            }
        guard earlier == nil, linesStart == nil else {
            hasFlaw = true
            return
        }
        bytes.append(capacity: value.count) { $0.write(bytes: value) }
    }

    /// Returns whether the field belongs in the head.
    private mutating func interpret(_ name: Span<UInt8>, _ value: Span<UInt8>) -> Bool {
        if name.equals("content-type") {
            // The parser refuses a second one, but does not get that of gRPC.
            let (wasGRPC, isSecond) = (isGRPC, exchange(&hasContentType, with: true))
            isGRPC = isGRPCContentType(value)
            hasFlaw = isSecond && (isGRPC || wasGRPC)
            return !isGRPC
        } else if name.equals("content-length") {
            hasFlaw = contentLength != nil
            contentLength = value.number(digitsMax: 18)
            if contentLength == nil { hasFlaw = true }
        } else if name.equals("te") {
            hasFlaw = !value.equalsIgnoringCase("trailers")
            return false
        } else if name.equals("grpc-timeout") {
            metadata.timeoutNanoseconds = Self.nanoseconds(value)
            return false
        } else if name.equals("hasleader") {
            metadata.requiresLeader = value.equals("true")
            return false
        } else if isGRPC, name.isUnusedByGRPC {
            return false
        } else if name.equals("host") {
            hasHost = true
            guard let authority else { return true }
            hasFlaw =
                authority.count != value.count
                || value.indices.contains { value[$0] | 0x20 != bytes[authority.lowerBound + $0] | 0x20 }
            return false
        } else {
            hasFlaw = name.isConnectionSpecific || !isLowercaseToken(name)
        }
        return true
    }

    private static func isValid(value: Span<UInt8>) -> Bool {
        if value.isEmpty { return true }
        func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
        if isBlank(value[0]) || isBlank(value[value.count - 1]) { return false }
        return !value.mayEndLine
            || value.indices.allSatisfy { value[$0] != 0 && value[$0] != 0x0A && value[$0] != 0x0D }
    }

    /// A timeout of gRPC; nil if it is malformed, or longer than a century.
    private static func nanoseconds(_ value: Span<UInt8>) -> UInt64? {
        guard let count = value.extracting(droppingLast: 1).number(digitsMax: 8) else { return nil }
        let unit: UInt64? =
            switch Unicode.Scalar(value[value.count - 1]) {
            case "H": 3_600_000_000_000
            case "M": 60_000_000_000
            case "S": 1_000_000_000
            case "m": 1_000_000
            case "u": 1_000
            case "n": 1
            default: nil
            }
        guard let unit, UInt64(count) <= (1 << 62) / unit else { return nil }
        return UInt64(count) * unit
    }

    // Writing ---------------------------------------------------------------------------------------------

    /// Appends the head. Returns false if the request is malformed.
    ///
    /// A body of unknown length is announced as chunked, though it arrives without that framing.
    func appendHead(hasBody: Bool, to out: inout [UInt8]) -> Bool {
        guard !hasFlaw, let method, let target = target(of: method), hasBody || contentLength ?? 0 == 0 else {
            return false
        }
        let all = bytes.span
        out.append(capacity: 2 * bytes.count + 64) { out in
            out.write(bytes: all.extracting(method))
            out.write(" ")
            out.write(bytes: all.extracting(target))
            out.write(" HTTP/1.1\r\n")
            // The authority of a gRPC client need not be a host, and may be missing.
            if authority != nil || isGRPC && !hasHost {
                out.write("host: ")
                if !isGRPC, let authority { out.write(bytes: all.extracting(authority)) }
                out.write("\r\n")
            }
            out.write(bytes: all.extracting(droppingFirst: linesStart ?? all.count))
            // Without its end, the head counts as too large.
            if bytes.count > Self.bytesMax { return }
            out.write(hasBody && contentLength == nil ? "transfer-encoding: chunked\r\n\r\n" : "\r\n")
        }
        return true
    }

    private func target(of method: Range<Int>) -> Range<Int>? {
        if bytes.span.extracting(method).equals("CONNECT") {
            return scheme == nil && path == nil ? authority : nil
        }
        guard scheme?.isEmpty == false, let path, !path.isEmpty else { return nil }
        let first = bytes[path.lowerBound]
        return first == UInt8(ascii: "/") || first == UInt8(ascii: "*") ? path : nil
    }
}

/// Whether a content type is that of gRPC with Protocol Buffers.
private func isGRPCContentType(_ value: Span<UInt8>) -> Bool {
    value.equals("application/grpc") || value.equals("application/grpc+proto")
        || value.begins(with: "application/grpc;")
}

extension Span<UInt8> {
    func number(digitsMax: Int) -> Int? {
        guard count >= 1, count <= digitsMax else { return nil }
        var number = 0
        for index in indices {
            guard self[index] &- 0x30 < 10 else { return nil }
            number = number * 10 + Int(self[index] - 0x30)
        }
        return number
    }

    /// False only if no byte is a carriage return or below it. The words that it reads overlap at the end.
    fileprivate var mayEndLine: Bool {
        func marks(_ word: UInt64) -> UInt64 { (word &- 0x0E0E_0E0E_0E0E_0E0E) & ~word }
        func word<Word: BitwiseCopyable>(at offset: Int, as _: Word.Type) -> Word {
            unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: Word.self)
        }
        var found: UInt64
        if count >= 8 {
            found = marks(word(at: count &- 8, as: UInt64.self))
            for index in 0..<(count &- 1) / 8 { found |= marks(word(at: index &* 8, as: UInt64.self)) }
        } else if count >= 4 {
            let (first, last) = (word(at: 0, as: UInt32.self), word(at: count &- 4, as: UInt32.self))
            found = marks(UInt64(first) << 32 | UInt64(last))
        } else {
            return true
        }
        return found & 0x8080_8080_8080_8080 != 0
    }

    fileprivate var isUnusedByGRPC: Bool {
        equals("user-agent") || equals("client-api-version") || equals("grpc-accept-encoding")
    }

    /// Whether a field of this name exists only in HTTP/1.1 (RFC 9113 §8.2.2).
    @inline(__always)
    var isConnectionSpecific: Bool {
        equalsIgnoringCase("connection") || equalsIgnoringCase("transfer-encoding")
            || equalsIgnoringCase("keep-alive") || equalsIgnoringCase("upgrade")
            || equalsIgnoringCase("proxy-connection")
    }
}
