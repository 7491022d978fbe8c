// Lists, sets and removes quotas (http-api.md §7).
internal import RastAPI
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    private static func quotaRequest(_ call: borrowing CallContext) throws(Refusal) -> QuotaRequest {
        let body = call.message.head.method == .put ? call.body.copied : nil
        return try QuotaRequest(call.request.listing, body: body)
    }

    static func changeQuota(_ call: borrowing CallContext) throws(Refusal) {
        let request = try quotaRequest(call)
        call.write(.administer(.setQuota(prefix: request.prefix, bytes: request.bytes)))
    }

    static func respondQuotaChange(_ reply: Reply, _ call: borrowing CallContext) {
        do throws(Refusal) {
            let request = try quotaRequest(call)
            call.respond { $0.append(reply, for: request, to: &$1) }
        } catch {
            call.refuse(error)
        }
    }

    static func respondQuotas(of store: Store, _ call: borrowing CallContext) {
        let quotas = store.quotaUses(visibleTo: call.caller?.token)
        call.respond { $0.append(quotas: quotas, to: &$1) }
        call.noteLargeResponse()
    }
}
