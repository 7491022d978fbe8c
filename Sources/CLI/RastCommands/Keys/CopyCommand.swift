// `rast copy` and `rast move`: copy or rename a key or a folder in one transaction.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastJSON
internal import RastProgramSupport

struct CopyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "copy", abstract: "Copy a key or folder.",
        discussion: CopyArguments.discussion(of: .copy), aliases: ["cp"])

    @OptionGroup var arguments: CopyArguments

    func run() throws { try arguments.run(.copy) }
}

struct MoveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "move", abstract: "Move or rename a key or folder.",
        discussion: CopyArguments.discussion(of: .move), aliases: ["mv"])

    @OptionGroup var arguments: CopyArguments

    func run() throws { try arguments.run(.move) }
}

struct CopyArguments: ParsableArguments {
    enum Verb: String { case copy, move }

    static func discussion(of verb: Verb) -> String {
        """
        The \(verb) is atomic, preserves content types, and prints the new revision and an undo command. It \
        fails if another client modifies one of the keys at the same time. Version history stays with the \
        old names.

        The folders must not overlap, and the keys must not have a TTL or lease. The limit is \
        \(CopyPlan.keysMax) keys or 4 MiB.

        EXAMPLES:
          rast \(verb) app/colour app/color
          rast \(verb) app/color theme/                 to theme/color
          rast \(verb) --prefix staging/ prod/          all keys in a folder

        EXIT STATUS: 0 success, 1 request rejected, 2 invalid usage, 3 cluster unavailable or outcome \
        unknown.
        """
    }

    @Argument(help: "The source key, or a folder with --prefix.")
    var from: String
    @Argument(help: "The new name.")
    var to: String
    @Flag(help: "Treat FROM and TO as folders, and include all keys under FROM.")
    var prefix = false
    @OptionGroup var consent: BulkChangeOption
    @Flag(help: "Overwrite existing keys. Other keys under TO are kept.")
    var force = false
    @Flag(help: "Preview the old and new names without changing anything.")
    var dryRun = false
    @Option(help: "text: the revision; json: also the number of keys.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run(_ verb: Verb) throws {
        let (source, destination) = try names()
        if prefix, !dryRun { options.nameCluster(before: verb == .move ? "moving" : "copying") }
        var client = try options.client()
        let plan: CopyPlan
        do {
            plan = try CopyPlan(
                from: source, to: destination, isFolder: prefix, isMove: verb == .move, with: &client)
        } catch is CopyPlan.TooLarge {
            throw failed(tooLarge(verb, source, destination))
        } catch let error as EntryError {
            throw failed(error.description)
        }
        if plan.keys.isEmpty {
            if prefix {
                throw failed("no keys found with the prefix \(quoted(source)). Nothing was changed.")
            }
            let hint = FolderHint(at: source, client).map { " \($0.text): add --prefix to \(verb) a folder." }
            throw failed("there is no key \(quoted(source)).\(hint ?? "")")
        }
        guard force || plan.overwritten.isEmpty else {
            throw failed(
                "the \(verb) would overwrite \(keyNames(plan.overwritten)). Nothing was changed: choose "
                    + "another name, or add --force.")
        }
        let (count, overwritten) = (plan.keys.count, plan.overwritten.count)
        let amount = keyCount(count) + (overwritten > 0 ? ", overwriting \(overwritten)" : "")
        if dryRun {
            try writeNames(of: plan)
            printError("would \(verb) \(amount). Nothing was changed.")
        }
        let moved = verb == .move ? plan.keys.map(\.from) : []
        let verdict = try UndoVerdict(
            about: AffectedKeys(keys: plan.overwritten + moved), isAccepted: consent.yes, with: &client)
        try verdict.require(isAccepted: consent.yes, isDryRun: dryRun, options)
        if dryRun { return }
        let revision = try apply(plan, with: &client)
        let json = #"{"revision":\#(revision),"keys":\#(count),"overwritten":\#(overwritten)}"#
        try writeLine(output == .json ? json : "\(revision)")
        printError("\(verb == .move ? "moved" : "copied") \(amount).")
        if verb == .move, prefix { FolderRules.warnOfRemaining(in: source, with: &client) }
        let written = WrittenRevision(revision, keyCount: count + moved.count)
        UndoLine.print(for: [written], verdict, options, with: &client)
    }

