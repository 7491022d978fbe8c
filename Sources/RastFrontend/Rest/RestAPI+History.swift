// Lists the versions of keys, reverts keys, and purges versions (http-api.md §2).
internal import RastAPI
internal import RastAccess
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Parses a revert, and checks its keys against the grants.
    static func revertRequest(_ call: borrowing CallContext) throws(Refusal) -> RevertRequest {
        let text = call.body.copied
        let request = try RevertRequest(reading: text.span)
        guard !call.isFromPeer, let caller = call.caller else { return request }
        let permission = Permission(request.keys, request.isDryRun ? .readAndWrite : .write)
        caller.permission = permission
        try caller.token?.require(permission)
        return request
    }

    static func revert(_ call: borrowing CallContext) throws(Refusal) {
        let request = try revertRequest(call)
        if request.isDryRun { return call.ask(.read(.store, .current)) }
        let command = AdminCommand.revert(request.range, to: request.point, call.idempotencyKey(call.body))
        call.write(.administer(command))
    }

    static func purge(_ call: borrowing CallContext) {
        let range = call.request.listing?.range ?? KeyRange(key: call.key.copied)
        call.write(.administer(.forget(range)))
    }

    /// Answers a dry run, or a request for versions. Each reads many records, so another thread does it.
    static func respondHistory(_ store: Store, _ staleness: Staleness?, _ call: borrowing CallContext) {
        let (key, listing) = (call.key.copied, call.request.listing)
        let isRevert = call.request.action == .revert
        let revert = isRevert ? try? revertRequest(call) : nil
        let seconds = Int(call.host.clocks.wallClockMilliseconds / 1_000)
        call.respondInParts(.read, bytes: PartedText.partBytes) { writer in
            if let revert {
                return .http(writer.parts(dryRunOf: revert, in: store, wallClockSeconds: seconds))
            }
            if let listing { return .http(writer.parts(changesOf: listing, in: store, staleness: staleness)) }
            return .http(writer.parts(versionsOf: key, in: store, staleness: staleness))
        }
    }
}
