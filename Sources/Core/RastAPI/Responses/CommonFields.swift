// The properties that responses share: common header fields, and options (http-api.md §5).
public import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// The header fields that all responses of a node have, already encoded.
public struct CommonFields: Sendable {
    /// `Date` and `Rast-Node`.
    @usableFromInline var lines: [UInt8] = []
    private let node: UInt64

    /// No fields.
    init() { node = 0 }

    /// - Parameter node: this node's id.
    public init(node: UInt64) {
        self.node = node
        setTime(secondsSince1970: 0)
    }

    /// Sets the time of the `Date` field. Call this once a second.
    public mutating func setTime(secondsSince1970: Int) {
        // A new array, because another thread may have read the old one.
        lines = Array("Date: \(Timestamp(seconds: secondsSince1970).httpDate)\r\n".utf8)
        lines.append("Rast-Node: ", node)
        lines.append(literal: "\r\n")
    }
}

/// How a response is written: with or without its body, and whether the connection stays open.
public struct ResponseOptions: Sendable, Equatable {
    /// The request was a HEAD. The response has the same head, but no body.
    public var isHead: Bool
    public var isVersion10: Bool
    /// Whether another request may follow.
    public var keepAlive: Bool
    /// The request is one of an `EventSource`, which gives up for good after an error status.
    public var isForEventSource = false
    /// Errors have the form of etcd's.
    public var isForEtcd = false
    /// Messages and errors of etcd's API have the form of gRPC.
    public var isForGRPC = false

    public init(isHead: Bool = false, isVersion10: Bool = false, keepAlive: Bool = true) {
        self.isHead = isHead
        self.isVersion10 = isVersion10
        self.keepAlive = keepAlive
    }

    /// The options that a request asks for.
    public init(_ head: borrowing RequestHead) {
        self.init(isHead: head.method == .head, isVersion10: head.isVersion10, keepAlive: head.keepAlive)
    }

    /// The same options, but the connection is closed after the response.
    public var closing: ResponseOptions {
        var options = self
        options.keepAlive = false
        return options
    }
}
