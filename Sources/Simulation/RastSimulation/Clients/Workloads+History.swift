// The history workload: lists of versions, searches, reads of the past, reverts, undos and purges (rule 40).
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode

/// A point in the past, and its text in a request.
struct NamedPoint {
    let point: PastPoint
    let text: String

    init(_ revision: Revision) { (point, text) = (.revision(revision), "\(revision)") }
    init(seconds: UInt64, text: String) { (point, self.text) = (.time(seconds: Int(seconds)), text) }
}

/// A request for keys of the ``VersionModel``. A target that ends with a separator is a prefix.
struct HistoryRequest {
    struct Search {
        /// The beginning of its period, or the end.
        let bound: NamedPoint
        let isEnd: Bool
        let limit: Int
        let includesExpiring: Bool

        var filter: ChangeFilter { isEnd ? ChangeFilter(to: bound.point) : ChangeFilter(from: bound.point) }
        var parameters: String {
            "\(isEnd ? "to" : "from")=\(bound.text)&limit=\(limit)&expiring=\(includesExpiring)&"
        }
    }

    enum Action {
        case put(hasTTL: Bool)
        /// Writes the same value each time.
        case repeatedPut(hasTTL: Bool)
        case delete, purge
        /// The versions of a key, or a search among those of a prefix.
        case listVersions(Search?)
        case read(at: NamedPoint)
        case revert(to: NamedPoint, isDryRun: Bool)
        case undo([Revision], isDryRun: Bool)
    }

    let action: Action
    let target: String

    var isPrefix: Bool { target.hasSuffix("/") || target.hasSuffix(":") }
    /// It ends where the next parameter can follow.
    private var path: String { isPrefix ? "/kv?prefix=\(target)&" : "/kv/\(target)?" }

