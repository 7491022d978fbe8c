// Turns keys into the environment variables of `rast exec`, and refuses those that would select code.
internal import Glibc
internal import RastBlockingClient

/// Builds a command's environment from the inherited one and from keys.
struct EnvironmentBuilder {
    private let prefix: [UInt8]
    private let allowed: [String]
    /// `NAME=value`, by name.
    private var inherited: [[UInt8]: [UInt8]] = [:]
    /// The problems of the last keys, so that each is reported once.
    private var reported: Set<String> = []

    /// Linux's limit for `NAME=value` with its final NUL (MAX_ARG_STRLEN).
    private static let variableBytesMax = 128 << 10
    /// Variables with which a writer of keys could make loaders, shells or interpreters run other code, or
    /// redirect connections. A final `*` stands for any rest.
    private static let protectedNames = """
        LD_* GCONV_PATH GLIBC_TUNABLES LOCPATH NLSPATH HOSTALIASES OPENSSL_CONF OPENSSL_ENGINES \
        OPENSSL_MODULES SSL_CERT_FILE SSL_CERT_DIR PATH HOME SHELL XDG_CONFIG_* BASH* SHELLOPTS IFS CDPATH \
        PS0 PS1 PS2 PS4 PROMPT_COMMAND ZDOTDIR EDITOR VISUAL PAGER BROWSER LESSOPEN GIT_SSH* GIT_CONFIG* \
        GIT_EXEC_PATH GIT_ASKPASS SSH_ASKPASS PYTHONPATH PYTHONHOME PYTHONSTARTUP PYTHONWARNINGS \
        PYTHONUSERBASE PERL5* PERLLIB RUBYOPT RUBYLIB NODE_OPTIONS NODE_PATH CLASSPATH JAVA_TOOL_OPTIONS \
        JDK_JAVA_OPTIONS _JAVA_OPTIONS DOTNET_STARTUP_HOOKS PHPRC PHP_INI_SCAN_DIR LUA_INIT* RAST_*
        """.split(separator: " ")

    /// - Parameters:
    ///   - prefix: the part of the keys that the names lack.
    ///   - allowed: protected names that keys may set.
    ///   - keepsToken: whether the command inherits the token of `rast`.
    init(prefix: [UInt8], allowed: [String], keepsToken: Bool) {
        self.prefix = prefix
        self.allowed = allowed
        var next = environ
        while let text = next.pointee {
            let variable = UnsafeBufferPointer(start: text, count: strlen(text)).map(UInt8.init(bitPattern:))
            inherited[Array(variable.prefix { $0 != UInt8(ascii: "=") })] = variable
            next += 1
        }
        if keepsToken { return }
        for name in ["RAST_TOKEN", "RAST_TOKEN_FILE"] { inherited[Array(name.utf8)] = nil }
    }

    /// The variables as `NAME=value`, sorted. Prints a message for each key that is newly left out.
    mutating func environment(with keys: [FollowedKey]) -> [[UInt8]] {
        var variables = inherited
        var problems: [String] = []
        for entry in keys {
            let name = Array(entry.key.dropFirst(prefix.count))
            if let problem = problem(of: String(decoding: name, as: UTF8.self), entry.value) {
                problems.append("the key \(quoted(entry.key)) is left out: \(problem).")
            } else {
                variables[name] = name + "=".utf8 + entry.value
            }
        }
        for problem in problems where !reported.contains(problem) { printError(problem) }
        reported = Set(problems)
        return variables.values.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// Why this cannot be a variable; nil if it can.
    private func problem(of name: String, _ value: [UInt8]) -> String? {
        if name.hasPrefix("/") { return "its name would begin with a slash, so end PREFIX with one" }
        guard let first = name.first, !first.isNumber,
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
        else {
            return "\(quoted(Array(name.utf8))) is not a variable's name: use letters, digits and _, "
                + "and no digit first"
        }
        let isProtected = Self.protectedNames.contains {
            $0.hasSuffix("*") ? name.hasPrefix($0.dropLast()) : name == $0
        }
        if isProtected, !allowed.contains(name) {
            return "\(name) controls which code runs or whom it trusts. To set it, add --allow \(name)"
        }
        if value.contains(0) { return "its value has a NUL byte, which a variable cannot hold" }
        if name.utf8.count + value.count + 2 > Self.variableBytesMax {
            return "its value has \(value.count) bytes, and a variable holds at most 128 KiB"
        }
        return nil
    }
}
