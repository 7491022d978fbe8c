// Writes responses about the versions of keys, and about reverts (http-api.md §2).
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// The most keys of each kind that a dry run names.
    private static let plannedKeysMax = 1_000
    /// The most versions that a search of one key lists.
    private static let foundVersionsMax = 100

    /// `200` with the last versions of a key, or `404` if it has none at all. With a filter, it searches all
    /// known versions, and reports what may be missing.
    public func parts(
        versionsOf key: [UInt8], matching filter: ChangeFilter, in store: Store, staleness: Staleness?
    ) -> HTTPParts {
        let isSearch = filter != ChangeFilter()
        let all = isSearch ? store.knownVersions(of: key, countMax: .max) : store.lastVersions(of: key)
        let found = all.filter { filter.includes($0.record.moment, writers: store.writers) }
        let versions = Array(found.prefix(Self.foundVersionsMax))
        var body = PartedText()
        guard let newest = all.first else {
            let refusal = Refusal(404, .keyNotFound, "The key has no recorded versions.")
            return HTTPParts { append(refusal, storeRevision: store.revision, to: &$0) }
        }
        body.bytes.append(literal: "{\"key\":")
        body.bytes.append(keyOf: newest.record)
        body.bytes.append(literal: ",\"versions\":[")
        body.append(versions, sharedBytes: versions.reduce(0) { $0 + $1.record.storedBytes }) {
            [now, writers = store.writers] version, out in
            if version.kind == .put {
                out.append(record: version.record, now: now)
                out.removeLast()
            } else {
                out.append("{\"revision\":", version.record.revision.rawValue)
            }
            out += ",\"event\":\"\(version.kind)\"".utf8
            out.append(version.record.stamp, writers)
            out.append(literal: "}")
        }
        let hasMore = found.count > versions.count
        body.bytes.append(literal: hasMore ? "],\"more\":true" : "]")
        if isSearch {
            let search = ChangeSearch(
                in: KeyRange(key: key), of: store, includesExpiring: true, matching: filter)
            let first = hasMore ? versions[versions.count - 1].record.revision : Revision(0)
            body.bytes.append(search.unseenChanges(from: first, hiding: []))
        }
        body.bytes.append(earliestIn: KeyRange(key: key), of: store)
        body.bytes.append(endWithRepeatedTimesOf: store)
        return parts(body) { appendHead(store.revision, staleness, to: &$0) }
    }

    /// `200` with the latest revisions that have changed the keys of a list.
    ///
    /// Once `isCancelled` returns true, the search ends early, and the response must not be sent.
    public func parts(
        changesOf listing: ListRequest, in store: Store, staleness: Staleness?,
        isCancelled: @escaping () -> Bool
    ) -> HTTPParts {
        var body = PartedText(Array("{\"changes\":[".utf8))
        let parameters = listing.parameters
        let search = ChangeSearch(
            in: listing.range, of: store, includesExpiring: parameters.hasExpiring,
            matching: parameters.changes, isCancelled: isCancelled)
        let busy = parameters.hasBusy ? [] : search.busyFolders(below: listing.prefix)
        let found = search.latest(limit: parameters.limit ?? 100, hiding: busy)
        let changes = found.changes
        body.append(changes, ownBytes: changes.flatMap(\.keys).reduce(0) { $0 + 48 + $1.count }) {
            [writers = store.writers] change, out in
            out.append("{\"revision\":", change.moment.revision.rawValue)
            out.append(change.moment.stamp, writers)
            out.append(",\"put\":", UInt64(change.putCount))
            out.append(",\"deleted\":", UInt64(change.deletedCount))
            out.append("keys", keys: change.keys)
            if change.missingCount > 0 { out.append(",\"missing\":", UInt64(change.missingCount)) }
            out.append(literal: "}")
        }
        body.bytes.append(literal: found.hasMore ? "],\"more\":true" : "]")
        if !busy.isEmpty { body.bytes.append(busy: busy) }
        body.bytes.append(found.unseen)
        if parameters.hasEarliest, !isCancelled() { body.bytes.append(earliestIn: listing.range, of: store) }
        body.bytes.append(endWithRepeatedTimesOf: store)
        return parts(body) { appendHead(store.revision, staleness, to: &$0) }
    }

    /// The response to a dry run: that of the revert, with the keys that it would change.
    public func parts(dryRunOf request: RevertRequest, in store: Store, wallClockSeconds: Int) -> HTTPParts {
        func refuse(tooMany count: Int) -> HTTPParts {
            let reply = Reply.tooManyKeys(count: count, at: nil)
            return parts(of: reply, key: Span(), route: .revert, storeRevision: store.revision)
        }
        if request.isAfterDelete, store.count(in: request.range) > Transaction.rangeChangesMax {
            return refuse(tooMany: store.count(in: request.range))
        }
        let point = request.isAfterDelete ? .revision(store.revision) : request.point
        let planned = request.isAfterDelete ? store.afterDeleting(request.range) : store
        do throws(OperationFailure) {
            let plan = try RevertPlan(request.range, to: point, in: planned, now: wallClockSeconds)
            var reply = plan.reply
            reply.revision = store.revision
            if plan.count > Transaction.rangeChangesMax { return refuse(tooMany: plan.count) }
            return parts(reply, of: plan, in: planned)
        } catch {
            let refusal =
                error == .compacted && !request.isAfterDelete
                ? Refusal(unknown: point, of: request.range, in: planned) : Refusal(revertFailure: error)
            return HTTPParts { append(refusal, storeRevision: store.revision, to: &$0) }
        }
    }

    /// `200` for the dry run of a revert or an undo.
    func parts(_ reply: RevertReply, of plan: RevertPlan, in store: Store) -> HTTPParts {
        var members: [UInt8] = []
        members.append("restoredKeys", keys: plan.restored.prefix(Self.plannedKeysMax).map(\.key))
        members.append("deletedKeys", keys: plan.deleted.prefix(Self.plannedKeysMax).map(\.key))
        members.append(literal: ",\"displaced\":")
        members += JSONWriter.object { Displacement(of: plan, in: store).write(to: &$0) }
        return HTTPParts { append(reply, planMembers: members, to: &$0) }
    }

    /// `200`: the keys are what they were.
    func append(_ reply: RevertReply, planMembers: [UInt8] = [], to out: inout [UInt8]) -> Int {
        var body: [UInt8] = []
        body.append("{\"revision\":", reply.revision.rawValue)
        body.append(",\"restored\":", UInt64(reply.restoredCount))
        body.append(",\"deleted\":", UInt64(reply.deletedCount))
        body.append(",\"skipped\":", UInt64(reply.skippedCount))
        body.append("skippedKeys", keys: reply.skippedKeys)
        if !reply.undone.isEmpty {
            body.append(literal: ",\"undone\":[")
            body.append(separated: reply.undone) { $1 += JSONWriter.object($0.write) }
            body.append(literal: "]")
        }
        body += planMembers
        body.append(literal: "}\n")
        return append(object: body, revision: reply.revision, to: &out)
    }

    func appendHead(_ revision: Revision, _ staleness: Staleness?, to head: inout [UInt8]) -> Int {
        let status = begin(200, Self.object, to: &head)
        field("Rast-Revision: ", revision.rawValue, to: &head)
        appendFields(of: staleness, to: &head)
        return status
    }
}

