// Fuzzing the parsers of access control: accepted input means the same after it is written again.
import RastAccess
import RastJSON
import RastKeyValue

extension FuzzTarget {
    /// Gives the same bytes to each parser.
    func feedAccess(_ bytes: [UInt8]) throws(Contradiction) {
        if let file = try? TokenSet(bytes) { try checkRewriting(file) }
        if let token = AccessToken.forwarded(in: bytes.span, author: nil) { try checkForwarding(token) }
        if let token = try? AccessToken.read(bytes, as: .file) {
            let stored = token.with(hash: [UInt8](repeating: 1, count: 32), origin: .created).encoded(
                as: .stored)
            try expect(
                (try? AccessToken.read(stored, as: .stored))?.encoded(as: .stored) == stored, "another token")
        }
        if let update = try? TokenUpdate(bytes) {
            try expect((try? TokenUpdate(update.encoded)) == update, "another update")
        }
        if let secret = presentedSecret(in: bytes.span) { try expect(!secret.isEmpty, "an empty token") }
        if let time = Timestamp(String(decoding: bytes, as: UTF8.self)) {
            try expect(Timestamp(time.description) == time, "\(time) is read as another time")
        }
        if let challenge = PeerChallenge(field: bytes[...]) {
            try expect(PeerChallenge(field: challenge.field[...]) == challenge, "another challenge")
        }
        if let secrets = PeerSecrets(file: bytes) {
            try expect(secrets.all.map(\.count).min() ?? 0 >= PeerSecrets.bytesMin, "a short secret")
        }
        var record = AuditRecord(time: "", address: "", method: bytes, path: bytes, status: 200)
        record.operations = [.key(bytes, .read), .prefix(bytes, .write)]
        let line = record.line
        var scanner = JSONScanner()
        let isJSON = (try? scanner.skipValue(in: line.span)) != nil && scanner.position == line.count - 1
        try expect(isJSON && line.count { $0 == 0x0A } == 1, "an audit record is not one line of JSON")
        try expect(line.count <= AuditRecord.bytesMax, "an audit record of \(line.count) bytes")
    }

    private func checkRewriting(_ file: TokenSet) throws(Contradiction) {
        let again = try? TokenSet(TokenSet.text(of: file.tokens))
        for token in file.tokens {
            let other = again?.token(withHash: token.hash)
            try expect(other?.name == token.name && other?.expires == token.expires, "a token is lost")
            try expect(
                other?.grants == token.grants && other?.isAdmin == token.isAdmin, "rights have changed")
            try checkForwarding(token)
        }
    }

    private func checkForwarding(_ token: AccessToken) throws(Contradiction) {
        var fields: [UInt8] = []
        token.appendForwardedFields(withGrants: true, to: &fields)
        let values = fields.split(separator: 0x0A).map {
            Array($0.drop { $0 != 0x20 }.dropFirst().dropLast())
        }
        let rights = values[0]
        let other = AccessToken.forwarded(in: rights.span, author: values[1])
        try expect(fields.count <= AccessToken.forwardedBytesMax, "fields of \(fields.count) bytes")
        try expect(other.map { Author($0) } == Author(token), "the leader sees another author")
        try expect(
            other?.name == token.name && other?.writablePrefixes == token.writablePrefixes,
            "the leader sees other rights")
    }
}
