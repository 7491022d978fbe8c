// Checks the Origin and Host fields, against cross-origin requests and DNS rebinding (http-api.md §9).
public import RastHTTP
internal import RastJSON

/// The origins and hosts that a node accepts, besides its own origin.
///
/// A class, so that copies of the limits stay small. It is immutable.
public final class OriginPolicy: Sendable {
    /// In lower case: `https://kv.example.com`.
    private let origins: [[UInt8]]
    /// In lower case, with or without a port. If it is empty, any host is accepted.
    private let hosts: [[UInt8]]
    /// The schemes of the node's own origin.
    public let schemes: Schemes

    public enum Schemes: Sendable { case http, https, both }

    /// Accepts these origins, besides the node's own. If `hosts` is not empty, all other hosts are refused,
    /// except addresses and `localhost`. A host without a port matches any port.
    public init(origins: [String], hosts: [String], schemes: Schemes = .http) {
        self.schemes = schemes
        self.origins = origins.map { OriginPolicy.lowercased(Array($0.utf8).span) }
        self.hosts = hosts.map { OriginPolicy.lowercased(Array($0.utf8).span) }
    }

    /// Whether the text is an origin of the web: scheme, `://`, host, and a port unless it is the scheme's
    /// default.
    public static func isOrigin(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        guard let start = hostOffset(bytes.span), start < bytes.count else { return false }
        return isHost(bytes.span.extracting(start..<bytes.count))
    }

    /// Whether the text is a host name, with or without a port.
    public static func isHost(_ text: String) -> Bool { !text.isEmpty && isHost(Array(text.utf8).span) }

    /// Whether only listed names are accepted in the Host field.
    public var restrictsHosts: Bool { !hosts.isEmpty }

    /// Whether a stranger could own the name in a Host field: it has a dot, and is not an IPv4 address.
    @inline(__always)
    public static func mayBePublicName(_ host: Span<UInt8>) -> Bool {
        var (hasDot, hasLetter) = (false, false)
        for index in host.indices {
            if host[index] == UInt8(ascii: ".") { hasDot = true }
            if host[index] > UInt8(ascii: ":") { hasLetter = true }
        }
        return hasDot && hasLetter
    }

    /// Refuses a request whose Host is not accepted.
    ///
    /// Only the Host field counts. In a DNS rebinding attack, the page may set any other field.
    public func checkHost(_ head: borrowing RequestHead, in bytes: Span<UInt8>) throws(Refusal) {
        if hosts.isEmpty { return }
        if let host = head.host, !accepts(host: bytes.extracting(host)) {
            throw Refusal(
                403, .crossOrigin,
                """
                The Host header "\(OriginPolicy.text(bytes.extracting(host)))" is not a name of this node. \
                To accept it, add that name to the node's --allow-host.
                """)
        }
    }

    /// Refuses a request whose Origin field is neither the node's own origin nor an accepted one.
    static func checkOrigin(
        _ origin: Span<UInt8>, _ head: borrowing RequestHead, in bytes: Span<UInt8>,
        _ originPolicy: OriginPolicy?
    ) throws(Refusal) {
        let schemes = originPolicy?.schemes ?? .http
        if isOwn(origin, schemes, head, in: bytes) || originPolicy?.accepts(origin: origin) ?? false {
            return
        }
        let host = head.host.map { text(bytes.extracting($0)) } ?? ""
        if let originPolicy, !originPolicy.origins.isEmpty {
            let own = "\(schemes == .http ? "http" : "https")://\(host)"
            throw Refusal(
                403, .crossOrigin,
                """
                The Origin header "\(text(origin))" is neither this node's own origin, "\(own)", nor in \
                --allow-origin.
                """)
        }
        throw Refusal(
            403, .crossOrigin,
            """
            The Origin header "\(text(origin))" does not match the Host header "\(host)". A proxy in between \
            must keep the Host header of the client. To accept pages of another origin, start the nodes with \
            --allow-origin.
            """)
    }

