// The user's named clusters, in `$XDG_CONFIG_HOME/rast/contexts.json` (cli.md).
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
package import RastProgramSupport

/// A cluster's endpoints, and the files of its credentials. It has no secret itself.
struct ClusterContext {
    let name: String
    var endpoints: [String]
    var tokenFile: String?
    var caFile: String?
    var certificateFile: String?
    var keyFile: String?

    func write(to json: inout JSONWriter) {
        json.field("name", name)
        json.array("endpoints", endpoints) { $0.field(nil, $1) }
        json.field("tokenFile", tokenFile)
        json.field("cacert", caFile)
        json.field("cert", certificateFile)
        json.field("certKey", keyFile)
    }
}

/// The contexts, and the name of the one in use.
package struct ContextFile {
    var contexts: [ClusterContext] = []
    package var current: String?

    /// Nil without a home folder. By the XDG Base Directory Specification, a relative path is ignored.
    private static var folder: String? {
        let configured = environmentValue("XDG_CONFIG_HOME").flatMap { $0.hasPrefix("/") ? $0 : nil }
        return (configured ?? environmentValue("HOME").map { "\($0)/.config" }).map { "\($0)/rast" }
    }

    static var path: String? { folder.map { "\($0)/contexts.json" } }

    /// A service may have a home folder that it cannot enter. It has no contexts then.
    package static func read() throws(UsageError) -> ContextFile {
        guard let path, access(path, F_OK) == 0 else { return ContextFile() }
        let file = JSONFile(
            try contents(of: path, for: "The contexts file", bytesMax: 1 << 20), name: path)
        if let error = file.syntaxError { throw UsageError(error) }
        let invalid = UsageError(
            "\(path) is not a list of contexts with names and endpoints: correct or remove it.")
        guard let document = JSONValue(file.text), let items = document["contexts"]?.elements else {
            throw invalid
        }
        var result = ContextFile(current: document["current"]?.string)
        for item in items {
            guard let name = item["name"]?.string,
                let endpoints = item["endpoints"]?.elements?.compactMap(\.string),
                !endpoints.isEmpty
            else { throw invalid }
            result.contexts.append(
                ClusterContext(
                    name: name, endpoints: endpoints, tokenFile: item["tokenFile"]?.string,
                    caFile: item["cacert"]?.string,
                    certificateFile: item["cert"]?.string, keyFile: item["certKey"]?.string))
        }
        return result
    }

    /// Changes the file atomically.
    static func change(_ edit: (inout ContextFile) throws -> Void) throws {
        guard let folder, let path else {
            throw StartFailure("Cannot locate the configuration directory. Set HOME or XDG_CONFIG_HOME.")
        }
        try Path.createFolders(folder, mode: 0o700)
        // The draft is locked before the file is read, so that no concurrent change is lost.
        let draft = try AtomicFile(path, waitsForLock: true)
        do {
            var file = try read()
            try edit(&file)
            let text = JSONWriter.line { json in
                json.field("current", file.current)
                json.objects("contexts", file.contexts) { $1.write(to: &$0) }
            }
            try draft.keepOwnerAndMode()
            try draft.write(text[...])
            try draft.commit()
        } catch {
            draft.discard()
            throw error
        }
    }

    func context(named name: String) throws(UsageError) -> ClusterContext {
        if let context = contexts.first(where: { $0.name == name }) { return context }
        let known = contexts.map(\.name).joined(separator: ", ")
        throw UsageError(
            "There is no context \(quoted(Array(name.utf8))): "
                + (known.isEmpty ? "create it with `rast context add`." : "choose one of \(known)."))
    }
}
