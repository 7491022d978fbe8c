// Responses to a peer's pipelined requests, in the order of the requests (RFC 9112 §9.3.2).
internal import DequeModule
internal import RastCollections
internal import RastService

/// A request of a peer: the call of its connection, and its number there.
struct PeerRequestID {
    let call: CallID
    let number: UInt16
    /// Of a forwarded request: see ``ForwardedClient/connection``.
    var clientConnection: UInt16 = 0
    /// Of a forwarded request.
    var source: RequestOrigin?
}

/// The requests of one peer's connection that are under way.
package struct PeerRequestQueue {
    /// The most requests of one connection. With round trips of 40 ms, that allows 100,000 a second.
    package static let countMax = 4_096
    /// Beyond this many requests, a further one is only read while all have less than ``requestBytesMax``.
    private static let largeCountMax = 255
    private static let requestBytesMax = 8 << 20

    /// A response is nil while it is still to come.
    private var requests: Deque<(bytes: Int, response: [UInt8]?)> = []
    private var first: UInt16 = 0
    private var requestBytes = 0
    private var responseBytes = 0

    var isEmpty: Bool { requests.isEmpty }
    var isFull: Bool {
        requests.count >= (requestBytes < Self.requestBytesMax ? Self.countMax : Self.largeCountMax)
    }
    /// The memory of the responses that wait for earlier ones.
    var bytesHeld: Int { BufferPool.excess(responseBytes) }

    /// Whether all earlier requests are answered.
    func isFirst(_ number: UInt16) -> Bool { number == first }

    /// Whether no later request waits for this one.
    func isLast(_ number: UInt16) -> Bool { Int(number &- first) == requests.count - 1 }

    /// Adds a request of this size, and returns its number.
    mutating func add(bytes: Int) -> UInt16 {
        requests.append((bytes, nil))
        requestBytes += bytes
        return first &+ UInt16(truncatingIfNeeded: requests.count - 1)
    }

    /// Takes a complete response, and appends to `out` those that have no unanswered request before them.
    /// Returns false if there is no such request.
    mutating func answer(_ number: UInt16, _ response: consuming [UInt8], to out: inout SendBuffer) -> Bool {
        let index = Int(number &- first)
        guard index < requests.count, requests[index].response == nil else { return false }
        responseBytes += response.count
        requests[index].response = response
        while let next = requests.first, let response = next.response {
            if response.count > BufferPool.bufferBytes {
                out.append(response, 0..<response.count)
            } else {
                out.bytes.append(contentsOf: response)
            }
            requestBytes -= next.bytes
            responseBytes -= response.count
            requests.removeFirst()
            first &+= 1
        }
        return true
    }
}
