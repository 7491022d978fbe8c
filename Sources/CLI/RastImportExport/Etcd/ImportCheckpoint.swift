// The progress of an import, as stored in the target.
internal import RastClientCore

/// How far the target equals the source.
enum ImportPosition {
    /// All keys must be compared.
    case unknown
    /// The keys before `next` are those of this revision of the source.
    case copying(revision: Int64, next: [UInt8])
    /// All changes up to this revision of the source are applied.
    case following(revision: Int64)

    var revision: Int64? {
        switch self {
        case .unknown: nil
        case .copying(let revision, _), .following(let revision): revision
        }
    }
}

/// The value of one key in the target, which every transaction of the import replaces.
struct ImportCheckpoint {
    static let key = Array(".rast-import".utf8)

    /// The cluster id of the source.
    let source: String
    /// Identifies the process that writes.
    let owner: Int64
    /// The revision that the target has with this checkpoint, unless something else has changed it.
    let targetRevision: Int64
    let position: ImportPosition

    var encoded: [UInt8] {
        let next: [UInt8]? = if case .copying(_, let next) = position { next } else { nil }
        return jsonObject([
            "source": jsonString(source), "owner": integerString(owner),
            "targetRevision": integerString(targetRevision), "revision": position.revision.map(integerString),
            "next": next.map(base64String), "keepsRevisions": jsonTrue,
        ])
    }
}

extension ImportCheckpoint {
    /// Reads etcd's `KeyValue`; nil if its value is no checkpoint.
    init?(_ entry: JSONValue?) {
        guard let fields = entry?["value"]?.base64.flatMap({ JSONValue($0) }),
            let source = fields["source"]?.string, let owner = try? fields.integer("owner"),
            let target = try? fields.counter("targetRevision"), let revision = try? fields.counter("revision")
        else { return nil }
        let known: ImportPosition =
            fields["next"]?.base64.map { .copying(revision: revision, next: $0) }
            ?? .following(revision: revision)
        // An earlier release may have stored a copy with revisions of its own, which must be compared again.
        let isUsable = fields["revision"] != nil && fields["keepsRevisions"]?.boolean == true
        self.init(source: source, owner: owner, targetRevision: target, position: isUsable ? known : .unknown)
    }
}
