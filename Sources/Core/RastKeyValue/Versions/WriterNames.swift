// The names of the tokens that have written to the store (rule 40).

/// Each name once, so that a version needs only a number. A name outlasts the revocation of its token.
/// There are at most 4 million names. The changes of further tokens have no writer.
public struct WriterNames: Sendable {
    /// In the order of their numbers, which begin at 1.
    public private(set) var names: [[UInt8]] = []
    /// A record for each name. Its version is the name's number.
    private var numbers = Tree()
    /// The token of the cluster that has written last, which saves most lookups. Not a part of the state.
    var last: (fingerprint: UInt64, number: UInt64)?

    public init() {}

    /// The name of the token that made a change, as UTF-8.
    public func name(of stamp: WriteStamp) -> [UInt8]? { name(numbered: stamp.writer) }

    func name(numbered number: UInt64) -> [UInt8]? {
        names.indices.contains(Int(number) - 1) ? names[Int(number) - 1] : nil
    }

    /// Adds a name if it is new. Returns 0 if it is no valid name, or if there are too many.
    mutating func number(of name: Span<UInt8>) -> UInt64 {
        if let known = numbers.record(name) { return known.version }
        guard (1...AccessToken.nameBytesMax).contains(name.count), names.count < WriteStamp.writerMax else {
            return 0
        }
        let entry = Record(
            key: name, value: Span(), contentType: Span(), revision: .empty, createdRevision: .empty,
            version: UInt64(names.count + 1))
        numbers.put(entry)
        names.append(entry.key)
        return entry.version
    }
}

extension Store {
    /// The number for the changes of an entry. `name` is in the entry if the token is that of a file.
    mutating func writerNumber(of author: Author, named name: Span<UInt8>) -> UInt64 {
        guard rules.keepsVersionsPerFolder else { return 0 }
        if !name.isEmpty { return writers.number(of: name) }
        if let last = writers.last, last.fingerprint == author.fingerprint { return last.number }
        guard let token = tokens?.token(of: author) else { return 0 }
        let number = writers.number(of: Array(token.name.utf8).span)
        writers.last = (author.fingerprint, number)
        return number
    }
}
