// Warns in a dry run if the change of many keys could not be undone.
internal import RastBlockingClient
internal import RastClientCore

extension KeySelection {
    /// The result of the dry run of a revert, with its reason.
    private enum UndoCheck {
        case works
        /// Fewer keys or smaller values could be restored.
        case tooLarge(String)
        case impossible(String)
        /// The dry run got no answer, or was not allowed.
        case unknown(String)
    }

    /// Says so if a deletion of these keys could not be undone.
    func warnOfDelete(with client: inout ClusterClient) { Self.warn(checkUndo(with: &client)) }

    /// Says so if a change of some of these keys could not be undone.
    func warnOfChange(with client: inout ClusterClient) {
        let check = checkUndo(with: &client)
        if !warnOfSize(check) { Self.warn(check) }
    }

    /// Says so if a revert of these keys may be too large to undo.
    func warnOfRevert(with client: inout ClusterClient) { _ = warnOfSize(checkUndo(with: &client)) }

    /// A node can only plan the worst case of a change, in which all these keys lose their values.
    private func warnOfSize(_ worstCase: UndoCheck) -> Bool {
        guard case .tooLarge(let reason) = worstCase else { return false }
        printError("that may be too large to undo. If all \(text) changed, \(reason)")
        return true
    }

    private static func warn(_ check: UndoCheck) {
        switch check {
        case .works: break
        case .tooLarge(let reason), .impossible(let reason): printError("that cannot be undone: \(reason)")
        case .unknown(let reason): printError("it is not known whether that can be undone: \(reason)")
        }
    }

    /// Plans the revert that goes back to the present state after a deletion of these keys.
    private func checkUndo(with client: inout ClusterClient) -> UndoCheck {
        do {
            let response = try client.send(revertRequest(to: nil, isDryRun: true))
            switch response.problem?.code {
            case "compacted":
                return .tooLarge("the old values exceed the version history limit (--versions-bytes).")
            case "too_many_keys": return .unknown("one undo changes at most 100,000 keys.")
            default: guard response.isSuccess else { return .unknown(response.errorText) }
            }
            let plan = try RevertResult(response)
            return plan.isChange || plan.skipped == 0 ? .works : .impossible(UndoLine.expiringKeys)
        } catch {
            return .unknown("\(error)")
        }
    }
}
