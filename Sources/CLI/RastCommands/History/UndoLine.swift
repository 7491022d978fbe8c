// The request of an undo, and the command that a bulk change prints for it.
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastKeyValue

/// The arguments of `rast undo`.
struct UndoLine {
    /// In ascending order.
    let revisions: [UInt64]
    /// The id of the cluster, or its first 16 digits.
    let cluster: String?

    func request(isDryRun: Bool) -> ClientRequest {
        var request = ClientRequest(.post, path: "/undo")
        request.sendsTimeout = true
        if isDryRun { request.retryAsRead() } else { request.addIdempotencyKey() }
        request.attach(
            json: jsonObject([
                "revisions": Array("\(revisions)".utf8), "cluster": cluster.map(jsonString),
                "dryRun": isDryRun ? Array("true".utf8) : nil,
            ]))
        return request
    }

    /// Prints the command that takes back the revisions of one command, or why none does.
    static func print(
        for revisions: [WrittenRevision], _ verdict: UndoVerdict, _ options: ClientOptions,
        with client: inout ClusterClient
    ) {
        if revisions.isEmpty { return }
        if verdict.skippedCount >= revisions.reduce(0, { $0 + $1.keyCount }) {
            return printError("this cannot be undone: \(UndoVerdict.expiringKeys)")
        }
        if let caveat = verdict.caveat {
            printError(caveat)
        } else if verdict.skippedCount > 0 {
            printError("the undo skips \(keyCount(verdict.skippedCount)): \(UndoVerdict.expiringKeys)")
        }
        let (id, purpose) = (clusterID(with: &client), verdict.caveat == nil ? "to undo this" : "to try it")
        if id == nil {
            printError("the cluster's id is not known: take it from `rast status`, and replace ID.")
        }
        let commands = steps(of: revisions).map { UndoLine(revisions: $0, cluster: id).command(options) }
        if commands.count == 1 { return printError("\(purpose): \(commands[0])") }
        printError("\(purpose), in \(commands.count) steps:" + commands.map { "\n  \($0)" }.joined())
    }

    /// The first digits of the cluster's id; nil if no node tells it.
    static func clusterID(with client: inout ClusterClient) -> String? {
        let status = (try? client.send(ClientRequest(.get, path: "/status"))).flatMap { JSONValue($0.body) }
        return status?["cluster"]?["id"]?.string.map { String($0.prefix(16)) }
    }

    /// Divides revisions into groups that are small enough for one undo. The latest group comes first.
    private static func steps(of revisions: [WrittenRevision]) -> [[UInt64]] {
        var (steps, keys) = ([[UInt64]](), 0)
        for written in revisions {
            keys += written.keyCount
            if keys > Transaction.rangeChangesMax || steps.last?.count ?? .max >= Undo.revisionsMax {
                steps.append([])
                keys = written.keyCount
            }
            steps[steps.count - 1].append(written.revision)
        }
        return steps.reversed()
    }

    func command(_ options: ClientOptions) -> String {
        var runs: [ClosedRange<UInt64>] = []
        for revision in revisions {
            let first = runs.last?.upperBound == revision - 1 ? runs.removeLast().lowerBound : revision
            runs.append(first...revision)
        }
        let numbers = runs.flatMap { run in
            run.count > 2 ? ["\(run.lowerBound)-\(run.upperBound)"] : run.map { "\($0)" }
        }
        // The placeholder matches no cluster, so the user must look the id up.
        let words = numbers + ["--cluster", cluster ?? "ID"] + options.words
        return shellCommand(["rast", "undo"] + words)
    }
}

/// For a change in several steps, of which the last one has failed.
func warnOfUnknownStep(after error: any Error) {
    guard case .outcomeUnknown? = error as? ClientError else { return }
    printError("the undo skips the last step, whose outcome is unknown. See `rast history`.")
}