extension Refusal {
    init(revertFailure failure: OperationFailure) {
        if failure == .tooManyScans {
            self.init(
                422, .tooManyKeys,
                "The prefix has too many keys to revert it that far back. Revert it in parts.")
        } else if failure == .futureRevision {
            self.init(400, .futureRevision, "That revision or time is in the future. Nothing was changed.")
        } else if failure == .compacted {
            self.init(
                410, .compacted,
                "The state of these keys at that point is not known exactly, or is older than the cluster. "
                    + "Nothing was changed. A dry run shows the cause, and the earliest known state.")
        } else {
            self.init(failure)
        }
    }

    /// `410` for a revert, with its cause.
    fileprivate init(unknown point: PastPoint, of range: KeyRange, in store: Store) {
        let earliest = store.earliestStates(in: range).revert
        let text = store.ambiguity(of: point) ?? earliest.detail
        self.init(
            410, .compacted,
            "The state of these keys at that point is not known exactly. \(text) The oldest "
                + "available revision is \(earliest.moment.revision).")
    }

    static func tooManyReverts(_ count: Int) -> Refusal {
        Refusal(
            422, .tooManyKeys,
            "A revert changes at most \(Transaction.rangeChangesMax) keys, and this one would change "
                + "at least \(count). Revert it in parts. Nothing was changed.")
    }
}

extension Store {
    /// Why a time names no state, for people; nil if it names one.
    func ambiguity(of point: PastPoint) -> String? {
        guard case .time(let time) = point, versions.isAmbiguous(time, at: clusterTime) else { return nil }
        return versions.repeatedPeriod(at: time).map(cause(ofRepeated:))
            ?? "That time is ambiguous, because a leader's clock was set back: specify a revision."
    }
}

