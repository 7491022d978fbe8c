// Tells whether a change of many keys can be undone, and prints the command that does it.
internal import RastBlockingClient
internal import RastKeyValue
internal import RastProgram

extension KeySelection {
    /// The result of the dry run of a revert, with its reason.
    private enum UndoCheck {
        /// It leaves out this many keys.
        case works(skipped: UInt64 = 0)
        /// All changed keys are locks, or have a TTL or lease.
        case skipsAll(UInt64)
        /// Fewer keys or smaller values could be reverted.
        case tooLarge(String)
        case impossible(String)
        /// The dry run got no answer, or was not allowed.
        case unknown(String)
    }

    private static let tooManyKeys =
        "one revert changes at most 100,000 keys. Smaller folders can be reverted."
    private static let expiringKeys = "no revert restores locks, or keys with a TTL or lease."

    /// Prints the commands that undo the changes of these keys from a revision on, if their dry runs work.
    static func printUndo(
        of changed: [KeySelection], from revision: UInt64, _ cluster: ClientOptions,
        with client: inout ClusterClient
    ) {
        let before = max(revision, 2) - 1
        let options = ["--to", "\(before)"] + cluster.words
        let cover = Self.cover(of: changed)
        var (steps, skipped) = ([KeySelection](), UInt64(0))
        for keys in cover ?? [.prefix([])] {
            switch keys.checkUndo(to: .revision(before), with: &client) {
            case .works(let count):
                steps.append(keys)
                skipped += count
            case .skipsAll(let count): skipped += count
            case .tooLarge(let reason), .impossible(let reason):
                return printError("this cannot be undone: \(reason)")
            case .unknown(let reason):
                printError("it is not known whether this can be undone: \(reason)")
                return printReverts(of: cover, ["--dry-run"] + options, purpose: "to find out")
            }
        }
        if steps.isEmpty { return printError("this cannot be undone: \(expiringKeys)") }
        if skipped > 0 { printError("the undo leaves out \(keyCount(skipped)): \(expiringKeys)") }
        printReverts(of: cover == nil ? nil : steps, options, purpose: "to undo this and later changes there")
    }

    /// Without steps, the command has a placeholder that a shell refuses.
    private static func printReverts(of steps: [KeySelection]?, _ options: [String], purpose: String) {
        guard let steps else {
            let command = "rast revert \(options.map(pasted).joined(separator: " ")) --prefix <FOLDER>"
            return printError("the keys have no common folder. In each folder, \(purpose): \(command)")
        }
        let commands = steps.map { $0.command("revert", options) }
        if commands.count == 1 { return printError("\(purpose): \(commands[0])") }
        printError("\(purpose), in \(commands.count) steps:" + commands.map { "\n  \($0)" }.joined())
    }

    /// Says so if no revert could undo a deletion of these keys.
    func warnOfDelete(with client: inout ClusterClient) {
        Self.warn(checkUndo(to: nil, with: &client))
    }

    /// Says so if no revert could undo a change of `count` of these keys.
    func warnOfChange(of count: Int, replacesValues: Bool, with client: inout ClusterClient) {
        if count > Transaction.rangeChangesMax { return Self.warn(.tooLarge(Self.tooManyKeys)) }
        guard replacesValues else { return Self.warn(Self.checkFormat(with: &client)) }
        let check = checkUndo(to: nil, with: &client)
        if !warnOfSize(check) { Self.warn(check) }
    }

    /// Says so if a revert of these keys may be too large for a further one to undo it.
    func warnOfRevert(with client: inout ClusterClient) {
        _ = warnOfSize(checkUndo(to: nil, with: &client))
    }

    /// A node can only plan the worst case of a change, in which all these keys lose their values.
    private func warnOfSize(_ worstCase: UndoCheck) -> Bool {
        guard case .tooLarge(let reason) = worstCase else { return false }
        printError("that may be too large to undo. If all \(text) changed, \(reason)")
        return true
    }

    private static func warn(_ check: UndoCheck) {
        switch check {
        case .works: break
        case .skipsAll: printError("that cannot be undone: \(expiringKeys)")
        case .tooLarge(let reason), .impossible(let reason): printError("that cannot be undone: \(reason)")
        case .unknown(let reason): printError("it is not known whether that can be undone: \(reason)")
        }
    }

    private static func checkFormat(with client: inout ClusterClient) -> UndoCheck {
        let status = (try? client.send(ClientRequest(.get, path: "/status"))).flatMap { JSONValue($0.body) }
        guard let cluster = status?["cluster"], cluster["format"]?["active"]?.number ?? 1 < 4 else {
            return .works()
        }
        return .impossible("a revert needs format 4, which is not active. See `rast status`.")
    }

    /// Without a moment, the revert goes back to the present state after a deletion of these keys.
    private func checkUndo(to moment: PastMoment?, with client: inout ClusterClient) -> UndoCheck {
        if case .impossible(let reason) = Self.checkFormat(with: &client) { return .impossible(reason) }
        let response: ClientResponse
        do {
            response = try client.send(revertRequest(to: moment, isDryRun: true))
        } catch {
            return .unknown(error.description)
        }
        switch response.problem?.code {
        case "compacted":
            return .tooLarge("the old values do not fit into the kept versions (--versions-bytes).")
        case "too_many_keys": return .tooLarge(Self.tooManyKeys)
        default: break
        }
        guard response.isSuccess else { return .unknown(response.errorText) }
        let plan = JSONValue(response.body)
        guard let restored = plan?["restored"]?.number, let deleted = plan?["deleted"]?.number else {
            return .unknown("\(response.endpoint): its response is not the result of a revert.")
        }
        let skipped = plan?["skipped"]?.number ?? 0
        return restored == 0 && deleted == 0 && skipped > 0
            ? .skipsAll(skipped) : .works(skipped: skipped)
    }
}
