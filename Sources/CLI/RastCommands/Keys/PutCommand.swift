// `rast put`: stores a value from the command line or standard input, optionally under a condition.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastProgramSupport

struct PutCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "put",
        abstract: "Store a value and print its revision.",
        discussion: """
            Creates or overwrites the key. If VALUE is -, the value is read from standard input, which must \
            not be empty. To store an empty value, pass ''.

            To overwrite a key that has a TTL, specify --keep-ttl, --ttl or --lease. Without them, a key \
            with a lease keeps it, and so does a key with a TTL if your token cannot read it. A key keeps \
            its content type unless --content-type or the extension of --file specifies another.

            EXAMPLES:
              rast put greeting hello
              rast put config/app --file app.json       store as application/json
              date | rast put started - --content-type text/plain
              rast put owner/reports "$(hostname)" --if-absent
              rast put session/7 alice --ttl 30m        expire after 30 minutes
              rast put session/7 bob --keep-ttl         only if it has not expired yet
              rast put session/7 bob --ttl none         make it permanent
              rast put greeting hi --if-revision 7      only if still at revision 7
              rast put temperature -5
              rast put -- -dashed -value                arguments that start with a dash

            EXIT STATUS: 0 success, 1 condition failed or request rejected, 2 invalid usage, 3 cluster \
            unavailable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key."))
    var name: String
    @Argument(help: .value("value", "The value, or - for standard input."))
    var value: String?
    @Option(
        help: .value("path", "Store the contents of this file; - is standard input."), completion: .file())
    var file: String?
    @Option(
        help: .value(
            "type", "The content type to store (default: inferred from --file, or the key's current type)."))
    var contentType: String?
    @Flag(help: "Only if the key does not exist.")
    var ifAbsent = false
    @Option(help: .value("revision", "Only if the key has this revision."))
    var ifRevision: UInt64?
    @Option(help: .time("Expire the key after this time, 1s to ten years, or none to make it permanent."))
    var ttl: String?
    @Flag(help: "Keep the key's TTL or lease, and fail if the key does not exist.")
    var keepTtl = false
    @Option(help: .value("id", "Delete the key when this lease expires or is revoked."))
    var lease: UInt64?
    @Option(help: "text: the revision; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let key = try keyBytes(name, isWritten: true)
        try refuse("--ttl", with: "--lease", if: ttl != nil && lease != nil)
        try refuse("--keep-ttl", with: "--ttl", if: keepTtl && ttl != nil)
        try refuse("--keep-ttl", with: "--lease", if: keepTtl && lease != nil)
        try refuse("--if-absent", with: "--if-revision", if: ifAbsent && ifRevision != nil)
        try refuse("VALUE", with: "--file", if: value != nil && file != nil)
        var request = ClientRequest(.put, path: keyPath(key))
        request.sendsTimeout = true
        if let ttl, ttl != "none" { request.add("ttl", try ttlParameter(ttl, of: "--ttl")) }
        if let lease { request.add("lease", "\(lease)") }
        var type: MediaType?
        if let contentType {
            guard !contentType.isEmpty, contentType.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) else {
                throw UsageError("--content-type expects a media type such as application/json.")
            }
            type = MediaType(contentType)
        }
        var client = try options.client()
        let bytes = try readValue(for: key)
        request.body = bytes
        let fileType = file.flatMap { MediaType(ofFile: $0, content: bytes) }
        let response: ClientResponse
        if ifAbsent || type != nil && !keepsExpiry {
            // There is nothing to keep.
            response = try store(request, type ?? fileType, userCondition, with: &client)
        } else {
            response = try client.readAndWrite(key, if: userCondition) { known, condition, client in
                if keepTtl, case .absent = known { throw failed(expired(key)) }
                try requireExpiryChoice(for: key, known)
                return try store(request, type ?? keptType(of: known, or: fileType), condition, with: &client)
            }
        }
        if response.status == 412 {
            throw failed("nothing was stored: \(present(key, response)).")
        }
        if response.problem?.code == "key_not_found" { throw failed(expired(key)) }
        guard response.isSuccess else { throw refused(response) }
        // Tools mark a folder with an empty key.
        if response.status == 201, !bytes.isEmpty { warnOfFolder(key) }
        try output.write(text: "\(try revision(of: response))", json: response.body)
    }

    /// The shell drops an unset variable, and a failed command leaves an empty pipe. Neither is a value.
    private func readValue(for key: [UInt8]) throws -> [UInt8] {
        if let value, value != "-" { return try argumentBytes(value, "VALUE") }
        guard let path = file ?? value else {
            throw UsageError("VALUE is missing: specify a value, --file PATH, or - for standard input.")
        }
        let bytes = try fileContents(path, limit: (ImportPlan.valueBytesMax >> 20, "a value"))
        // An empty pipe usually means that the command before it has failed.
        if bytes.isEmpty, path == "-" || Path.regularFileStatus(path) == nil {
            throw UsageError(
                "The input is empty, so nothing was stored for \(quoted(key)). To store an empty value, "
                    + "pass '' as VALUE.")
        }
        return bytes
    }

    private var keepsExpiry: Bool { ttl == nil && lease == nil }

    /// The condition of --if-absent or --if-revision.
    private var userCondition: WriteCondition? {
        ifAbsent ? .absent : ifRevision.map { .revision($0) }
    }

    /// Either guess would surprise some users: the value might vanish, or stay forever.
    private func requireExpiryChoice(for key: [UInt8], _ known: KnownKey) throws {
        guard keepsExpiry, !keepTtl, let seconds = known["ttl"]?.number else { return }
        throw failed(
            "nothing was stored: \(quoted(key)) has a TTL, and expires in \(seconds)s. Add --keep-ttl to "
                + "keep it, or --ttl none to make the key permanent.")
    }

    private func expired(_ key: [UInt8]) -> String {
        "nothing was stored: \(quoted(key)) does not exist or has expired. To create it, use --ttl instead "
            + "of --keep-ttl."
    }

    /// A node replaces value and type together, so the write must repeat the key's type.
    private func keptType(of known: KnownKey, or fileType: MediaType?) -> MediaType? {
        let type = known["contentType"]?.string.map { MediaType($0) } ?? .unspecified
        if let fileType, !type.isForm(of: fileType) { return fileType }
        return type == .unspecified ? nil : type
    }

    private func store(
        _ request: ClientRequest, _ type: MediaType?, _ condition: WriteCondition?,
        with client: inout ClusterClient
    ) throws -> ClientResponse {
        func send(keepingExpiry: Bool) throws -> ClientResponse {
            var request = request
            request.addIdempotencyKey()
            if keepingExpiry { request.add("ttl", "keep") }
            if let type { request.addField("Content-Type", type.description.utf8) }
            condition?.apply(to: &request)
            return try client.send(request)
        }
        var response = try send(keepingExpiry: keepsExpiry && condition != .absent)
        // A token that may only write learns only now that there is no expiry to keep.
        if response.problem?.code == "key_not_found", !keepTtl { response = try send(keepingExpiry: false) }
        if response.isSuccess { warnOfInvalidJSON(request.body ?? [], as: type) }
        return response
    }
}

extension ParsableCommand {
    /// Why a condition was false, from a 412 response.
    func present(_ key: [UInt8], _ response: ClientResponse) -> String {
        response.keyRevision.map { "the key \(quoted(key)) is at revision \($0)" }
            ?? "there is no key \(quoted(key))"
    }

    /// The store's revision after a write.
    func revision(of response: ClientResponse) throws -> UInt64 {
        guard let revision = JSONValue(response.body)?["revision"]?.number else {
            throw failed("\(response.endpoint) applied the write, but its response has no revision.")
        }
        return revision
    }
}
