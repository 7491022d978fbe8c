// `rast context`: adds, selects, lists and removes named clusters.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

struct ContextCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "context",
        abstract: "Save connection settings and switch between clusters.",
        discussion: """
            A context stores a cluster's endpoints and the paths to its token and certificates. Commands \
            select a context from --context, then RAST_CONTEXT, then `rast context use`. Options override \
            environment variables, which override the current context.

            EXAMPLES:
              rast context add prod --endpoints https://kv.example.com:8001 \\
                --cacert ca.pem --token-file prod.token
              rast context use prod
              rast --context staging get app/colour
            """,
        subcommands: [AddContext.self, UseContext.self, ListContexts.self, RemoveContext.self])
}

private struct AddContext: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Save a cluster's endpoints and credentials under a name.",
        discussion: """
            EXAMPLES:
              rast context add staging --endpoints 10.0.1.1:8001,10.0.1.2:8001
              rast context add prod --endpoints kv1 --cacert ca.pem --token-file prod.token
            """)

    @Argument(help: "The context's name.")
    var name: String
    @Option(help: .value("url,url", "URLs of one or more nodes."))
    var endpoints: String
    @Option(help: .file("A file containing the token."), completion: .file())
    var tokenFile: String?
    @Option(help: .file("The CA certificates for HTTPS."), completion: .file())
    var cacert: String?
    @Option(help: .file("The client certificate."), completion: .file())
    var cert: String?
    @Option(help: .file("The client certificate's private key (alias: --key)."), completion: .file())
    var certKey: String?
    @Flag(help: "Replace an existing context.")
    var force = false

    func run() throws {
        guard name.first?.isLetter == true || name.first?.isNumber == true, name.utf8.count <= 200,
            name.allSatisfy({ $0.isLetter || $0.isNumber || "-_.@:/".contains($0) })
        else {
            throw UsageError("NAME expects letters, digits and -_.@:/, not \(quoted(Array(name.utf8))).")
        }
        let urls = withSchemes(endpoints, isSecure: cacert != nil || cert != nil, hasToken: tokenFile != nil)
        let nodes = try checkedURL(in: "--endpoints", Endpoint.list(urls))
        do throws(CredentialsError) {
            _ = try Credentials(
                token: tokenFile.map(TokenSource.file), ca: cacert, certificate: cert, key: certKey)
        } catch {
            throw UsageError("\(error).")
        }
        let context = ClusterContext(
            name: name, endpoints: nodes.map(\.description), tokenFile: try lasting(tokenFile),
            caFile: try lasting(cacert), certificateFile: try lasting(cert), keyFile: try lasting(certKey))
        try ContextFile.change { file in
            guard force || !file.contexts.contains(where: { $0.name == name }) else {
                throw StartFailure(
                    "The context \(name) already exists: choose another name, or replace it with --force.")
            }
            file.contexts = (file.contexts.filter { $0.name != name } + [context]).sorted {
                $0.name < $1.name
            }
        }
        try writeLine("Added the context \(name). Switch to it with: rast context use \(shellQuoted(name))")
    }

    /// A path that later commands can read in any folder. Symbolic links stay, because a rotation changes
    /// them.
    private func lasting(_ path: String?) throws -> String? {
        guard let path else { return nil }
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw UsageError("A context stores only the path, and \(path) is not a regular file.")
        }
        if path.hasPrefix("/") { return path }
        guard let folder = getcwd(nil, 0) else {
            throw StartFailure("Cannot determine the current directory.")
        }
        defer { free(folder) }
        return "\(String(cString: folder))/\(path)"
    }
}

private struct UseContext: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "use", abstract: "Set the default context for all terminals.",
        discussion: """
            EXAMPLES:
              rast context use prod
              rast context use --none
            """)

    @Argument(help: "The context's name.")
    var name: String?
    @Flag(help: "Unset the current context.")
    var none = false

    func run() throws {
        guard (name == nil) == none else { throw UsageError("Specify either NAME or --none.") }
        var chosen: ClusterContext?
        try ContextFile.change { file in
            if let name { chosen = try file.context(named: name) }
            file.current = name
        }
        guard let chosen else { return try writeLine("No context is in use.") }
        try writeLine("Using the context \(chosen.name): \(chosen.endpoints.joined(separator: ","))")
        let variables = [
            "RAST_CONTEXT", "RAST_ENDPOINTS", "RAST_TOKEN", "RAST_TOKEN_FILE", "RAST_CACERT", "RAST_CERT",
        ]
        .filter { environmentValue($0) != nil }
        if !variables.isEmpty {
            printError(
                "environment variables override the context in use: unset \(variables.joined(separator: " "))"
            )
        }
    }
}

private struct ListContexts: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the contexts, marking the current one with *.",
        discussion: """
            EXAMPLES:
              rast context list
            """)

    @Option(help: "text: a table; json: one object per context.")
    var output = OutputFormat.text

    func run() throws {
        let file = try ContextFile.read()
        let current = environmentValue("RAST_CONTEXT") ?? file.current
        if output == .json {
            let lines = file.contexts.map { context in
                JSONWriter.line {
                    context.write(to: &$0)
                    $0.field("current", context.name == current)
                }
            }
            return try writeOutput(Array(lines.joined()))
        }
        let rows = file.contexts.map {
            [
                $0.name == current ? "*" : " ", $0.name, $0.endpoints.joined(separator: ","),
                $0.tokenFile ?? "",
            ]
        }
        try writeTable([[" ", "NAME", "ENDPOINTS", "TOKEN FILE"]] + rows)
    }
}

private struct RemoveContext: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a context, keeping its token and certificate files.",
        discussion: """
            EXAMPLES:
              rast context remove staging
            """)

    @Argument(help: "The context's name.")
    var name: String

    func run() throws {
        var wasInUse = false
        try ContextFile.change { file in
            _ = try file.context(named: name)
            file.contexts.removeAll { $0.name == name }
            wasInUse = file.current == name
            if wasInUse { file.current = nil }
        }
        try writeLine("Removed the context \(name).\(wasInUse ? " No context is in use." : "")")
    }
}
