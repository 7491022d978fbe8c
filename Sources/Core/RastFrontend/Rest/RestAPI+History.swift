// Lists the versions of keys, reverts keys, undoes revisions, and purges versions (http-api.md §2).
internal import RastAPI
internal import RastAccess
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Parses a revert, and checks its keys against the grants.
    private static func revertRequest(_ call: borrowing CallContext) throws(Refusal) -> RevertRequest {
        let text = call.body.copied
        let request = try RevertRequest(reading: text.span)
        guard !call.isFromPeer, let caller = call.caller else { return request }
        // The counts in the response tell whether a key used to have its present value.
        let permission = Permission(request.keys, .readAndWrite)
        caller.permission = permission
        try caller.token?.require(permission)
        return request
    }

    /// Parses an undo. Only the store knows its keys, so the command has the grants.
    private static func undo(_ call: borrowing CallContext) throws(Refusal) -> Undo {
        let text = call.body.copied
        let request = try UndoRequest(reading: text.span)
        // A node without an id has no leader either, which is the better answer.
        if let meant = request.cluster, call.service.cluster != 0, meant != call.service.cluster {
            throw .wrongCluster("These revisions belong to another cluster. Nothing was changed.")
        }
        let token = call.caller?.token
        if let token, token.writable.isEmpty {
            throw .forbidden("The token \"\(token.name)\" has no write access. GET /token shows its grants.")
        }
        return Undo(request.revisions, by: token)
    }

    /// Of a revert or an undo.
    static func isDryRun(_ call: borrowing CallContext) throws(Refusal) -> Bool {
        guard call.request.route == .undo else { return try revertRequest(call).isDryRun }
        let text = call.body.copied
        return try UndoRequest(reading: text.span).isDryRun
    }

    /// Of a revert or an undo.
    static func revertScope(_ call: borrowing CallContext) throws(Refusal) -> WriteScope {
        guard call.request.route == .undo else { return .revert(try revertRequest(call).range) }
        let text = call.body.copied
        return .undo(try UndoRequest(reading: text.span).revisions)
    }

    static func revert(_ call: borrowing CallContext) throws(Refusal) {
        let command: AdminCommand
        if call.request.route == .undo {
            command = .undo(try undo(call), call.idempotencyKey(call.body))
        } else {
            let request = try revertRequest(call)
            command = .revert(request.range, to: request.point, call.idempotencyKey(call.body))
        }
        if try isDryRun(call) { return call.ask(.read(.store, .current)) }
        call.write(.administer(command))
    }

    static func purge(_ call: borrowing CallContext) {
        let range = call.request.listing?.range ?? KeyRange(key: call.key.copied)
        call.write(.administer(.forget(range)))
    }

    /// Answers a dry run, a diff, or a request for versions. Each reads many records, on another thread.
    static func respondHistory(_ store: Store, _ staleness: Staleness?, _ call: borrowing CallContext) {
        let (key, listing, filter) = (call.key.copied, call.request.listing, call.request.versionFilter)
        let (revert, undo): (RevertRequest?, Undo?)
        do throws(Refusal) {
            revert = call.request.route == .revert ? try revertRequest(call) : nil
            undo = call.request.route == .undo ? try Self.undo(call) : nil
        } catch {
            return call.refuse(error)
        }
        let range = revert?.range ?? listing?.range ?? KeyRange(key: key)
        let recordCount = undo.map(store.recordCount(toPlan:)) ?? store.keyAndListCount(in: range)
        // Only its plan knows the keys of an undo.
        let written: [KeyRange] = undo != nil ? [.all] : revert != nil ? [range] : []
        let trialCount = Displacement.trialCount(for: written, in: store)
        if call.postponeQuery(reading: recordCount, verdictCount: trialCount) { return }
        let (seconds, turn) = (Int(call.host.clocks.wallClockMilliseconds / 1_000), call.turn)
        call.respondInParts(.read, bytes: PartedText.partBytes) { writer in
            if let undo { return .http(writer.parts(dryRunOf: undo, in: store)) }
            if let revert {
                return .http(writer.parts(dryRunOf: revert, in: store, wallClockSeconds: seconds))
            }
            if let listing, listing.isDiff {
                return .http(writer.parts(differencesOf: listing, in: store, staleness: staleness))
            }
            if let listing {
                return .http(
                    writer.parts(changesOf: listing, in: store, staleness: staleness) { turn?.isOver == true }
                )
            }
            return .http(writer.parts(versionsOf: key, matching: filter, in: store, staleness: staleness))
        }
    }
}
