// Responses about the use of the store and of this node. Another thread makes the large ones.
internal import RaftCore
internal import RastAPI
internal import RastKeyValue

extension RestAPI {
    static func respondUsage(of store: Store, _ call: borrowing CallContext) {
        guard let listing = call.request.listing else { return }
        // The history would keep replaced records alive.
        let (keys, token) = (store.withoutPast, call.caller?.token)
        let scans = store.count(in: KeyRange(prefix: listing.prefix))
        respond(at: store.revision, scans: scans, call) { $0.usageBody(listing, of: keys, for: token) }
    }

    static func respondClientUsage(_ store: Store, _ call: borrowing CallContext) {
        let (leases, group, now) = (store.withoutPast, call.currentCounts(), call.now)
        let (node, connectionsMax) = (call.settings.node.rawValue, call.connectionsMax)
        respond(at: store.revision, scans: store.leaseCount + group.clientCount, call) {
            $0.clientUsageBody(
                group.clientUsage(at: now), node: node, connectionsMax: connectionsMax, leasesOf: leases)
        }
    }

    private static func respond(
        at revision: Revision, scans: Int, _ call: borrowing CallContext,
        _ body: @escaping @Sendable (ResponseWriter) -> [UInt8]
    ) {
        defer { call.noteLargeResponse() }
        if scans < TimeBudget.largePageEntries {
            call.respond(.usage(revision), body(call.encoder.writer))
        } else if !call.postponeScan() {
            call.respondLater(.usage(revision), body)
        }
    }
}
