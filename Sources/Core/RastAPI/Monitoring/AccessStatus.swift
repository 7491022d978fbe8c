// The tokens of a node, for /status and /metrics (http-api.md §7).
internal import RastJSON

public struct AccessStatus: Sendable, Equatable {
    let requiresTokens: Bool
    /// The number of the cluster's tokens.
    let tokens: Int
    /// In hexadecimal digits; empty without `--tokens`.
    let fileHash: [UInt8]
    let isFileRefused: Bool
    /// The members that have another tokens file.
    let otherFileHolders: [UInt64]
    let serveOptions: String
    let isFromInit: Bool

    public init(
        requiresTokens: Bool = false, tokens: Int = 0, fileHash: [UInt8] = [], isFileRefused: Bool = false,
        otherFileHolders: [UInt64] = [], serveOptions: String = "", isFromInit: Bool = false
    ) {
        self.requiresTokens = requiresTokens
        self.tokens = tokens
        self.fileHash = fileHash
        self.isFileRefused = isFileRefused
        self.otherFileHolders = otherFileHolders
        self.serveOptions = serveOptions
        self.isFromInit = isFromInit
    }

    func write(to json: inout JSONWriter) {
        json.field("requiresTokens", requiresTokens)
        json.field("tokens", tokens)
        json.array("serveOptions", serveOptions.split(separator: " ")) { $0.field(nil, String($1)) }
        if !otherFileHolders.isEmpty {
            json.array("otherTokensFiles", otherFileHolders) { $0.field(nil, $1) }
        }
        if isFromInit { json.field("fromInit", true) }
        if fileHash.isEmpty { return }
        json.object("tokensFile") {
            $0.field("sha256", utf8: fileHash)
            $0.field("reloadFailed", isFileRefused)
        }
    }

    /// `warnings` are the codes of the warnings in /status.
    func append(to text: inout MetricsText, warnings: [String]) {
        text.gauge("rast_tokens_required", "1 if clients of this node need a token.", requiresTokens ? 1 : 0)
        text.gauge("rast_tokens", "Number of the cluster's tokens.", UInt64(tokens))
        text.family("rast_tokens_file_info", "Hash of the tokens file that is in use, as a label.", "gauge")
        text.sample("sha256=\"\(String(decoding: fileHash, as: UTF8.self))\"", fileHash.isEmpty ? 0 : 1)
        text.gauge(
            "rast_tokens_file_reload_failed", "1 while the tokens file is not valid.", isFileRefused ? 1 : 0)
        text.gauge(
            "rast_tokens_files_differ", "1 while members have different tokens files.",
            warnings.contains("tokens_differ") ? 1 : 0)
        text.gauge(
            "rast_members_less_protected",
            "Number of members that lack a protection which others have; 1 if all have TLS, but no tokens.",
            UInt64(warnings.count { $0 == "less_protected" }))
    }
}
