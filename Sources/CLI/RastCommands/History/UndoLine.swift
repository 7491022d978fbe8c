// Tries the undo of a change, and prints the command that does it.
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue

/// The arguments of `rast undo`.
struct UndoLine {
    /// In ascending order.
    let revisions: [UInt64]
    /// The id of the cluster, or its first 16 digits.
    let cluster: String?

    static let expiringKeys = "undo does not restore locks, or keys with a TTL or lease."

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
    static func print(for revisions: [UInt64], _ options: ClientOptions, with client: inout ClusterClient) {
        if revisions.isEmpty { return }
        let id = clusterID(with: &client)
        let steps = UndoLine(revisions: revisions, cluster: id).tried(with: &client)
        var (skipped, purpose) = (UInt64(0), "to undo this")
        for (_, outcome) in steps {
            switch outcome {
            case .works(let result): skipped += result.skipped
            case .impossible(let reason): return printError("this cannot be undone: \(reason)")
            case .unknown(let reason):
                if purpose != "to try it" {
                    printError("it is not known whether this can be undone: \(reason)")
                }
                purpose = "to try it"
            }
        }
        if skipped > 0 {
            guard steps.contains(where: \.outcome.mayChangeKeys) else {
                return printError("this cannot be undone: \(expiringKeys)")
            }
            printError("the undo skips \(keyCount(skipped)): \(expiringKeys)")
        }
        if id == nil {
            printError("the cluster's id is not known: take it from `rast status`, and replace ID.")
        }
        let commands = steps.map { $0.line.command(options) }
        if commands.count == 1 { return printError("\(purpose): \(commands[0])") }
        printError("\(purpose), in \(commands.count) steps:" + commands.map { "\n  \($0)" }.joined())
    }

    /// The first digits of the cluster's id; nil if no node tells it.
    static func clusterID(with client: inout ClusterClient) -> String? {
        let status = (try? client.send(ClientRequest(.get, path: "/status"))).flatMap { JSONValue($0.body) }
        return status?["cluster"]?["id"]?.string.map { String($0.prefix(16)) }
    }

    private enum DryRunOutcome {
        case works(RevertResult)
        case impossible(String)
        /// The dry run got no answer, was not allowed, or met a later write.
        case unknown(String)

        var mayChangeKeys: Bool { if case .works(let result) = self { result.isChange } else { true } }
    }

    /// The dry run, or those of its parts if it is too large for one undo. The latest revisions come first.
    private func tried(with client: inout ClusterClient) -> [(line: UndoLine, outcome: DryRunOutcome)] {
        var isTooLarge = revisions.count > Undo.revisionsMax
        var outcome = DryRunOutcome.unknown("")
        do {
            if !isTooLarge {
                let response = try client.send(request(isDryRun: true))
                isTooLarge = response.problem?.code == "too_many_keys"
                outcome =
                    if response.isSuccess {
                        .works(try RevertResult(response))
                    } else if response.status == 410 {
                        .impossible("the old values exceed the version history limit (--versions-bytes).")
                    } else {
                        isTooLarge ? .impossible(response.errorText) : .unknown(response.errorText)
                    }
            }
        } catch {
            outcome = .unknown("\(error)")
        }
        guard isTooLarge, revisions.count > 1 else { return [(self, outcome)] }
        return [revisions[(revisions.count / 2)...], revisions[..<(revisions.count / 2)]].flatMap {
            UndoLine(revisions: Array($0), cluster: cluster).tried(with: &client)
        }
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
