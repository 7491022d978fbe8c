// Which requests a client can send again to the leader (http-api.md §5).
internal import RastHTTP

extension Request {
    /// Whether clients that follow redirects can repeat the request at another node. Otherwise a follower
    /// forwards it.
    ///
    /// - With `Authorization`, clients drop the field on the way to another host.
    /// - A chunked body often comes from an iterator or a pipe. After the redirect it is used up, and an
    ///   empty value would be stored.
    /// - With `Expect`, some clients (Java 17) wait for `100 Continue` for ever. HTTP/1.0 ignores the
    ///   expectation, but a proxy may have passed on the field of such a client.
    /// - With `Origin`, it comes from a web page. After a redirect from one foreign origin to another, the
    ///   browser sends `Origin: null`, which no node accepts. A page of this node would be a foreign one at
    ///   the leader.
    static func isRepeatable(_ head: borrowing RequestHead) -> Bool {
        guard head[.authorization] == nil, head[.expect] == nil, head[.origin] == nil else { return false }
        return head.framing != .chunked
    }
}
