// A server with prepared responses, for situations that a real cluster has only by chance.
import Foundation
import Synchronization

/// Answers each connection with the next response, and repeats the last one. Status 0 hangs up instead.
package final class CannedServer: Sendable {
    package let url: String
    private let listener: Int32
    private let bodyDelay: Double
    private let received = Mutex<[String]>([])
    private let isEnded = Atomic(false)

    package var requests: [String] { received.withLock { $0 } }

    /// From `silentAfter` seconds after the first request on, connections get no response. Each body follows
    /// `bodyDelay` seconds after its head.
    package init(
        _ responses: [(status: Int, body: String)], silentAfter: Double = .infinity, bodyDelay: Double = 0
    ) throws {
        self.bodyDelay = bodyDelay
        let port = try Ports.free(1)[0]
        url = "http://127.0.0.1:\(port)"
        listener = try Sockets.listen(port)
        Thread.detachNewThread { [self] in
            var silentFrom = Double.infinity
            while !isEnded.load(ordering: .relaxed) {
                let events = Clock.now < silentFrom ? POLLIN : 0
                var event = pollfd(fd: listener, events: Int16(events), revents: 0)
                guard poll(&event, 1, 50) == 1, Clock.now < silentFrom else { continue }
                silentFrom = min(silentFrom, Clock.now + silentAfter)
                answer(responses[min(requests.count, responses.count - 1)])
            }
            close(listener)
        }
    }

    package func end() { isEnded.store(true, ordering: .relaxed) }

    private func answer(_ response: (status: Int, body: String)) {
        let socket = accept(listener, nil, nil)
        guard socket >= 0 else { return }
        defer { close(socket) }
        // The client sends a small request with one call.
        var bytes = [UInt8](repeating: 0, count: 4_096)
        let count = max(0, recv(socket, &bytes, bytes.count, 0))
        received.withLock { $0.append(String(decoding: bytes[..<count], as: UTF8.self)) }
        if response.status != 0 {
            let head = "HTTP/1.1 \(response.status) X\r\nContent-Length: \(response.body.utf8.count)\r\n\r\n"
            send(socket, head, head.utf8.count, Int32(MSG_NOSIGNAL))
            if bodyDelay > 0 { _ = Clock.poll(seconds: bodyDelay) { isEnded.load(ordering: .relaxed) } }
            send(socket, response.body, response.body.utf8.count, Int32(MSG_NOSIGNAL))
        }
        shutdown(socket, Int32(SHUT_RDWR))
    }
}
