// `rast import SOURCE`: stores the keys of a file, a folder or a backup.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastImport
internal import RastJSON
internal import RastKeyValue
internal import RastServer
internal import RastSnapshot

/// The options and the work of an import from files.
struct FileImport: ParsableArguments {
    enum SourceFormat: String, ExpressibleByArgument, CaseIterable {
        case jsonl, env, json, consul, etcd, backup

        var text: TextFormat? {
            switch self {
            case .jsonl: .jsonLines
            case .env: .env
            case .json: .jsonObject
            case .consul: .consul
            case .etcd: .etcd
            case .backup: nil
            }
        }
    }

    @Option(help: .value("prefix", "Put this before each name. It replaces the part that --select names."))
    var prefix: String?
    @Option(help: .value("prefix", "Only the names in SOURCE that begin with this."))
    var select: String?
    @Flag(help: "Delete the other keys below --prefix, or else below --select.")
    var prune = false
    @Flag(help: "Print the changes, and write nothing.")
    var dryRun = false
    @Option(help: "The format of SOURCE, if its content is ambiguous.")
    var format: SourceFormat?

    var isGiven: Bool { prefix != nil || select != nil || prune || dryRun || format != nil }

    func run(_ source: String, into options: ClientOptions) throws {
        if source.isEmpty { throw UsageError("SOURCE expects a file, a folder, or - for standard input.") }
        if source.contains("://"), access(source, F_OK) != 0 {
            throw UsageError("SOURCE is no URL: name etcd with --from-etcd, and rast with --endpoints.")
        }
        let selected = try argumentBytes(select ?? "", "--select")
        let target = try prefix.map { try argumentBytes($0, "--prefix") } ?? selected
        if prune { try checkPruning(below: target) }
        var store = EntryStore(try options.client())
        let name = source == "-" ? "standard input" : source
        let plan: ImportPlan
        do {
            var contents = try read(source, named: name, below: selected)
            contents.entries.removeAll { !$0.key.starts(with: selected) }
            try checkSelection(contents, of: name, target: target)
            var entries = contents.entries
            for index in entries.indices {
                entries[index].key.replaceSubrange(..<selected.count, with: target)
            }
            try ImportPlan.check(entries, from: name)
            plan = try ImportPlan(entries, pruning: prune ? target : nil, in: &store)
        } catch let error as EntryError {
            throw EntryError("\(error) Nothing was changed.")
        }
        try carryOut(plan, in: &store)
    }

    /// A script can have an unset variable, and `app` also begins the keys of `apple/`.
    private func checkPruning(below target: [UInt8]) throws(UsageError) {
        guard let last = String(decoding: target, as: UTF8.self).last else {
            throw UsageError("--prune needs a --prefix or --select that is not empty, such as app/.")
        }
        guard last.isLetter || last.isNumber else { return }
        throw UsageError(
            "--prune would also delete the keys of other folders that begin with \(quoted(target)): "
                + "end the prefix with a separator, as in \(quoted(target + "/".utf8)).")
    }

    private func checkSelection(_ contents: SourceContents, of name: String, target: [UInt8]) throws {
        let entries = contents.entries
        if entries.isEmpty, let select {
            throw EntryError("\(name) has no key that begins with \(quoted(Array(select.utf8))).")
        }
        let folder = shellWord(String(decoding: target, as: UTF8.self))
        if entries.isEmpty, prune {
            throw EntryError(
                "\(name) has no keys, so --prune would delete all. "
                    + "For that, use `rast delete --prefix \(folder)`."
            )
        }
        if contents.isDumpAsSettings {
            try suspect(
                "\(name) is a saved list, and --format json takes it for settings. Leave --format out.")
        }
        if contents.hasWholeKeys, select == nil, !target.isEmpty,
            entries.contains(where: { $0.key.starts(with: target) })
        {
            try suspect(
                "\(name) has whole keys below \(folder), and --prefix puts \(folder) before them again. "
                    + "Write --select \(folder) instead.")
        }
    }

    /// A probable mistake only adds keys, unless --prune deletes the right ones too.
    private func suspect(_ mistake: String) throws(EntryError) {
        if prune { throw EntryError(mistake) }
        printError(mistake)
    }

    private func read(_ source: String, named name: String, below selected: [UInt8]) throws -> SourceContents
    {
        var status = stat()
        if source != "-", stat(source, &status) == 0, status.st_mode & S_IFMT == S_IFDIR {
            if format != nil { throw UsageError("--format goes with a file, and \(source) is a folder.") }
            return SourceContents(try KeyFolder(path: source).entries())
        }
        let bytes = try fileContents(source)
        if format == .backup || format == nil && bytes.starts(with: [0x1F, 0x8B]) {
            let entries = try Self.entries(ofBackup: bytes, named: name, below: selected)
            return SourceContents(entries, hasWholeKeys: true)
        }
        return try SourceText(bytes, name: name).contents(as: format?.text)
    }

    private static func entries(
        ofBackup bytes: [UInt8], named name: String, below selected: [UInt8]
    ) throws(EntryError) -> [FileEntry] {
        let backup: SnapshotDecoder.Decoded
        do throws(BackupError) {
            var decoder = BackupDecoder()
            try decoder.feed(bytes.span)
            backup = try decoder.finish()
        } catch {
            throw EntryError("\(name) is not a complete backup: it is \(error).")
        }
        let now = backup.store.clusterTime
        var entries: [FileEntry] = []
        backup.store.forEach(in: KeyRange(prefix: selected)) { record in
            var type: [UInt8] = []
            record.withContentType { type.append(bytes: $0) }
            var entry = FileEntry(key: record.key, value: record.value)
            entry.contentType =
                type.isEmpty ? MediaType.unspecified.description : String(decoding: type, as: UTF8.self)
            entry.ttl = record.expiry.end?.seconds(from: now)
            entry.lease = record.lease == 0 ? nil : "\(record.lease)"
            entries.append(entry)
            return true
        }
        return entries
    }

    private func carryOut(_ plan: ImportPlan, in store: inout EntryStore) throws {
        if !plan.leasedKeys.isEmpty {
            let names = plan.leasedKeys.prefix(10).map(quoted) + (plan.leasedKeys.count > 10 ? ["…"] : [])
            printError(
                "left alone \(keyCount(plan.leasedKeys.count)) with a lease: \(names.joined(separator: ", "))"
            )
        }
        func count(_ kind: EntryChange.ChangeKind) -> Int { plan.changes.count { $0.kind == kind } }
        let summary =
            "\(count(.add)) added, \(count(.change)) changed, \(count(.delete)) deleted, "
            + "\(plan.unchangedCount) unchanged"
        if dryRun {
            for change in plan.changes {
                try writeLine("\(change.kind.rawValue)\t\(printable(change.entry.key))")
            }
            try writeLine("Dry run: \(summary)")
        } else if plan.changes.isEmpty {
            try writeLine(summary)
        } else {
            try writeLine("\(summary), at revision \(try write(plan.changes, to: &store))")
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
                    "\(done) of \(changes.count) changes were written. The same command writes the rest.")
            }
            throw error
        }
    }
}
