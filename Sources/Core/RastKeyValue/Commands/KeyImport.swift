// The command that copies keys from another store with their revisions (rule 41).
internal import RastJSON

/// Changes of keys from another store, and the revision that this store must pass.
public struct KeyImport: Equatable, Sendable {
    /// The numbers of a key in the other store.
    public struct SourceNumbers: Equatable, Sendable {
        public let createdRevision: Revision
        public let revision: Revision
        public let version: UInt64

        public init(createdRevision: Revision, revision: Revision, version: UInt64) {
            (self.createdRevision, self.revision, self.version) = (createdRevision, revision, version)
        }

        /// Whether a store at this revision can have such a key.
        public func isPossible(at latest: Revision) -> Bool {
            .empty < createdRevision && createdRevision <= revision && revision <= latest && version > 0
                && version <= revision.rawValue
        }
    }

    public struct CopiedKey: Equatable, Sendable {
        public var key: [UInt8]
        /// Nil deletes the key.
        public var value: [UInt8]?
        /// 0 for none.
        public var lease: UInt64
        /// Without them, the key is written at the new revision.
        public var numbers: SourceNumbers?

        public init(_ key: [UInt8], value: [UInt8]?, lease: UInt64 = 0, numbers: SourceNumbers? = nil) {
            self.key = key
            self.value = value
            self.lease = lease
            self.numbers = numbers
        }
    }

    /// Leaves half of all revisions to later writes.
    public static let afterMax = Revision(1 << 52)

    /// The store's new revision is above this one, and above its own.
    public var after: Revision
    /// The revision that the store must have, if any.
    public var condition: Revision?
    /// They are applied in order.
    public var keys: [CopiedKey]

    public init(after: Revision, condition: Revision? = nil, keys: [CopiedKey]) {
        (self.after, self.condition, self.keys) = (after, condition, keys)
    }
}

extension StoreGrowth {
    public init(_ keyImport: KeyImport) {
        self.init(idempotencyKey: nil)
        for key in keyImport.keys {
            guard let value = key.value else { continue }
            bytes +=
                StoreGrowth(
                    keyCount: key.key.count, contentTypeCount: 0, valueCount: value.count,
                    lifetime: key.lease == 0 ? .unbounded : .lease(key.lease), idempotencyKey: nil
                ).bytes
        }
    }
}

extension Command {
    /// Appends a command. `numbers` are the created revision, the revision and the version:
    /// ```json
    /// {"at":123456,"import":{"after":9,"if":3,"keys":[
    ///   {"key":"a","value":"x","lease":"7","numbers":[5,9,2]},{"key":"deleted"}]}}
    /// ```
    public static func append(_ keyImport: KeyImport, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(",\"import\":{\"after\":", keyImport.after.rawValue)
        if let condition = keyImport.condition { out.append(",\"if\":", condition.rawValue) }
        out.append(literal: ",\"keys\":[")
        out.append(separated: keyImport.keys) { key, out in
            out.append(literal: "{\"key\":")
            append(bytes: key.key, to: &out)
            if let value = key.value {
                append(value: value.span, to: &out)
                if key.lease != 0 { out += ",\"lease\":\"\(key.lease)\"".utf8 }
                if let numbers = key.numbers {
                    out += ",\"numbers\":[\(numbers.createdRevision),\(numbers.revision),".utf8
                    out += "\(numbers.version)]".utf8
                }
            }
            out.append(UInt8(ascii: "}"))
        }
        out.append(literal: "]}}")
    }
}

extension CommandReader {
    /// Reads an import. Its members have the encoder's order.
    mutating func readImport(_ bytes: Span<UInt8>) throws(MalformedCommand) -> KeyImport {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("after", in: bytes) == true else { throw MalformedCommand() }
        var result = KeyImport(after: Revision(try number(bytes)), keys: [])
        var name = try nextName(bytes)
        if name?.equals("if", in: bytes) == true {
            (result.condition, name) = (Revision(try number(bytes)), try nextName(bytes))
        }
        guard result.after <= KeyImport.afterMax, name?.equals("keys", in: bytes) == true,
            try next(bytes) == .arrayStart
        else { throw MalformedCommand() }
        while try nextElement(bytes) { result.keys.append(try readCopiedKey(bytes, at: result.after)) }
        guard try nextName(bytes) == nil else { throw MalformedCommand() }
        return result
    }

    private mutating func readCopiedKey(
        _ bytes: Span<UInt8>, at latest: Revision
    ) throws(MalformedCommand) -> KeyImport.CopiedKey {
        guard try nextName(bytes)?.equals("key", in: bytes) == true, case let key = try blob(bytes),
            Command.isValidKey(key.span)
        else { throw MalformedCommand() }
        var name = try nextName(bytes)
        var copied = KeyImport.CopiedKey(key, value: try readValue(name, bytes))
        if copied.value != nil {
            name = try nextName(bytes)
            if name?.equals("lease", in: bytes) == true {
                (copied.lease, name) = (try leaseID(bytes), try nextName(bytes))
            }
            if name?.equals("numbers", in: bytes) == true {
                guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
                let numbers = KeyImport.SourceNumbers(
                    createdRevision: Revision(try number(bytes)), revision: Revision(try number(bytes)),
                    version: try number(bytes))
                guard numbers.isPossible(at: latest), try next(bytes) == .arrayEnd else {
                    throw MalformedCommand()
                }
                (copied.numbers, name) = (numbers, try nextName(bytes))
            }
        }
        guard name == nil else { throw MalformedCommand() }
        return copied
    }
}
