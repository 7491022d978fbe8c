// The options that give a token its grants and its expiry.
internal import ArgumentParser
internal import RastClientCore
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem

struct GrantOptions: ParsableArguments {
    @Option(
        help: .value(
            "prefix:r|w|rw",
            "Allow reading (r) or writing (w) a folder such as app/, or one key as =KEY. May be repeated."))
    var grant: [String] = []
    @Option(
        help: .value(
            "name",
            "Allow `rast lock` with this name; \"shop/\" allows all locks in that folder. May be repeated."))
    var lock: [String] = []
    @Option(help: .time("When the token expires: 12h, 90d, 2027-01-01, 2027-01-01T00:00:00Z or never."))
    var expires: String?
    @Flag(help: "Allow a grant whose prefix is not a name with a separator: pay also covers payroll/.")
    var yes = false
    @Flag(help: "Allow a grant with an empty prefix, such as :r, which covers all keys.")
    var all = false

    func grants() throws(UsageError) -> [Grant] { try grants(grant, locks: lock, optionPrefix: "--") }

    /// Refuses a grant that probably allows more or less than intended.
    func grants(_ texts: [String], locks: [String], optionPrefix: String) throws(UsageError) -> [Grant] {
        if locks.contains("") { throw UsageError("\(optionPrefix)lock must not be empty.") }
        if let refusal = locks.compactMap({ LockKeys.refusal(name: $0) }).first { throw UsageError(refusal) }
        let option = "\(optionPrefix)grant"
        var parsed: [Grant] = []
        for text in texts { parsed.append(try Self.parse(text, of: option)) }
        for grant in parsed where !grant.isExact { try checkPrefix(of: grant, option) }
        return parsed + locks.flatMap(Self.grants(forLock:))
    }

    /// Nil if the token does not expire.
    func expiry() throws(UsageError) -> Timestamp? {
        guard let text = expires, text != "never" else { return nil }
        let now = Int(wallClockSeconds())
        let seconds = Notation.nanoseconds(text).map { Int($0 / 1_000_000_000) }
        let time =
            seconds.map { Timestamp(seconds: now + $0) } ?? Timestamp(text) ?? Timestamp("\(text)T00:00:00Z")
        guard let time, time.seconds > now else {
            throw UsageError("--expires expects a future time such as 90d or 2030-01-01, not \"\(text)\".")
        }
        return time
    }

    private static func parse(_ text: String, of option: String) throws(UsageError) -> Grant {
        // A prefix may have colons itself.
        let bytes = Array(text.utf8)
        guard let colon = bytes.lastIndex(of: UInt8(ascii: ":")),
            case let rights = String(decoding: bytes[(colon + 1)...], as: UTF8.self),
            ["r", "w", "rw", "wr"].contains(rights)
        else { throw UsageError("\(option) expects PREFIX:r, PREFIX:w or PREFIX:rw, not \"\(text)\".") }
        let isExact = bytes.first == UInt8(ascii: "=")
        return Grant(
            prefix: Array(bytes[..<colon].dropFirst(isExact ? 1 : 0)), mayRead: rights != "w",
            mayWrite: rights != "r", isExact: isExact)
    }

    /// The node has the same rule, but a tokens file never passes through it.
    private func checkPrefix(of grant: Grant, _ option: String) throws(UsageError) {
        let argument = "\(option) \(shellQuoted(grant.text))"
        if grant.prefix.isEmpty {
            if all { return }
            throw UsageError(
                "\(argument) has an empty prefix, and covers all keys. If you mean that, add --all.")
        }
        guard !yes, let flaw = PrefixFlaw(of: grant.prefix) else { return }
        var key = grant
        key.isExact = true
        let single = flaw == .endsWithinName ? " For the single key, use \(shellQuoted(key.text))." : ""
        let explanation = flaw.explanation(of: quoted(grant.prefix), consent: "--yes")
        throw UsageError("\(argument): \(explanation)\(single)")
    }

    static func grants(forLock name: String) -> [Grant] {
        let (key, queue) = LockCommand.keys(of: name)
        let isFolder = key.last == UInt8(ascii: "/")
        return [
            Grant(prefix: key, mayRead: true, mayWrite: true, isExact: !isFolder),
            Grant(prefix: isFolder ? Array(queue.dropLast()) : queue, mayRead: true, mayWrite: true),
        ]
    }
}
