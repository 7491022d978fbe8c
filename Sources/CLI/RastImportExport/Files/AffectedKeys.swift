// The keys that a bulk change overwrites or deletes, as a request for POST /undo/check (history.md).
package import RastClientCore
internal import RastJSON

/// The keys and prefixes about which a command asks a node before it changes them.
package struct AffectedKeys {
    package var keys: [[UInt8]]
    package var prefixes: [[UInt8]]
    /// What an undo in several steps adds to the version history before its last step.
    package private(set) var undoBytes = 0

    /// The most bytes that a version takes in addition to its key, content type and value.
    private static let versionBytes = 114

    package init(keys: [[UInt8]] = [], prefixes: [[UInt8]] = []) {
        (self.keys, self.prefixes) = (keys, prefixes)
    }

    /// The keys that an import replaces. One step of its undo takes back up to `stepKeys` changes.
    package init(changes: [EntryChange], stepKeys: Int) {
        self.init(keys: changes.filter { $0.kind != .add }.map(\.entry.key))
        guard changes.count > stepKeys else { return }
        // The last step takes back the first changes, and consists of whole transactions.
        for change in changes.dropFirst(max(0, stepKeys - EntryStore.operationsMax))
        where change.kind != .delete && !change.entry.expires {
            let entry = change.entry
            undoBytes += entry.key.count + entry.value.count + (entry.contentType?.utf8.count ?? 0)
            undoBytes += Self.versionBytes
        }
    }

    /// The keys that either branch of a transaction writes. The node refuses an invalid transaction later.
    package init(transaction: JSONValue) {
        self.init()
        for operation in transaction.list("then") + transaction.list("else") {
            guard let write = ["put", "add", "expire", "delete"].lazy.compactMap({ operation[$0] }).first
            else { continue }
            if let key = write["keyBase64"]?.base64 ?? write["key"]?.bytes { keys.append(key) }
            if let prefix = write["prefix"].flatMap({ $0["base64"]?.base64 ?? $0.bytes }) {
                prefixes.append(prefix)
            }
        }
    }

    package var request: ClientRequest {
        var request = ClientRequest(.post, path: "/undo/check")
        request.sendsTimeout = true
        request.retryAsRead()
        request.attach(json: body(bytesMax: EntryStore.bytesMax))
        return request
    }

    /// Keys that do not fit into one request are joined into ranges. These also cover the unchanged keys
    /// between them, so the node may overestimate the change, but never underestimates it.
    package func body(bytesMax: Int) -> [UInt8] {
        let folders = prefixes.map { jsonObject(["prefix": Self.blob($0)]) }
        let undo: [UInt8]? = undoBytes > 0 ? Array("\(undoBytes)".utf8) : nil
        var text = jsonObject([
            "keys": jsonArray(keys.map(Self.blob)), "ranges": jsonArray(folders), "undoBytes": undo,
        ])
        guard text.count > bytesMax else { return text }
        let sorted = keys.sorted { $0.lexicographicallyPrecedes($1) }
        var size = 2
        while text.count > bytesMax, size < sorted.count {
            size *= 2
            let ranges = stride(from: 0, to: sorted.count, by: size).map { first in
                let last = sorted[min(first + size, sorted.count) - 1]
                return jsonObject(["start": Self.blob(sorted[first]), "end": Self.blob(last + [0])])
            }
            text = jsonObject(["ranges": jsonArray(folders + ranges), "undoBytes": undo])
        }
        return text
    }

    private static func blob(_ bytes: [UInt8]) -> [UInt8] {
        isUTF8(bytes.span) ? textString(bytes) : jsonObject(["base64": base64String(bytes)])
    }
}
