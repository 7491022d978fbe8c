// A fast path for simple puts. It takes a third of the instructions of the general decoder.
internal import RastJSON

extension CommandReader {
    /// Reads a put without conditions, if its members have the encoder's order. Returns nil for all other
    /// bytes, which ``read(_:)`` must decode.
    ///
    /// If this function returns a put, ``read(_:)`` returns an equal one.
    static func readSimplePut(_ bytes: Span<UInt8>) -> (at: ClusterTime, put: ParsedPut)? {
        var offset = 0
        guard skip("{\"at\":", bytes, &offset), let at = number(bytes, &offset),
            skip(",\"put\":{\"key\":", bytes, &offset), let key = string(bytes, &offset),
            skip(",\"value\":", bytes, &offset), let value = string(bytes, &offset)
        else { return nil }
        var contentType: JSONString?
        if skip(",\"type\":", bytes, &offset) {
            contentType = string(bytes, &offset)
            guard contentType != nil else { return nil }
        }
        guard skip("}}", bytes, &offset), offset == bytes.count else { return nil }
        let put = ParsedPut(
            key: key, value: value, isBase64: false, contentType: contentType, precondition: .none,
            lifetime: .unbounded)
        return (ClusterTime(milliseconds: at), put)
    }

    /// Skips a literal, if the bytes continue with it.
    @inline(__always)
    private static func skip(_ literal: StaticString, _ bytes: Span<UInt8>, _ offset: inout Int) -> Bool {
        let count = literal.utf8CodeUnitCount
        guard bytes.count &- offset >= count else { return false }
        let isMatch = unsafe bytes.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return false }
            return unsafe areEqualBytes(start + offset, UnsafeRawPointer(literal.utf8Start), count: count)
        }
        if isMatch { offset &+= count }
        return isMatch
    }

    /// Reads a decimal number up to the next comma.
    @inline(__always)
    private static func number(_ bytes: Span<UInt8>, _ offset: inout Int) -> UInt64? {
        let start = offset
        while offset < bytes.count, bytes[offset] != UInt8(ascii: ",") { offset &+= 1 }
        // JSON allows no leading zeros.
        guard offset > start, offset &- start == 1 || bytes[start] != UInt8(ascii: "0") else { return nil }
        return unsignedInteger(start..<offset, in: bytes)
    }

    @inline(__always)
    private static func string(_ bytes: Span<UInt8>, _ offset: inout Int) -> JSONString? {
        var scanner = JSONScanner(at: offset)
        do throws(JSONSyntaxError) {
            guard case .string(let text) = try scanner.next(in: bytes) else { return nil }
            offset = scanner.position
            return text
        } catch {
            return nil
        }
    }
}
