// The expiry workload: clients keep and change TTLs, and compete for a stock under numeric conditions.
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode

/// A write that keeps or changes an expiry, or the put that prepares one.
///
/// The checks compare the records before and after the write's revision. So a key has exactly the end that
/// its clients asked for, and ``ReferenceModel`` checks that no key is removed before its end.
enum ExpiryWorkloadRequest {
    case put(ttlMilliseconds: UInt64)
    case putKeepingExpiry(inTransaction: Bool)
    /// Without a TTL, it removes the expiry.
    case expire(ttlMilliseconds: UInt64?, inTransaction: Bool)
    /// Takes this amount if the stock has it, and otherwise refills the stock.
    case take(Int64)
    /// Adds 1, and gives the key this TTL if it has none.
    case count(ttlMilliseconds: UInt64, hasLargeResponse: Bool)

    static let stockKey = "~stock"
    /// The stock alternates between one and two digits, which compare wrongly as text.
    static let refill: Int64 = 13

    init(_ random: inout Random) {
        let ttl = random.draw(1_000...1_500)
        let inTransaction = random.happens(300_000)
        switch random.index(100) {
        case ..<20: self = .put(ttlMilliseconds: ttl)
        case ..<40: self = .putKeepingExpiry(inTransaction: inTransaction)
        case ..<50: self = .expire(ttlMilliseconds: ttl, inTransaction: inTransaction)
        case ..<62: self = .expire(ttlMilliseconds: nil, inTransaction: inTransaction)
        case ..<78: self = .count(ttlMilliseconds: ttl, hasLargeResponse: inTransaction)
        case _: self = .take(Int64(1 + random.index(12)))
        }
    }

