// `rast import SOURCE`: stores the keys of a file, a folder or a backup.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport

/// The options and the work of an import from files.
struct FileImport: ParsableArguments {
    enum SourceFormat: String, ExpressibleByArgument, CaseIterable {
        case jsonl, env, json, yaml, properties, consul, etcd, backup

        var text: TextFormat? {
            switch self {
            case .jsonl: .jsonLines
            case .env: .env
            case .json: .jsonObject
            case .yaml: .yaml
            case .properties: .properties
            case .consul: .consul
            case .etcd: .etcd
            case .backup: nil
            }
        }
    }

    @Option(help: .value("prefix", "Add this prefix to each name, in place of the --select prefix."))
    var prefix: String?
    @Option(help: .value("prefix", "Import only the names in SOURCE with this prefix."))
    var select: String?
    @OptionGroup var consent: BulkChangeOption
    @Flag(help: "Delete keys under --prefix (or else --select) that are not in SOURCE.")
    var prune = false
    @Flag(help: "Rewrite unchanged keys too, if their YAML or JSON type is not recorded.")
    var retype = false
    @Flag(help: "Keep the TTL of existing keys for which SOURCE has none.")
    var keepTtl = false
    @Option(help: .value("none", "Remove the TTL of existing keys for which SOURCE has none."))
    var ttl: String?
    @Flag(help: "Preview the changes without writing anything.")
    var dryRun = false
    @Flag(help: "With --dry-run: print a unified diff of the values.")
    var diff = false
    @OptionGroup var differences: DifferenceOptions
    @Option(help: .value("number", "The document to import from a YAML file, counting from 1."))
    var document: Int?
    @Option(help: "The format of SOURCE, if its content is ambiguous.")
    var format: SourceFormat?
    @Option(help: .value("yes|no", "Import hidden files and editor backups from a folder. (default: no)"))
    var hidden: String?
    @Option(help: "text: a summary; json: an object listing the keys by type of change.")
    var output = OutputFormat.text

    var isGiven: Bool {
        prefix != nil || select != nil || prune || dryRun || diff || differences.isGiven || format != nil
            || hidden != nil || document != nil || retype || consent.yes || output != .text || keepTtl
            || ttl != nil
    }

    func run(_ source: String, into options: ClientOptions) throws {
        if source.isEmpty { throw UsageError("SOURCE expects a file, a folder, or - for standard input.") }
        if source.contains("://"), access(source, F_OK) != 0 {
            throw UsageError("SOURCE cannot be a URL: use --from-etcd for etcd, and --endpoints for rast.")
        }
        try checkOptions()
        let selected = try argumentBytes(select ?? "", "--select")
        let target = try prefix.map { try argumentBytes($0, "--prefix") } ?? selected
        try checkPrefixes(selected: selected, target: target)
        var store = EntryStore(try options.client())
        let name = source == "-" ? "standard input" : source
        let plan: ImportPlan
        do {
            var contents = try read(source, named: name, below: selected)
            contents.entries.removeAll { !$0.key.starts(with: selected) }
            try checkSelection(contents, of: name, target: target, options)
            printWarnings(contents.warnings)
            func moved(_ name: [UInt8]) -> [UInt8] { target + name.dropFirst(selected.count) }
            var entries = contents.entries
            for index in entries.indices { entries[index].key = moved(entries[index].key) }
            try ImportPlan.check(entries, from: name)
            // A skipped folder may be around the selected names.
            let spared = contents.skipped.filter { $0.starts(with: selected) || selected.starts(with: $0) }
                .map(moved)
            plan = try ImportPlan(
                entries, pruning: prune ? target : nil, sparing: spared, readsPruned: diff, retypes: retype,
                ttlChoice: keepTtl ? .keep : ttl == nil ? .unspecified : .remove, in: &store)
        } catch let error as EntryError {
            throw EntryError("\(error) Nothing was changed.")
        }
        if !dryRun, plan.changes.contains(where: { $0.kind == .delete }) {
            options.nameCluster(before: "pruning")
        }
        var client = try options.client()
        let verdict = try self.verdict(about: plan.changes, with: &client)
        if !dryRun { try verdict?.require(isAccepted: consent.yes, options) }
        defer { if let verdict { UndoLine.print(for: store.revisions, verdict, options, with: &client) } }
        try carryOut(plan, in: &store)
        if diff { differences.explainMasks(in: plan.changes.compactMap(\.difference)) }
        if dryRun { try verdict?.require(isAccepted: consent.yes, isDryRun: true, options) }
        try differences.exit(isDifferent: !plan.changes.isEmpty)
    }

