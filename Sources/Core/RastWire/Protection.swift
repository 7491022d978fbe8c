// The security options of a member, as its peers and the log know them (rule 39).
public import RaftCore

/// The bits are stored, so they keep their values.
public struct Protection: OptionSet, Hashable, Sendable {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    public static let tokensFile = Self(rawValue: MemberRecord.tokensFileBit)
    /// No option: the member serves no client without a token, even while it knows none.
    public static let requiresTokens = Self(rawValue: MemberRecord.requiresTokensBit)
    public static let tls = Self(rawValue: 4)
    public static let plainHTTP = Self(rawValue: 8)
    public static let clientCertificates = Self(rawValue: 16)
    public static let auditLog = Self(rawValue: 32)
    public static let peerTLS = Self(rawValue: 64)
    public static let peerSecret = Self(rawValue: 128)
    public static let insecurePeers = Self(rawValue: 256)
    public static let peerNames = Self(rawValue: 512)

    public var hasTokens: Bool { !isDisjoint(with: [.tokensFile, .requiresTokens]) }

    /// The protection of a cluster with multiple members, which must authenticate its peers if it has tokens.
    public func forMultipleMembers(hasTokens: Bool) -> Self {
        let authenticatesClients = hasTokens || self.hasTokens || contains(.clientCertificates)
        let lacksProof = isDisjoint(with: [.peerTLS, .peerSecret, .insecurePeers])
        return authenticatesClients && lacksProof ? union(.peerSecret) : self
    }

    /// The options of `rast serve`, each after a space, with placeholders for their values.
    public var serveOptions: String {
        let options: [(Self, String)] = [
            (.tls, " --tls-cert CERT --tls-key KEY"), (.clientCertificates, " --tls-client-ca CLIENT_CA"),
            (.plainHTTP, " --allow-plain-http"), (.tokensFile, " --tokens TOKENS"),
            (.auditLog, " --audit-log AUDIT_LOG"),
            (.peerTLS, " --peer-tls-cert CERT --peer-tls-key KEY --peer-tls-ca CA"),
            (.peerNames, " --peer-allow-name PATTERN"), (.peerSecret, " --peer-secret-file SECRET"),
            (.insecurePeers, " --insecure-peers"),
        ]
        return options.filter { contains($0.0) }.map(\.1).joined()
    }
}

/// The protection of a running node.
public struct ProtectionReport: Hashable, Sendable {
    public var options: Protection
    /// The SHA-256 hash of the tokens file that is in use, in hexadecimal digits; empty without a file.
    public var fileHash: [UInt8]
    /// The file has changed since, and is not valid.
    public var isFileRefused: Bool

    public init(_ options: Protection = [], fileHash: [UInt8] = [], isFileRefused: Bool = false) {
        self.options = options
        self.fileHash = fileHash
        self.isFileRefused = isFileRefused
    }
}

extension MemberRecord {
    public var protection: Protection {
        get { Protection(rawValue: protectionBits) }
        set { protectionBits = newValue.rawValue }
    }
}

extension Roster {
    /// Every option that a member has.
    public var protection: Protection { records.reduce([]) { $0.union($1.protection) } }
}
