// The follower's request from which an entry comes (rule 18).
internal import RastJSON

/// Names a forwarded request. It has no effect on the store. The command itself, with its
/// author and the leader's clock, is the member `do`:
///
/// ```json
/// {"origin":[2,5,17],"do":{"at":123456,"put":{"key":"a","value":"x"}}}
/// ```
public struct WriteOrigin: Equatable, Sendable {
    public let node: UInt64
    public let incarnation: UInt64
    /// The number of the request among those that this incarnation has forwarded.
    public let number: UInt64

    public init(node: UInt64, incarnation: UInt64, number: UInt64) {
        (self.node, self.incarnation, self.number) = (node, incarnation, number)
    }

    /// Appends the text before the command. A closing brace must follow the command.
    public func appendOpening(to out: inout [UInt8]) {
        out.append("{\"origin\":[", node)
        out.append(",", incarnation)
        out.append(",", number)
        out.append(literal: "],\"do\":")
    }

    /// Decodes an origin, and finds its command. Returns nil unless the bytes have the encoder's form.
    @inline(__always)
    public static func read(_ bytes: Span<UInt8>) -> (origin: WriteOrigin, command: Range<Int>)? {
        CommandWrapper.origin.begins(bytes) ? decode(bytes) : nil
    }

    private static func decode(_ bytes: Span<UInt8>) -> (origin: WriteOrigin, command: Range<Int>)? {
        typealias Reader = CommandReader
        var offset = 0
        guard Reader.skip("{\"origin\":[", bytes, &offset), let node = Reader.number(bytes, &offset),
            Reader.skip(",", bytes, &offset), let incarnation = Reader.number(bytes, &offset),
            Reader.skip(",", bytes, &offset), let number = Reader.number(bytes, &offset, before: "]"),
            Reader.skip("],\"do\":", bytes, &offset), bytes[bytes.count - 1] == UInt8(ascii: "}")
        else { return nil }
        return (WriteOrigin(node: node, incarnation: incarnation, number: number), offset..<bytes.count - 1)
    }
}
