// Lists the versions of keys, reverts keys, and purges versions (http-api.md §2).
internal import RastAPI
internal import RastAccess
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Parses a revert, and checks its keys against the grants.
    static func revertRequest(
        _ id: CallID, _ body: ByteSlice, _ calls: borrowing CallTable
    ) throws(Refusal) -> RevertRequest {
        let text = body.copied
        let request = try RevertRequest(reading: text.span)
        guard !calls[id].isFromPeer, let caller = calls[id].caller else { return request }
        let permission = Permission(request.keys, request.isDryRun ? .readAndWrite : .write)
        caller.permission = permission
        try caller.token?.require(permission)
        return request
    }

    static func revert(_ id: CallID, _ body: ByteSlice, _ calls: inout CallTable) throws(Refusal) {
        let request = try revertRequest(id, body, calls)
        if request.isDryRun { return calls.ask(.read(.store, .current), for: id) }
        let command = AdminCommand.revert(request.range, to: request.point, calls.idempotencyKey(body, id))
        calls.ask(.administer(command), for: id)
    }

    static func purge(_ id: CallID, _ calls: inout CallTable) {
        let range = calls[id].request.listing?.range ?? KeyRange(key: calls[id].key.copied)
        calls.ask(.administer(.forget(range)), for: id)
    }

    /// Answers a dry run, or a request for versions. Each reads many records, so another thread does it.
    static func respondHistory(
        _ id: CallID, _ store: Store, _ staleness: Staleness?, _ calls: inout CallTable
    ) {
        let (key, listing) = (calls[id].key.copied, calls[id].request.listing)
        let isRevert = calls[id].request.action == .revert
        let revert = isRevert ? try? revertRequest(id, calls[id].message.body ?? ByteSlice([]), calls) : nil
        let seconds = Int(calls.clocks.wallClockMilliseconds / 1_000)
        calls.respondInParts(id, .read, bytes: PartedText.partBytes) { writer in
            if let revert { return writer.parts(dryRunOf: revert, in: store, wallClockSeconds: seconds) }
            if let listing { return writer.parts(changesOf: listing, in: store, staleness: staleness) }
            return writer.parts(versionsOf: key, in: store, staleness: staleness)
        }
    }
}
