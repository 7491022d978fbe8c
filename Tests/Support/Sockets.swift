// Sockets of the tests: free ports, listeners, and raw connections to a node.
package import Foundation
import Synchronization

/// Free ports on 127.0.0.1.
package enum Ports {
    /// `scripts/run-suites` gives each concurrent process its own ports, as in `TEST_PORTS=10000-12999`.
    private static let range: ClosedRange<UInt16> = {
        let text = getenv("TEST_PORTS").map { String(cString: $0) } ?? ""
        let bounds = text.split(separator: "-").compactMap { UInt16($0) }.sorted()
        return bounds.count == 2 ? bounds[0]...bounds[1] : 10_000...31_999
    }()

    /// Ports are given in order, so that the port of a stopped node is not given again.
    private static let next = Mutex(UInt16.random(in: range))

    /// Chooses ports below the kernel's range for outgoing connections, so that no client takes the port of a
    /// stopped node.
    package static func free(_ count: Int, except taken: [UInt16] = []) throws -> [UInt16] {
        var ports: [UInt16] = []
        for _ in 0..<1_000 where ports.count < count {
            let port = next.withLock { next in
                next = next < range.upperBound ? next + 1 : range.lowerBound
                return next
            }
            if !ports.contains(port) && !taken.contains(port) && isFree(port) { ports.append(port) }
        }
        if ports.count < count { throw Unexpected("no \(count) free ports") }
        return ports
    }

    private static func isFree(_ port: UInt16) -> Bool {
        let socket = Sockets.make()
        defer { close(socket) }
        // A process that is just being started has a copy of this socket, which must not block the node.
        var isOn: Int32 = 1
        setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
        return Sockets.bind(socket, "127.0.0.1", port)
    }
}

/// Socket functions of the tests.
package enum Sockets {
    /// A TCP socket that no node inherits.
    static func make() -> Int32 {
        socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    }

    package static func address(_ host: String, _ port: UInt16) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        inet_pton(AF_INET, host, &address.sin_addr)
        return address
    }

    private static func with<R>(
        _ address: sockaddr_in, _ body: (UnsafePointer<sockaddr>, socklen_t) -> R
    ) -> R {
        withUnsafePointer(to: address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                body($0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
    }

    package static func bind(_ socket: Int32, _ host: String, _ port: UInt16) -> Bool {
        with(address(host, port)) { Glibc.bind(socket, $0, $1) == 0 }
    }

    package static func connect(_ socket: Int32, _ host: String, _ port: UInt16) -> Bool {
        with(address(host, port)) { Glibc.connect(socket, $0, $1) == 0 }
    }

    package static func listen(_ port: UInt16) throws -> Int32 {
        let socket = make()
        var isOn: Int32 = 1
        setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
        guard bind(socket, "127.0.0.1", port), Glibc.listen(socket, 256) == 0 else {
            close(socket)
            throw Unexpected("cannot listen at port \(port)")
        }
        setNonblocking(socket)
        return socket
    }

    package static func connect(_ host: String, _ port: UInt16) -> Int32? {
        let socket = make()
        var isOn: Int32 = 1
        setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &isOn, socklen_t(MemoryLayout<Int32>.size))
        guard connect(socket, host, port) else {
            close(socket)
            return nil
        }
        return socket
    }

    package static func setNonblocking(_ socket: Int32) {
        _ = fcntl(socket, F_SETFL, fcntl(socket, F_GETFL) | O_NONBLOCK)
        _ = fcntl(socket, F_SETFD, FD_CLOEXEC)
    }

    /// Closing the socket will send a reset.
    package static func setReset(_ socket: Int32) {
        var value = linger(l_onoff: 1, l_linger: 0)
        setsockopt(socket, SOL_SOCKET, SO_LINGER, &value, socklen_t(MemoryLayout<linger>.size))
    }
}

/// Raw TCP connections.
package enum RawConnection {
    private static func connect(_ port: UInt16) throws -> Int32 {
        let socket = Sockets.make()
        var time = timeval(tv_sec: 5, tv_usec: 0)
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
        guard Sockets.connect(socket, "127.0.0.1", port) else {
            close(socket)
            throw Unexpected("cannot connect to port \(port)")
        }
        return socket
    }

    /// Sends as much as the node accepts, and closes without reading.
    package static func send(_ bytes: [UInt8], to port: UInt16) throws {
        let socket = try connect(port)
        _ = Glibc.send(socket, bytes, bytes.count, Int32(MSG_NOSIGNAL))
        close(socket)
    }

    /// Sends bytes, and reads until the node closes or is silent for 5 s.
    package static func exchange(_ bytes: [UInt8], with port: UInt16) throws -> String {
        let socket = try connect(port)
        defer { close(socket) }
        _ = Glibc.send(socket, bytes, bytes.count, Int32(MSG_NOSIGNAL))
        var all: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4_096)
        while true {
            let count = recv(socket, &buffer, buffer.count, 0)
            if count <= 0 { return String(decoding: all, as: UTF8.self) }
            all += buffer[..<count]
        }
    }
}
