// Reads the keys of a range with long polls.
internal import RastClientCore

/// A node has refused to list the keys, or has sent no list.
package struct KeyReadFailure: Error, CustomStringConvertible {
    package let description: String
}

/// Reads a range with long polls. Each response has the whole range at one revision.
///
/// So no state shows half of a transaction, and none depends on the nodes' history of events.
package struct KeyReader: Sendable {
    private var request = ClientRequest.read("/kv".utf8)
    /// The store's revision in the last response. Nil reads without waiting.
    package private(set) var revision: UInt64?
    /// The keys in the last response.
    private(set) var keys: [FollowedKey] = []
    private var tag: [UInt8]?

    /// A node that hangs, or a new cluster with a lower revision, is noticed after this time.
    private static let waitNanoseconds: UInt64 = 10_000_000_000
    /// Smaller lists are transferred after each wait, because a new cluster can repeat an entity tag.
    private static let taggedBytesMin = 64 << 10

    private final class ListBody: BodySink {
        var bytes: [UInt8] = []
        func received(_ chunk: ArraySlice<UInt8>) -> Bool {
            bytes += chunk
            return true
        }
    }

    /// Reads the keys that begin with `prefix`, or if `isExact` only that key.
    package init(prefix: [UInt8], isExact: Bool = false) {
        request.addField("Accept", "application/x-ndjson".utf8)
        request.add(isExact ? "start" : "prefix", prefix)
        if isExact { request.add("end", prefix + [0]) }
    }

    /// Reads the keys: at once in the first call and after an error, otherwise after a change or a wait.
    ///
    /// - Throws: `ClientError`, or `KeyReadFailure` if a node refuses.
    mutating func read(by client: inout ClusterClient) throws {
        var request = request
        if let revision {
            request.add("after", "\(revision)")
            request.waitNanoseconds = Self.waitNanoseconds
            if let tag { request.addField("If-None-Match", tag) }
        }
        revision = nil
        let body = ListBody()
        let response = try client.send(request, to: body)
        guard response.isSuccess || response.status == 304 else {
            throw KeyReadFailure(description: "\(response.endpoint): \(response.errorText)")
        }
        if response.isSuccess {
            keys = try Self.keys(in: body.bytes, from: response.endpoint)
            tag = body.bytes.count < Self.taggedBytesMin ? nil : response.field("ETag")
        }
        revision = response.number("Rast-Revision")
    }

    /// Leaves out keys that are not UTF-8, which only etcd's API can create.
    private static func keys(in lines: [UInt8], from node: Endpoint) throws(KeyReadFailure) -> [FollowedKey] {
        var keys: [FollowedKey] = []
        for line in lines.split(separator: 0x0A) {
            guard let entry = JSONValue(Array(line)), let revision = entry["revision"]?.number,
                let text = entry["value"],
                let value = entry["encoding"]?.string == "base64" ? text.base64 : text.bytes
            else {
                throw KeyReadFailure(description: "\(node): its response is not a list of keys.")
            }
            guard entry["keyBase64"] == nil, let key = entry["key"]?.bytes else { continue }
            keys.append(FollowedKey(key: key, value: value, revision: revision))
            guard value.count <= 4, let type = entry["contentType"]?.string else { continue }
            keys[keys.count - 1].isNull = MediaType(type).isNull(value)
        }
        return keys
    }
}
