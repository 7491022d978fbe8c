// The token and certificates of a client, which follow changes of their files.
internal import Glibc
public import RastClientCore
internal import RastSystem
public import RastTLS
internal import Synchronization

/// Why a token or certificate cannot be used. The text never contains the token.
public struct CredentialsError: Error, Sendable, CustomStringConvertible {
    public let description: String
}

/// The origin of a token.
public enum TokenSource: Sendable {
    case file(String)
    case variable(name: String, value: String)
}

/// How a client proves its identity, and which servers it trusts.
///
/// A watch or a lock can outlive its token and certificate, so changed files are read again. While a file is
/// missing or invalid, its previous content stays in use.
public final class Credentials: ClientAuthentication {
    private let tokenFile: String?
    private let files: (ca: String?, certificate: String?, key: String?)
    private let currentToken: Mutex<[UInt8]?>
    private let tls: Mutex<(context: TLSContext?, versions: [FileVersion?])>

    /// No token, no certificate, and the system's CAs.
    public static let anonymous = Credentials()

    private init() {
        (tokenFile, files) = (nil, (nil, nil, nil))
        currentToken = Mutex(nil)
        tls = Mutex((nil, []))
    }

    /// Reads and checks all files. Without `ca`, the system's CAs are trusted.
    public init(
        token: TokenSource? = nil, ca: String? = nil, certificate: String? = nil, key: String? = nil
    ) throws(CredentialsError) {
        for (kind, path) in [("CA", ca), ("certificate", certificate), ("key", key)] {
            if let path { try Self.requireFile(path, kind: kind) }
        }
        let secret: [UInt8]?
        switch token {
        case .file(let path): (tokenFile, secret) = (path, try Self.token(inFile: path))
        case .variable(let name, let value):
            (tokenFile, secret) = (nil, try Self.token(in: Array(value.utf8)[...], from: name))
        case nil: (tokenFile, secret) = (nil, nil)
        }
        let versions = [ca, certificate, key].compactMap { $0 }.map(FileVersion.init)
        var context: TLSContext?
        do throws(TLSError) {
            // Without files it is created on demand, because plain HTTP must not wait for the system's CAs.
            if !versions.isEmpty { context = try .client(ca: ca, certificate: certificate, key: key) }
        } catch {
            throw CredentialsError(description: error.description)
        }
        files = (ca, certificate, key)
        currentToken = Mutex(secret)
        tls = Mutex((context, versions))
    }

    public var hasToken: Bool { currentToken.withLock { $0 != nil } }
    var hasCA: Bool { files.ca != nil }
    public var hasCertificate: Bool { files.certificate != nil }

    /// The value of the Authorization field; nil without a token.
    public func authorization() -> [UInt8]? {
        currentToken.withLock { token in
            // A pipe can be read only once.
            if let tokenFile, FileVersion(of: tokenFile) != nil {
                token = (try? Self.token(inFile: tokenFile)) ?? token
            }
            return token.map { Array("Bearer ".utf8) + $0 }
        }
    }

    /// Begins TLS on a connected socket; nil if no certificate can name `host`, or without memory.
    public func session(on descriptor: Int32, host: String) -> TLSSession? {
        let versions = [files.ca, files.certificate, files.key].compactMap { $0 }.map(FileVersion.init)
        let context = tls.withLock { tls in
            if tls.context == nil || versions != tls.versions && !versions.contains(nil) {
                let new = try? TLSContext.client(ca: files.ca, certificate: files.certificate, key: files.key)
                tls = (new ?? tls.context, versions)
            }
            return tls.context
        }
        return context.flatMap { TLSSession(connecting: descriptor, host: host, context: $0, asPeer: false) }
    }

    /// A path that does not exist may be the secret itself, so the error does not quote it.
    private static func requireFile(_ path: String, kind: String) throws(CredentialsError) {
        guard access(path, F_OK) != 0 else { return }
        throw CredentialsError(
            description: "the \(kind) file cannot be read (\(String(cString: strerror(errno)))); check the "
                + "path, and specify a file, not its contents")
    }

    private static func token(inFile path: String) throws(CredentialsError) -> [UInt8] {
        func unreadable(_ code: Int32) -> CredentialsError {
            CredentialsError(
                description: "the token file \(path) cannot be read (\(String(cString: strerror(code))))")
        }
        try requireFile(path, kind: "token")
        guard let file = fopen(path, "re") else { throw unreadable(errno) }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: BearerToken.bytesMax + 1)
        let count = Int(fread(&bytes, 1, bytes.count, file))
        if ferror(file) != 0 { throw unreadable(errno) }
        return try token(in: bytes[..<count], from: path)
    }

    private static func token(
        in text: ArraySlice<UInt8>, from source: String
    ) throws(CredentialsError) -> [UInt8] {
        do throws(BearerToken.InvalidToken) {
            return try BearerToken.parse(Array(text), from: source)
        } catch {
            throw CredentialsError(description: error.description)
        }
    }
}

extension Endpoint {
    /// The token and the certificates for this node.
    public var credentials: Credentials { authentication as? Credentials ?? .anonymous }
}
