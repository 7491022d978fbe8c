// `rast watch`: prints changes of keys, and reconnects when a connection is lost.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport

struct WatchCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch",
        abstract: "Print changes to keys, or run a command on each change.",
        usage: "rast watch [<options>] [<prefix>] [-- <command> ...]",
        discussion: """
            Prints one tab-separated line per event: the id, type (put, delete or expire), key and value. If \
            the connection drops, the watch resumes automatically on any member without losing or repeating \
            events.

            COMMAND runs once at startup and again after changes, never concurrently. It receives all \
            matching keys and values as a JSON object on standard input. Failed runs are retried \
            automatically. A prefix without keys is an error at startup, and later suspends the runs.

            Manual: docs/guide/programs.md

            EXAMPLES:
              rast watch config/
              rast watch config/ -- ./reload.sh      run it now, and after each change
              rast watch flags/ --initial            the current keys, then changes
              rast watch --key config/app --count 1  wait for one change
              rast watch --since 41                  the changes after revision 41
              rast watch --output json | jq -r .key

            EXIT STATUS: 0 --count reached, 1 events no longer available or no keys for COMMAND, 2 invalid \
            usage, 3 cluster unreachable (with COMMAND, only at startup), 126 or 127 COMMAND could not be \
            run. With both --count and COMMAND, the status of the last run.
            """)

    @Argument(help: .value("prefix", "Only keys with this prefix (default: all keys)."))
    var prefix: String?
    @OptionGroup var program: CommandArguments
    @Option(
        help: .value("key", "Watch a single key. Together with --cert, a file path is treated as --cert-key.")
    )
    var key: String?
    @Option(help: .value("id", "Start after this revision or event id (default: only new events)."))
    var since: String?
    @Flag(help: "Print the current keys first.")
    var initial = false
    @Option(help: .count("Exit after this many events or command runs."))
    var count: Int?
    @Option(
        help: .time(
            "Wait until the keys have been unchanged for this long before running the command. (default: 0s)")
    )
    var settle: String?
    @OptionGroup var empty: EmptyPrefixOption
    @Option(help: "text: one line per event; json: one object per event.")
    var output = OutputFormat.text
    @OptionGroup var read: ReadOptions
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        // Without a prefix or a key before it, one word after -- is the prefix, which may begin with a dash.
        let isSelected = self.prefix != nil || key != nil
        let prefix = isSelected ? self.prefix : program.command.first
        if !isSelected, program.command.count > 1 {
            throw UsageError("A COMMAND needs a PREFIX before --. Write '' for all keys.")
        }
        try refuse("PREFIX", with: "--key", if: prefix != nil && key != nil)
        if let count, count < 1 { throw UsageError("--count expects a positive number, not \(count).") }
        if let since, !isID(since) {
            throw UsageError(
                """
                --since expects a revision (at most \(Revision.largest)) or an event's id, as 11 or 11.0, \
                not "\(since)".
                """)
        }
        try refuse("--initial", with: "--since", if: initial && since != nil)
        let job = isSelected && !program.command.isEmpty ? try JobOptions(program.command, program.stop) : nil
        var query: [UInt8] = []
        let selector = try key.map { try keyBytes($0) } ?? argumentBytes(prefix ?? "", "PREFIX")
        if let job { return try runProgram(job, selector: selector) }
        let namesEmpty = empty.failIfEmpty != nil
        if settle ?? program.stop.stopSignal ?? program.stop.stopTimeout != nil || namesEmpty {
            throw UsageError(
                "--settle, --stop-signal, --stop-timeout and the options for an empty prefix need a COMMAND "
                    + "after --.")
        }
        warnIfFolder(selector)
        appendParameter(key == nil ? "prefix" : "key", selector, to: &query)
        var (start, left) = (since, count ?? .max)
        // A stream's current keys are linearizable, so a list stands in for them.
        let initial = self.initial && read.consistency != .local
        if self.initial, !initial { start = try showLocalKeys(selector, left: &left) }
        if left == 0 { return }
        var watch = ReconnectingWatch(
            try options.nodes(), query: query, after: start.map { Array($0.utf8) },
            timeoutNanoseconds: try ClientOptions.nanoseconds(options.timeout))
        watch.sendsCurrentKeys = initial
        watch.comparesClusters = true
        watch.onRestart = { printError(Self.explanation(of: $0, initial: initial)) }
        var outage = OutageReport()
        watch.onOutage = { error in
            guard let error else { return outage.succeeded("the watch has resumed.") }
            outage.failed("the watch lost its connection; trying other members", because: error)
        }
        var errorText: (any Error)?
        let refusal = try watch.run { event in
            do {
                try show(event.document, text: event.text)
            } catch {
                errorText = error
                return false
            }
            left -= 1
            return left > 0
        }
        if let errorText { throw errorText }
        if let refusal { throw refused(refusal) }
    }

    /// It is no error, because the key may be created later.
    func warnIfFolder(_ name: [UInt8]) {
        guard key != nil else { return }
        let slash = UInt8(ascii: "/")
        guard
            name.last == slash
                || (try? options.client(read)).flatMap({ FolderHint(at: name + [slash], $0) }) != nil
        else { return }
        printError(
            "warning: --key ignores the keys in the folder \(quoted(name)). Use --prefix to watch them.")
    }

    private static func explanation(of restart: WatchRestart, initial: Bool) -> String {
        let start = initial ? "the current keys" : "the oldest available event"
        return switch restart {
        case .otherCluster:
            "the nodes now belong to a different or restored cluster. Restarting the watch from \(start)."
        case .eventsGone:
            "the missed events are no longer available. Restarting the watch from \(start)."
        }
    }

    /// Whether the text is a revision (`11`) or an event id (`11.0`: the event's index within a revision).
    private func isID(_ text: String) -> Bool {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, parts.allSatisfy({ $0.allSatisfy { $0.isASCII && $0.isNumber } }),
            let revision = UInt64(parts[0]), revision <= Revision.largest.rawValue
        else { return false }
        return parts.count == 1 || UInt32(parts[1]).map { $0 < .max } == true
    }

    /// Prints the keys of any node as events, and returns their revision.
    private func showLocalKeys(_ selector: [UInt8], left: inout Int) throws -> String {
        var first = ClientRequest.read("/kv".utf8)
        first.add(key == nil ? "prefix" : "start", selector)
        if key != nil { first.add("end", selector + [0]) }
        var client = try options.client(read)
        var (cursor, revision): ([UInt8]?, String?) = (nil, nil)
        repeat {
            var request = first
            if let cursor { request.add("cursor", cursor) }
            let body = try client.expectSuccess(request).body
            let page = JSONValue(body)
            for entry in page?.list("entries").prefix(left) ?? [] {
                let text = Array(#"{"event":"put","id":"0","#.utf8) + entry.line(in: body).dropFirst()
                if let event = JSONValue(text) { try show(event, text: text) }
                left -= 1
            }
            (cursor, revision) = (page?["next"]?.bytes, revision ?? page?["revision"]?.digits)
        } while cursor != nil && left > 0
        return revision ?? "1"
    }

    private func show(_ event: JSONValue, text: [UInt8]) throws {
        if output == .json { return try writeOutput(text + [0x0A]) }
        let kind = event["event"]?.string ?? ""
        var line = "\(event["id"]?.string ?? "")\t\(kind)\t\(printable(event["key"]?.bytes ?? []))"
        if kind == "put" { line += "\t\(preview(of: event))" }
        try writeLine(line)
    }
}