    private func names() throws(UsageError) -> (source: [UInt8], destination: [UInt8]) {
        if from.isEmpty || to.isEmpty { throw UsageError("FROM and TO must not be empty.") }
        let (source, slash) = (try argumentBytes(from, "FROM"), UInt8(ascii: "/"))
        var destination = try argumentBytes(to, "TO")
        guard prefix else {
            // An import from Consul has a key such as `a/` for each folder, which must not move alone.
            if source.last == slash { throw UsageError("\(quoted(source)) is a folder: add --prefix.") }
            if destination.last == slash {
                destination += source.dropFirst(source.lastIndex(of: slash).map { $0 + 1 } ?? 0)
            }
            if source == destination { throw UsageError("FROM and TO are the same key, \(quoted(source)).") }
            return (source, destination)
        }
        // Otherwise `pay` would also match `payroll/`, and `a/x` would become `payx`.
        try consent.check(source)
        try consent.check(destination)
        if source.starts(with: destination) || destination.starts(with: source) {
            throw UsageError(
                "The folders \(quoted(source)) and \(quoted(destination)) overlap. Use a temporary "
                    + "folder outside both as an intermediate step.")
        }
        return (source, destination)
    }

    private func writeNames(of plan: CopyPlan) throws {
        func text(_ key: [UInt8]) -> [UInt8] { jsonString(String(decoding: key, as: UTF8.self)) }
        let overwritten = Set(plan.overwritten)
        for (old, new) in plan.keys {
            let exists = overwritten.contains(new)
            let json = jsonObject(["from": text(old), "to": text(new), "overwrites": Array("\(exists)".utf8)])
            try output.write(
                text: "\(printable(old))\t\(printable(new))\(exists ? "\toverwrites" : "")",
                json: json + [0x0A])
        }
    }

    /// Returns the new revision.
    private func apply(_ plan: CopyPlan, with client: inout ClusterClient) throws -> UInt64 {
        let response = try client.transact(plan.transaction)
        guard response.isApplied else { throw refused(response) }
        guard let result = JSONValue(response.body), let revision = result["revision"]?.number else {
            throw failed("\(response.endpoint): its response has no revision.")
        }
        guard result["succeeded"]?.boolean == true else {
            throw failed("another client modified these keys concurrently. Nothing was changed; try again.")
        }
        return revision
    }

    private func tooLarge(_ verb: Verb, _ source: [UInt8], _ destination: [UInt8]) -> String {
        func command(_ name: String, _ argument: [UInt8], _ flags: [String] = []) -> String {
            KeySelection.key(argument).command(name, flags + options.words)
        }
        let (old, new) = (CommandLineWords.unmarked(from), CommandLineWords.unmarked(to))
        let file = prefix ? "rast-\(verb).jsonl" : "rast-\(verb).value"
        let read = command(prefix ? "export" : "get", source) + " > \(file)"
        let yes = consent.yes ? ["--yes"] : []
        let write =
            prefix
            ? command("import", Array(file.utf8), ["--select=\(old)", "--prefix=\(new)"] + yes)
            : command("put", destination, ["--file", file])
        let delete = verb == .move ? [command("delete", source, prefix ? ["--prefix"] + yes : [])] : []
        let steps = ([read, write] + delete + ["rm \(file)"]).joined(separator: " &&\n  ")
        let leased = verb == .move ? "delete leased keys without copying them" : "skip leased keys"
        return """
            \(quoted(source)) is too large for one transaction (\(CopyPlan.keysMax) keys or 4 MiB). Nothing \
            was changed. Stop its writers, and use these steps, which overwrite existing keys \
            and \(prefix ? leased : "omit the content type"):
              \(steps)
            """
    }
}
