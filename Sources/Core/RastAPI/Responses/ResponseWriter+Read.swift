// Writes responses to reads of a key (http-api.md §2).
internal import RastHTTP
internal import RastJSON
public import RastKeyValue

/// How current a local read is.
public struct Staleness: Sendable, Equatable {
    /// The last entry that this node has applied.
    public var appliedIndex: UInt64
    /// The milliseconds since this node's last contact with a leader; nil if it had none.
    public var leaderContactMilliseconds: UInt64?

    public init(appliedIndex: UInt64, leaderContactMilliseconds: UInt64?) {
        self.appliedIndex = appliedIndex
        self.leaderContactMilliseconds = leaderContactMilliseconds
    }
}

extension ResponseWriter {
    /// Writes the response to a read of one key: `200`, `304`, `404` or `412`.
    ///
    /// - Parameters:
    ///   - record: the key's record, if it exists.
    ///   - request: the read, with its conditions and format.
    ///   - storeRevision: the revision of the store.
    ///   - staleness: for a local read, how current it is; nil for a linearizable one.
    ///   - isFolderName: whether the key is absent, and looks like a folder or a pattern.
    ///   - out: receives the response.
    /// - Returns: the status.
    @discardableResult
    public func appendRead(
        _ record: Record?, for request: borrowing Request, storeRevision: Revision,
        staleness: Staleness? = nil, isFolderName: Bool = false, to out: inout [UInt8]
    ) -> Int {
        // Conditions apply only if the response would be 200 without them (RFC 9110 §13.2.1).
        guard let record else {
            return appendAbsent(
                isFolderName: isFolderName, storeRevision: storeRevision, staleness: staleness, to: &out)
        }
        guard request.precondition.ifMatchHolds(current: record.revision) else {
            return appendConditionFailed(
                current: record.revision, storeRevision: storeRevision, staleness: staleness,
                lacksStrongTag: request.lacksStrongTag, to: &out)
        }
        guard request.precondition.ifNoneMatchHolds(current: record.revision) else {
            let status = begin(304, "Cache-Control: no-cache\r\n", to: &out)
            out.append(capacity: Self.fieldsBytesMax + 16) {
                writeFields(
                    of: record, isWeak: request.wantsJSON, storeRevision: storeRevision, staleness: staleness,
                    to: &$0)
                if record.contentTypeCount == 0, !request.wantsJSON { $0.write("Vary: Accept\r\n") }
                $0.write("\r\n")
            }
            return status
        }
        if request.wantsJSON {
            let status = begin(200, Self.value, to: &out)
            out.append(capacity: Self.fieldsBytesMax) {
                writeFields(
                    of: record, isWeak: true, storeRevision: storeRevision, staleness: staleness, to: &$0)
            }
            appendObject(record, to: &out)
            return status
        }
        let bodyBytes = options.isHead ? 0 : record.valueCount
        let capacity = Self.value.utf8CodeUnitCount + beginBytesMax + Self.fieldsBytesMax
        // (The fields of the type have up to 115 bytes besides a stored one, Content-Length 40.)
        out.append(capacity: capacity + 160 + 2 * record.contentTypeCount + bodyBytes) { out in
            begin(200, Self.value, to: &out)
            writeFields(
                of: record, isWeak: false, storeRevision: storeRevision, staleness: staleness, to: &out)
            write(record, prefersHTML: request.prefersHTML, to: &out)
        }
        return 200
    }

    /// The first fields of a value. The sandbox keeps a stored page from acting as the dashboard.
    private static let value: StaticString = """
        Cache-Control: no-cache\r\nAccept-Ranges: none\r\n\
        X-Content-Type-Options: nosniff\r\nContent-Security-Policy: sandbox\r\n
        """

    /// The maximum size of ``writeFields(of:isWeak:storeRevision:staleness:to:)``: 148 bytes of names, and
    /// eight numbers.
    private static let fieldsBytesMax = 148 + 8 * 20

    private func writeFields(
        of record: Record, isWeak: Bool, storeRevision: Revision, staleness: Staleness?,
        to out: inout BufferWriter
    ) {
        out.write(isWeak ? "ETag: W/\"" : "ETag: \"")
        out.write(decimal: record.revision.rawValue)
        out.write("\"\r\n")
        field("Rast-Revision: ", storeRevision.rawValue, to: &out)
        field("Rast-Created-Revision: ", record.createdRevision.rawValue, to: &out)
        field("Rast-Version: ", record.version, to: &out)
        if record.lease != 0 { field("Rast-Lease: ", record.lease, to: &out) }
        if let end = record.expiry.end { field("Rast-TTL: ", end.seconds(from: now), to: &out) }
        guard let staleness else { return }
        field("Rast-Applied-Index: ", staleness.appliedIndex, to: &out)
        if let contact = staleness.leaderContactMilliseconds {
            field("Rast-Leader-Contact: ", contact, to: &out)
        }
    }

