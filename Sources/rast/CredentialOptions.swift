// The options of client commands for tokens and certificates.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastServer
internal import Synchronization

/// No option takes the token itself, because other users can see a command line.
struct CredentialOptions: ParsableArguments {
    @Option(
        help: .file("A file with the token (default: the token in RAST_TOKEN, or else RAST_TOKEN_FILE)."),
        completion: .file())
    var tokenFile: String?
    @Option(
        help: .file("The CAs for https (default: RAST_CACERT, or else the system's)."), completion: .file())
    var cacert: String?
    @Option(help: .file("The client certificate (default: RAST_CERT)."), completion: .file())
    var cert: String?
    @Option(
        help: .file("Or --key: the certificate's key (default: RAST_KEY, or else in its file)."),
        completion: .file())
    var certKey: String?

    /// A command may create several clients, but a file such as `<(command)` can be read only once.
    private static let loaded = Mutex<Credentials?>(nil)

    private var caFile: String? { cacert ?? environmentValue("RAST_CACERT") }
    private var certificateFile: String? { cert ?? environmentValue("RAST_CERT") }

    /// The endpoints from `option`, or else the environment, or else the default.
    func endpoints(_ option: String?) throws(UsageError) -> [Endpoint] {
        let scheme = caFile == nil && certificateFile == nil ? "http:" : "https:"
        let text =
            option ?? environmentValue("RAST_ENDPOINTS")
            ?? ClientOptions.endpointDefault.replacing("http:", with: scheme)
        let credentials = try load()
        let name = option != nil ? "--endpoints" : "RAST_ENDPOINTS"
        return try checkedURL(in: name, Endpoint.list(text, credentials: credentials))
    }

    func load() throws(UsageError) -> Credentials {
        if let credentials = Self.loaded.withLock({ $0 }) { return credentials }
        let variable = environmentValue("RAST_TOKEN").map {
            TokenSource.variable(name: "RAST_TOKEN", value: $0)
        }
        let token =
            tokenFile.map(TokenSource.file) ?? variable
            ?? environmentValue("RAST_TOKEN_FILE").map(TokenSource.file)
        // Scripts may use the name RAST_KEY for a key of the store.
        let key = certKey ?? (certificateFile == nil ? nil : environmentValue("RAST_KEY"))
        do throws(CredentialsError) {
            let credentials = try Credentials(
                token: token, ca: caFile, certificate: certificateFile, key: key)
            Self.loaded.withLock { $0 = credentials }
            return credentials
        } catch {
            throw UsageError("\(error).")
        }
    }
}

/// The value of an environment variable; nil if it is unset or empty.
func environmentValue(_ name: String) -> String? {
    getenv(name).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
}

/// Reports an invalid URL as a wrong use of the argument that has it.
func checkedURL<Value>(
    in argument: String, _ parse: @autoclosure () throws(Endpoint.InvalidURL) -> Value
) throws(UsageError) -> Value {
    do { return try parse() } catch { throw UsageError("\(argument) expects \(error).") }
}
