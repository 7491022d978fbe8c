// Parses tokens in JSON. Unknown names are errors, because a mistyped "expires" must not go unnoticed.
internal import RastJSON

struct TokenReader {
    private let text: [UInt8]
    private var scanner = JSONScanner()
    /// Only a request may have these members.
    private let consentMembers: [String]
    private(set) var consent = GrantConsent(for: [])

    init(_ text: [UInt8], isRequest: Bool = false) {
        self.text = text
        consentMembers = isRequest ? ["partial", "all"] : []
    }

    mutating func file() throws(TokenFileError) -> [AccessToken] {
        let expected = "{\"tokens\":[…]} was expected, as `rast token create` writes it"
        var seen: [String] = []
        guard !text.isEmpty, try next() == .objectStart, try nextName(of: ["tokens"], &seen) != nil,
            try next() == .arrayStart
        else { throw error(expected) }
        var tokens: [AccessToken] = []
        var names: Set<String> = []
        var hashes: Set<[UInt8]> = []
        var certificates: Set<String> = []
        while try beginsObject() {
            let start = scanner.position - 1
            var token = try token(as: .file)
            if token.hash.isEmpty, let hash = token.derivedHash {
                token = token.with(hash: hash, origin: .file)
            }
            if token.hash.isEmpty { throw error("add \"sha256\" to the token \"\(token.name)\"", at: start) }
            guard names.insert(token.name).inserted else {
                throw error("duplicate name \"\(token.name)\": rename or remove one of the tokens", at: start)
            }
            guard hashes.insert(token.hash).inserted else {
                throw error("\"\(token.name)\" has the hash of another token: create a new one", at: start)
            }
            guard token.certificate.map({ certificates.insert($0).inserted }) ?? true else {
                throw error("\"\(token.name)\" has the certificate of another token: merge them", at: start)
            }
            tokens.append(token)
        }
        guard try nextName(of: ["tokens"], &seen) == nil, try next() == .end else { throw error(expected) }
        return tokens
    }

    /// Reads a text that is one token.
    mutating func singleToken(as form: AccessToken.Form) throws(TokenFileError) -> AccessToken {
        guard try next() == .objectStart else {
            throw error("an object such as {\"name\":\"ci\"} was expected")
        }
        let token = try token(as: form)
        guard try next() == .end, form != .stored || !token.hash.isEmpty && token.origin != .file else {
            throw error("one complete token was expected")
        }
        return token
    }

    mutating func update() throws(TokenFileError) -> TokenUpdate {
        let expected = "one object such as {\"grants\":[…]} was expected"
        guard try next() == .objectStart else { throw error(expected) }
        var (update, seen) = (TokenUpdate(), [String]())
        let known = Self.visibleMembers + ["addGrants", "removeGrants"] + consentMembers
        while let member = try nextName(of: known, &seen) { try read(member, into: &update) }
        guard try next() == .end else { throw error(expected) }
        return update
    }

    private static let visibleMembers = ["name", "grants", "admin", "backup", "certificate", "expires"]

    private mutating func read(_ member: String, into found: inout TokenUpdate) throws(TokenFileError) {
        switch member {
        case "name": found.name = try name(member)
        case "certificate": found.certificate = try name(member)
        case "grants": found.grants = try grants()
        case "addGrants": found.addedGrants = try grants()
        case "removeGrants": found.removedGrants = try grants()
        case "admin": found.isAdmin = try boolean(member)
        case "backup": found.mayBackUp = try boolean(member)
        case "partial": consent.isForPartial = try boolean(member)
        case "all": consent.isForAll = try boolean(member)
        default: found.expires = .some(try expiry())
        }
    }

    private mutating func token(as form: AccessToken.Form) throws(TokenFileError) -> AccessToken {
        var found = TokenUpdate()
        var (hash, origin, updateCount) = ([UInt8](), AccessToken.Origin.file, UInt64(0))
        var (known, seen) = (Self.visibleMembers + consentMembers, [String]())
        switch form {
        case .visible, .listed: break
        case .file, .imported: known += ["sha256"]
        case .stored: known += ["sha256", "origin", "updates"]
        }
        while let member = try nextName(of: known, &seen) {
            switch member {
            case "sha256":
                guard let bytes = Hexadecimal.bytes(try string(member)[...], count: 32) else {
                    throw error("\"sha256\" expects the token's hash in 64 hexadecimal digits, not the token")
                }
                hash = bytes
            case "origin": origin = AccessToken.Origin(rawValue: try name(member)) ?? .file
            case "updates":
                guard case .number(let digits) = try next(),
                    let count = unsignedInteger(digits, in: text.span)
                else { throw error("\"updates\" expects a number") }
                updateCount = count
            default: try read(member, into: &found)
            }
        }
        guard let tokenName = found.name else { throw error("add a \"name\" to the token") }
        return AccessToken(
            name: tokenName, hash: hash, certificate: found.certificate, grants: found.grants ?? [],
            isAdmin: found.isAdmin ?? false, mayBackUp: found.mayBackUp ?? false,
            expires: found.expires ?? nil,
            origin: origin, updateCount: updateCount)
    }