    /// Nil for an import that is no bulk change.
    private func verdict(
        about changes: [EntryChange], with client: inout ClusterClient
    ) throws -> UndoVerdict? {
        guard changes.count > (prune ? 0 : 1) else { return nil }
        let displaced = AffectedKeys(changes: changes, stepKeys: Transaction.rangeChangesMax)
        var verdict = try UndoVerdict(about: displaced, isAccepted: consent.yes, with: &client)
        verdict.skippedCount += changes.count { $0.kind == .add && $0.entry.expires }
        return verdict
    }

    private func checkOptions() throws(UsageError) {
        if diff || differences.isGiven, !dryRun {
            throw UsageError(
                "--diff, --exit-code, --detailed-exit-code and --no-mask-secrets require --dry-run.")
        }
        try differences.check()
        try refuse("--keep-ttl", with: "--ttl", if: keepTtl && ttl != nil)
        if ttl ?? "none" != "none" { throw UsageError("--ttl of an import accepts only none.") }
        guard let document else { return }
        if document < 1 { throw UsageError("--document expects a positive number, not \(document).") }
        if format ?? .yaml != .yaml { throw UsageError("--document applies only to YAML.") }
    }

    /// An empty prefix may be an unset variable. --select alone only filters, so it may end anywhere.
    private func checkPrefixes(selected: [UInt8], target: [UInt8]) throws(UsageError) {
        if prune, target.isEmpty {
            throw UsageError("--prune requires a non-empty --prefix or --select, such as app/.")
        }
        if !consent.yes, prefix == "" || select == "" {
            throw UsageError(
                "\(prefix == "" ? "--prefix" : "--select") is empty. Specify a folder, such as app/, or add "
                    + "--yes if you mean the empty prefix.")
        }
        if target != selected { try consent.check(selected) }
        if target != selected || prune { try consent.check(target) }
    }

    private func checkSelection(
        _ contents: SourceContents, of name: String, target: [UInt8], _ options: ClientOptions
    ) throws {
        let entries = contents.entries
        if entries.isEmpty, let select {
            throw EntryError("\(name) contains no keys with the prefix \(quoted(Array(select.utf8))).")
        }
        let folder = shellQuoted(String(decoding: target, as: UTF8.self))
        if entries.isEmpty, prune {
            throw EntryError(
                "\(name) has no keys, so --prune would delete all. "
                    + "For that, use `\(KeySelection.prefix(target).command("delete", options.words))`."
            )
        }
        if contents.isDumpAsSettings {
            // The user has named the format, and exported settings may look like this.
            let doubt = "\(name) is a saved list, and --format would read it as settings. Omit --format."
            if prune { throw EntryError(doubt) }
            printError(doubt)
        }
        if contents.hasWholeKeys, select == nil, !target.isEmpty,
            entries.contains(where: { $0.key.starts(with: target) })
        {
            throw EntryError(
                "\(name) already has keys under \(folder), and --prefix would add \(folder) again. Use "
                    + "--select \(folder) instead.")
        }
    }

    private func read(_ source: String, named name: String, below selected: [UInt8]) throws -> SourceContents
    {
        if source != "-", Path.isFolder(source) {
            if format != nil || document != nil {
                throw UsageError("--format and --document require a file, and \(source) is a folder.")
            }
            var folder = KeyFolder(path: source)
            folder.selection = selected
            return try folder.contents(includesHidden: try isOn(hidden ?? "no", for: "--hidden"))
        }
        if hidden != nil { throw UsageError("--hidden requires a folder, and \(name) is not one.") }
        let file = try SourceFile(source, named: name)
        // The backup decoder's error explains how to migrate an etcd snapshot.
        if format == .backup || file.isEtcdSnapshot || format == nil && document == nil && file.isCompressed {
            return SourceContents(try file.backupEntries(below: selected), hasWholeKeys: true)
        }
        let mayBeDump = [nil, .jsonl, .consul, .etcd].contains(format) && document == nil
        var text = try file.text(selecting: mayBeDump ? selected : [])
        text.document = document
        return try text.contents(as: format?.text)
    }

