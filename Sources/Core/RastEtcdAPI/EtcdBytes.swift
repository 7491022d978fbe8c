// A key or a value of a request, which is copied only if that is necessary.

public enum EtcdBytes: Sendable {
    /// In protobuf, the bytes are a part of the request's body.
    case inBody(Range<Int>)
    /// In JSON, they are decoded from Base64.
    case decoded([UInt8])

    static var empty: Self { .inBody(0..<0) }

    var count: Int {
        switch self {
        case .inBody(let range): range.count
        case .decoded(let bytes): bytes.count
        }
    }

    var isEmpty: Bool { count == 0 }

    /// The bytes. `body` is the one from which the request was parsed.
    public func array(in body: Span<UInt8>) -> [UInt8] {
        switch self {
        case .inBody(let range):
            unsafe body.extracting(range).withUnsafeBufferPointer { unsafe Array($0) }
        case .decoded(let bytes): bytes
        }
    }

    func prefix(_ countMax: Int) -> Self {
        if count <= countMax { return self }
        return switch self {
        case .inBody(let range): .inBody(range.prefix(countMax))
        case .decoded(let bytes): .decoded(Array(bytes.prefix(countMax)))
        }
    }

    @inline(__always)
    func withSpan<Value>(in body: Span<UInt8>, _ read: (Span<UInt8>) -> Value) -> Value {
        switch self {
        case .inBody(let range): return read(body.extracting(range))
        case .decoded(let bytes): return read(bytes.span)
        }
    }
}
