// Parses node URLs and `Location` fields (RFC 3986 §3.2, RFC 9110 §10.2.2).
internal import RastJSON

/// The URL of a node, and the credentials for it. Endpoints are equal if their URLs are.
public struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    /// A host name, or an IP address without brackets.
    public let host: String
    public let port: UInt16
    /// Whether the scheme is https.
    public let isSecure: Bool
    /// The path below which a proxy serves the node, such as `/store`; or empty.
    public private(set) var pathPrefix = ""
    /// Nil for an anonymous client.
    public let authentication: (any ClientAuthentication)?
    /// Whether an https node has named this http URL. Nothing is sent there: it would expose tokens and
    /// values.
    public private(set) var isDowngrade = false

    /// Thrown for a text that is not a node's URL. The description completes "--endpoints expects …".
    public struct InvalidURL: Error, Equatable, Sendable, CustomStringConvertible {
        public let description: String
    }

    /// Parses `http://host:port` or `https://host:port`. The port is optional. Only a slash may follow.
    public init(_ url: String, credentials: (any ClientAuthentication)? = nil) throws(InvalidURL) {
        let expected = "a URL such as http://127.0.0.1:8001"
        // The message must not repeat a password.
        guard !url.contains("@") else {
            throw InvalidURL(
                description: "\(expected), without user and password: use --token-file or RAST_TOKEN")
        }
        let isSecure = url.hasPrefix("https://")
        var authority = url.dropFirst(isSecure ? 8 : 7)
        if authority.hasSuffix("/") { authority = authority.dropLast() }
        guard isSecure || url.hasPrefix("http://"),
            let endpoint = Endpoint(authority: authority, isSecure: isSecure, credentials)
        else { throw InvalidURL(description: "\(expected), not \"\(url)\"") }
        self = endpoint
    }

    /// Parses a URL that may have a path. The URL of a member has none.
    public init(prefixed url: String, credentials: (any ClientAuthentication)? = nil) throws(InvalidURL) {
        let parts = url.split(separator: "/", omittingEmptySubsequences: false)
        let segments = parts.dropFirst(3).dropLast(url.hasSuffix("/") ? 1 : 0)
        let isPath = segments.allSatisfy { segment in
            !segment.allSatisfy { $0 == "." }
                && segment.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._~%:".contains($0)) }
        }
        // The error for any other path names the whole URL.
        try self.init(isPath ? parts.prefix(3).joined(separator: "/") : url, credentials: credentials)
        pathPrefix = segments.map { "/\($0)" }.joined()
    }

    /// The endpoint for a URL that this node has named, with the same credentials; nil if the URL is invalid.
    public func referral(to url: String) -> Endpoint? {
        guard var other = try? Endpoint(url, credentials: authentication) else { return nil }
        other.isDowngrade = (isSecure || isDowngrade) && !other.isSecure
        return other
    }

    public static func == (one: Endpoint, other: Endpoint) -> Bool {
        (one.host, one.port, one.isSecure) == (other.host, other.port, other.isSecure)
            && one.pathPrefix == other.pathPrefix
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(description) }

    /// Parses `URL,URL,…`, without duplicates.
    public static func list(
        _ text: String, credentials: (any ClientAuthentication)? = nil
    ) throws(InvalidURL) -> [Endpoint] {
        var endpoints: [Endpoint] = []
        for part in Notation.list(text) {
            let endpoint = try Endpoint(prefixed: part, credentials: credentials)
            if !endpoints.contains(endpoint) { endpoints.append(endpoint) }
        }
        return endpoints
    }

    private init?(authority: Substring, isSecure: Bool, _ credentials: (any ClientAuthentication)?) {
        var host = authority
        var port: UInt16 = isSecure ? 443 : 80
        if let colon = authority.lastIndex(of: ":"), !authority.hasSuffix("]") {
            let digits = authority[authority.index(after: colon)...]
            guard digits.utf8.allSatisfy({ $0 &- 0x30 < 10 }), let number = UInt16(digits), number > 0 else {
                return nil
            }
            host = authority[..<colon]
            port = number
        }
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        if isBracketed { host = host.dropFirst().dropLast() }
        let marks = isBracketed ? "-._:%" : "-._"
        let isNamed = host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || marks.contains($0)) }
        guard isNamed, !host.isEmpty else { return nil }
        self.host = String(host)
        self.port = port
        self.isSecure = isSecure
        authentication = credentials
    }

    /// `host:port`, as in the Host field.
    public var authority: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
    public var description: String { "\(isSecure ? "https" : "http")://\(authority)\(pathPrefix)" }

    /// The server and the request target of any HTTP URL, without credentials; nil if it is invalid.
    package static func parts(ofURL url: String) -> (endpoint: Endpoint, target: [UInt8])? {
        url.hasPrefix("/") ? nil : (try? Endpoint("http://localhost"))?.resolving(Array(url.utf8))
    }

    /// Resolves the `Location` field of a response from this endpoint: the next endpoint and request target.
    /// Nil if it is not an HTTP URL that this client supports.
    package func resolving(_ location: [UInt8]) -> (endpoint: Endpoint, target: [UInt8])? {
        // The value becomes part of a request line, so it must not contain spaces or control characters.
        guard !location.isEmpty, location.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { return nil }
        let target = location.prefix { $0 != UInt8(ascii: "#") }
        if target.first == UInt8(ascii: "/") {
            return target.starts(with: "//".utf8) ? nil : (self, Array(target))
        }
        let rest = target.dropFirst(target.starts(with: "https://".utf8) ? 8 : 7)
        let end = rest.firstIndex { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "?") } ?? rest.endIndex
        guard let endpoint = referral(to: String(decoding: target[..<end], as: UTF8.self)) else { return nil }
        var path = Array(rest[end...])
        if path.first != UInt8(ascii: "/") { path.insert(UInt8(ascii: "/"), at: 0) }
        return (endpoint, path)
    }
}

/// Completes `host` and `host:port` in a list of URLs. Other items stay, for the error about them.
///
/// A token goes to another machine without TLS only if the user writes `http://`.
package func withSchemes(_ list: String, isSecure: Bool, hasToken: Bool = false, port: Int = 8001) -> String {
    Notation.list(list).map { item in
        let hasPort = item.contains(":") && !item.hasSuffix("]")
        let host = item.prefix { $0 != ":" }
        let isLocal =
            host == "localhost" || item.hasPrefix("[::1]")
            || host.hasPrefix("127.") && !host.contains(where: \.isLetter)
        let url =
            "\(isSecure || hasToken && !isLocal ? "https" : "http")://\(item)\(hasPort ? "" : ":\(port)")"
        // A number alone is probably a port.
        return (try? Endpoint(url)) == nil || item.allSatisfy(\.isNumber) ? item : url
    }.joined(separator: ",")
}
