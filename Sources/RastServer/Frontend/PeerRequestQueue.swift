// Responses to a peer's pipelined requests, in the order of the requests (RFC 9112 §9.3.2).
internal import RastNetwork

/// A request of a peer: its connection, and its number there.
struct PeerRequestID {
    let connection: SlotToken
    let number: UInt8
}

/// The requests of one peer's connection that are under way.
struct PeerRequestQueue {
    static let countMax = 64
    /// Complete responses; nil where one is still to come.
    private var responses: [[UInt8]?] = []
    private var first: UInt8 = 0

    var isEmpty: Bool { responses.isEmpty }
    var isFull: Bool { responses.count >= Self.countMax }

    /// Adds a request, and answers its number.
    mutating func add() -> UInt8 {
        responses.append(nil)
        return first &+ UInt8(truncatingIfNeeded: responses.count - 1)
    }

    /// Takes a complete response, and appends to `out` those that have no unanswered request before them.
    /// Answers false if there is no such request.
    mutating func answer(_ number: UInt8, _ response: consuming [UInt8], to out: inout [UInt8]) -> Bool {
        let place = Int(number &- first)
        guard place < responses.count, responses[place] == nil else { return false }
        responses[place] = response
        while let next = responses.first, let response = next {
            out.append(contentsOf: response)
            responses.removeFirst()
            first &+= 1
        }
        return true
    }
}
