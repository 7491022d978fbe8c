// The head of a request, as ranges of the connection's bytes (RFC 9112 §3, RFC 9110 §7.6).

/// A request's method (RFC 9110 §9).
public enum Method: UInt8, Sendable, Equatable {
    case get, head, put, post, delete, options, patch
    /// From WebDAV (RFC 4918 §9.10), for Terraform.
    case lock, unlock
    case other
}

/// The form of a request's target (RFC 9112 §3.2).
public enum TargetForm: UInt8, Sendable, Equatable {
    case origin, absolute, authority, asterisk
}

/// How the end of a message's body is determined (RFC 9112 §6).
public enum Framing: Sendable, Equatable {
    /// There is no body, and no field announces one.
    case none
    /// The body has exactly this number of bytes, which may be 0.
    case length(Int)
    case chunked
}

extension Framing {
    /// The body that begins at `start`, if it is not chunked and has arrived completely.
    @inlinable func completeBody(from start: Int, in bytes: Span<UInt8>) -> Range<Int>? {
        switch self {
        case .none: start..<start
        case .length(let length): length <= bytes.count &- start ? start..<(start &+ length) : nil
        case .chunked: nil
        }
    }
}

/// The expectation in the Expect field (RFC 9110 §10.1.1).
public enum Expect: UInt8, Sendable, Equatable {
    case none, `continue`, other
}

/// The head of a request: interpreted values, and ranges for the rest.
///
/// The ranges are offsets in the bytes that were parsed. They are valid until that buffer is compacted.
public struct RequestHead: Sendable {
    public internal(set) var method = Method.other
    public internal(set) var form = TargetForm.origin
    /// Whether the version is HTTP/1.0; otherwise it is HTTP/1.1.
    public internal(set) var isVersion10 = false
    /// Whether the connection stays open after this request (RFC 9112 §9.3).
    public internal(set) var keepAlive = true
    public internal(set) var expectation = Expect.none
    public internal(set) var framing = Framing.none
    /// The values of the known fields.
    public internal(set) var fields = Fields()
    /// The length of the head, including the empty line at its end. The body begins here.
    public internal(set) var count = 0

    @usableFromInline var packedMethod = PackedRange.none
    @usableFromInline var packedTarget = PackedRange.none
    @usableFromInline var packedPath = PackedRange.none
    @usableFromInline var packedQuery = PackedRange.none
    @usableFromInline var packedHost = PackedRange.none

    /// The method, as it was received.
    @inlinable public var methodName: Range<Int> { packedMethod.range }
    /// The target, as it was received, with the query.
    @inlinable public var target: Range<Int> { packedTarget.range }
    /// The path, not decoded. It is empty in an absolute target without a path, which means `/`.
    @inlinable public var path: Range<Int> { packedPath.range }
    /// The part after the first question mark; nil if there is none.
    @inlinable public var query: Range<Int>? { packedQuery.optionalRange }
    /// The requested host, from an absolute target or the Host field. It can be nil only in HTTP/1.0.
    @inlinable public var host: Range<Int>? { packedHost.optionalRange }
    /// Whether a proxy has added `Forwarded`, `Via`, `X-Real-IP` or any `X-Forwarded-…` field.
    @inlinable public var isRelayed: Bool { fields.hasProxyField }

    /// A placeholder where there is no head.
    public init() {}

    /// The value of the field's first line, or nil.
    @inlinable @inline(__always) public subscript(field: Field) -> Range<Int>? { fields[field] }

    /// The body, if it is not chunked and has arrived completely.
    @inlinable public func completeBody(in bytes: Span<UInt8>) -> Range<Int>? {
        framing.completeBody(from: count, in: bytes)
    }
}

/// The limits for heads.
public struct HeadLimits: Sendable, Equatable {
    /// The maximum length of the request line in bytes.
    public var requestLineBytesMax: Int
    /// The maximum size of all field lines together, in bytes.
    public var fieldBytesMax: Int
    /// The maximum number of field lines.
    public var fieldCountMax: Int

    /// The defaults are those of http-api.md §10.
    public init(
        requestLineBytesMax: Int = 16 * 1024, fieldBytesMax: Int = 32 * 1024, fieldCountMax: Int = 100
    ) {
        self.requestLineBytesMax = requestLineBytesMax
        self.fieldBytesMax = fieldBytesMax
        self.fieldCountMax = fieldCountMax
    }
}