    /// The request line up to the common parameters, and the body.
    func text(for client: WorkloadClient) -> (line: String, body: String?) {
        let key = String(decoding: client.changingKey, as: UTF8.self)
        func transaction(_ step: String) -> (String, String?) { ("POST /txn?", #"{"then":[\#(step)]}"#) }
        func addition(_ amount: Int64) -> String { #"[{"add":{"key":"\#(Self.stockKey)","by":\#(amount)}}]"# }
        switch self {
        case .put(let ttl): return ("PUT /kv/\(key)?ttl=\(ttl)ms&", client.changingValue)
        case .putKeepingExpiry(inTransaction: false):
            return ("PUT /kv/\(key)?ttl=keep&", client.changingValue)
        case .putKeepingExpiry(inTransaction: true):
            return transaction(#"{"put":{"key":"\#(key)","value":"\#(client.changingValue)","ttl":"keep"}}"#)
        case .expire(let milliseconds, let inTransaction):
            let ttl = milliseconds.map { "\($0)ms" } ?? "none"
            if inTransaction { return transaction(#"{"expire":{"key":"\#(key)","ttl":"\#(ttl)"}}"#) }
            return ("POST /kv/\(key)?ttl=\(ttl)&", nil)
        case .count(let ttl, hasLargeResponse: false): return ("POST /kv/\(key)?add=1&ttl=\(ttl)ms&", nil)
        case .count(let ttl, hasLargeResponse: true):
            // The results have more than the 64 KiB that the idempotency table stores.
            let filler = String(repeating: "x", count: 1_024)
            let steps = [
                #"{"add":{"key":"\#(key)","by":1,"ttl":"\#(ttl)ms"}}"#,
                #"{"put":{"key":"~filler","value":"\#(filler)"}}"#,
            ]
            let reads = Array(repeating: #"{"get":{"key":"~filler"}}"#, count: 64)
            return transaction((steps + reads).joined(separator: ","))
        case .take(let amount):
            let condition = #"[{"key":"\#(Self.stockKey)","value":{"ge":\#(amount)}}]"#
            let branches = #""then":\#(addition(-amount)),"else":\#(addition(Self.refill))"#
            return ("POST /txn?", #"{"if":\#(condition),\#(branches)}"#)
        }
    }
}

extension WorkloadClient {
    /// The key whose expiry it changes. Unlike ``ttlKey``, it can be permanent when the run ends.
    fileprivate var changingKey: [UInt8] { ttlKey + Array("/changing".utf8) }
    fileprivate var changingValue: String { "\(requestNumber)" }
}

extension Workloads {
    /// Adds clients to every seventh run. They use their own random source, so that all other runs stay the
    /// same.
    func drawExpiryClients() {
        guard plan.seed % 7 == 5 else { return }
        var random = Random(seed: mix(plan.seed, 0xE8919))
        for _ in 0..<3 {
            workloadClients.append(
                WorkloadClient(
                    index: workloadClients.count, node: random.index(plan.nodes), random: random.fork(),
                    workload: .expiries))
        }
    }

    /// Checks a final response. `code` is nil if it is successful.
    func check(
        _ response: ReceivedResponse, code: String?, to request: ExpiryWorkloadRequest,
        of client: WorkloadClient
    ) throws(Violation) {
        let isReplayed = response.field("idempotency-replayed") != nil
        switch (request, code) {
        case (_, nil), (.count(_, hasLargeResponse: true), "already_applied"):
            if code != nil, !isReplayed { throw Violation("expiry: the first response lacks its results") }
            let revision = JSONMembers(response.body).revision()
            try checkOrder(of: revision, seenBy: client, isChange: true)
            try check(request, of: client, at: revision)
        case (.expire, "key_not_found"), (.putKeepingExpiry, "key_not_found"):
            try check(absenceIn: response, of: client)
        // `IdempotencyCheck` allows this only if the leader has too little memory to keep the response.
        case (.count(_, hasLargeResponse: true), "answer_too_large"): break
        default: throw Violation("expiry: \(request) is answered with \(response.status) \(response.text)")
        }
    }

    /// Checks a write that has taken effect at this revision.
    private func check(
        _ request: ExpiryWorkloadRequest, of client: WorkloadClient, at revision: Revision
    ) throws(Violation) {
        var key = client.changingKey
        if case .take = request { key = Array(ExpiryWorkloadRequest.stockKey.utf8) }
        let old = oracle.model.record(of: key, at: Revision(revision.rawValue - 1)) ?? nil
        func expiry(after ttl: UInt64?) -> KeyExpiry? {
            guard let ttl else { return KeyExpiry.none }
            return oracle.model.revisionTimes[revision].map {
                KeyExpiry(end: ClusterTime(milliseconds: $0.milliseconds + ttl))
            }
        }
        let due: (value: [UInt8]?, expiry: KeyExpiry?)
        switch request {
        case .put(let ttl): due = (Array(client.changingValue.utf8), expiry(after: ttl))
        case .putKeepingExpiry: due = (Array(client.changingValue.utf8), old?.expiry)
        case .count(let ttl, _):
            let count = old.flatMap { Int64(String(decoding: $0.value, as: UTF8.self)) } ?? 0
            let getsTTL = old?.expiry ?? .none == KeyExpiry.none
            due = (Array("\(count + 1)".utf8), getsTTL ? expiry(after: ttl) : old?.expiry)
        case .expire(let ttl, _): due = (old?.value, expiry(after: ttl))
        case .take(let amount):
            let stock = old.flatMap { Int64(String(decoding: $0.value, as: UTF8.self)) } ?? 0
            let rest = stock >= amount ? stock - amount : stock + ExpiryWorkloadRequest.refill
            due = (Array("\(rest)".utf8), KeyExpiry.none)
        }
        guard let new = oracle.model.record(of: key, at: revision) ?? nil, new.revision == revision,
            new.value == due.value, new.expiry == due.expiry
        else { throw Violation("expiry: \(request) leaves a wrong value or end at revision \(revision)") }
    }

    /// Checks a change of an expiry that has found no key.
    private func check(absenceIn response: ReceivedResponse, of client: WorkloadClient) throws(Violation) {
        let revision = Revision(response.number("rast-revision") ?? 0)
        try checkOrder(of: revision, seenBy: client, isChange: false)
        guard case .some(nil) = oracle.model.record(of: client.changingKey, at: revision) else {
            throw Violation("expiry: a key that exists at revision \(revision) is reported as absent")
        }
    }
}
