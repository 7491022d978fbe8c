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
        let old = try Self.values(of: keys, at: older, with: &client)
        let new = try Self.values(of: keys, at: newer, with: &client)
        if old.isEmpty, new.isEmpty {
            let words = ["--from", from] + (to.map { ["--to", $0] } ?? [])
            let mask = report.maskSecrets == false ? ["--no-mask-secrets"] : []
            try keys.refuseFolder(for: "diff", words + mask + options.words, with: &client)
        }
        let differences = ValueDifference.all(from: old.mapValues(\.value), to: new.mapValues(\.value))
        let diff = UnifiedDiff(oldLabel: older.text, newLabel: newer?.text ?? "now")
        for difference in differences.map(report.shown) {
            try writeOutput(
                output == .json ? JSONWriter.line(difference.write) : Array(diff.text(of: difference).utf8))
        }
        let retyped = old.keys.filter { new[$0] != nil && new[$0]?.type != old[$0]?.type }
        if !retyped.isEmpty {
            let names = keyNames(retyped.sorted { $0.lexicographicallyPrecedes($1) })
            printError("warning: the content type has changed: \(names)")
        }
        if old.isEmpty, new.isEmpty { printError("neither state has \(keys.text).") }
        try report.exit(isDifferent: !differences.isEmpty)
    }

    /// The values of one state; the present one without a moment.
    private static func values(
        of keys: KeySelection, at moment: PastMoment?, with client: inout ClusterClient
    ) throws -> [[UInt8]: (value: [UInt8], type: [UInt8]?)] {
        var first: ClientRequest
        switch keys {
        case .key(let key): first = .read(keyPath(key))
        case .prefix(let prefix):
            first = .read(Array("/kv".utf8))
            first.add("prefix", prefix)
        }
        var values: [[UInt8]: (value: [UInt8], type: [UInt8]?)] = [:]
        var (cursor, revision): ([UInt8]?, UInt64?) = (nil, nil)
        repeat {
            var request = first
            if let cursor { request.add("cursor", cursor) }
            let state = moment ?? revision.map(PastMoment.revision)
            let response = try state?.send(request, revision: revision, with: &client) ?? client.send(request)
            if response.problem?.code == "key_not_found" { return [:] }
            guard response.isSuccess else {
                throw state?.refusal(response, of: keys, with: &client) ?? refused(response)
            }
            if case .key(let key) = keys {
                let storedType = response.field("Rast-Content-Type") ?? response.field("Content-Type")
                return [key: (response.body, storedType)]
            }
            guard let page = JSONValue(response.body), let entries = page["entries"]?.elements else {
                throw failed("\(response.endpoint): its response is not a list of keys.")
            }
            for entry in entries {
                let isBinary = entry["encoding"]?.string == "base64"
                let value = isBinary ? entry["value"]?.base64 : entry["value"]?.bytes
                values[entry["key"]?.bytes ?? []] = (value ?? [], entry["contentType"]?.bytes)
            }
            (cursor, revision) = (page["next"]?.bytes, revision ?? page["revision"]?.number)
        } while cursor != nil
        return values
    }
}
