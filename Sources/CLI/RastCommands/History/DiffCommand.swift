// `rast diff`: shows how the values of a folder or a key differ between two states.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastJSON
internal import RastProgramSupport

struct DiffCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff",
        abstract: "Show the changes to a key or folder as a unified diff.",
        discussion: """
            Compares the values at --from with the current values, or with those at --to. Binary values are \
            listed by name only, secrets are masked, and control characters are escaped. Times without a \
            time zone are local.

            A permanent key that has been given a TTL counts as changed. Other keys with a TTL or lease, and \
            locks, are skipped unless you use --key. Keys whose versions are gone cannot be compared, so \
            --exit-code and --detailed-exit-code fail if all others are equal. Standard error lists both \
            kinds of keys.

            To compare two folders, run diff on the output of `rast export --format yaml`.

            EXAMPLES:
              rast diff config/ --from 1h
              rast diff config/ --from 41 --to 42       the changes made by revision 42
              rast diff --key config/app --from '2027-01-04 09:30'

            EXIT STATUS: 0 success, 1 history unavailable, request rejected or differences found with \
            --exit-code, 2 invalid usage, 3 cluster unavailable, 4 differences found with \
            --detailed-exit-code.
            """)

    @Argument(help: .value("prefix", "The key prefix; '' compares all keys."))
    var prefix: String?
    @Option(help: .value("key", "Compare one key."))
    var key: String?
    @Option(help: PastMoment.help("The older state"))
    var from: String
    @Option(help: PastMoment.help("The newer state (default: now)"))
    var to: String?
    @OptionGroup var report: DifferenceOptions
    @OptionGroup var read: ReadOptions
    @Option(help: "text: a unified diff; json: one object per key, with its old and new value.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        try refuse("PREFIX", with: "--key", if: prefix != nil && key != nil)
        try report.check()
        let keys: KeySelection
        if let key {
            keys = .key(try keyBytes(key))
        } else if let prefix {
            keys = .prefix(try argumentBytes(prefix, "PREFIX"))
        } else {
            throw UsageError("PREFIX is missing: specify a key prefix, or --key KEY.")
        }
        let older = try PastMoment(from, option: "--from", options)
        let newer = try to.map { try PastMoment($0, option: "--to", options) }
        var client = try options.client(read)
        let states = try ComparedStates(of: keys, from: older, to: newer, with: &client)
        let (old, new) = (states.old, states.new)
        if states.isEmpty {
            let words = ["--from", from] + (to.map { ["--to", $0] } ?? [])
            let mask = report.maskSecrets == false ? ["--no-mask-secrets"] : []
            try keys.refuseFolder(for: "diff", words + mask + options.words, with: &client)
        }
        let differences = ValueDifference.all(from: old.mapValues(\.value), to: new.mapValues(\.value))
        let diff = UnifiedDiff(oldLabel: older.text, newLabel: newer?.text ?? "now")
        let changedTTLs = states.keysWithChangedTTL
        if output == .json {
            try writeJSON(differences, changedTTLs: changedTTLs, of: states)
        } else {
            for difference in differences.map(report.shown) {
                try writeOutput(Array(diff.text(of: difference).utf8))
            }
            for key in changedTTLs {
                let (from, to) = new[key]?.hasTTL == true ? ("no TTL", "a TTL") : ("a TTL", "no TTL")
                try writeLine("Expiry of \(quoted(key)) differs: \(from) before, \(to) after")
            }
        }
        report.explainMasks(in: differences)
        let retyped = old.keys.filter { new[$0] != nil && new[$0]?.type != old[$0]?.type }
        if !retyped.isEmpty {
            let names = keyNames(retyped.sorted { $0.lexicographicallyPrecedes($1) })
            printError("warning: the content type has changed: \(names)")
        }
        states.explainOmissions()
        if states.isEmpty { try explainAbsence(of: keys, with: &client) }
        try report.exit(isDifferent: !differences.isEmpty || !changedTTLs.isEmpty)
        if report.setsExitStatus, !states.isComplete {
            throw failed("the other keys are equal, but the states may differ.")
        }
    }

    private func writeJSON(
        _ differences: [ValueDifference], changedTTLs: [[UInt8]], of states: ComparedStates
    ) throws {
        let sameValues = changedTTLs.filter { states.old[$0]?.value == states.new[$0]?.value }
            .map { ValueDifference(of: $0, keeping: states.new[$0]?.value) }
        let flagged = Set(changedTTLs)
        for difference in (differences + sameValues).map(report.shown) {
            let line = JSONWriter.line { json in
                difference.write(to: &json)
                if flagged.contains(difference.key) { json.field("ttlChanged", true) }
            }
            try writeOutput(line)
        }
    }

    /// An empty diff must not hide a misspelt name.
    private func explainAbsence(of keys: KeySelection, with client: inout ClusterClient) throws {
        guard case .prefix(let prefix) = keys else { return printError("neither state has \(keys.text).") }
        var request = ClientRequest.keys(prefix: prefix)
        request.add("limit", "1")
        if JSONValue(try client.send(request).body)?["count"]?.number == 0 {
            printError("no key has the prefix \(quoted(prefix)).")
        }
    }
}
