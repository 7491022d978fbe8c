// `rast token`: creates, lists and removes the tokens in the file of `--tokens`.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastAccess
internal import RastNetwork
internal import RastServer

struct TokenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Create, list and remove access tokens.",
        discussion: """
            The file holds only hashes. Each node needs a copy (`rast serve --tokens FILE`), and notices \
            changes within a second.

            EXAMPLES:
              rast token create root --admin --file tokens.json > root.token
              rast token create ci --grant app/:rw --grant shared/:r --expires 90d --file tokens.json
              rast token remove ci --file tokens.json
            """,
        subcommands: [CreateToken.self, ListTokens.self, RemoveToken.self])
}

private struct TokenFileOption: ParsableArguments {
    @Option(help: .file("The tokens file."), completion: .file())
    var file: String
}

private struct CreateToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Add a token to the file, and print it once.")

    @Argument(help: "The token's name in errors and in the audit log.")
    var name: String
    @Option(
        help: .value(
            "prefix:r|w|rw",
            "Allow reading (r) or writing (w) the keys with a prefix; \":r\" reads all. May be repeated."))
    var grant: [String] = []
    @Flag(help: "Allow all keys, and members, backups, snapshots and leadership.")
    var admin = false
    @Option(help: .time("The end of its validity: 12h, 90d, 2027-01-01 or 2027-01-01T00:00:00Z."))
    var expires: String?
    @OptionGroup var options: TokenFileOption

    func run() throws {
        let secret = try TokenFileEditor(path: options.file).create(
            name: name, grants: try grant.map(Self.grant), isAdmin: admin,
            expires: try expires.map(Self.expiry))
        printLine(secret)
        if grant.isEmpty, !admin {
            printError("\"\(name)\" has no --grant: it reads only /status and /metrics.")
        }
        if isatty(STDOUT_FILENO) == 1 { printError("keep this token: \(options.file) has only its hash.") }
    }

    private static func grant(_ text: String) throws(UsageError) -> Grant {
        // A prefix may have colons itself.
        let bytes = Array(text.utf8)
        guard let colon = bytes.lastIndex(of: UInt8(ascii: ":")),
            case let rights = String(decoding: bytes[(colon + 1)...], as: UTF8.self),
            ["r", "w", "rw", "wr"].contains(rights)
        else { throw UsageError("--grant expects PREFIX:r, PREFIX:w or PREFIX:rw, not \"\(text)\".") }
        if bytes[..<colon].last == UInt8(ascii: "*") {
            printError("\"*\" in --grant \(text) is not a wildcard.")
        }
        return Grant(prefix: Array(bytes[..<colon]), mayRead: rights != "w", mayWrite: rights != "r")
    }

    private static func expiry(_ text: String) throws(UsageError) -> Timestamp {
        let now = Int(wallClockSeconds())
        let days = text.hasSuffix("d") ? UInt16(text.dropLast()) : nil
        let seconds = days.map { Int($0) * 86_400 } ?? interval(text).map { Int($0.milliseconds / 1_000) }
        let time =
            seconds.map { Timestamp(seconds: now + $0) } ?? Timestamp(text) ?? Timestamp("\(text)T00:00:00Z")
        guard let time, time.seconds > now else {
            throw UsageError("--expires expects a future time such as 90d or 2030-01-01, not \"\(text)\".")
        }
        return time
    }
}

private struct ListTokens: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Check the file, and print the names, expiry dates and grants.")

    @OptionGroup var options: TokenFileOption

    func run() throws {
        let now = Timestamp(seconds: Int(wallClockSeconds()))
        let tokens = try TokenFileEditor(path: options.file).read()
        let rows = tokens.map { token in
            let expiry = token.isExpired(at: now) ? "expired" : token.expires?.description ?? "never"
            let grants = token.grants.map { grant in
                let rights = (grant.mayRead ? "r" : "") + (grant.mayWrite ? "w" : "")
                return "\(String(decoding: grant.prefix, as: UTF8.self)):\(rights)"
            }
            return [token.name, expiry, token.isAdmin ? "admin" : grants.joined(separator: " ")]
        }
        try writeTable([["NAME", "EXPIRES", "GRANTS"]] + rows)
    }
}

private struct RemoveToken: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a token from the file. Nodes end its streams.")

    @Argument(help: "The token's name.")
    var name: String
    @OptionGroup var options: TokenFileOption

    func run() throws { try TokenFileEditor(path: options.file).remove(name: name) }
}
