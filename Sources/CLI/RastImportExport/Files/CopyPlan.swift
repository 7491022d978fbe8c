// Plans the conditional transaction of `rast copy` and `rast move`, like the dashboard's move.js (files.md).
package import RastBlockingClient
internal import RastClientCore
internal import RastJSON

/// A copy or move of one key or one folder, as the cluster was at one revision.
package struct CopyPlan {
    /// The keys do not fit into one transaction.
    package struct TooLarge: Error {}

    /// Each key needs a condition, and so does each of the two folders.
    package static let keysMax = EntryStore.operationsMax - 2

    /// Empty if the source does not exist.
    package let keys: [(from: [UInt8], to: [UInt8])]
    /// The destinations that exist.
    package let overwritten: [[UInt8]]
    /// The body for `POST /txn`. It changes nothing if a source or a destination was written since the plan.
    package let transaction: [UInt8]

    /// Reads the cluster, and writes nothing. The source and the destination must not overlap.
    ///
    /// - Throws: ``TooLarge``, ``EntryError`` or `ClientError`.
    package init(
        from source: [UInt8], to destination: [UInt8], isFolder: Bool, isMove: Bool,
        with client: inout ClusterClient
    ) throws {
        let (entries, revision) = try Self.read(source, isFolder: isFolder, with: &client)
        let copies = entries.map {
            FileEntry(
                key: destination + $0.key.dropFirst(source.count), value: $0.value,
                contentType: $0.contentType)
        }
        let targets = copies.map(\.key)
        if let long = targets.first(where: { $0.count > ImportPlan.keyBytesMax }) {
            throw EntryError(
                "\(quoted(long)) would have \(long.count) bytes, and a key has at most "
                    + "\(ImportPlan.keyBytesMax). Nothing was changed.")
        }
        var store = EntryStore(client)
        let present = try store.entries(of: targets[...]).filter { targets.contains($0.key) }
        try Self.requirePermanent(entries + present)

        let whole = isFolder ? KeySubject.folder(source) : .key(source)
        // The first condition detects changed and added keys, and the others deleted ones.
        var conditions = [whole.unwritten(since: revision)] + entries.map { KeySubject.key($0.key).exists }
        // Where they fit, single keys are better: other writes in the destination then cause no conflict.
        let fits = conditions.count + targets.count <= EntryStore.operationsMax
        let guarded = fits ? targets.map(KeySubject.key) : [.folder(destination)]
        conditions += guarded.map { $0.unwritten(since: revision) }
        var operations = copies.map { EntryChange(kind: .add, entry: $0).operation }
        // The command has asked for the consent already.
        let isPartial = isFolder && PrefixFlaw(of: source) != nil
        if isMove {
            operations.append(
                jsonObject(["delete": whole.object(partial: isPartial ? Array("true".utf8) : nil)]))
        }

        keys = zip(entries, targets).map { (from: $0.key, to: $1) }
        overwritten = present.map(\.key)
        transaction = jsonObject(["if": jsonArray(conditions), "then": jsonArray(operations)])
        if transaction.count > EntryStore.bytesMax { throw TooLarge() }
    }

    private static func read(
        _ source: [UInt8], isFolder: Bool, with client: inout ClusterClient
    ) throws -> (entries: [FileEntry], revision: UInt64) {
        var request = ClientRequest.read("/kv".utf8)
        request.add(isFolder ? "prefix" : "start", source)
        if !isFolder { request.add("end", source + [0]) }
        request.add("limit", "\(keysMax)")
        let response = try client.send(request)
        try EntryStore.requireSuccess(response)
        guard let page = JSONValue(response.body), let revision = page["revision"]?.number else {
            throw EntryStore.malformed(response)
        }
        if page["next"] != nil { throw TooLarge() }
        return (try page.list("entries").map { try FileEntry(listed: $0, isFromNode: true) }, revision)
    }

    /// A running program owns such keys under their present names, and no undo restores them.
    private static func requirePermanent(_ entries: [FileEntry]) throws(EntryError) {
        let held = entries.filter { $0.expires || isTerraformLock($0) }
        if held.isEmpty { return }
        throw EntryError(
            "locks and keys with a TTL or lease cannot be copied, moved or overwritten: "
                + "\(keyNames(held.map(\.key))). Nothing was changed.")
    }

    private static func isTerraformLock(_ entry: FileEntry) -> Bool {
        guard entry.key.suffix(5).elementsEqual(".lock".utf8), let end = entry.value.firstIndex(of: 0x0A)
        else { return false }
        return JSONValue(Array(entry.value[end...]))?["ID"]?.bytes == Array(entry.value[..<end])
    }
}
