// A secret from `admin/root.token` or `backup.env`, together with its entry in the tokens file.
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastTLS

struct TokenSecret {
    let secret: String
    let token: AccessToken

    init?(_ secret: String, among tokens: [AccessToken]) {
        let hash = Crypto.sha256(Array(secret.utf8))
        guard let token = tokens.first(where: { $0.hash == hash }) else { return nil }
        self.secret = secret
        self.token = token
    }

    init(rootInAdminFolder folder: String) throws {
        let secret = try Self.secret(inFile: "\(folder)/root.token")
        let admins = try TokenFileEditor(path: "\(folder)/tokens.json").read().filter(\.isAdmin)
        guard let root = Self(secret, among: admins) else {
            throw StartFailure(
                "\(folder)/root.token must contain the secret of an admin token in tokens.json.")
        }
        self = root
    }

    static func secret(inFile path: String) throws(StartFailure) -> String {
        let file = try fileContents(path)
        do {
            return String(decoding: try BearerToken.parse(file, from: path), as: UTF8.self)
        } catch {
            throw StartFailure("\(error).")
        }
    }

    /// The distinct values of RAST_TOKEN in these nodes' folders.
    static func backupSecrets(in folders: [String]) throws -> [String] {
        let files = folders.map { "\($0)/backup.env" }.filter(Path.exists)
        let values = try files.compactMap { try EditedText(file: $0).variable("RAST_TOKEN") }
        return Set(values).subtracting([""]).sorted()
    }
}