    private func carryOut(_ plan: ImportPlan, in store: inout EntryStore) throws {
        if !plan.expiringKeys.isEmpty {
            let keys = plan.expiringKeys
            printError("skipped \(keyCount(keys.count)) with a TTL or lease: \(keyNames(keys))")
        }
        if !plan.untypedKeys.isEmpty {
            printError(
                "warning: an export would change the meaning of \(keyCount(plan.untypedKeys.count)) without "
                    + "a recorded type: \(keyNames(plan.untypedKeys)). Import once with --retype.")
        }
        let revision = dryRun || plan.changes.isEmpty ? nil : try write(plan.changes, to: &store)
        func keys(_ kind: EntryChange.ChangeKind) -> [[UInt8]] {
            plan.changes.filter { $0.kind == kind }.map(\.entry.key)
        }
        if output == .json {
            let report = JSONWriter.line { json in
                func add(_ name: StaticString, _ keys: [[UInt8]]) {
                    json.array(name, keys) { $0.field(nil, String(decoding: $1, as: UTF8.self)) }
                }
                add("added", keys(.add))
                add("changed", keys(.change))
                add("deleted", keys(.delete))
                add("leased", plan.expiringKeys)
                if diff {
                    let shown = plan.changes.compactMap(\.difference).map(differences.shown)
                    json.objects("differences", shown) { $1.write(to: &$0) }
                }
                json.field("unchanged", plan.unchangedCount)
                json.field("dryRun", dryRun)
                json.field("revision", revision)
            }
            return try writeOutput(report)
        }
        let summary =
            "\(keys(.add).count) added, \(keys(.change).count) changed, \(keys(.delete).count) deleted, "
            + "\(plan.unchangedCount) unchanged"
        guard dryRun else { return try writeLine(summary + (revision.map { ", at revision \($0)" } ?? "")) }
        if diff {
            try writeDiff(of: plan.changes)
            return printError("dry run: \(summary)")
        }
        for change in plan.changes {
            try writeLine("\(change.kind.rawValue)\t\(printable(change.entry.key))")
        }
        try writeLine("Dry run: \(summary)")
    }

    private func writeDiff(of changes: [EntryChange]) throws {
        let diff = UnifiedDiff(oldLabel: "cluster", newLabel: "source")
        for change in changes.sorted(by: { compareBytes($0.entry.key.span, $1.entry.key.span) < 0 }) {
            if let difference = change.difference {
                try writeOutput(Array(diff.text(of: differences.shown(difference)).utf8))
            } else {
                try writeLine("Only the content type or the TTL of \(quoted(change.entry.key)) differs")
            }
        }
    }

    private func write(_ changes: [EntryChange], to store: inout EntryStore) throws -> UInt64 {
        var bar = ProgressBar("importing")
        var (done, nextLine) = (0, ContinuousClock.now)
        do {
            defer { bar.clear() }
            return try store.apply(changes) { count, bytes in
                if done == 0, count < changes.count {
                    printError("\(changes.count) changes need several transactions, so they are not atomic.")
                }
                done = count
                bar.show(Double(count) / Double(changes.count), bytes: bytes)
                guard isatty(STDERR_FILENO) == 0, count < changes.count, nextLine <= .now else { return }
                printError("wrote \(count) of \(changes.count) changes.")
                nextLine = .now + .seconds(5)
            }
        } catch {
            if done > 0 {
                printError(
                    "\(done) of \(changes.count) changes were written. Run the command again to write the "
                        + "rest.")
                warnOfUnknownStep(after: error)
            }
            throw error
        }
    }
}

extension EntryChange {
    fileprivate var difference: ValueDifference? {
        ValueDifference(of: entry.key, from: oldValue, to: kind == .delete ? nil : entry.value)
    }
}

/// Prints the first warnings about a file, and the number of the others.
func printWarnings(_ warnings: [String]) {
    let countMax = 100
    warnings.prefix(countMax).forEach(printError)
    if warnings.count > countMax { printError("there are \(warnings.count - countMax) more warnings.") }
}
