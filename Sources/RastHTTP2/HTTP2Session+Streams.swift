// Sends the fields, the body and the end of a stream.
internal import CRastNghttp2

extension HTTP2Session {
    /// Bodies wait while this many bytes are unsent. So they stay with their calls, which count their memory.
    public static let unsentBytesMax = 256 << 10

    /// The bytes of bodies that all streams together may send now.
    public var allowance: Int {
        guard isUsable else { return 0 }
        let window = Int(unsafe nghttp2_session_get_remote_window_size(raw))
        return min(window, Self.unsentBytesMax - unsentBytes - output.count)
    }

    /// The bytes that the client takes on a stream; nil if the stream has ended.
    public func window(of id: Int32) -> Int? {
        guard isUsable else { return nil }
        let window = Int(unsafe nghttp2_session_get_stream_remote_window_size(raw, id))
        return window < 0 ? nil : window
    }

    /// Ends a stream at once, unless it has ended.
    public func reset(_ id: Int32, _ code: HTTP2ErrorCode) {
        guard window(of: id) != nil else { return }
        check(unsafe nghttp2_submit_rst_stream(raw, 0, id, code.rawValue))
        writeFrames()
    }

    /// Sends a head, or without a status a trailer. `lines` are fields of HTTP/1.1, each with its line end.
    func send(status: Int?, _ lines: Span<UInt8>, on id: Int32, isLast: Bool) {
        guard isUsable else { return }
        if status != nil { resets.earn() }
        let code = status ?? 0
        let digits = (UInt8(0x30 + code / 100), UInt8(0x30 + code / 10 % 10), UInt8(0x30 + code % 10))
        unsafe responseFields.removeAll(keepingCapacity: true)
        unsafe withUnsafeBytes(of: digits) { digits in
            unsafe lines.withUnsafeBufferPointer { lines in
                let name: StaticString = ":status"
                if status != nil {
                    unsafe addField(
                        .init(start: name.utf8Start, count: 7), digits.assumingMemoryBound(to: UInt8.self))
                }
                unsafe addFields(lines)
                // The library copies the fields, and lowercases their names.
                let flags = UInt8(isLast ? NGHTTP2_FLAG_END_STREAM.rawValue : 0)
                check(
                    unsafe nghttp2_submit_headers(
                        raw, flags, id, nil, responseFields, responseFields.count, nil))
            }
        }
        writeFrames()
    }

    private func addFields(_ lines: UnsafeBufferPointer<UInt8>) {
        var rest = unsafe lines[...]
        while let colon = unsafe rest.firstIndex(of: UInt8(ascii: ":")),
            let end = unsafe rest[colon...].firstIndex(of: 0x0D)
        {
            let name = unsafe UnsafeBufferPointer(rebasing: rest[..<colon])
            if unsafe !name.span.isConnectionSpecific {
                unsafe addField(name, UnsafeBufferPointer(rebasing: rest[min(colon + 2, end)..<end]))
            }
            unsafe rest = rest[end...].dropFirst(2)
        }
    }

    private func addField(_ name: UnsafeBufferPointer<UInt8>, _ value: UnsafeBufferPointer<UInt8>) {
        unsafe responseFields.append(
            nghttp2_nv(
                name: .init(mutating: name.baseAddress), value: .init(mutating: value.baseAddress),
                namelen: name.count, valuelen: value.count, flags: 0))
    }

    /// Sends a part of a body, which must fit into the windows.
    func send(_ data: Span<UInt8>, on id: Int32, isLast: Bool) {
        guard isUsable else { return }
        unsafe data.withUnsafeBufferPointer { data in
            var source = unsafe Self.offer
            let flags = UInt8(isLast ? NGHTTP2_FLAG_END_STREAM.rawValue : 0)
            unsafe offered = data
            check(unsafe nghttp2_submit_data(raw, flags, id, &source))
            writeFrames()
            // The library must not ask for the rest later, when another stream's bytes are offered.
            if unsafe !exchange(&offered, with: .init(start: nil, count: 0)).isEmpty {
                reset(id, .internalError)
            }
        }
    }
}