    /// The request line up to the common parameters, and the body.
    func text(value: String) -> (line: String, body: String?) {
        switch action {
        case .put(let hasTTL): return ("PUT \(path)" + (hasTTL ? "ttl=1500ms&" : ""), value)
        case .repeatedPut(let hasTTL): return ("PUT \(path)" + (hasTTL ? "ttl=1500ms&" : ""), "same")
        case .delete: return ("DELETE \(path)", nil)
        case .listVersions(let search): return ("GET \(path)history&\(search?.parameters ?? "")", nil)
        case .purge: return ("DELETE \(path)history&", nil)
        case .read(let past): return ("GET \(path)at=\(past.text)&", nil)
        case .revert(let past, let isDryRun):
            let point = if case .time = past.point { "\"\(past.text)\"" } else { past.text }
            let keys = #""\#(isPrefix ? "prefix" : "key")":"\#(target)""#
            return ("POST /revert?", #"{\#(keys),"to":\#(point),"dryRun":\#(isDryRun)}"#)
        case .undo(let revisions, let isDryRun):
            return ("POST /undo?", #"{"revisions":\#(revisions.map(\.rawValue)),"dryRun":\#(isDryRun)}"#)
        }
    }

    init(_ action: Action, _ target: String) { (self.action, self.target) = (action, target) }

    /// Draws a client's next request. No point lies beyond the revision `latest`.
    ///
    /// `undoable` has the recent revisions of the model's keys, by all writers.
    init(for client: WorkloadClient, latest: Revision, undoable: [Revision]) {
        let key = VersionModel.keys[client.random.index(VersionModel.keys.count)]
        let prefix = VersionModel.prefix + ["", "a/", "a/", "b:"][client.random.index(4)]
        let target = client.random.happens(600_000) ? prefix : key
        let distance = client.random.draw(
            0...min(latest.rawValue - 1, client.random.happens(500_000) ? 40 : 400))
        var past = NamedPoint(Revision(latest.rawValue - distance))
        if let known = client.knownPoint, client.random.happens(700_000) { past = known }
        switch client.random.index(200) {
        case ..<20: self.init(.repeatedPut(hasTTL: false), VersionModel.keys[3 * client.random.index(2)])
        case ..<30: self.init(.repeatedPut(hasTTL: client.random.happens(500_000)), VersionModel.expiringKey)
        case ..<70:
            self.init(.put(hasTTL: key == VersionModel.expiringKey && client.random.happens(600_000)), key)
        case ..<85: self.init(.delete, key)
        case ..<90: self.init(.delete, prefix)
        case ..<110: self.init(.listVersions(nil), key)
        case ..<125:
            let search = Search(
                bound: past, isEnd: client.random.happens(400_000), limit: 1 + client.random.index(60),
                includesExpiring: client.random.happens(500_000))
            self.init(.listVersions(search), prefix)
        case ..<155: self.init(.read(at: past), target)
        case ..<175 where !undoable.isEmpty:
            let revisions = (0...client.random.index(3)).map { _ in
                undoable[undoable.count - 1 - client.random.index(1 + client.random.index(undoable.count))]
            }
            self.init(.undo(revisions, isDryRun: client.random.happens(200_000)), prefix)
        case ..<198: self.init(.revert(to: past, isDryRun: client.random.happens(300_000)), target)
        case _: self.init(.purge, target)
        }
    }
}

extension Workloads {
    /// Adds two or three clients in a third of the runs. They use their own random source, so that all other
    /// runs stay the same.
    func drawHistoryClients() {
        guard plan.seed % 3 == 2 else { return }
        var random = Random(seed: mix(plan.seed, 0x0DD0))
        for _ in 0..<2 + random.index(2) {
            workloadClients.append(
                WorkloadClient(
                    index: workloadClients.count, node: random.index(plan.nodes), random: random.fork(),
                    workload: .history))
        }
    }

    /// Checks a final response against the model.
    func check(
        _ response: ReceivedResponse, to request: HistoryRequest, of client: WorkloadClient
    ) throws(Violation) {
        oracle.model.advance(through: oracle.table)
        let (body, target, start) = (JSONMembers(response.body), request.target, client.revisionAtStart)
        let versions = oracle.model.versions
        client.knownPoint = nil
        switch (request.action, response.status < 300 ? nil : body.text("code") ?? "") {
        case (.put, nil), (.repeatedPut, nil):
            try checkOrder(of: body.revision(), seenBy: client, isChange: true)
        case (.delete, nil), (.purge, nil):
            try checkOrder(of: body.revision(), seenBy: client, isChange: false)
        case (.listVersions(nil), nil), (.listVersions(nil), "key_not_found"):
            let (listed, revision) = (body["versions"].elements, response.number("rast-revision") ?? 0)
            try checkOrder(of: Revision(revision), seenBy: client, isChange: false)
            try versions.check(versions: listed, of: target, at: Revision(revision))
            guard !listed.isEmpty else { return }
            let version = listed[client.random.index(listed.count)]
            client.knownPoint = version.text("time").map {
                NamedPoint(seconds: versions.times.seconds(of: version.revision()), text: $0)
            }
        case (.listVersions(let search?), nil):
            let revision = Revision(response.number("rast-revision") ?? 0)
            try checkOrder(of: revision, seenBy: client, isChange: false)
            let check = SearchCheck(
                prefix: target, filter: search.filter, includesExpiring: search.includesExpiring,
                model: versions, revision: revision, eventsFloor: oracle.model.eventsFloor)
            if let problem = check.problem(of: SearchCheck.Page(body)) { throw Violation(problem) }
        case (.read(let past), nil) where request.isPrefix:
            let found = body["entries"].elements.map {
                (key: $0.text("key") ?? "", value: $0.bytes("value") ?? [], revision: $0.revision())
            }
            try versions.check(read: found, of: target, at: past.point, start: start)
        case (.read(let past), nil):
            let found = (key: target, value: response.body, revision: Revision(response.number("etag") ?? 0))
            try versions.check(read: [found], of: target, at: past.point, start: start)
        case (.read(let past), "key_not_found"):
            try versions.check(read: [], of: target, at: past.point, start: start)
        case (.read(let past), "compacted"):
            try versions.checkRefusal(of: target, at: past.point, start: start, isRevert: false)
        case (.revert(let past, _), "compacted"):
            try versions.checkRefusal(of: target, at: past.point, start: start, isRevert: true)
        case (.revert(let past, let isDryRun), nil):
            let isChange = !isDryRun && (body.number("restored") != 0 || body.number("deleted") != 0)
            try checkOrder(of: body.revision(), seenBy: client, isChange: isChange)
            try versions.check(revert: body, of: target, to: past.point, isDryRun: isDryRun)
            // The next request may revert this revert.
            if isChange { client.knownPoint = NamedPoint(Revision(body.revision().rawValue - 1)) }
        case (.undo(let revisions, let isDryRun), nil):
            let isChange = !isDryRun && (body.number("restored") != 0 || body.number("deleted") != 0)
            try checkOrder(of: body.revision(), seenBy: client, isChange: isChange)
            try versions.check(undo: body, of: revisions, isChange: isChange, isDryRun: isDryRun)
        case (.undo(let revisions, _), "changed_since"):
            try versions.check(conflicts: body["conflicts"].elements, of: revisions)
        case (.undo(let revisions, _), "compacted"): try versions.checkRefusal(ofUndo: revisions)
        case _: throw Violation("workload: \(request) is answered with \(response.status) \(response.text)")
        }
    }
}
