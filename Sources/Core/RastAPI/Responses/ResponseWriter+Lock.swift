// Writes the responses to requests for locks and elections (http-api.md §4).
internal import RastJSON
public import RastKeyValue

/// The key that keeps a request from the lock.
public enum LockObstacle: Sendable {
    case holder(Record)
    /// The lock is free, and this is the first place in its queue.
    case waiter(Record)
}

extension ResponseWriter {
    /// `201`: the lease holds the lock. `fence` is the revision that created its key.
    public func appendAcquired(
        key: [UInt8], fence: Revision, lease: UInt64, ttlMilliseconds: UInt64, storeRevision: Revision,
        to out: inout [UInt8]
    ) -> Int {
        let status = begin(201, Self.object, to: &out)
        field("Rast-Revision: ", storeRevision.rawValue, to: &out)
        let body = JSONWriter.line {
            $0.field("key", utf8: key)
            $0.field("revision", fence.rawValue)
            $0.field("lease", "\(lease)")
            $0.field("ttl", encoded: shortestDecimal(ttlMilliseconds, per: 1_000).utf8)
        }
        end(body.span, to: &out)
        return status
    }

    /// `409`: the lock was not acquired.
    public func appendLockHeld(
        by obstacle: LockObstacle, storeRevision: Revision, to out: inout [UInt8]
    ) -> Int {
        let (name, record, problem): (StaticString, Record, String) =
            switch obstacle {
            case .holder(let record): ("holder", record, "Another client holds the lock.")
            case .waiter(let record):
                ("waiter", record, "The lock is reserved for a client that has waited longer.")
            }
        let remedy =
            record.lease == 0
            ? "delete the key \"\(String(decoding: record.key, as: UTF8.self))\""
            : "revoke its lease with DELETE /leases/\(record.lease)"
        let advice =
            switch (obstacle, record.expiry.end) {
            case (_, nil): "If that client is gone, \(remedy)."
            // `rast lock --hold` leaves a key with a TTL on purpose, so that the job does not run again.
            case (.holder, _): "It is held until its key expires."
            case (.waiter, _): "That client has stopped asking, so its place expires in a few seconds."
            }
        let refusal = Refusal(409, .lockHeld, "\(problem) \(advice)")
        return appendProblem(refusal, storeRevision: storeRevision, to: &out) {
            var entry: [UInt8] = []
            entry.append(record: record, now: now)
            $0.field(name, encoded: entry)
        }
    }

    /// `200`: the holder and the waiters of a lock.
    public func appendState(
        of queue: LockQueue, in store: Store, remainingMilliseconds: (_ lease: UInt64) -> UInt64,
        to out: inout [UInt8]
    ) -> Int {
        var body: [UInt8] = []
        func openContender(_ record: Record, in body: inout [UInt8]) {
            body.append(literal: "{\"key\":")
            body.append(keyOf: record)
            body.append(valueOf: record)
            body.append(contentTypeOf: record)
            body.append(holdOf: record, now: now)
        }
        body.append(literal: "{\"holder\":")
        if let holder = queue.holder(in: store) {
            openContender(holder, in: &body)
            if holder.lease != 0 {
                body += ",\"ttl\":\(shortestDecimal(remainingMilliseconds(holder.lease), per: 1_000))".utf8
            }
            body.append(",\"revision\":", holder.createdRevision.rawValue)
            body.append(literal: "}")
        } else {
            body.append(literal: "null")
        }
        body.append(literal: ",\"waiters\":[")
        body.append(separated: queue.waiters(in: store)) {
            openContender($0, in: &$1)
            $1.append(literal: "}")
        }
        body.append(literal: "]}\n")
        let status = begin(200, Self.object, to: &out)
        field("Rast-Revision: ", store.revision.rawValue, to: &out)
        end(body.span, to: &out)
        return status
    }
}
