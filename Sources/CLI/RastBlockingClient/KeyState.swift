// The keys that a command gets, all of one revision.
internal import RastClientCore
internal import RastJSON

/// A key with its value, as a command gets it.
package struct FollowedKey: Equatable, Sendable {
    package let key: [UInt8]
    package let value: [UInt8]
    package let revision: UInt64
    /// Whether an import has stored it for a null in JSON or YAML, with a text such as `~`.
    package var isNull = false

    package init(key: [UInt8], value: [UInt8], revision: UInt64) {
        (self.key, self.value, self.revision) = (key, value, revision)
    }
}

/// The keys of all ranges at one revision.
package struct KeyState: Sendable {
    /// The keys of each range.
    package let ranges: [[FollowedKey]]
    package let revision: UInt64
    /// The id of the cluster that has them; nil if the nodes do not show it.
    package var cluster: String?

    package init(ranges: [[FollowedKey]], revision: UInt64) {
        (self.ranges, self.revision) = (ranges, revision)
    }

    /// Reads the ranges. A reader that has read before waits for a change.
    package init(reading readers: inout [KeyReader], by client: inout ClusterClient) throws {
        let unused = readers
        var before: [[FollowedKey]]?
        // Each range needs a request. Keys that two passes agree on have existed together between them.
        for _ in 0..<10 {
            readers = unused
            for index in readers.indices { try readers[index].read(by: &client) }
            if Set(readers.map(\.revision)).count == 1 || readers.map(\.keys) == before { break }
            before = readers.map(\.keys)
        }
        ranges = readers.map(\.keys)
        revision = readers.first?.revision ?? 0
    }

    package func isOfOtherCluster(than other: String?) -> Bool {
        cluster != nil && other != nil && cluster != other
    }

    package func hasSameKeys(as other: KeyState) -> Bool { ranges == other.ranges }

    /// Revisions and lifetimes may differ.
    package func hasSameValues(as other: KeyState) -> Bool {
        ranges.joined().elementsEqual(other.ranges.joined()) { $0.key == $1.key && $0.value == $1.value }
    }

    /// One line of JSON: `{"app/a":"1","app/logo":{"base64":"/wD/"}}`.
    package var jsonLine: [UInt8] {
        let members = ranges.joined().map { entry in
            var member = jsonString(String(decoding: entry.key, as: UTF8.self)) + ":".utf8
            if let text = String(validating: entry.value, as: UTF8.self) { return member + jsonString(text) }
            member += "{\"base64\":\"".utf8
            member.append(base64: entry.value.span)
            return member + "\"}".utf8
        }
        return Array("{".utf8) + members.joined(separator: ",".utf8) + "}\n".utf8
    }
}
