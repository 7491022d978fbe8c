// The connection below a `TestClient`, and its form as a socket.
import Glibc

/// The result of one read.
package enum Arrival: Equatable {
    case bytes([UInt8])
    case closed
    case reset
    /// No byte is there, or none has come within 30 seconds.
    case nothing
}

/// A connection to a node. It is closed when it is released.
package protocol TestWire: AnyObject {
    /// Sends until the other end takes no more, and returns the number of bytes.
    func send(_ bytes: [UInt8]) -> Int
    func endSending()
    func receive(upTo count: Int, waits: Bool) -> Arrival
    var hasInput: Bool { get }
}

final class SocketWire: TestWire {
    private let socket: Int32

    init(_ port: UInt16, receiveBufferBytes: Int32?) throws {
        socket = Sockets.make()
        var time = timeval(tv_sec: 30, tv_usec: 0)
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
        // Bodies are sent at once, without waiting for the acknowledgement of the head.
        var yes: Int32 = 1
        setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &yes, socklen_t(MemoryLayout<Int32>.size))
        if var size = receiveBufferBytes {
            setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &size, socklen_t(MemoryLayout<Int32>.size))
        }
        guard Sockets.connect(socket, "127.0.0.1", port) else { throw Unexpected("connect: errno \(errno)") }
    }

    deinit { close(socket) }

    func send(_ bytes: [UInt8]) -> Int {
        var done = 0
        while done < bytes.count {
            let count = bytes[done...].withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            if count <= 0 { break }
            done += count
        }
        return done
    }

    func endSending() { shutdown(socket, Int32(SHUT_WR)) }

    func receive(upTo count: Int, waits: Bool) -> Arrival {
        var chunk = [UInt8](repeating: 0, count: count)
        let received = recv(socket, &chunk, count, waits ? 0 : Int32(MSG_DONTWAIT))
        if received < 0 { return errno == ECONNRESET ? .reset : .nothing }
        return received == 0 ? .closed : .bytes(Array(chunk[..<received]))
    }

    var hasInput: Bool {
        var byte: UInt8 = 0
        return recv(socket, &byte, 1, Int32(MSG_PEEK | MSG_DONTWAIT)) > 0
    }
}
