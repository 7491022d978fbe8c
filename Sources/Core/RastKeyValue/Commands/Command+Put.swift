// Encodes the strings of a put, for single puts and for those in transactions.
internal import RastJSON

extension Command {
    /// Appends `separator` and the member `put`, up to the end of its strings. The caller closes it.
    @inline(__always)
    static func appendPutOpening(
        after separator: StaticString, key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        to out: inout [UInt8]
    ) {
        guard isPlain(key), isPlain(value), isPlain(contentType) else {
            out.append(literal: separator)
            return appendPutOpening(escaping: key, value: value, contentType: contentType, to: &out)
        }
        // One write takes half the instructions of single appends. The literals below have 36 bytes. A
        // long value gets room for the members that follow, so that it is not copied again for them.
        let spare = min(value.count / 8, 256)
        let capacity = separator.utf8CodeUnitCount + key.count + value.count + contentType.count + 36 + spare
        out.append(addingCapacity: capacity) { output in
            unsafe output.withUnsafeMutableBufferPointer { buffer, count in
                guard let start = buffer.baseAddress else { return }
                var end = unsafe start + count
                unsafe write(separator, to: &end)
                unsafe write("\"put\":{\"key\":\"", to: &end)
                unsafe write(key, to: &end)
                unsafe write("\",\"value\":\"", to: &end)
                unsafe write(value, to: &end)
                if !contentType.isEmpty {
                    unsafe write("\",\"type\":\"", to: &end)
                    unsafe write(contentType, to: &end)
                }
                unsafe write("\"", to: &end)
                count = unsafe end - start
            }
        }
    }

    @inline(never)
    private static func appendPutOpening(
        escaping key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>, to out: inout [UInt8]
    ) {
        out.append(literal: "\"put\":{\"key\":")
        out.append(jsonString: key)
        append(value: value, to: &out)
        if contentType.isEmpty { return }
        out.append(literal: ",\"type\":")
        out.append(jsonString: contentType)
    }

    @inline(__always)
    private static func write(_ literal: StaticString, to end: inout UnsafeMutablePointer<UInt8>) {
        unsafe end.initialize(from: literal.utf8Start, count: literal.utf8CodeUnitCount)
        unsafe end += literal.utf8CodeUnitCount
    }

    @inline(__always)
    private static func write(_ bytes: Span<UInt8>, to end: inout UnsafeMutablePointer<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { source in
            guard let from = source.baseAddress else { return }
            unsafe end.initialize(from: from, count: source.count)
        }
        unsafe end += bytes.count
    }
}
