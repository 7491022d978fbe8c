// Writes the differences between two states of a list (http-api.md §2).
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// `200` with a page of differences. `400` for a future revision, and `410` for a state without a past.
    public func parts(
        differencesOf listing: ListRequest, in store: Store, staleness: Staleness?
    ) -> HTTPParts {
        let range = listing.range(after: listing.position) ?? KeyRange(end: [])
        let (filter, present) = (listing.parameters.changes, PastPoint.revision(store.revision))
        let (old, new) = (filter.from ?? present, filter.to ?? present)
        let page: Differences
        do throws(OperationFailure) {
            page = try store.differences(
                in: range, from: old, to: new, limit: listing.parameters.limit ?? ListRequest.limitDefault,
                bytesMax: ListRequest.pageBytesMax)
        } catch {
            let refusal =
                error == .compacted
                ? Refusal(incomparable: [old, new], of: range, in: store) : Refusal(error)
            return HTTPParts { append(refusal, storeRevision: store.revision, to: &$0) }
        }
        var body = PartedText(Array("{\"differences\":[".utf8))
        let bytes = page.changed.reduce(0) { $0 + ($1.old?.storedBytes ?? 0) + ($1.new?.storedBytes ?? 0) }
        body.append(page.changed, sharedBytes: bytes) { [now] change, out in
            out.append(literal: "{")
            if let old = change.old {
                out.append(literal: "\"old\":")
                out.append(record: old, now: now)
            }
            if let new = change.new {
                out.append(literal: change.old == nil ? "\"new\":" : ",\"new\":")
                out.append(record: new, now: now)
            }
            out.append(literal: "}")
        }
        for (member, names) in [("skipped", page.skipped), ("unknown", page.unknown)] {
            body.bytes += "],\"\(member)\":[".utf8
            body.append(records: names) { name, out in name.withKey { _ = out.append(keyText: $0) } }
        }
        body.bytes.append(literal: "],\"gaps\":[")
        body.bytes.append(separated: page.gaps) { gap, out in
            out += JSONWriter.object {
                $0.field("first", String(decoding: gap.first, as: UTF8.self))
                $0.field("last", String(decoding: gap.last, as: UTF8.self))
            }
        }
        body.bytes.append(literal: "]")
        if let revision = page.revision { body.bytes.append(",\"revision\":", revision.rawValue) }
        if let key = page.lastKey {
            body.bytes.append(literal: ",\"next\":\"")
            Cursor.append(.key(key), of: listing.parameters, to: &body.bytes)
            body.bytes.append(literal: "\"")
        }
        body.bytes.append(literal: "}\n")
        return parts(body) { appendHead(store.revision, staleness, to: &$0) }
    }
}

extension Refusal {
    fileprivate init(incomparable points: [PastPoint], of range: KeyRange, in store: Store) {
        let cause =
            points.compactMap(store.ambiguity(of:)).first
            ?? "The cluster has no history from before it was created, restored or upgraded, or before an "
            + "import from etcd."
        self.init(
            410, .compacted,
            "\(cause) The oldest available revision is \(store.oldestComparable(in: range)).")
    }
}
