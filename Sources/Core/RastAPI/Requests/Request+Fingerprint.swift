// Hashes requests with an idempotency key, to tell repeated requests from other ones (http-api.md §6).
public import RastHTTP
public import RastKeyValue

extension IdempotencyKey {
    /// The idempotency key of a request, with the request's hash.
    ///
    /// The hash is the same on every node. It covers method, path, query (except `timeout` and `redirect`),
    /// Content-Type, conditions and body.
    ///
    /// - Parameters:
    ///   - key: the request's ``Request/idempotencyKey``.
    ///   - head: the request's head.
    ///   - bytes: the bytes that contain the head.
    ///   - body: the decoded body.
    public init(at key: Range<Int>, of head: borrowing RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>)
    {
        var hash = RequestHash()
        hash.mix(bytes.extracting(head.methodName))
        hash.mix(bytes.extracting(head.path))
        var parameters = Parameters(head.query)
        while let parameter = parameters.next(in: bytes) {
            if parameter.isNamed("timeout", in: bytes) || parameter.isNamed("redirect", in: bytes) {
                continue
            }
            hash.mix(bytes.extracting(parameter.name))
            hash.mix(bytes.extracting(parameter.value ?? 0..<0))
        }
        for field in [Field.contentType, .ifMatch, .ifNoneMatch] {
            var line = head.fields[field]
            while let value = line {
                hash.mix(bytes.extracting(value))
                line =
                    head.fields.isRepeated(field)
                    ? head.fields.next(field, after: value.upperBound, in: bytes) : nil
            }
            hash.end()
        }
        hash.mix(body)
        self.init(parsing: bytes.extracting(key), request: hash.value)
    }
}

/// Two chains of 64 bits over byte strings and their lengths. They detect accidental reuse of a key, not
/// forgery: a forger could only have requests of his own refused.
private struct RequestHash {
    private var words: (UInt64, UInt64) = (0x243F_6A88_85A3_08D3, 0x1319_8A2E_0370_7344)

    var value: IdempotencyKey.Fingerprint { IdempotencyKey.Fingerprint(high: words.0, low: words.1) }

    /// Marks the end of a list.
    mutating func end() { mix(.max) }

    /// Mixes in the count, then eight bytes at a time. For the rest, it uses the last eight bytes.
    mutating func mix(_ bytes: Span<UInt8>) {
        mix(UInt64(bytes.count))
        var offset = 0
        while offset &+ 8 <= bytes.count {
            mix(word(bytes, at: offset))
            offset &+= 8
        }
        if offset == bytes.count { return }
        if offset > 0 { return mix(word(bytes, at: bytes.count - 8)) }
        var last: UInt64 = 0
        for offset in bytes.indices { last = last << 8 | UInt64(bytes[offset]) }
        mix(last)
    }

    /// The eight bytes at `offset`, big-endian.
    @inline(__always)
    private func word(_ bytes: Span<UInt8>, at offset: Int) -> UInt64 {
        UInt64(bigEndian: unsafe bytes.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }

    /// Both steps are invertible, so that no part is lost. They differ, so that parts which collide in one do
    /// not collide in the other.
    @inline(__always)
    private mutating func mix(_ word: UInt64) {
        words.0 = (words.0 ^ word) &* 0x9FB2_1C65_1E98_DF25
        words.0 ^= words.0 &>> 32
        words.1 = (words.1 &+ word) &* 0xD6E8_FEB8_6659_FD93
        words.1 ^= words.1 &>> 29
    }
}
