// The limits for the memory of the keys with certain prefixes (rule 34).
internal import RastJSON

/// The limit for the memory of the keys with a prefix.
public struct Quota: Hashable, Sendable {
    public let prefix: [UInt8]
    public let bytes: Int

    public static let countMax = 1_000

    public init(prefix: [UInt8], bytes: Int) { (self.prefix, self.bytes) = (prefix, bytes) }

    public static func isValid(prefix: [UInt8]) -> Bool {
        (1...Command.shortKeyBytesMax).contains(prefix.count) && isUTF8(prefix.span)
    }
}

/// A quota, and the memory of its keys.
public struct QuotaUse: Hashable, Sendable {
    public let quota: Quota
    public let usedBytes: Int

    /// The prefix as a JSON string, for messages.
    public var quotedPrefix: String {
        var text: [UInt8] = []
        text.append(jsonString: quota.prefix.span)
        return String(decoding: text, as: UTF8.self)
    }
}

/// Quotas with distinct prefixes, found by the keys that they cover.
public final class QuotaSet: Sendable {
    /// In the byte order of their prefixes.
    public let all: [Quota]
    /// For each quota, the index of the innermost one that encloses it; -1 if none does.
    private let parents: [Int]

    public init(_ quotas: [Quota] = []) {
        let all = quotas.sorted { compareBytes($0.prefix.span, $1.prefix.span) < 0 }
        var parents: [Int] = []
        for quota in all {
            var parent = parents.count - 1
            while parent >= 0, !quota.prefix.starts(with: all[parent].prefix) { parent = parents[parent] }
            parents.append(parent)
        }
        (self.all, self.parents) = (all, parents)
    }

    public subscript(prefix: [UInt8]) -> Quota? {
        let index = lastIndex(through: prefix.span)
        return index >= 0 && all[index].prefix == prefix ? all[index] : nil
    }

    /// Calls `body` with the quotas that cover a key, the innermost first.
    public func forEach(covering key: Span<UInt8>, _ body: (Quota) -> Void) {
        // A prefix of the key is also a prefix of everything between the two.
        var index = lastIndex(through: key)
        while index >= 0 {
            let prefix = all[index].prefix
            if compareBytes(key.extracting(first: prefix.count), prefix.span) == 0 { body(all[index]) }
            index = parents[index]
        }
    }

    /// The index of the last prefix that is not after the key; -1 if all are.
    private func lastIndex(through key: Span<UInt8>) -> Int {
        var (low, high) = (0, all.count)
        while low < high {
            let middle = (low + high) / 2
            let prefix = all[middle].prefix
            if compareBytes(prefix.span, key) <= 0 { low = middle + 1 } else { high = middle }
        }
        return low - 1
    }
}
