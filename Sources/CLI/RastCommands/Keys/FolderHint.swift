// Names the keys that begin with an absent one, because a folder is no key itself.
internal import RastBlockingClient
internal import RastClientCore

/// The keys that begin with an absent key, for the error of a command.
struct FolderHint {
    /// Such as `2 keys start with a/`.
    let text: String
    /// The common beginning.
    let prefix: [UInt8]

    private static let nanosecondsMax: UInt64 = 1_000_000_000

    /// Nil if there are no such keys, or if the cluster does not answer soon.
    init?(at key: [UInt8], _ client: ClusterClient) {
        var client = client
        client.timeoutNanoseconds = min(client.timeoutNanoseconds, Self.nanosecondsMax)
        guard let response = try? client.send(.keys(prefix: key)), response.isSuccess,
            let page = JSONValue(response.body), let entries = page["entries"]?.elements, !entries.isEmpty
        else { return nil }
        let folder = key + [UInt8(ascii: "/")]
        let isFolder = entries.allSatisfy { $0["key"]?.bytes?.starts(with: folder) == true }
        prefix = isFolder ? folder : key
        let count = "\(page["next"] == nil ? "" : "more than ")\(keyCount(entries.count))"
        text = "\(count) \(entries.count == 1 ? "starts" : "start") with \(printable(prefix))"
    }
}
