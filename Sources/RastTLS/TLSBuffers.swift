// The encrypted bytes of a session whose socket belongs to another library.
internal import Glibc

/// Acts as a nonblocking socket that is never full. Its owner moves the bytes from and to the network.
public final class TLSBuffers {
    public var received: ArraySlice<UInt8> = []
    public var unsent: [UInt8] = []

    public init() {}

    /// As recv(2).
    func receive(into bytes: UnsafeMutableRawPointer?, count: Int) -> Int {
        if received.isEmpty {
            errno = EAGAIN
            return -1
        }
        let count = min(count, received.count)
        received.prefix(count).withUnsafeBytes {
            UnsafeMutableRawBufferPointer(start: bytes, count: count).copyMemory(from: $0)
        }
        received = count == received.count ? [] : received.dropFirst(count)
        return count
    }

    /// As send(2).
    func send(from bytes: UnsafeRawPointer?, count: Int) -> Int {
        unsent += UnsafeRawBufferPointer(start: bytes, count: count)
        return count
    }
}
