// Responses to a peer's pipelined requests, in the order of the requests (RFC 9112 §9.3.2).
internal import DequeModule
internal import RastIO

/// A request of a peer: the call of its connection, and its number there.
struct PeerRequestID {
    let call: CallID
    let number: UInt8
    /// Whether its response begins with the commit index (rule 32).
    var wantsCommit = false
}

/// The requests of one peer's connection that are under way.
struct PeerRequestQueue {
    /// The numbers of all requests under way differ from each other, and from that of the next one.
    static let countMax = Int(UInt8.max)
    /// Complete responses; nil where one is still to come.
    private var responses: Deque<[UInt8]?> = []
    private var first: UInt8 = 0
    /// The memory of large responses that wait for earlier ones.
    private(set) var bytesHeld = 0

    var isEmpty: Bool { responses.isEmpty }
    var isFull: Bool { responses.count >= Self.countMax }

    /// Whether all earlier requests are answered.
    func isFirst(_ number: UInt8) -> Bool { number == first }

    /// Whether no later request waits for this one.
    func isLast(_ number: UInt8) -> Bool { Int(number &- first) == responses.count - 1 }

    /// Adds a request, and returns its number.
    mutating func add() -> UInt8 {
        responses.append(nil)
        return first &+ UInt8(truncatingIfNeeded: responses.count - 1)
    }

    /// Takes a complete response, and appends to `out` those that have no unanswered request before them.
    /// Returns false if there is no such request.
    mutating func answer(_ number: UInt8, _ response: consuming [UInt8], to out: inout SendBuffer) -> Bool {
        let index = Int(number &- first)
        guard index < responses.count, responses[index] == nil else { return false }
        if response.count > BufferPool.bufferBytes { bytesHeld += response.count }
        responses[index] = response
        while let next = responses.first, let response = next {
            if response.count > BufferPool.bufferBytes {
                bytesHeld -= response.count
                out.append(response, 0..<response.count)
            } else {
                out.bytes.append(contentsOf: response)
            }
            responses.removeFirst()
            first &+= 1
        }
        return true
    }
}
