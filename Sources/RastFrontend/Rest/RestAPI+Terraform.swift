// Executes the writes of Terraform's `http` backend (terraform.md).
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Parses a request, and checks the keys of the state and of its lock against the grants.
    static func terraformRequest(
        _ id: CallID, _ body: ByteSlice, _ calls: borrowing CallTable
    ) throws(Refusal) -> TerraformRequest {
        let request = try TerraformRequest(
            calls[id].request, calls[id].message.head.method, key: calls[id].key.copied, body: body.copied)
        if !calls[id].isFromPeer, let token = calls[id].caller?.token {
            for permission in Permission.all(of: request.transaction) { try token.require(permission) }
        }
        return request
    }

    static func respondTerraform(_ id: CallID, _ reply: TransactionReply, _ calls: inout CallTable) {
        // The grants may have changed since the write, so they are not checked again.
        let request = try? TerraformRequest(
            calls[id].request, calls[id].message.head.method, key: calls[id].key.copied,
            body: calls[id].message.body?.copied ?? [])
        guard let request else { return calls.fail(id, .timedOut(.unknown)) }
        calls.acknowledge(id) { $0.append(reply, for: request, to: &$1) }
    }
}
