// The send buffer of a connection: copies small slices, and references large shared ones.
internal import Glibc
public import RastTLS

/// The result of a flush.
public enum FlushResult: Hashable, Sendable {
    /// The kernel has accepted all bytes.
    case sent
    /// The socket's buffer is full. The poller reports when it is writable again.
    case blocked
    /// The call has sent as many bytes as it may. The socket may take more, and no event will report that.
    case paused
    case broken
}

/// The unsent bytes of a connection.
///
/// Slices of shared buffers are copied below 4 KiB, because sending one copy is cheaper than a vector. Larger
/// slices are referenced. With 16 KiB or more unsent, as for a peer that catches up, the threshold is 1 KiB:
/// then copies would need newly allocated memory, which costs more.
public struct SendBuffer: Sendable {
    /// The buffer for small slices. Append to it directly.
    public var bytes: [UInt8] = []
    private var slices: [BufferSlice] = []
    private var slicesSent = 0
    /// The bytes already sent of the first slice in ``slices``, or of ``bytes`` if there is none.
    private var sent = 0
    private var sliceBytes = 0
    /// The part of ``sliceBytes`` whose memory its owner counts.
    private var bytesCountedElsewhere = 0
    /// Whether `bytes` is or was shared with others. Clearing a shared array would copy it.
    private var isBufferShared = false

    private struct BufferSlice: Sendable {
        let bytes: [UInt8]
        let range: Range<Int>
        var isCountedElsewhere = false
    }
    private static let copiedBytesMax = 16 << 10
    private static let vectorsMax = 64
    /// A buffer larger than this is not kept when all is sent.
    private static let keptBytesMax = 64 << 10

    public init() {}

    /// The number of unsent bytes.
    public var count: Int { sliceBytes + bytes.count - sent }
    public var isEmpty: Bool { count == 0 }
    /// The memory that the buffer holds while it has unsent bytes, without ``append(reference:)``.
    public var bytesHeld: Int { isEmpty ? 0 : sliceBytes - bytesCountedElsewhere + bytes.capacity }

    /// Appends a slice of a buffer that may be shared.
    public mutating func append(_ shared: [UInt8], _ range: Range<Int>) {
        // Appending to a shared array would copy all of it.
        if isBufferShared, bytes.count >= 4 << 10 { seal() }
        let isSmall = count < Self.copiedBytesMax ? range.count < 4 << 10 : range.count < 1 << 10
        if isSmall {
            shared.withUnsafeBufferPointer { bytes.append(contentsOf: $0[range]) }
            return
        }
        seal()
        slices.append(BufferSlice(bytes: shared, range: range))
        sliceBytes += range.count
    }

    /// Appends a complete buffer that may be shared. If nothing is unsent, it is not copied, because usually
    /// all of it is sent at once.
    public mutating func append(whole shared: [UInt8]) {
        guard isEmpty, bytes.isEmpty, !shared.isEmpty else { return append(shared, 0..<shared.count) }
        bytes = shared
        isBufferShared = true
    }

    /// Appends a buffer that many connections send. It is never copied, and its owner counts its memory.
    public mutating func append(reference shared: [UInt8]) {
        if shared.isEmpty { return }
        seal()
        slices.append(BufferSlice(bytes: shared, range: 0..<shared.count, isCountedElsewhere: true))
        sliceBytes += shared.count
        bytesCountedElsewhere += shared.count
    }

    /// Turns `bytes` into a slice, so that a referenced one can follow.
    private mutating func seal() {
        if bytes.isEmpty { return }
        if slices.isEmpty {
            slices.append(BufferSlice(bytes: bytes, range: sent..<bytes.count))
            sliceBytes += bytes.count - sent
            sent = 0
        } else {
            slices.append(BufferSlice(bytes: bytes, range: 0..<bytes.count))
            sliceBytes += bytes.count
        }
        bytes = []
        isBufferShared = false
    }

    /// Sends until the buffer is empty, the socket is not writable, or `bytesMax` bytes are sent.
    public mutating func flush(
        to descriptor: borrowing Descriptor, tls: TLSSession? = nil, bytesMax: Int = .max
    ) -> FlushResult {
        if let tls { return flush(through: tls, bytesMax: bytesMax) }
        var left = bytesMax
        while !isEmpty {
            if left <= 0 { return .paused }
            let result =
                slices.isEmpty
                ? sendBytes(to: descriptor.raw, atMost: left) : sendSlices(to: descriptor.raw, atMost: left)
            if result < 0 {
                if errno == EINTR { continue }
                return errno == EAGAIN || errno == EWOULDBLOCK ? .blocked : .broken
            }
            advance(result)
            left -= result
        }
        clear()
        return .sent
    }

