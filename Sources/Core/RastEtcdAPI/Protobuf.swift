// The wire format of Protocol Buffers: varints, and fields with their tags.
internal import RastAPI
internal import RastHTTP

/// A field as it was received.
struct ProtobufField {
    enum Value {
        case varint(UInt64)
        /// Bytes, a text, a message, or packed varints.
        case delimited(Range<Int>)
        /// No message of etcd has such a field, so it can only be skipped.
        case fixed
    }

    var number: UInt64 = 0
    var value = Value.delimited(0..<0)

    /// Reads the first field of `rest`, and removes it; nil if it is malformed.
    static func read(from rest: inout Range<Int>, _ body: Span<UInt8>) -> ProtobufField? {
        guard let tag = varint(from: &rest, body), (1..<1 << 29).contains(tag >> 3) else { return nil }
        var length: UInt64
        switch tag & 7 {
        case 0: return varint(from: &rest, body).map { ProtobufField(number: tag >> 3, value: .varint($0)) }
        case 1: length = 8
        case 2: length = varint(from: &rest, body) ?? .max
        case 5: length = 4
        default: return nil
        }
        guard length <= rest.count else { return nil }
        let range = rest.lowerBound..<rest.lowerBound + Int(length)
        rest = range.upperBound..<rest.upperBound
        return ProtobufField(number: tag >> 3, value: tag & 7 == 2 ? .delimited(range) : .fixed)
    }

    static func varint(from rest: inout Range<Int>, _ body: Span<UInt8>) -> UInt64? {
        var (number, shift, offset) = (UInt64(0), UInt64(0), rest.lowerBound)
        while offset < rest.upperBound, shift < 64 {
            let byte = body[offset]
            number |= UInt64(byte & 0x7F) &<< shift
            (shift, offset) = (shift + 7, offset + 1)
            guard byte < 0x80 else { continue }
            rest = offset..<rest.upperBound
            return number
        }
        return nil
    }

    /// The message of gRPC whose prefix is at `offset`; nil if it is not complete.
    static func message(at offset: Int, in body: Span<UInt8>) -> Range<Int>? {
        let start = offset + Request.grpcPrefixBytes
        guard start <= body.count else { return nil }
        var length = 0
        for index in offset + 1..<start { length = length << 8 | Int(body[index]) }
        return length <= body.count - start ? start..<start + length : nil
    }
}

/// The bytes that a varint takes.
func varintBytes(_ number: UInt64) -> Int { (70 - (number | 1).leadingZeroBitCount) / 7 }

/// The bytes that ``RastHTTP/BufferWriter/write(field:varint:)`` writes.
func fieldBytes(_ number: UInt64) -> Int { number == 0 ? 0 : 1 + varintBytes(number) }

extension BufferWriter {
    @inline(__always)
    mutating func write(varint number: UInt64) {
        var rest = number
        while rest >= 0x80 {
            write(byte: UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        write(byte: UInt8(truncatingIfNeeded: rest))
    }

    /// Writes a field whose number is below 16. Zero is the default, and is omitted.
    @inline(__always)
    mutating func write(field: UInt8, varint number: UInt64) {
        if number == 0 { return }
        write(byte: field << 3)
        write(varint: number)
    }

    /// Writes the tag and the length of such a field.
    @inline(__always)
    mutating func write(field: UInt8, length: Int) {
        write(byte: field << 3 | 2)
        write(varint: UInt64(length))
    }

    /// Writes such a field with these bytes, unless there are none.
    @inline(__always)
    mutating func write(field: UInt8, bytes: Span<UInt8>) {
        if bytes.isEmpty { return }
        write(field: field, length: bytes.count)
        write(bytes: bytes)
    }
}
