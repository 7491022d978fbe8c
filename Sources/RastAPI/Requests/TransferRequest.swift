// Parses the body of POST /cluster/leader (http-api.md §8).
internal import RastJSON

/// A request to transfer leadership.
public struct TransferRequest: Sendable, Equatable {
    /// The id of the new leader; nil for any member that has caught up.
    public let id: UInt64?

    /// Parses `{"id":2}`, `{}`, or an empty body.
    ///
    /// - Throws: `400` `bad_json`, with the problem and its position.
    public init(_ body: Span<UInt8>) throws(Refusal) {
        var scanner = try JSONScanner(body: body)
        // (It may have a byte order mark alone.)
        id = scanner.position == body.count ? nil : try TransferRequest.read(body, &scanner)
    }

    private static func read(_ body: Span<UInt8>, _ scanner: inout JSONScanner) throws(Refusal) -> UInt64? {
        let start = scanner.position
        var id: UInt64?
        guard try scanner.nextToken(ofBody: body) == .objectStart else {
            throw .badJSON(at: start, "an object such as {\"id\":2} was expected")
        }
        while true {
            guard case .name(let name) = try scanner.nextToken(ofBody: body) else {
                // The scanner throws if anything follows the object.
                _ = try scanner.nextToken(ofBody: body)
                return id
            }
            guard name.equals("id", in: body) else {
                throw .badJSON(at: name.range.lowerBound, "the only name allowed here is id")
            }
            guard id == nil else { throw .badJSON(at: name.range.lowerBound, "the name id is given twice") }
            let offset = scanner.position
            guard case .number(let digits) = try scanner.nextToken(ofBody: body),
                let number = integer(digits, in: body), number > 0
            else { throw .badJSON(at: offset, "a member's id was expected: an integer from 1") }
            id = number
        }
    }
}
