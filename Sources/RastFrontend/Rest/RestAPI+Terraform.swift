// Executes the writes of Terraform's `http` backend (terraform.md).
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// The client's node and the leader both check the limits, because the state will pass both.
    static func beginTerraform(_ id: CallID, _ calls: inout CallTable) throws(Refusal) {
        let request = try terraformRequest(calls[id])
        for permission in Permission.all(of: request) { try calls[id].caller?.token?.require(permission) }
        if request.beginsApply { return calls.ask(.read(.store, .current), for: id) }
        submit(request, id, &calls)
    }

    /// Continues the lock of an `apply`, once the store is read.
    static func admitTerraform(_ id: CallID, in store: Store, _ calls: inout CallTable) {
        guard let request = try? terraformRequest(calls[id]) else {
            return calls.fail(id, .timedOut(.unknown))
        }
        guard let refusal = terraformLimits(calls).refusal(of: request, in: store) else {
            return submit(request, id, &calls)
        }
        let path = String(
            decoding: calls[id].message.slice(calls[id].message.head.path).copied, as: UTF8.self)
        let text = "a Terraform run at \(path) gets no lock: \(refusal.detail)"
        calls.host.log(LogMessage(.warning, text, limitedAs: .terraform))
        calls.respond(id) { $0.append(refusedApply: refusal, to: &$1) }
    }

    static func respondTerraform(_ id: CallID, _ reply: TransactionReply, _ calls: inout CallTable) {
        // The grants may have changed since the write, so they are not checked again.
        guard let request = try? terraformRequest(calls[id]) else {
            return calls.fail(id, .timedOut(.unknown))
        }
        calls.acknowledge(id) { $0.append(reply, for: request, to: &$1) }
    }

    /// Sees every response of the route to a client, also a refusal of the head, and that of the leader.
    @inline(never)
    static func logTerraform(_ id: CallID, status: Int, _ calls: borrowing CallTable) {
        let message = calls[id].message
        let warning = terraformLimits(calls).warning(
            about: status, to: message.head.method, path: message.slice(message.head.path).copied,
            body: message.body?.copied)
        if let warning { calls.host.log(LogMessage(.warning, warning, limitedAs: .terraform)) }
    }

    private static func submit(_ request: TerraformRequest, _ id: CallID, _ calls: inout CallTable) {
        guard let leader = calls.forwarder.target(id, calls) else {
            return calls.ask(.transact(request.transaction, nil), for: id)
        }
        let message = calls[id].message
        let line = request.forwardedLine(query: message.head.query.map { message.slice($0).copied })
        calls.forwarder.forward(id, to: leader, as: line, message.body ?? ByteSlice([]), &calls)
    }

    private static func terraformRequest(_ call: borrowing Call) throws(Refusal) -> TerraformRequest {
        try TerraformRequest(
            call.request, call.message.head.method, key: call.key.copied,
            body: call.message.body?.copied ?? [],
            hasChecksum: call.message.field(named: "content-md5") != nil)
    }

    private static func terraformLimits(_ calls: borrowing CallTable) -> TerraformLimits {
        TerraformLimits(
            valueBytesMax: calls.settings.valueBytesMax, storeBytesMax: calls.settings.storeBytesMax)
    }
}
