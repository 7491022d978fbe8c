// Asks a node before a bulk change whether it could be undone, and refuses the change otherwise.
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastJSON

/// A node's answer to whether the version history would keep the values that a change displaces.
struct UndoVerdict {
    enum Outcome {
        case kept
        /// The sizes are in bytes. A token that may only write does not learn that of the values.
        case tooLarge(bytes: UInt64?, budget: UInt64)
        case versionsDisabled
        /// The node is from a release that does not answer the question.
        case unanswered
        /// The node did not answer in time, and the user has accepted any verdict.
        case late
    }

    let outcome: Outcome
    /// The changed keys that an undo would leave alone.
    var skippedCount: Int

    static let expiringKeys = "undo does not restore locks, or values with a TTL or lease."

    /// Reads the response to `/undo/check`, or to the dry run of a revert or an undo.
    /// Nil stands for a response that came too late.
    init(_ response: ClientResponse?) {
        guard let response else {
            outcome = .late
            skippedCount = 0
            return
        }
        let displaced = JSONValue(response.body)?["displaced"]
        skippedCount = Int(clamping: displaced?["skipped"]?.number ?? 0)
        guard let fits = displaced?["fits"]?.boolean, let budget = displaced?["budget"]?.number else {
            outcome = .unanswered
            return
        }
        outcome =
            if !fits {
                .tooLarge(bytes: displaced?["bytes"]?.number, budget: budget)
            } else {
                budget > 0 ? .kept : .versionsDisabled
            }
    }

    init(about keys: AffectedKeys, isAccepted: Bool, with client: inout ClusterClient) throws {
        let response = try client.askForVerdict(keys.request, isOptional: isAccepted)
        if let response, !response.isSuccess, response.status != 404 { throw refused(response) }
        self.init(response)
    }

    /// Why an undo is not promised; nil if it is.
    var caveat: String? {
        let limited = "this cannot be undone once it has left the watch history"
        switch outcome {
        case .kept: return nil
        case .tooLarge(let bytes, let budget): return "\(limited): \(Self.excess(of: bytes, over: budget))."
        case .versionsDisabled: return "\(limited): the cluster keeps no versions (--versions-bytes 0)."
        case .unanswered: return "the node is too old to tell whether this can be undone: upgrade it."
        case .late: return "the node was too busy to tell whether this can be undone."
        }
    }

    /// Refuses a change whose values would be lost, unless the user has accepted that. A dry run ends with
    /// the same verdict.
    func require(isAccepted: Bool, isDryRun: Bool = false, _ options: ClientOptions) throws {
        guard case .tooLarge(let bytes, let budget) = outcome, !isAccepted else {
            if isDryRun, let caveat { printError(caveat) }
            return
        }
        let backup = shellCommand(["rast", "backup", "."] + options.words)
        throw failed(
            "\(isDryRun ? "the change would be refused" : "nothing was changed"), because it cannot be "
                + "undone: \(Self.excess(of: bytes, over: budget)). Save them with `\(backup)`, and then add "
                + "--yes.")
    }

    private static func excess(of bytes: UInt64?, over budget: UInt64) -> String {
        "the old values\(bytes.map { " (\(readable(bytes: $0)))" } ?? "") exceed their folder's share of the "
            + "version history limit (--versions-bytes, \(readable(bytes: budget)))"
    }
}

extension ClusterClient {
    /// Returns nil if the verdict is optional and the node is too busy for it.
    fileprivate mutating func askForVerdict(
        _ request: ClientRequest, isOptional: Bool
    ) throws -> ClientResponse? {
        guard isOptional else { return try send(request) }
        do {
            let response = try send(request)
            return [429, 503, 504].contains(response.status) ? nil : response
        } catch {
            switch (error as any Error) as? ClientError {
            case .timedOut?, .refused?: return nil
            default: throw error
            }
        }
    }

    /// Sends a revert or an undo after its dry run, which has the verdict. It returns the response to the dry
    /// run if that has failed, or if the user wants no more.
    ///
    /// - Throws: also if the change is refused because of the verdict.
    mutating func sendAfterDryRun(
        _ request: (_ isDryRun: Bool) -> ClientRequest, isDryRun: Bool, isAccepted: Bool,
        _ options: ClientOptions
    ) throws -> (response: ClientResponse, verdict: UndoVerdict) {
        let plan = try askForVerdict(request(true), isOptional: isAccepted && !isDryRun)
        let verdict = UndoVerdict(plan)
        if let plan, !plan.isSuccess || isDryRun { return (plan, verdict) }
        try verdict.require(isAccepted: isAccepted, options)
        return (try send(request(false)), verdict)
    }
}
