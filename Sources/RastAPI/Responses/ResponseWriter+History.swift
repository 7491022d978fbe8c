// Writes responses about the versions of keys, and about reverts (http-api.md §2).
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// The most keys of each kind that a dry run names.
    private static let plannedKeysMax = 1_000

    /// `200` with the last versions of a key, or `404`.
    public func parts(versionsOf key: [UInt8], in store: Store, staleness: Staleness?) -> PartedText {
        let versions = store.lastVersions(of: key)
        var body = PartedText()
        guard let newest = versions.first else {
            let refusal = Refusal(404, .keyNotFound, "No version of the key is known.")
            append(refusal, storeRevision: store.revision, to: &body.bytes)
            return body
        }
        body.bytes.append(literal: "{\"key\":")
        body.bytes.append(keyOf: newest.record)
        body.bytes.append(literal: ",\"versions\":[")
        body.append(versions, sharedBytes: versions.reduce(0) { $0 + $1.record.storedBytes }) {
            [now] version, out in
            if version.kind == .put {
                out.append(record: version.record, now: now)
                out.removeLast()
            } else {
                out.append("{\"revision\":", version.record.revision.rawValue)
            }
            out += ",\"event\":\"\(version.kind)\"".utf8
            out.append(time: version.record.time)
            out.append(literal: "}")
        }
        body.bytes.append(literal: "]}\n")
        return parts(head: head(store.revision, staleness), body: body)
    }

    /// `200` with the latest revisions that have changed the keys of a list.
    public func parts(changesOf listing: ListRequest, in store: Store, staleness: Staleness?) -> PartedText {
        var body = PartedText(Array("{\"changes\":[".utf8))
        let changes = store.lastChanges(in: listing.range, limit: listing.parameters.limit ?? 100)
        body.append(changes, ownBytes: changes.flatMap(\.keys).reduce(0) { $0 + 48 + $1.count }) {
            $1.append("{\"revision\":", $0.moment.revision.rawValue)
            $1.append(time: $0.moment.time)
            $1.append(",\"put\":", UInt64($0.putCount))
            $1.append(",\"deleted\":", UInt64($0.deletedCount))
            $1.append("keys", keys: $0.keys)
            $1.append(literal: "}")
        }
        body.bytes.append(literal: "]}\n")
        return parts(head: head(store.revision, staleness), body: body)
    }

    /// The response to a dry run: that of the revert, with the keys that it would change.
    public func parts(dryRunOf request: RevertRequest, in store: Store, wallClockSeconds: Int) -> PartedText {
        var out: [UInt8] = []
        do throws(OperationFailure) {
            let plan = try RevertPlan(request.range, to: request.point, in: store, now: wallClockSeconds)
            if plan.count > Transaction.rangeChangesMax {
                let reply = Reply.tooManyKeys(count: plan.count, at: nil)
                appendReply(reply, key: Span(), route: .revert, storeRevision: store.revision, to: &out)
            } else {
                append(plan.reply, plan: plan, to: &out)
            }
        } catch {
            append(Refusal(revertFailure: error), storeRevision: store.revision, to: &out)
        }
        return PartedText(out)
    }

    /// `200`: the keys are what they were.
    func append(_ reply: RevertReply, plan: RevertPlan? = nil, to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.append("{\"revision\":", reply.revision.rawValue)
        body.append(",\"restored\":", UInt64(reply.restoredCount))
        body.append(",\"deleted\":", UInt64(reply.deletedCount))
        body.append(",\"skipped\":", UInt64(reply.skippedCount))
        body.append("skippedKeys", keys: reply.skippedKeys)
        if let plan {
            body.append("restoredKeys", keys: plan.restored.prefix(Self.plannedKeysMax).map(\.key))
            body.append("deletedKeys", keys: plan.deleted.prefix(Self.plannedKeysMax).map(\.key))
        }
        body.append(literal: "}\n")
        out += head(reply.revision, nil)
        end(body.span, to: &out)
    }

    private func head(_ revision: Revision, _ staleness: Staleness?) -> [UInt8] {
        var head: [UInt8] = []
        begin(Self.object, to: &head)
        field("Rast-Revision: ", revision.rawValue, to: &head)
        appendFields(of: staleness, to: &head)
        return head
    }
}

extension Refusal {
    init(revertFailure failure: OperationFailure) {
        if failure == .tooManyScans {
            self.init(
                422, .tooManyKeys, "The prefix has too many keys to revert it so far. Revert it in parts.")
        } else if failure == .futureRevision {
            self.init(400, .futureRevision, "That revision or time lies in the future. Nothing was changed.")
        } else if failure == .compacted {
            self.init(
                410, .compacted,
                "The state of these keys at that point is not known exactly, or is older than the cluster. "
                    + "Nothing was changed.")
        } else {
            self.init(failure)
        }
    }

    static func tooManyReverts(_ count: Int) -> Refusal {
        Refusal(
            422, .tooManyKeys,
            "A revert changes at most \(Transaction.rangeChangesMax) keys, and this one would change "
                + "\(count). Revert it in parts. Nothing was changed.")
    }
}

extension [UInt8] {
    fileprivate mutating func append(time seconds: UInt32) {
        if seconds > 0 { self += ",\"time\":\"\(Timestamp(seconds: Int(seconds)))\"".utf8 }
    }

    fileprivate mutating func append(_ name: String, keys: [[UInt8]]) {
        self += ",\"\(name)\":[".utf8
        append(separated: keys) { Command.append(bytes: $0.span, to: &$1) }
        append(literal: "]")
    }
}