    func appendFields(of staleness: Staleness?, to out: inout [UInt8]) {
        guard let staleness else { return }
        field("Rast-Applied-Index: ", staleness.appliedIndex, to: &out)
        if let contact = staleness.leaderContactMilliseconds {
            field("Rast-Leader-Contact: ", contact, to: &out)
        }
    }

    /// Writes the content type, the length and the body. A browser shows a text without a type, and would
    /// download it with the default type.
    private func write(_ record: Record, prefersHTML: Bool, to out: inout BufferWriter) {
        let isTyped = record.contentTypeCount > 0
        if !isTyped, prefersHTML, record.withValue({ isText($0) }) {
            out.write("Content-Type: text/plain; charset=utf-8")
        } else {
            out.write("Content-Type: ")
            write(typeOf: record, to: &out)
            if record.needsCharset {
                out.write("; charset=utf-8\r\nRast-Content-Type: ")
                write(typeOf: record, to: &out)
            }
        }
        out.write(isTyped ? "\r\n" : "\r\nVary: Accept\r\n")
        end(bodyBytes: record.valueCount, to: &out)
        if !options.isHead { record.withValue { out.write(bytes: $0) } }
    }

    @inline(__always)
    private func write(typeOf record: Record, to out: inout BufferWriter) {
        guard record.contentTypeCount > 0 else { return out.write(Command.contentTypeDefault) }
        record.withContentType { out.write(bytes: $0) }
    }

    private func appendObject(_ record: Record, to out: inout [UInt8]) {
        out.append(literal: "Content-Type: application/json\r\n")
        // The body is written in place, because a second large buffer costs more than its escapes. It moves
        // only if its length has more digits than the value's.
        let start = out.count
        end(bodyBytes: record.valueCount, to: &out)
        let estimate = start..<out.count
        out.append(record: record, now: now)
        out.append(UInt8(ascii: "\n"))
        var length: [UInt8] = []
        end(bodyBytes: out.count - estimate.upperBound, to: &length)
        out.replaceSubrange(options.isHead ? start..<out.count : estimate, with: length)
    }

    /// `410` or `400`: the keys cannot be read at the requested revision.
    @discardableResult
    public func appendUnreadable(
        _ failure: OperationFailure, of store: borrowing Store, to out: inout [UInt8]
    ) -> Int {
        append(Refusal(failure), oldest: store.oldestReadable, storeRevision: store.revision, to: &out)
    }

    /// `404`: the key is absent.
    private func appendAbsent(
        isFolderName: Bool, storeRevision: Revision, staleness: Staleness?, to out: inout [UInt8]
    ) -> Int {
        let status = begin(
            404, "Cache-Control: no-store\r\nContent-Type: application/problem+json\r\n",
            to: &out)
        field("Rast-Revision: ", storeRevision.rawValue, to: &out)
        appendFields(of: staleness, to: &out)
        let start: StaticString =
            #"{"type":"about:blank","title":"Not Found","status":404,"detail":"The key does not exist."#
        let rest: StaticString = "\",\"code\":\"key_not_found\"}\n"
        let hint = isFolderName ? Array(" \(Refusal.listHint)".utf8) : []
        end(bodyBytes: start.utf8CodeUnitCount + hint.count + rest.utf8CodeUnitCount, to: &out)
        if options.isHead { return status }
        out.append(literal: start)
        out.append(bytes: hint.span)
        out.append(literal: rest)
        return status
    }
}

extension [UInt8] {
    /// Appends a key as a JSON object, as for `format=json`, with or without its value.
    mutating func append(record: Record, hasValue: Bool = true, now: ClusterTime) {
        append(literal: "{\"key\":")
        append(keyOf: record)
        if hasValue { append(valueOf: record) }
        append(contentTypeOf: record)
        append(",\"revision\":", record.revision.rawValue)
        append(",\"createdRevision\":", record.createdRevision.rawValue)
        append(",\"version\":", record.version)
        append(holdOf: record, now: now)
        append(UInt8(ascii: "}"))
    }

    mutating func append(contentTypeOf record: Record) {
        append(literal: ",\"contentType\":")
        if record.contentTypeCount == 0 {
            append(literal: "\"application/octet-stream\"")
        } else {
            record.withContentType { append(jsonString: $0) }
        }
    }

    mutating func append(holdOf record: Record, now: ClusterTime) {
        if record.lease != 0 {
            append(",\"lease\":\"", record.lease)
            append(UInt8(ascii: "\""))
        } else if let end = record.expiry.end {
            append(",\"ttl\":", end.seconds(from: now))
        }
    }

    mutating func append(valueOf record: Record) {
        append(literal: ",\"value\":")
        record.withValue { value in
            if append(jsonString: value, countMax: .max) {
                append(literal: ",\"encoding\":\"utf-8\"")
            } else {
                append(UInt8(ascii: "\""))
                append(base64: value)
                append(literal: "\",\"encoding\":\"base64\"")
            }
        }
    }
}
