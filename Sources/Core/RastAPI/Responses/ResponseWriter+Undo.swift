// Writes the responses to POST /undo and POST /undo/check (http-api.md §2).
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// The response to a dry run: that of the undo, with the keys that it would change.
    public func parts(dryRunOf undo: Undo, in store: Store) -> HTTPParts {
        do throws(UndoRefusal) {
            let plan = try RevertPlan(undo, in: store)
            return parts(plan.reply, of: plan, in: store)
        } catch {
            return HTTPParts { append(error, storeRevision: store.revision, to: &$0) }
        }
    }

    /// The response to `/undo/check`. A token learns the numbers only if it may read all the keys.
    public func parts(
        undoCheckOf body: [UInt8], in store: Store, for token: AccessToken?, firstBudget: Int
    ) -> HTTPParts {
        let request: UndoCheckRequest
        do throws(Refusal) {
            request = try UndoCheckRequest(reading: body.span)
        } catch {
            return HTTPParts { append(error, storeRevision: store.revision, to: &$0) }
        }
        let displaced = Displacement(
            of: request.ranges, in: store, by: token, firstBudget: firstBudget, undoBytes: request.undoBytes)
        let isReadable = request.ranges.allSatisfy { token?.readable.contains($0) != false }
        let object = JSONWriter.line { json in
            json.field("revision", store.revision.rawValue)
            json.object("displaced") { displaced.write(to: &$0, hasNumbers: isReadable) }
        }
        return HTTPParts { append(object: object, revision: store.revision, to: &$0) }
    }

    func append(_ refusal: UndoRefusal, storeRevision: Revision, to out: inout [UInt8]) -> Int {
        appendProblem(Refusal(refusal), storeRevision: storeRevision, to: &out) { json in
            guard case .changed(let writes, let count) = refusal else { return }
            json.field("conflictCount", count)
            json.objects("conflicts", writes) { json, write in
                json.field("key", String(decoding: write.key, as: UTF8.self))
                write.origin.write(to: &json)
            }
        }
    }
}

extension Refusal {
    fileprivate init(_ refusal: UndoRefusal) {
        let revert = "A revert of its folder to the revision before it may still work."
        switch refusal {
        case .futureRevision: self.init(revertFailure: .futureRevision)
        case .forbidden:
            self = .forbidden(
                "The token may not read and write all keys of that change. GET /token "
                    + "shows its grants.")
        case .changed(let writes, let count):
            let first = writes.first.map {
                "The key \"\(String(decoding: $0.key, as: UTF8.self))\" has changed since: \($0.origin.text)."
            }
            let others =
                count > 1 ? " So \(count == 2 ? "has 1 other key" : "have \(count - 1) others")." : ""
            self.init(409, .changedSince, "\(first ?? "")\(others) Nothing was changed.")
        case .unknown(let revision):
            self.init(
                410, .compacted,
                "The values from before revision \(revision) are not all known. Some of its keys have "
                    + "changed more than 10 times since, had a TTL or lease, or have lost their versions to "
                    + "a purge or to --versions-bytes. Nothing was changed. \(revert)")
        case .notFound(let revision):
            self.init(
                410, .compacted,
                "No key and no kept version has revision \(revision). It only repeated values or changed "
                    + "keys with a TTL or lease, or its versions were dropped. Nothing was changed. "
                    + "If you have named several revisions, leave this one out. \(revert)")
        case .beforeVersions(let revision):
            self.init(
                410, .compacted,
                "Revision \(revision) is from before the cluster was restored, was upgraded, or imported "
                    + "keys from etcd, so it cannot be undone. Nothing was changed. \(revert)")
        case .tooManyKeys, .tooManyScans:
            self.init(
                422, .tooManyKeys,
                "An undo changes at most \(Transaction.rangeChangesMax) keys, and these revisions changed "
                    + "more. Undo fewer revisions at a time. Nothing was changed.")
        }
    }
}

extension Displacement {
    func write(to json: inout JSONWriter, hasNumbers: Bool = true) {
        json.field("fits", fits)
        json.field("budget", budget)
        guard hasNumbers else { return }
        json.field("bytes", bytes)
        json.field("skipped", skippedCount)
    }
}

extension ChangeStamp {
    private var time: String? { seconds > 0 ? "\(Timestamp(seconds: Int(seconds)))" : nil }
    private var name: String? { writer.isEmpty ? nil : String(decoding: writer, as: UTF8.self) }

    fileprivate var text: String {
        "revision \(revision)\(name.map { " by \($0)" } ?? "")\(time.map { ", of \($0)" } ?? "")"
    }

    func write(to json: inout JSONWriter) {
        json.field("revision", revision.rawValue)
        json.field("time", time)
        json.field("by", name)
    }
}