    /// Whether the origin is the one at which the client has found this node.
    ///
    /// Some proxies send another Host field, or end TLS, and name the client's host and scheme in
    /// `X-Forwarded-Host` and `X-Forwarded-Proto`. These are safe to use here: a page of another origin
    /// cannot add fields to a request without a preflight, and the node refuses that.
    private static func isOwn(
        _ origin: Span<UInt8>, _ schemes: Schemes, _ head: borrowing RequestHead,
        in bytes: Span<UInt8>
    ) -> Bool {
        guard let start = hostOffset(origin) else { return false }
        let host = origin.extracting(start..<origin.count)
        let hasOwnScheme = schemes == .both || schemes == (start == 7 ? .http : .https)
        if hasOwnScheme, let own = head.host, areEqualIgnoringCase(host, bytes.extracting(own)) {
            return true
        }
        let scheme = head.fields.next(named: "x-forwarded-proto", after: 0, in: bytes)
        let name = head.fields.next(named: "x-forwarded-host", after: 0, in: bytes)
        guard scheme != nil || name != nil else { return false }
        // The first proxy has added the first member.
        var isSecure = false
        if let scheme { isSecure = matches("https", firstMember(of: scheme, in: bytes), in: bytes) }
        var own = head.host
        if let name { own = firstMember(of: name, in: bytes) }
        guard start == (isSecure ? 8 : 7), let own else { return false }
        return areEqualIgnoringCase(host, bytes.extracting(own))
    }

    /// Whether pages of this origin may use the node, besides the node's own.
    func accepts(origin: Span<UInt8>) -> Bool {
        for accepted in origins where OriginPolicy.areEqualIgnoringCase(origin, accepted.span) { return true }
        return false
    }

    /// A field's value for an error message, limited to 128 bytes.
    private static func text(_ value: Span<UInt8>) -> String {
        var bytes: [UInt8] = []
        bytes.append(bytes: value.extracting(0..<min(value.count, 128)))
        return String(decoding: bytes, as: UTF8.self)
    }

    /// In a DNS rebinding attack, a web page uses a name that it has resolved to the node's address. It never
    /// uses the address itself, so addresses are always accepted, and so is `localhost`.
    private func accepts(host: Span<UInt8>) -> Bool {
        let name = host.extracting(0..<OriginPolicy.nameEnd(host))
        if OriginPolicy.isAddress(name)
            || OriginPolicy.areEqualIgnoringCase(name, Array("localhost".utf8).span)
        {
            return true
        }
        for accepted in hosts {
            let span = accepted.span
            let hasPort = OriginPolicy.nameEnd(span) < span.count
            if OriginPolicy.areEqualIgnoringCase(hasPort ? host : name, span) { return true }
        }
        return false
    }

    /// The offset of the host in an origin; nil if it is not an origin of the web.
    private static func hostOffset(_ origin: Span<UInt8>) -> Int? {
        for (scheme, count) in [("http://" as StaticString, 7), ("https://", 8)] where origin.count >= count {
            if origin.extracting(0..<count).equalsIgnoringCase(scheme) { return count }
        }
        return nil
    }

    /// The end of the name, before an optional port.
    private static func nameEnd(_ host: Span<UInt8>) -> Int {
        var index = host.count
        while index > 0, host[index - 1] &- 0x30 < 10 { index -= 1 }
        return index > 0 && host[index - 1] == UInt8(ascii: ":") ? index - 1 : host.count
    }

    /// Whether it is an IPv4 address, or an IPv6 address in brackets. No DNS name looks like these.
    private static func isAddress(_ name: Span<UInt8>) -> Bool {
        if name.count > 2, name[0] == UInt8(ascii: "["), name[name.count - 1] == UInt8(ascii: "]") {
            return true
        }
        var dots = 0
        var digits = 0
        for index in name.indices {
            if name[index] == UInt8(ascii: "."), digits > 0 {
                dots += 1
                digits = 0
            } else if name[index] &- 0x30 < 10, digits < 3 {
                digits += 1
            } else {
                return false
            }
        }
        return dots == 3 && digits > 0
    }

    private static func isHost(_ text: Span<UInt8>) -> Bool {
        for index in text.indices {
            switch text[index] {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "-"),
                UInt8(ascii: "_"), UInt8(ascii: ":"), UInt8(ascii: "["), UInt8(ascii: "]"):
                continue
            default: return false
            }
        }
        return true
    }

    /// Whether the bytes are equal, ignoring the case of ASCII letters.
    private static func areEqualIgnoringCase(_ one: Span<UInt8>, _ other: Span<UInt8>) -> Bool {
        guard one.count == other.count else { return false }
        for index in one.indices where lowercased(one[index]) != lowercased(other[index]) { return false }
        return true
    }

    private static func lowercased(_ bytes: Span<UInt8>) -> [UInt8] {
        var lower: [UInt8] = []
        for index in bytes.indices { lower.append(lowercased(bytes[index])) }
        return lower
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }
}