    private mutating func name(_ member: String) throws(TokenFileError) -> String {
        let bytes = try string(member)
        guard (1...AccessToken.nameBytesMax).contains(bytes.count), !bytes.contains(where: Self.isControl)
        else {
            throw error("a name must be 1 to \(AccessToken.nameBytesMax) bytes, without control characters")
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private mutating func expiry() throws(TokenFileError) -> Timestamp? {
        let value = try next()
        if value == .null { return nil }
        guard case .string(let string) = value,
            let time = Timestamp(String(decoding: string.unescaped(in: text.span), as: UTF8.self))
        else { throw error("\"expires\" expects a time such as \"2027-01-01T00:00:00Z\"") }
        return time
    }

    private mutating func grants() throws(TokenFileError) -> [Grant] {
        guard try next() == .arrayStart else { throw error("\"grants\" expects an array") }
        var grants: [Grant] = []
        var prefixBytes = 0
        while try beginsObject() {
            let grant = try grant()
            grants.append(grant)
            prefixBytes += grant.prefix.count
            guard grants.count <= AccessToken.grantsMax, prefixBytes <= AccessToken.prefixBytesMax else {
                throw error(
                    """
                    a token can have at most \(AccessToken.grantsMax) grants with \
                    \(AccessToken.prefixBytesMax) bytes of prefixes: grant a common prefix
                    """)
            }
        }
        return grants
    }

    private mutating func grant() throws(TokenFileError) -> Grant {
        var grant = Grant(prefix: [], mayRead: false, mayWrite: false)
        var seen: [String] = []
        while let member = try nextName(of: ["prefix", "read", "write", "exact"], &seen) {
            switch member {
            case "prefix": grant.prefix = try string(member)
            case "exact": grant.isExact = try boolean(member)
            case "read": grant.mayRead = try boolean(member)
            default: grant.mayWrite = try boolean(member)
            }
        }
        guard seen.contains("prefix") else { throw error("add a \"prefix\" to the grant; \"\" is all keys") }
        if grant.isExact, grant.prefix.isEmpty { throw error("an exact grant needs a key as its \"prefix\"") }
        guard grant.prefix.count <= Command.shortKeyBytesMax else {
            throw error("a prefix must be at most \(Command.shortKeyBytesMax) bytes, like a key")
        }
        return grant
    }

    // Values ----------------------------------------------------------------------------------------------

    /// Whether another object begins. Otherwise its array has ended.
    private mutating func beginsObject() throws(TokenFileError) -> Bool {
        let value = try next()
        guard value == .objectStart || value == .arrayEnd else { throw error("an object was expected") }
        return value == .objectStart
    }

    /// The name of the next member; nil at the end of the object.
    private mutating func nextName(
        of known: [String], _ seen: inout [String]
    ) throws(TokenFileError) -> String? {
        guard case .name(let string) = try next() else { return nil }
        let name = String(decoding: string.unescaped(in: text.span), as: UTF8.self)
        let start = string.range.lowerBound - 1
        guard known.contains(name) else {
            throw error("unknown field: use \(known.map { "\"\($0)\"" }.joined(separator: ", "))", at: start)
        }
        if seen.contains(name) { throw error("\"\(name)\" appears twice: remove one", at: start) }
        seen.append(name)
        return name
    }

    private mutating func string(_ name: String) throws(TokenFileError) -> [UInt8] {
        guard case .string(let string) = try next() else { throw error("\"\(name)\" expects a string") }
        return string.unescaped(in: text.span)
    }

    private mutating func boolean(_ name: String) throws(TokenFileError) -> Bool {
        guard case .boolean(let isTrue) = try next() else { throw error("\"\(name)\" expects true or false") }
        return isTrue
    }

    private mutating func next() throws(TokenFileError) -> JSONToken {
        let text = text
        do throws(JSONSyntaxError) {
            return try scanner.next(in: text.span)
        } catch {
            throw self.error("\(error.problem.message)", at: error.offset)
        }
    }

    private static func isControl(_ byte: UInt8) -> Bool { byte < 0x20 || byte == 0x7F }

    private func error(_ problem: String, at offset: Int? = nil) -> TokenFileError {
        let position = TextPosition(of: offset ?? scanner.position, in: text)
        return TokenFileError(line: position.line, column: position.column, problem: problem)
    }
}
