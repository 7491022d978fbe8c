// The options of client commands for contexts, tokens and certificates, and their precedence (cli.md).
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import Synchronization

/// No option takes the token itself, because other users can see a command line.
struct CredentialOptions: ParsableArguments {
    @Option(
        name: .customLong("context"),
        help: .value("name", "The context to use (default: RAST_CONTEXT, or the current context)."))
    var contextName: String?
    @Option(
        help: .file("A file containing the token (default: the token in RAST_TOKEN, then RAST_TOKEN_FILE)."),
        completion: .file())
    var tokenFile: String?
    @Option(
        help: .file("The CA certificates for HTTPS (default: RAST_CACERT, or the system trust store)."),
        completion: .file())
    var cacert: String?
    @Option(help: .file("The client certificate (default: RAST_CERT)."), completion: .file())
    var cert: String?
    @Option(
        help: .file(
            "The certificate's private key (alias: --key; default: RAST_KEY, or the --cert file)."),
        completion: .file())
    var certKey: String?

    /// A command may create several clients, but a file such as `<(command)` can be read only once.
    private static let loaded = Mutex<Credentials?>(nil)

    /// The contexts at the start of the command. It must not change its cluster when the user switches.
    private static let contexts = Result { () throws(UsageError) in try ContextFile.read() }

    /// The context that applies beside this value of `--endpoints`.
    ///
    /// Unless `--context` names it, it does not apply to other endpoints, which must not get its token.
    func context(for option: String?) throws(UsageError) -> ClusterContext? {
        if let contextName { return try Self.contexts.get().context(named: contextName) }
        let given = option ?? environmentValue("RAST_ENDPOINTS")
        let variable = environmentValue("RAST_CONTEXT")
        // A command with its own endpoints works without the file.
        if given != nil, variable == nil, case .failure = Self.contexts { return nil }
        let file = try Self.contexts.get()
        guard let name = variable ?? file.current else { return nil }
        let context = try file.context(named: name)
        guard let given else { return context }
        let own = context.endpoints.compactMap { try? Endpoint(prefixed: $0) }
        let nodes = try? Endpoint.list(withSchemes(given, isSecure: own.contains(where: \.isSecure)))
        if nodes?.allSatisfy(own.contains) == true { return context }
        guard option == nil, variable != nil else { return nil }
        throw UsageError(
            "RAST_CONTEXT is \(name), but RAST_ENDPOINTS lists other nodes: \(printable(Array(given.utf8))). "
                + "Unset one of them, or add --context \(shellQuoted(name)).")
    }

    /// Orders a value of the environment and one of the context. `--context` is an option, so it wins.
    private func preferred<Value>(variable: Value?, context: Value?) -> Value? {
        contextName == nil ? variable ?? context : context ?? variable
    }

    /// The endpoints from `option`, which `argument` has given, or else from the environment or the context.
    func endpoints(_ option: String?, in argument: String = "--endpoints") throws(UsageError) -> [Endpoint] {
        let context = try context(for: option)
        let (name, text) =
            option.map { (argument, $0) }
            ?? preferred(
                variable: environmentValue("RAST_ENDPOINTS").map { ("RAST_ENDPOINTS", $0) },
                context: context.map { ("The context \($0.name)", $0.endpoints.joined(separator: ",")) })
            ?? (argument, String(endpointDefault.trimmingPrefix("http://")))
        let ca = cacert ?? preferred(variable: environmentValue("RAST_CACERT"), context: context?.caFile)
        let identity = try identity(with: context)
        let isSecure =
            ca != nil || identity.certificate != nil
            || context?.endpoints.contains { $0.hasPrefix("https:") } == true
        let token = token(with: context)
        let credentials = try load(token: token, ca: ca, identity: identity)
        let urls = withSchemes(text, isSecure: isSecure, hasToken: token != nil)
        return try checkedURL(in: name, Endpoint.list(urls, credentials: credentials))
    }

    private func token(with context: ClusterContext?) -> TokenSource? {
        let variable =
            environmentValue("RAST_TOKEN").map { TokenSource.variable(name: "RAST_TOKEN", value: $0) }
            ?? environmentValue("RAST_TOKEN_FILE").map(TokenSource.file)
        return tokenFile.map(TokenSource.file)
            ?? preferred(variable: variable, context: context?.tokenFile.map(TokenSource.file))
    }

    private typealias ClientIdentity = (certificate: String?, key: String?)

    /// A context's key goes only with its certificate.
    private func identity(with context: ClusterContext?) throws(UsageError) -> ClientIdentity {
        func pair(_ certificate: String?, _ key: String?) -> ClientIdentity? { certificate.map { ($0, key) } }
        let key = environmentValue("RAST_KEY")
        if key != nil, cert ?? environmentValue("RAST_CERT") == nil {
            throw UsageError(
                "RAST_KEY is the private key of a client certificate: set RAST_CERT too, or unset RAST_KEY.")
        }
        let found =
            pair(cert, key)
            ?? preferred(
                variable: pair(environmentValue("RAST_CERT"), key),
                context: pair(context?.certificateFile, context?.keyFile))
        return (found?.certificate, certKey ?? found?.key)
    }

    private func load(
        token: TokenSource?, ca: String?, identity: ClientIdentity
    ) throws(UsageError) -> Credentials {
        if let credentials = Self.loaded.withLock({ $0 }) { return credentials }
        do throws(CredentialsError) {
            let credentials = try Credentials(
                token: token, ca: ca, certificate: identity.certificate, key: identity.key)
            Self.loaded.withLock { $0 = credentials }
            return credentials
        } catch {
            throw UsageError("\(error).")
        }
    }
}

/// The value of an environment variable; nil if it is unset or empty.
package func environmentValue(_ name: String) -> String? {
    getenv(name).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
}

/// Reports an invalid URL as a wrong use of the argument that has it.
func checkedURL<Value>(
    in argument: String, _ parse: @autoclosure () throws(Endpoint.InvalidURL) -> Value
) throws(UsageError) -> Value {
    do { return try parse() } catch { throw UsageError("\(argument) expects \(error).") }
}
