// Writes responses to writes of a key (http-api.md §2).
internal import RastHTTP
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// Writes the response for a reply of the store.
    ///
    /// - Parameters:
    ///   - reply: the store's reply.
    ///   - key: the decoded key; empty for requests about several keys.
    ///   - route: the request's route.
    ///   - revision: the revision of the store after the write.
    ///   - lacksStrongTag: see ``Request/lacksStrongTag``.
    ///   - missesKeptKey: see ``Request/missesKeptKey(in:)``.
    ///   - out: receives the response.
    /// - Returns: the status.
    @discardableResult
    public func appendReply(
        _ reply: Reply, key: Span<UInt8>, route: Route = .key, storeRevision revision: Revision,
        lacksStrongTag: Bool = false, missesKeptKey: Bool = false, to out: inout [UInt8]
    ) -> Int {
        let hasKey = !key.isEmpty
        var isTransaction: Bool { !hasKey && route != .list }
        switch reply {
        case .written(let created, let revision, let createdRevision, let version):
            return appendWritten(
                key: key, isNew: created, revision: revision, createdRevision: createdRevision,
                version: version, to: &out)
        case .deleted(let count, let revision):
            if key.isEmpty {
                return appendDeleted(count: UInt64(count), revision: revision, to: &out)
            } else {
                return appendDeleted(key: key, count: UInt64(count), revision: revision, to: &out)
            }
        case .conditionFailed where missesKeptKey:
            return append(.keptKeyAbsent(inTransaction: isTransaction), storeRevision: revision, to: &out)
        case .conditionFailed(let current):
            return appendConditionFailed(
                current: current, storeRevision: revision, lacksStrongTag: lacksStrongTag, to: &out)
        case .transacted(let transaction) where transaction.hasDroppedResults:
            return appendAlreadyApplied(transaction, to: &out)
        case .transacted(let transaction) where isTransaction: return append(transaction, to: &out)
        case .transacted(let transaction): return append(single: transaction, key: key, to: &out)
        case .reverted(let reply): return append(reply, to: &out)
        case .undoRefused(let refusal): return append(refusal, storeRevision: revision, to: &out)
        case .failed(let failure, _) where route == .revert:
            return append(Refusal(revertFailure: failure), storeRevision: revision, to: &out)
        case .tooManyKeys(let count, _) where route == .revert:
            return appendTooMany(.tooManyReverts(count), count: count, revision, to: &out)
        case .failed(let failure, let position):
            return append(
                Refusal(failure).at(position?.text, if: isTransaction), storeRevision: revision, to: &out)
        case .tooManyKeys(let count, let position):
            return appendTooMany(
                .tooManyKeys(count).at(position?.keysPointer, if: isTransaction), count: count, revision,
                to: &out)
        case .leaseFull(let position):
            return appendTooMany(
                .leaseFull.at(position?.leasePointer, if: isTransaction), count: Lease.keysMax + 1, revision,
                to: &out)
        case .answerTooLarge(let position):
            let refusal = Refusal.answerTooLarge.at(position.text, if: isTransaction)
            return append(refusal, storeRevision: revision, to: &out)
        case .granted(let lease, let ttl):
            return appendGranted(lease, ttlMilliseconds: ttl, revision, to: &out)
        case .leaseExists: return append(.leaseExists, storeRevision: revision, to: &out)
        case .leaseNotFound(let position):
            let refusal: Refusal = route == .lease ? .leaseAbsent : .noSuchLease
            return append(
                refusal.at(position?.leasePointer, if: isTransaction), storeRevision: revision, to: &out)
        case .revoked(let lease, let count, let revision):
            return appendRevoked(lease, deleted: count, revision, to: &out)
        case .replayed(let reply, let then):
            var again = self
            again.isReplay = true
            return again.appendReply(
                reply, key: key, route: route, storeRevision: then,
                lacksStrongTag: lacksStrongTag, missesKeptKey: missesKeptKey, to: &out)
        case .leaseForbidden: return append(.leaseForbidden, storeRevision: revision, to: &out)
        case .tokenRefused(let refusal): return append(Refusal(refusal), to: &out)
        case .keyReused: return append(.keyReused, storeRevision: revision, to: &out)
        case .superseded: return append(.superseded, storeRevision: revision, to: &out)
        case .keysFull: return append(.keysFull, storeRevision: revision, to: &out)
        case .largeRepliesFull: return append(.largeRepliesFull, storeRevision: revision, to: &out)
        case .tooLargeToKeep(let bytes, let bytesMax):
            let refusal = Refusal.tooLargeToKeep(bytes: bytes, bytesMax: bytesMax)
            return append(refusal, storeRevision: revision, to: &out)
        case .none, .malformed:
            // No request of this API leads to these replies.
            return append(.badRequest("The command was not understood, and nothing was changed."), to: &out)
        }
    }

    /// `201` or `200`: the value was stored.
    @discardableResult
    public func appendWritten(
        key: Span<UInt8>, isNew: Bool, revision: Revision, createdRevision: Revision, version: UInt64,
        to out: inout [UInt8]
    ) -> Int {
        guard isPlain(key) else {
            var escaped: [UInt8] = []
            escaped.append(jsonString: key)
            return appendWritten(
                name: escaped.span.extracting(1..<escaped.count - 1), isNew: isNew, revision: revision,
                createdRevision: createdRevision, version: version, to: &out)
        }
        return appendWritten(
            name: key, isNew: isNew, revision: revision, createdRevision: createdRevision, version: version,
            to: &out)
    }

    /// Writes the same response. `name` is the key, escaped for a JSON string.
    private func appendWritten(
        name: Span<UInt8>, isNew: Bool, revision: Revision, createdRevision: Revision, version: UInt64,
        to out: inout [UInt8]
    ) -> Int {
        let (status, fields) = (isNew ? 201 : 200, Self.object)
        let (numbers, literals) = (6 * 20, 134)
        let capacity = fields.utf8CodeUnitCount + beginBytesMax + name.count + numbers + literals
        out.append(capacity: capacity) { out in
            begin(status, fields, to: &out)
            out.write("ETag: \"")
            out.write(decimal: revision.rawValue)
            out.write("\"\r\n")
            field("Rast-Revision: ", revision.rawValue, to: &out)
            // {"key":…,"revision":…,"createdRevision":…,"version":…} and a newline.
            let count =
                53 + name.count + digits(revision.rawValue) + digits(createdRevision.rawValue)
                + digits(version)
            end(bodyBytes: count, to: &out)
            out.write("{\"key\":\"")
            out.write(bytes: name)
            out.write("\",\"revision\":")
            out.write(decimal: revision.rawValue)
            out.write(",\"createdRevision\":")
            out.write(decimal: createdRevision.rawValue)
            out.write(",\"version\":")
            out.write(decimal: version)
            out.write("}\n")
        }
        return status
    }

    /// `200` with the number of deleted keys.
    @discardableResult
    public func appendDeleted(
        key: Span<UInt8>, count: UInt64, revision: Revision, to out: inout [UInt8]
    ) -> Int {
        let status = begin(200, Self.object, to: &out)
        field("Rast-Revision: ", revision.rawValue, to: &out)
        var name: [UInt8] = []
        name.append(jsonString: key)
        // {"key":…,"deleted":…,"revision":…} and a newline.
        end(bodyBytes: 32 + name.count + digits(count) + digits(revision.rawValue), to: &out)
        out.append(literal: "{\"key\":")
        out.append(bytes: name.span)
        out.append(",\"deleted\":", count)
        out.append(",\"revision\":", revision.rawValue)
        out.append(literal: "}\n")
        return status
    }

    /// `409`: a repeated write, whose large response is no longer kept.
    private func appendAlreadyApplied(_ reply: TransactionReply, to out: inout [UInt8]) -> Int {
        let detail =
            "An earlier copy of this request was applied. Do not send it again. Its response exceeded "
            + "\(readable(bytes: IdempotencyKey.answerBytesMax)), and is no longer kept."
        return appendProblem(Refusal(409, .alreadyApplied, detail), storeRevision: reply.revision, to: &out) {
            $0.field("succeeded", reply.succeeded)
            $0.field("revision", reply.revision.rawValue)
        }
    }

    /// `412`: If-Match or If-None-Match failed.
    @discardableResult
    public func appendConditionFailed(
        current: Revision?, storeRevision: Revision, staleness: Staleness? = nil,
        lacksStrongTag: Bool = false,
        to out: inout [UInt8]
    ) -> Int {
        var detail = current.map { "The key's revision is \($0)." } ?? "The key does not exist."
        if lacksStrongTag {
            detail +=
                " If-Match needs a revision in quotes. A weak tag, such as that of format=json, never "
                + "matches: remove its W/."
        }
        var fields = current.map { Array("ETag: \"\($0)\"\r\n".utf8) } ?? []
        appendFields(of: staleness, to: &fields)
        return appendProblem(
            Refusal(412, .conditionFailed, detail), storeRevision: storeRevision, fields: fields.span,
            to: &out)
    }
}
