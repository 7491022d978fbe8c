// Decodes replies that are stored under idempotency keys.
internal import RastJSON

extension Reply {
    /// Decodes a stored reply; nil if its JSON is not from the encoder.
    init?(_ stored: StoredReply) {
        var offset = 0
        if let written = CommandReader.readWritten(stored.reply.span, &offset), offset == stored.reply.count {
            self = written
            return
        }
        var reader = CommandReader()
        do throws(MalformedCommand) {
            self = try reader.readReply(stored.reply.span, stored.slot?.appliedAt ?? stored.at)
        } catch {
            return nil
        }
    }
}

extension StoredReply {
    /// Sets ``large`` from its JSON and the size of its response. Returns false if they are invalid.
    public mutating func restoreLarge(_ json: Span<UInt8>, answerBytes: UInt64) -> Bool {
        var reader = CommandReader()
        guard answerBytes <= Transaction.answerBytesMax,
            case .transacted(let read)? = try? reader.readReply(json, slot?.appliedAt ?? at),
            !read.hasDroppedResults
        else { return false }
        large = TransactionReply(
            succeeded: read.succeeded, revision: read.revision, at: read.at, results: read.results,
            answerBytes: Int(answerBytes))
        return true
    }

    /// The end of the reply at `start`, if it is the usual one of a put. Faster than a scan of any JSON.
    public static func endOfWritten(in bytes: Span<UInt8>, at start: Int) -> Int? {
        var offset = start
        return CommandReader.readWritten(bytes, &offset).map { _ in offset }
    }
}

/// The numbers and flags in a reply's object.
private struct ReplyMembers {
    var created: Bool?
    var revision, createdRevision, version, count, current, lease, ttl: UInt64?
}

extension CommandReader {
    fileprivate mutating func readReply(
        _ bytes: Span<UInt8>, _ at: ClusterTime
    ) throws(MalformedCommand) -> Reply {
        try expectObject(bytes)
        guard let name = try nextName(bytes) else { throw MalformedCommand() }
        let reply: Reply
        if name.equals("transacted", in: bytes) {
            reply = .transacted(try readTransactionReply(bytes, at))
        } else if name.equals("reverted", in: bytes) {
            reply = .reverted(try readRevertReply(bytes))
        } else if name.equals("leaseExists", in: bytes) {
            reply = .leaseExists
            guard try next(bytes) == .boolean(true) else { throw MalformedCommand() }
        } else if name.equals("leaseNotFound", in: bytes) {
            reply = .leaseNotFound(at: try positionOfPut(bytes))
        } else if name.equals("keyNotFound", in: bytes) {
            reply = .failed(.keyNotFound, at: try positionOfPut(bytes))
        } else {
            reply = try read(name, try readNumbers(bytes), bytes)
        }
        guard try nextName(bytes) == nil, try next(bytes) == .end else { throw MalformedCommand() }
        return reply
    }

