// Fuzzing the parsers of access control: accepted input means the same after it is written again.
import RastAccess
import RastJSON

extension FuzzTarget {
    /// Gives the same bytes to each parser.
    func feedAccess(_ bytes: [UInt8]) throws(Contradiction) {
        if let file = try? TokenFile(bytes) { try checkRewriting(file) }
        if let token = AccessToken.forwarded(in: bytes.span) { try checkForwarding(token) }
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
    }

    private func checkRewriting(_ file: TokenFile) throws(Contradiction) {
        let again = try? TokenFile(TokenFile.text(of: file.tokens))
        for token in file.tokens {
            let other = again?.token(withHash: token.hash)
            try expect(other?.name == token.name && other?.expires == token.expires, "a token is lost")
            try expect(
                other?.grants == token.grants && other?.isAdmin == token.isAdmin, "rights have changed")
            try checkForwarding(token)
        }
    }

    private func checkForwarding(_ token: AccessToken) throws(Contradiction) {
        let field = token.forwardedField(withGrants: true)
        let other = AccessToken.forwarded(in: field.span)
        try expect(field.count <= AccessToken.forwardedBytesMax, "a field of \(field.count) bytes")
        try expect(other?.name == token.name && other?.grants == token.grants, "the leader sees other rights")
    }
}
