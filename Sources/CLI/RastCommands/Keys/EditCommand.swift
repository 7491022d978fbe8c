// `rast edit`: changes a value in the user's editor, unless the key has changed meanwhile.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

struct EditCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "edit",
        abstract: "Edit a value in your text editor.",
        discussion: """
            Opens the value in $EDITOR, $VISUAL or vi, stores the result and prints the new revision. The \
            key is created if necessary, and keeps its content type and its lease or remaining TTL. If \
            someone else changes the key while you are editing, the command fails and saves your text to a \
            file.

            EXAMPLES:
              rast edit config/app.json
              EDITOR='code --wait' rast edit app/motd

            EXIT STATUS: 0 success or unchanged, 1 not stored, 2 invalid usage, 3 cluster unavailable or \
            outcome unknown.
            """)

    @Argument(help: .value("key", "The key."))
    var name: String
    @Option(help: "text: the revision; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let key = try keyBytes(name, isWritten: true)
        var client = try options.client()
        var request = ClientRequest.read(keyPath(key))
        request.add("format", "json")
        let response = try client.send(request)
        let entry = response.isSuccess ? JSONValue(response.body) : nil
        guard entry?["revision"] != nil || response.problem?.code == "key_not_found" else {
            throw refused(response)
        }
        let old =
            (entry?["encoding"]?.string == "base64" ? entry?["value"]?.base64 : entry?["value"]?.bytes) ?? []

        if entry == nil { warnOfFolder(key) }
        let draft = try EditorDraft(old, named: key)
        var new: [UInt8]
        repeat {
            new = try draft.edit()
            if old.last != 0x0A, new.last == 0x0A {
                new.removeLast(new.dropLast().last == 0x0D && old.last != 0x0D ? 2 : 1)
            }
        } while new != old && wantsCorrection(of: new, as: mediaType(of: new, replacing: entry))
        guard new != old else {
            draft.remove()
            return printError("the value is unchanged, so nothing was stored.")
        }
        do {
            let stored = try client.send(write(new, to: key, replacing: entry))
            if stored.status == 412 || stored.problem?.code == "key_not_found" {
                throw failed(
                    "nothing was stored, because the key changed while you were editing: "
                        + "\(present(key, stored)).")
            }
            guard stored.isSuccess else { throw refused(stored) }
            draft.remove()
            try output.write(text: "\(try revision(of: stored))", json: stored.body)
        } catch {
            if access(draft.path, F_OK) == 0 { printError("your text is kept in \(draft.path)") }
            throw error
        }
    }

    private func mediaType(of value: [UInt8], replacing entry: JSONValue?) -> MediaType? {
        guard let entry else { return MediaType(ofFile: name, content: value) }
        return entry["contentType"]?.string.map(MediaType.init)
    }

    /// Warns of invalid JSON. Returns whether the user at a terminal wants to edit it again.
    private func wantsCorrection(of value: [UInt8], as type: MediaType?) -> Bool {
        guard warnOfInvalidJSON(value, as: type), TerminalQuestion.isPossible else { return false }
        return TerminalQuestion.ask("Edit it again? Otherwise it is stored.", default: true)
    }

    private func write(_ value: [UInt8], to key: [UInt8], replacing entry: JSONValue?) -> ClientRequest {
        var request = ClientRequest.write(.put, keyPath(key))
        request.body = value
        (entry?["revision"]?.number.map(WriteCondition.revision) ?? .absent).apply(to: &request)
        if let type = mediaType(of: value, replacing: entry), type != .unspecified {
            request.addField("Content-Type", type.description.utf8)
        }
        if entry != nil { request.add("ttl", "keep") }
        return request
    }
}

/// A value in a folder that only the user can read, which also hides the editor's swap files.
private struct EditorDraft {
    private let folder: String
    let path: String

    /// The file has the end of the key's name, so that the editor knows its syntax.
    init(_ value: [UInt8], named key: [UInt8]) throws(StartFailure) {
        let parent = environmentValue("TMPDIR") ?? "/tmp"
        var template = Array("\(parent)/rast-edit-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw StartFailure("Cannot create a folder in \(parent): \(String(cString: strerror(errno))).")
        }
        folder = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        let name = String(decoding: key.split(separator: UInt8(ascii: "/")).last ?? [], as: UTF8.self)
            .filter { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }.suffix(100)
        path = "\(folder)/\(name.allSatisfy { $0 == "." } ? "value" : name)"
        let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        let code = file < 0 ? errno : writeAll(value[...], to: file)?.code
        if file >= 0 { close(file) }
        if let code {
            remove()
            throw StartFailure("Cannot write \(path): \(String(cString: strerror(code))).")
        }
    }

    /// Runs the editor, and returns the file's content. The variable may have arguments, so a shell reads it.
    func edit() throws -> [UInt8] {
        let editor = environmentValue("EDITOR") ?? environmentValue("VISUAL") ?? "vi"
        let before = try fileContents(path)
        // The terminal sends these signals to the editor too, which decides about them. Unlike an ignored
        // signal, a handler is not inherited.
        for number in [SIGINT, SIGQUIT] { signal(number) { _ in } }
        defer { for number in [SIGINT, SIGQUIT] { signal(number, SIG_DFL) } }
        let words = ["sh", "-c", "trap : INT QUIT; \(editor) \"$1\"", "sh", path].map { Array($0.utf8) }
        let process = try spawn(
            Array("/bin/sh".utf8), words, inGroup: nil, input: nil, environment: currentEnvironment(),
            signals: InheritedSignals(blocked: 0))
        var status: Int32 = -1
        while waitpid(process, &status, 0) < 0, errno == EINTR {}
        if status == 0 { return try fileContents(path) }
        let isChanged = ((try? fileContents(path)) ?? before) != before
        if !isChanged { remove() }
        throw StartFailure(
            "The editor `\(editor)` failed, so nothing was stored. "
                + (isChanged ? "Your text is kept in \(path)" : "Set EDITOR to use another one."))
    }

    /// Removes the folder with the editor's backups.
    func remove() {
        let raw = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard raw >= 0 else { return }
        let descriptor = Descriptor(owning: raw)
        for name in (try? descriptor.names()) ?? [] { _ = unlink("\(folder)/\(name)") }
        _ = rmdir(folder)
    }
}