    private func read(
        _ name: JSONString, _ numbers: ReplyMembers, _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> Reply {
        if name.equals("written", in: bytes), let created = numbers.created, let revision = numbers.revision,
            let createdRevision = numbers.createdRevision, let version = numbers.version
        {
            return .written(
                created: created, revision: Revision(revision), createdRevision: Revision(createdRevision),
                version: version)
        }
        if name.equals("deleted", in: bytes), let count = numbers.count, let revision = numbers.revision {
            return .deleted(count: Int(count), revision: Revision(revision))
        }
        if name.equals("conditionFailed", in: bytes) {
            return .conditionFailed(current: numbers.current.map(Revision.init))
        }
        if name.equals("granted", in: bytes), let lease = numbers.lease, let ttl = numbers.ttl {
            return .granted(lease: lease, ttlMilliseconds: ttl)
        }
        if name.equals("revoked", in: bytes), let lease = numbers.lease, let count = numbers.count,
            let revision = numbers.revision
        {
            return .revoked(lease: lease, deleted: Int(count), revision: Revision(revision))
        }
        throw MalformedCommand()
    }

    private mutating func readNumbers(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ReplyMembers {
        var numbers = ReplyMembers()
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("created", in: bytes) {
                numbers.created = try boolean(bytes)
            } else if name.equals("lease", in: bytes) {
                numbers.lease = try leaseID(bytes)
            } else if name.equals("revision", in: bytes) {
                numbers.revision = try number(bytes)
            } else if name.equals("createdRevision", in: bytes) {
                numbers.createdRevision = try number(bytes)
            } else if name.equals("version", in: bytes) {
                numbers.version = try number(bytes)
            } else if name.equals("count", in: bytes) {
                numbers.count = try number(bytes)
            } else if name.equals("current", in: bytes) {
                numbers.current = try number(bytes)
            } else if name.equals("ttl", in: bytes) {
                numbers.ttl = try number(bytes)
            } else {
                throw MalformedCommand()
            }
        }
        return numbers
    }

    mutating func boolean(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Bool {
        guard case .boolean(let value) = try next(bytes) else { throw MalformedCommand() }
        return value
    }

    // MARK: Transactions

    /// Reads the position of a put in a transaction. `true` stands for a put without a transaction.
    private mutating func positionOfPut(
        _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> Transaction.OperationPosition? {
        let token = try next(bytes)
        if token == .boolean(true) { return nil }
        guard token == .objectStart, let name = try nextName(bytes) else { throw MalformedCommand() }
        let isThen = name.equals("then", in: bytes)
        guard isThen || name.equals("else", in: bytes) else { throw MalformedCommand() }
        let number = try number(bytes)
        var last = try nextName(bytes)
        var kind = Transaction.OperationPosition.Kind.put
        if last?.equals("add", in: bytes) == true { kind = .add }
        if last?.equals("setExpiry", in: bytes) == true { kind = .setExpiry }
        if kind != .put, try boolean(bytes) { last = try nextName(bytes) }
        guard number < Transaction.operationsMax, last == nil else { throw MalformedCommand() }
        return Transaction.OperationPosition(isThen: isThen, number: Int(number), kind)
    }

    private mutating func readTransactionReply(
        _ bytes: Span<UInt8>, _ at: ClusterTime
    ) throws(MalformedCommand) -> TransactionReply {
        var succeeded: Bool?
        var revision: UInt64?
        var results: [TransactionReply.Result]?
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("succeeded", in: bytes) {
                succeeded = try boolean(bytes)
            } else if name.equals("revision", in: bytes) {
                revision = try number(bytes)
            } else if name.equals("results", in: bytes), try next(bytes) == .arrayStart {
                var all: [TransactionReply.Result] = []
                while try nextElement(bytes) { all.append(try readResult(bytes)) }
                results = all
            } else {
                throw MalformedCommand()
            }
        }
        guard let succeeded, let revision else { throw MalformedCommand() }
        return TransactionReply(
            succeeded: succeeded, revision: Revision(revision), at: at, results: results)
    }

    private mutating func readResult(
        _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> TransactionReply.Result {
        var result: TransactionReply.Result?
        var isMore: Bool?
        while let name = try nextName(bytes) {
            if name.equals("more", in: bytes) {
                isMore = try boolean(bytes)
                continue
            }
            if name.equals("previous", in: bytes), let write = result {
                let records = try readRecords(bytes)
                guard try nextName(bytes) == nil else { throw MalformedCommand() }
                return .withPrevious(write, records)
            }
            guard result == nil else { throw MalformedCommand() }
            if name.equals("put", in: bytes) {
                result = .put(try readWrittenRecord(bytes))
            } else if name.equals("added", in: bytes) {
                result = .added(try readWrittenRecord(bytes))
            } else if name.equals("expirySet", in: bytes) {
                result = .expirySet(try readWrittenRecord(bytes))
            } else if name.equals("got", in: bytes) {
                try expectObject(bytes)
                result = .got(try readRecord(bytes))
            } else if name.equals("deleted", in: bytes) {
                result = .deleted(Int(try number(bytes)))
            } else if name.equals("listed", in: bytes), let isMore {
                result = .listed(ListedRecords(try readRecords(bytes)), isMore: isMore)
            } else if name.equals("counted", in: bytes) {
                result = .counted(Int(try number(bytes)))
            } else {
                throw MalformedCommand()
            }
        }
        guard let result else { throw MalformedCommand() }
        return result
    }

    private mutating func readWrittenRecord(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Record {
        try expectObject(bytes)
        guard let record = try readRecord(bytes) else { throw MalformedCommand() }
        return record
    }

    private mutating func readRecords(_ bytes: Span<UInt8>) throws(MalformedCommand) -> [Record] {
        guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
        var records: [Record] = []
        while try nextElement(bytes) {
            guard let record = try readRecord(bytes) else { throw MalformedCommand() }
            records.append(record)
        }
        return records
    }

    /// Reads the rest of a record's object; nil if the object is empty.
    private mutating func readRecord(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Record? {
        var key: [UInt8] = []
        var value: [UInt8] = []
        var type: [UInt8] = []
        var numbers = ReplyMembers()
        var expiry = KeyExpiry.none
        while let name = try nextName(bytes) {
            if name.equals("key", in: bytes) {
                key = try blob(bytes)
            } else if name.equals("value", in: bytes) {
                value = try string(bytes)
            } else if name.equals("type", in: bytes) {
                type = try string(bytes)
            } else if name.equals("base64", in: bytes) {
                guard case .string(let text) = try next(bytes),
                    text.appendBase64Decoded(from: bytes, to: &value)
                else { throw MalformedCommand() }
            } else if name.equals("lease", in: bytes) {
                expiry = KeyExpiry(lease: try leaseID(bytes))
            } else if name.equals("end", in: bytes) {
                expiry = KeyExpiry(end: ClusterTime(milliseconds: try number(bytes)))
            } else if name.equals("revision", in: bytes) {
                numbers.revision = try number(bytes)
            } else if name.equals("createdRevision", in: bytes) {
                numbers.createdRevision = try number(bytes)
            } else if name.equals("version", in: bytes) {
                numbers.version = try number(bytes)
            } else {
                throw MalformedCommand()
            }
        }
        if key.isEmpty { return nil }
        guard let revision = numbers.revision, let created = numbers.createdRevision,
            let version = numbers.version, key.count <= Command.keyBytesMax,
            type.count <= Command.contentTypeBytesMax
        else { throw MalformedCommand() }
        return Record(
            key: key.span, value: value.span, contentType: type.span, revision: Revision(revision),
            createdRevision: Revision(created), version: version, expiry: expiry)
    }

    private mutating func string(_ bytes: Span<UInt8>) throws(MalformedCommand) -> [UInt8] {
        guard case .string(let text) = try next(bytes) else { throw MalformedCommand() }
        return text.unescaped(in: bytes)
    }
}