    private mutating func flush(through tls: TLSSession, bytesMax: Int) -> FlushResult {
        var left = bytesMax
        while !isEmpty {
            if left <= 0 { return .paused }
            switch sendRecord(through: tls) {
            case .blocked: return .blocked
            case .ended, .broken: return .broken
            case .bytes(let count):
                advance(count)
                left -= count
            }
        }
        clear()
        return .sent
    }

    /// Sends one record that is as full as possible. So after `.blocked`, the next call has at least the same
    /// bytes, as TLS requires.
    private func sendRecord(through tls: TLSSession) -> TLSTransfer {
        if slices.isEmpty { return bytes[sent...].withUnsafeBytes { tls.write($0) } }
        let first = slices[slicesSent].bytes[slices[slicesSent].range].dropFirst(sent)
        if first.count >= Self.recordBytes { return first.withUnsafeBytes { tls.write($0) } }
        var record = Array(first)
        for slice in slices[(slicesSent + 1)...] {
            if record.count == Self.recordBytes { break }
            record += slice.bytes[slice.range].prefix(Self.recordBytes - record.count)
        }
        record += bytes.prefix(Self.recordBytes - record.count)
        return record.withUnsafeBytes { tls.write($0) }
    }
    /// The most plain text in a record (RFC 8446 §5.1).
    private static let recordBytes = 16 << 10

    /// Removes the end of `bytes`, from `start` on.
    public mutating func truncate(from start: Int) {
        // Copy, so that the memory is released.
        bytes = Array(bytes[..<start])
    }

    /// Discards all unsent bytes.
    public mutating func clear() {
        slices.removeAll()
        slicesSent = 0
        sliceBytes = 0
        bytesCountedElsewhere = 0
        sent = 0
        if isBufferShared || bytes.capacity > Self.keptBytesMax {
            bytes = []
            isBufferShared = false
        } else {
            bytes.removeAll(keepingCapacity: true)
        }
    }

    /// Releases the memory of an idle connection except for a small buffer. Precondition: nothing is unsent.
    public mutating func shrink() {
        precondition(isEmpty)
        if bytes.capacity > Self.idleBytesMax { bytes = [] }
        if slices.capacity > 0 { slices = [] }
    }
    private static let idleBytesMax = 2 << 10

    private func sendBytes(to raw: Int32, atMost bytesMax: Int) -> Int {
        bytes.withUnsafeBytes { buffer in
            send(
                raw, buffer.baseAddress.map { $0 + sent }, min(buffer.count - sent, bytesMax),
                Int32(MSG_NOSIGNAL))
        }
    }

    private func sendSlices(to raw: Int32, atMost bytesMax: Int) -> Int {
        withUnsafeTemporaryAllocation(of: iovec.self, capacity: Self.vectorsMax) { vectors in
            gather(vectors, from: slicesSent, count: 0, atMost: bytesMax, to: raw)
        }
    }

    /// Collects the slices by recursion, so that all buffer pointers are valid during the system call.
    private func gather(
        _ vectors: UnsafeMutableBufferPointer<iovec>, from next: Int, count: Int, atMost bytesMax: Int,
        to raw: Int32
    ) -> Int {
        if next > slices.count || count == vectors.count || bytesMax == 0 {
            return sendVectors(vectors, count, to: raw)
        }
        let isTail = next == slices.count
        let source = isTail ? bytes : slices[next].bytes
        let range = isTail ? 0..<bytes.count : slices[next].range
        let start = range.lowerBound + (count == 0 ? sent : 0)
        if start == range.upperBound { return sendVectors(vectors, count, to: raw) }
        let length = min(range.upperBound - start, bytesMax)
        return source.withUnsafeBytes { buffer in
            vectors[count] = iovec(
                iov_base: UnsafeMutableRawPointer(mutating: buffer.baseAddress.map { $0 + start }),
                iov_len: length)
            return gather(
                vectors, from: next + 1, count: count + 1, atMost: bytesMax - length, to: raw)
        }
    }

    private func sendVectors(
        _ vectors: UnsafeMutableBufferPointer<iovec>, _ count: Int, to raw: Int32
    ) -> Int {
        var message = msghdr()
        message.msg_iov = vectors.baseAddress
        message.msg_iovlen = count
        return sendmsg(raw, &message, Int32(MSG_NOSIGNAL))
    }

    /// Marks `count` more bytes as sent, and releases completed slices.
    private mutating func advance(_ count: Int) {
        var left = count
        while slicesSent < slices.count {
            let open = slices[slicesSent].range.count - sent
            if left < open {
                sent += left
                if slicesSent >= Self.vectorsMax {
                    slices.removeFirst(slicesSent)
                    slicesSent = 0
                }
                return
            }
            left -= open
            sliceBytes -= slices[slicesSent].range.count
            if slices[slicesSent].isCountedElsewhere {
                bytesCountedElsewhere -= slices[slicesSent].range.count
            }
            sent = 0
            slicesSent += 1
        }
        slices.removeAll(keepingCapacity: true)
        slicesSent = 0
        sent += left
    }
}
