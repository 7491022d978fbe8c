// Checks the Host field of a node without authentication, against DNS rebinding (http-api.md §9).
public import RastHTTP

/// The names at which a node that authenticates nobody may be called.
///
/// In a DNS rebinding attack, a web page resolves its own domain to the node's address. So the node accepts
/// every host that a stranger cannot register, and otherwise only the names that it was given.
public struct HostNames: Sendable {
    /// A name without a port matches any port.
    private let names: [[UInt8]]

    /// Reserved by RFC 6761, RFC 8375 and ICANN, or used by Kubernetes. Any device on a network can claim
    /// other names under `.local` with multicast DNS.
    private static let reservedSuffixes = [".localhost", ".cluster.local", ".home.arpa", ".internal"]
        .map { Array($0.utf8) }

    /// Accepts these names too.
    public init(_ names: [String]) { self.names = names.map { Array($0.utf8) } }

    /// Whether the host needs ``check(_:in:isClosed:)``: it has a dot, and is not an IPv4 address.
    @inline(__always)
    public static func mayBePublicName(_ host: Span<UInt8>) -> Bool {
        var (hasDot, hasLetter) = (false, false)
        for index in host.indices {
            if host[index] == UInt8(ascii: ".") { hasDot = true }
            if host[index] > UInt8(ascii: ":") { hasLetter = true }
        }
        return hasDot && hasLetter
    }

    /// Refuses a request whose Host is not accepted. A page may set any other field, so no other counts.
    ///
    /// At a node that `isClosed` to other machines, a foreign name suggests a proxy. `--allow-host` would
    /// admit all clients of that proxy, so the refusal advises a token.
    public func check(_ head: borrowing RequestHead, in bytes: Span<UInt8>, isClosed: Bool) throws(Refusal) {
        guard let host = head.host, !accepts(bytes.extracting(host)) else { return }
        let advice =
            isClosed
            ? "If a proxy or tunnel relays the request, create a token with "
                + "`rast token create root --admin`. For a local client, add that name to --allow-host."
            : "To accept it, add that name to the node's --allow-host."
        let name = OriginPolicy.text(bytes.extracting(host))
        throw Refusal(403, .crossOrigin, "The Host header \"\(name)\" is not a name of this node. \(advice)")
    }

    private func accepts(_ host: Span<UInt8>) -> Bool {
        let name = host.extracting(0..<Self.nameEnd(host))
        if !Self.mayBePublicName(host) || Self.isIPv6Address(name) || Self.isReserved(name) { return true }
        for accepted in names {
            let span = accepted.span
            let hasPort = Self.nameEnd(span) < span.count
            if OriginPolicy.areEqualIgnoringCase(hasPort ? host : name, span) { return true }
        }
        return false
    }

    private static func isReserved(_ name: Span<UInt8>) -> Bool {
        // A fully qualified name ends in a dot.
        let end = !name.isEmpty && name[name.count - 1] == UInt8(ascii: ".") ? name.count - 1 : name.count
        for suffix in reservedSuffixes where suffix.count < end {
            if OriginPolicy.areEqualIgnoringCase(name.extracting(end - suffix.count..<end), suffix.span) {
                return true
            }
        }
        return false
    }

    private static func isIPv6Address(_ name: Span<UInt8>) -> Bool {
        name.count > 2 && name[0] == UInt8(ascii: "[") && name[name.count - 1] == UInt8(ascii: "]")
    }

    /// The end of the name, before an optional port.
    private static func nameEnd(_ host: Span<UInt8>) -> Int {
        var index = host.count
        while index > 0, host[index - 1] &- 0x30 < 10 { index -= 1 }
        return index > 0 && host[index - 1] == UInt8(ascii: ":") ? index - 1 : host.count
    }
}
