// Checks the Origin field, against cross-origin requests (http-api.md §9).
internal import RastHTTP
internal import RastJSON

/// The origins that a node accepts, besides its own origin.
///
/// A class, so that copies of the limits stay small. It is immutable.
public final class OriginPolicy: Sendable {
    /// In lower case: `https://kv.example.com`.
    private let origins: [[UInt8]]
    /// The schemes of the node's own origin.
    public let schemes: Schemes

    public enum Schemes: Sendable { case http, https, both }

    /// Accepts these origins, besides the node's own.
    public init(origins: [String], schemes: Schemes = .http) {
        self.schemes = schemes
        self.origins = origins.map { OriginPolicy.lowercased(Array($0.utf8).span) }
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
    static func text(_ value: Span<UInt8>) -> String {
        var bytes: [UInt8] = []
        bytes.append(bytes: value.extracting(0..<min(value.count, 128)))
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The offset of the host in an origin; nil if it is not an origin of the web.
    private static func hostOffset(_ origin: Span<UInt8>) -> Int? {
        for (scheme, count) in [("http://" as StaticString, 7), ("https://", 8)] where origin.count >= count {
            if origin.extracting(0..<count).equalsIgnoringCase(scheme) { return count }
        }
        return nil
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
    static func areEqualIgnoringCase(_ one: Span<UInt8>, _ other: Span<UInt8>) -> Bool {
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