/// Why the times of a period name no state, for people.
private func cause(ofRepeated times: Range<UInt64>) -> String {
    let (from, to) = (
        Timestamp.text(milliseconds: times.lowerBound), Timestamp.text(milliseconds: times.upperBound)
    )
    return times.lowerBound == 0
        ? "Versions from before the upgrade to format 5 can have wrong times, up to \(to): specify a "
            + "revision."
        : "Times from \(from) to \(to) are ambiguous, because a leader's clock was set back: specify a "
            + "revision."
}

extension EarliestState {
    /// The cause, for people.
    fileprivate var detail: String {
        let name = key.map { "The key \(String(decoding: $0.prefix(200), as: UTF8.self))" }
        return switch cause {
        case .start: "The cluster has no history from before it was created, restored or upgraded."
        case .changes: "\(name ?? "A key") has changed more often than its 10 kept versions show."
        case .dropped:
            "\(name ?? "A key there or in a neighboring folder") has lost versions: they were purged, did "
                + "not fit into --versions-bytes, or had a TTL or lease."
        case .imported: "An import from etcd has replaced keys, and discarded their history."
        case .expiring: "Keys with a TTL or lease have changed there, and they have no kept versions."
        }
    }
}

extension [UInt8] {
    /// Appends the members `time` and `by`, where they are known.
    fileprivate mutating func append(_ stamp: WriteStamp, _ writers: WriterNames) {
        if stamp.seconds > 0 { self += ",\"time\":\"\(Timestamp(seconds: Int(stamp.seconds)))\"".utf8 }
        append(writerOf: stamp, writers)
    }

    /// Appends the member `by`, if the change was made with a token.
    mutating func append(writerOf stamp: WriteStamp, _ writers: WriterNames) {
        guard let name = writers.name(of: stamp) else { return }
        append(literal: ",\"by\":")
        append(jsonString: name.span)
    }

    /// Appends the members that name what a search may have missed. A complete search has none.
    fileprivate mutating func append(_ unseen: UnseenChanges) {
        if !unseen.keys.isEmpty {
            append(literal: ",\"unknown\":[")
            append(separated: unseen.keys) { key, out in out.append(keyText: key.span) }
            append(literal: "]")
        }
        if !unseen.gaps.isEmpty {
            append(literal: ",\"gaps\":[")
            append(separated: unseen.gaps) { gap, out in
                out += JSONWriter.object {
                    $0.field("first", String(decoding: gap.first, as: UTF8.self))
                    $0.field("last", String(decoding: gap.last, as: UTF8.self))
                }
            }
            append(literal: "]")
        }
        if let revision = unseen.through { append(",\"unknownThrough\":", revision.rawValue) }
    }

    fileprivate mutating func append(busy folders: [BusyFolder]) {
        append(literal: ",\"busy\":[")
        append(separated: folders) { folder, out in
            out += JSONWriter.object {
                $0.field("prefix", String(decoding: folder.prefix, as: UTF8.self))
                $0.field("subfolders", folder.includesSubfolders)
                $0.field("writes", UInt64(folder.writeCount))
            }
        }
        append(literal: "]")
    }

    /// Appends the member that says how far back the states of a range are known.
    fileprivate mutating func append(earliestIn range: KeyRange, of store: Store) {
        let (revert, read) = store.earliestStates(in: range)
        for (opening, state) in [(",\"earliest\":{\"revert\":", revert), (",\"read\":", read)] {
            self += "\(opening){\"revision\":\(state.moment.revision)".utf8
            append(state.moment.stamp, WriterNames())
            self += ",\"cause\":\"\(state.cause.rawValue)\",\"detail\":".utf8
            let detail = Array(state.detail.utf8)
            append(jsonString: detail.span)
            append(literal: "}")
        }
        append(literal: "}")
    }

    /// Ends a history, with the times that name no state.
    fileprivate mutating func append(endWithRepeatedTimesOf store: Store) {
        let repeated = store.versions.repeatedTimes.map {
            let (from, to) = (
                Timestamp.text(milliseconds: $0.lowerBound), Timestamp.text(milliseconds: $0.upperBound)
            )
            return "{\"from\":\"\(from)\",\"to\":\"\(to)\",\"detail\":\"\(cause(ofRepeated: $0))\"}"
        }
        if !repeated.isEmpty { self += ",\"repeatedTimes\":[\(repeated.joined(separator: ","))]".utf8 }
        append(literal: "}\n")
    }

    fileprivate mutating func append(_ name: String, keys: [[UInt8]]) {
        self += ",\"\(name)\":[".utf8
        append(separated: keys) { Command.append(bytes: $0.span, to: &$1) }
        append(literal: "]")
    }
}
