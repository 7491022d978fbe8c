// Turns keys into the environment variables of `rast exec`, and refuses those that would select code.
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore

/// The environment of a command.
struct CommandVariables {
    /// `NAME=value`, sorted.
    let environment: [[UInt8]]
    /// Whether the first prefix sets no variable. Later prefixes are overrides, which may be empty.
    let isBaseEmpty: Bool
}

/// Builds a command's environment from the inherited one and from keys.
struct EnvironmentBuilder {
    /// The parts of the keys that the names lack. A later prefix wins.
    let prefixes: [[UInt8]]
    /// The protected names that keys may set.
    var allowed: [String] = []
    var isUpper = false
    var trimsNewlines = false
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

    /// `keepsToken` says whether the command inherits the token of `rast`.
    init(prefixes: [[UInt8]], keepsToken: Bool) {
        self.prefixes = prefixes
        for variable in currentEnvironment() {
            inherited[Array(variable.prefix { $0 != UInt8(ascii: "=") })] = variable
        }
        if keepsToken { return }
        for name in ["RAST_TOKEN", "RAST_TOKEN_FILE"] { inherited[Array(name.utf8)] = nil }
    }

    /// The variables for the keys of each prefix. Prints each problem of a key that is new.
    ///
    /// - Throws: `CommandError` if two keys of a prefix get one name, or if no command could start.
    mutating func variables(from ranges: [[FollowedKey]]) throws(CommandError) -> CommandVariables {
        var variables = inherited
        var problems: [String] = []
        var counts: [Int] = []
        for (prefix, keys) in zip(prefixes, ranges) {
            var count = 0
            let names = try VariableNames.names(of: keys.map(\.key), without: prefix, upper: isUpper)
            for (entry, name) in zip(keys, names) {
                let value = trimsNewlines ? Self.trimmed(entry.value) : entry.value
                if let problem = problem(of: String(decoding: name, as: UTF8.self), value) {
                    problems.append("the key \(quoted(entry.key)) is skipped: \(problem).")
                    continue
                }
                if value.last == 0x0A {
                    problems.append(
                        "the value of \(quoted(entry.key)) ends with a newline. Use --trim-newline to remove "
                            + "it.")
                }
                if entry.isNull {
                    problems.append(
                        "the key \(quoted(entry.key)) is a YAML or JSON null, and the command gets its "
                            + "text, \(quoted(value)).")
                }
                variables[name] = name + "=".utf8 + value
                count += 1
            }
            counts.append(count)
        }
        for problem in problems where !reported.contains(problem) { printError(problem) }
        reported = Set(problems)
        // execve(2) counts a NUL and a pointer for each.
        let size = variables.values.reduce(0) { $0 + $1.count + 9 }
        let sizeMax = sysconf(Int32(_SC_ARG_MAX))
        guard size < sizeMax else {
            throw CommandError(
                description: "the variables total \(size) bytes, and Linux allows at most \(sizeMax).",
                exitStatus: 126)
        }
        return CommandVariables(
            environment: variables.values.sorted { $0.lexicographicallyPrecedes($1) },
            isBaseEmpty: counts.first == 0)
    }

    /// Without the line ends at its end: LF, or CR LF.
    private static func trimmed(_ value: [UInt8]) -> [UInt8] {
        var value = value
        while value.last == 0x0A { value.removeLast(value.dropLast().last == 0x0D ? 2 : 1) }
        return value
    }

    /// Why this cannot be a variable; nil if it can.
    private func problem(of name: String, _ value: [UInt8]) -> String? {
        if name.hasPrefix("/") {
            return "the variable name would start with a slash. Add a trailing slash to PREFIX"
        }
        guard let first = name.first, !first.isNumber,
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
        else {
            let hint = name.dropLast().contains { "/-.".contains($0) } ? ". --upper turns / - . into _" : ""
            return "\(quoted(Array(name.utf8))) is not a valid variable name: use letters, digits and "
                + "_, and do not start with a digit\(hint)"
        }
        let isProtected = Self.protectedNames.contains {
            $0.hasSuffix("*") ? name.hasPrefix($0.dropLast()) : name == $0
        }
        if isProtected, !allowed.contains(name) {
            return "\(name) is protected because it controls which code runs or what is trusted. To set "
                + "it, add --allow \(name)"
        }
        if memchr(value, 0, value.count) != nil {
            return "its value has a NUL byte, which a variable cannot hold"
        }
        if name.utf8.count + value.count + 2 > Self.variableBytesMax {
            return "its value has \(value.count) bytes, and a variable holds at most 128 KiB"
        }
        return nil
    }
}
