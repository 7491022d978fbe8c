// The keys of `rast history`, `diff` and `revert`, their requests, and command lines that a user can paste.
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

/// One key, or all keys with a prefix.
enum KeySelection {
    case key([UInt8])
    /// An empty prefix selects all keys.
    case prefix([UInt8])

    /// Reads KEY, --prefix and --all. An empty prefix is refused, because scripts can have unset variables.
    init(_ name: String?, isPrefix: Bool, isAll: Bool) throws(UsageError) {
        if isAll {
            try refuse("KEY", with: "--all", if: !(name ?? "").isEmpty)
            self = .prefix([])
        } else if isPrefix {
            guard let name, !name.isEmpty else {
                throw UsageError(
                    "--prefix expects a key prefix, such as flags/. --all means every key.")
            }
            self = .prefix(try argumentBytes(name, "KEY"))
        } else {
            guard let name else {
                throw UsageError("KEY is missing: specify a key, --prefix PREFIX or --all.")
            }
            self = .key(try keyBytes(name))
        }
    }

    /// Commands refuse such a prefix before any request, unless they have --yes.
    private var isPartial: Bool {
        if case .prefix(let prefix) = self { PartialPrefixOption.isPartial(prefix) } else { false }
    }

    /// For messages, such as `the key "a"`.
    var text: String {
        switch self {
        case .key(let key): "the key \(quoted(key))"
        case .prefix(let prefix): prefix.isEmpty ? "the keys" : "the keys with the prefix \(quoted(prefix))"
        }
    }

    /// A command line for these keys.
    func command(_ name: String, _ options: [String] = []) -> String {
        let (flags, argument): ([String], [UInt8]) =
            switch self {
            case .key(let key): ([], key)
            case .prefix(let prefix): ([prefix.isEmpty ? "--all" : "--prefix"], prefix)
            }
        let options = isPartial && ["delete", "revert"].contains(name) ? ["--yes"] + options : options
        let word = argument.isEmpty ? [] : [String(decoding: argument, as: UTF8.self)]
        let rest = argument.first == UInt8(ascii: "-") ? options + ["--"] + word : word + options
        return shellCommand(["rast", name] + flags + rest)
    }

    /// Lists the versions of the key or the changes of the prefix, or purges them.
    func historyRequest(purges: Bool = false) -> ClientRequest {
        func request(_ path: [UInt8]) -> ClientRequest { purges ? .write(.delete, path) : .read(path) }
        var result: ClientRequest
        switch self {
        case .key(let key): result = request(keyPath(key))
        case .prefix(let prefix):
            result = request(Array("/kv".utf8))
            result.add("prefix", prefix)
            if purges && prefix.isEmpty { result.add("all", "true") }
            if purges && isPartial { result.add("partial", "yes") }
        }
        result.add("history")
        return result
    }

    func revertRequest(to moment: PastMoment, isDryRun: Bool) -> ClientRequest {
        func text(_ bytes: [UInt8]) -> [UInt8] { jsonString(String(decoding: bytes, as: UTF8.self)) }
        func flag(_ isSet: Bool) -> [UInt8]? { isSet ? Array("true".utf8) : nil }
        let (key, prefix, isAll): ([UInt8]?, [UInt8]?, Bool) =
            switch self {
            case .key(let key): (text(key), nil, false)
            case .prefix(let prefix): (nil, text(prefix), prefix.isEmpty)
            }
        var request = ClientRequest(.post, path: "/revert")
        request.sendsTimeout = true
        if isDryRun { request.retryAsRead() } else { request.addIdempotencyKey() }
        request.attach(
            json: jsonObject([
                "key": key, "prefix": prefix, "all": flag(isAll), "to": moment.json,
                "partial": flag(isPartial), "dryRun": flag(isDryRun),
            ]))
        return request
    }
}
