// Decodes the rows of snapshots and backups, and adds them to a store.
internal import RaftCore
internal import RastJSON
internal import RastKeyValue
internal import RastWire

/// A position in some bytes, from which rows are read one after the other. Never traps.
struct SnapshotRowReader {
    private(set) var offset = 0
    /// The buffer for unescaped and decoded strings.
    private var unescaped: [UInt8] = []

    /// Continues in other bytes.
    mutating func start(at offset: Int) { self.offset = offset }

    /// Reads the next row as a key.
    ///
    /// - Throws: `.end` if the row is incomplete; `.order` if a store cannot contain it at this position.
    mutating func nextKey(
        _ bytes: Span<UInt8>, into restoration: inout Restoration
    ) throws(WireError) {
        let start = offset
        try expect("{\"key\":", bytes)
        let key = try key(bytes)
        let isAdded = try rest(bytes, of: key) { key, value, type, numbers in
            restoration.add(
                key: key, value: value, contentType: type, revision: numbers.revision,
                createdRevision: numbers.created, version: numbers.version, expiry: numbers.expiry,
                stamp: numbers.stamp, revisionSize: numbers.revisionSize)
        }
        guard isAdded else { throw WireError(offset: start, problem: .order) }
    }

    /// A key in a row.
    struct RowKey {
        let text: JSONString
        /// The bytes, if the text is Base64.
        var decoded: [UInt8]?

        var isEscaped: Bool { text.isEscaped || decoded != nil }
        var range: Range<Int> { text.range }

        func append(from bytes: Span<UInt8>, to out: inout [UInt8]) {
            if let decoded { out += decoded } else { text.append(from: bytes, to: &out) }
        }
    }

    @inline(__always)
    mutating func key(_ bytes: Span<UInt8>) throws(WireError) -> RowKey {
        guard accept("{\"base64\":", bytes) else { return RowKey(text: try string(bytes)) }
        let text = try string(bytes)
        var decoded: [UInt8] = []
        guard text.appendBase64Decoded(from: bytes, to: &decoded), !isUTF8(decoded.span) else {
            throw WireError(offset: text.range.lowerBound, problem: .syntax)
        }
        try expect("}", bytes)
        return RowKey(text: text, decoded: decoded)
    }

    /// The members of a key's row that are not text.
    struct RecordNumbers {
        let revision: Revision
        let created: Revision
        let version: UInt64
        let expiry: KeyExpiry
        let stamp: WriteStamp
        let revisionSize: Int
    }

    /// Reads the rest of a row after its key, and passes key, value and content type to `add`.
    mutating func rest(
        _ bytes: Span<UInt8>, of key: RowKey, endingWith ending: StaticString = "}\n",
        _ add: (Span<UInt8>, Span<UInt8>, Span<UInt8>, RecordNumbers) -> Bool
    ) throws(WireError) -> Bool {
        let isBase64 = !accept(",\"value\":", bytes)
        if isBase64 { try expect(",\"base64\":", bytes) }
        let value = try string(bytes)
        let type: JSONString? = accept(",\"type\":", bytes) ? try string(bytes) : nil
        let revision = Revision(try number(",\"revision\":", bytes))
        let created = Revision(try number(",\"createdRevision\":", bytes))
        let version = try number(",\"version\":", bytes)
        let numbers = RecordNumbers(
            revision: revision, created: created, version: version, expiry: try expiry(bytes),
            stamp: try stamp(bytes), revisionSize: accept(",\"of\":", bytes) ? try revisionSize(bytes) : 0)
        try expect(ending, bytes)
        guard isBase64 || key.isEscaped || value.isEscaped || type?.isEscaped ?? false else {
            return add(
                bytes.extracting(key.range), bytes.extracting(value.range),
                bytes.extracting(type?.range ?? 0..<0), numbers)
        }
        unescaped.removeAll(keepingCapacity: true)
        key.append(from: bytes, to: &unescaped)
        let keyEnd = unescaped.count
        type?.append(from: bytes, to: &unescaped)
        let typeEnd = unescaped.count
        if !isBase64 {
            value.append(from: bytes, to: &unescaped)
        } else if !value.appendBase64Decoded(from: bytes, to: &unescaped) {
            throw WireError(offset: value.range.lowerBound, problem: .syntax)
        }
        let texts = unescaped.span
        return add(
            texts.extracting(0..<keyEnd), texts.extracting(typeEnd..<texts.count),
            texts.extracting(keyEnd..<typeEnd), numbers)
    }

    /// Calls `body` with the unescaped string.
    mutating func withUnescaped<R>(
        _ string: RowKey, _ bytes: Span<UInt8>, _ body: (Span<UInt8>) -> R
    ) -> R {
        guard string.isEscaped else { return body(bytes.extracting(string.range)) }
        unescaped.removeAll(keepingCapacity: true)
        string.append(from: bytes, to: &unescaped)
        return body(unescaped.span)
    }

    @inline(__always)
    mutating func stamp(_ bytes: Span<UInt8>) throws(WireError) -> WriteStamp {
        let seconds = accept(",\"time\":", bytes) ? try number(bytes) : 0
        let fraction = accept(",\"ms\":", bytes) ? try digits(bytes, max: 3) : 0
        let writer = accept(",\"by\":", bytes) ? try number(bytes) : 0
        return WriteStamp(milliseconds: seconds * 1_000 + fraction, writer: writer)
    }

    mutating func revisionSize(_ bytes: Span<UInt8>) throws(WireError) -> Int {
        let size = Int(try number(bytes))
        guard size <= Transaction.rangeChangesMax else { throw WireError(offset: offset, problem: .number) }
        return size
    }

    /// Reads the next row if it is the name of a writer, and returns whether it is. Throws as
    /// ``nextKey(_:into:)``.
    @inline(__always)
    mutating func nextWriter(
        _ bytes: Span<UInt8>, into restoration: inout Restoration
    ) throws(WireError) -> Bool {
        let start = offset
        guard accept("{\"writer\":", bytes) else { return false }
        let number = try number(bytes)
        try expect(",\"name\":", bytes)
        let name = try string(bytes).unescaped(in: bytes)
        try expect("}\n", bytes)
        let isAdded = restoration.add(writer: name.span, number: number)
        guard isAdded else { throw WireError(offset: start, problem: .order) }
        return true
    }

    private mutating func expiry(_ bytes: Span<UInt8>) throws(WireError) -> KeyExpiry {
        if accept(",\"lease\":\"", bytes) { return KeyExpiry(lease: try lease(bytes)) }
        if accept(",\"end\":", bytes) { return KeyExpiry(end: ClusterTime(milliseconds: try number(bytes))) }
        return .none
    }

    /// Reads the next row as a quota. Throws as ``nextKey(_:into:)``.
    mutating func nextQuota(_ bytes: Span<UInt8>, into restoration: inout Restoration) throws(WireError) {
        let start = offset
        try expect("{\"quota\":", bytes)
        let prefix = try string(bytes).unescaped(in: bytes)
        let limit = try number(",\"bytes\":", bytes)
        try expect("}\n", bytes)
        let isAdded = restoration.add(Quota(prefix: prefix, bytes: Int(limit)))
        guard isAdded else { throw WireError(offset: start, problem: .order) }
    }

    /// Reads the next row as a token. Throws as ``nextKey(_:into:)``.
    mutating func nextToken(_ bytes: Span<UInt8>, into restoration: inout Restoration) throws(WireError) {
        try expect("{\"token\":", bytes)
        let range = try object(bytes)
        var text: [UInt8] = []
        text.append(bytes: bytes.extracting(range))
        guard let token = try? AccessToken.read(text, as: .stored), token.encoded(as: .stored) == text else {
            throw WireError(offset: range.lowerBound, problem: .syntax)
        }
        try expect("}\n", bytes)
        if restoration.tokens?.append(token) == nil { restoration.tokens = [token] }
    }

    /// Reads the next row as a lease. Throws as ``nextKey(_:into:)``.
    mutating func nextLease(
        _ bytes: Span<UInt8>, into restoration: inout Restoration
    ) throws(WireError) {
        let start = offset
        try expect("{\"lease\":\"", bytes)
        let id = try lease(bytes)
        let ttl = try number(",\"ttl\":", bytes)
        let creator = accept(",\"by\":", bytes) ? try string(bytes).unescaped(in: bytes) : nil
        try expect("}\n", bytes)
        let isAdded = creator != [] && restoration.add(lease: id, ttlMilliseconds: ttl, by: creator ?? [])
        guard isAdded else { throw WireError(offset: start, problem: .order) }
    }

    /// Reads the next row as the response for an idempotency key. Throws as ``nextKey(_:into:)``.
    mutating func nextAnswer(
        _ bytes: Span<UInt8>, into restoration: inout Restoration
    ) throws(WireError) {
        let start = offset
        try expect("{\"answer\":", bytes)
        let text = try string(bytes)
        let index = try number(",\"index\":", bytes)
        let at = ClusterTime(milliseconds: try number(",\"at\":", bytes))
        try expect(",\"request\":", bytes)
        let hash = try string(bytes)
        guard let request = IdempotencyKey.Fingerprint(hexadecimal: bytes.extracting(hash.range)) else {
            throw WireError(offset: hash.range.lowerBound, problem: .syntax)
        }
        let revision = Revision(try number(",\"revision\":", bytes))
        let slot = accept(",\"sequence\":\"", bytes) ? try slotWrite(bytes) : nil
        try expect(",\"reply\":", bytes)
        let reply = try object(bytes)
        var large: (answerBytes: UInt64, json: Range<Int>)?
        if accept(",\"largeBytes\":", bytes) {
            let answerBytes = try number(bytes)
            try expect(",\"large\":", bytes)
            large = (answerBytes, try object(bytes))
        }
        try expect("}\n", bytes)
        let key = text.unescaped(in: bytes)
        var json: [UInt8] = []
        json.append(bytes: bytes.extracting(reply))
        var answer = StoredReply(
            index: index, at: at, request: request, revision: revision, reply: json, slot: slot)
        if let large, !answer.restoreLarge(bytes.extracting(large.json), answerBytes: large.answerBytes) {
            throw WireError(offset: large.json.lowerBound, problem: .syntax)
        }
        guard restoration.add(answer, key: key) else { throw WireError(offset: start, problem: .order) }
    }

    /// Reads the members of a slot's row, from the digits of its sequence on.
    private mutating func slotWrite(_ bytes: Span<UInt8>) throws(WireError) -> SlotWrite {
        let start = offset
        _ = try digits(bytes, max: 20)
        let sequence = UInt64(decimal: bytes.extracting(start..<offset))
        try expect("\",\"keyHash\":", bytes)
        let hash = try string(bytes).range
        guard let sequence, hash.count == 16, let keyHash = Hexadecimal.number(bytes.extracting(hash)) else {
            throw WireError(offset: start, problem: .number)
        }
        let appliedAt = ClusterTime(milliseconds: try number(",\"appliedAt\":", bytes))
        return SlotWrite(sequence: sequence, keyHash: keyHash, appliedAt: appliedAt)
    }

    /// Moves past a stored reply or another object, and returns its range.
    private mutating func object(_ bytes: Span<UInt8>) throws(WireError) -> Range<Int> {
        let start = offset
        if let end = StoredReply.endOfWritten(in: bytes, at: start) {
            offset = end
            return start..<end
        }
        guard offset < bytes.count else { throw WireError(offset: bytes.count, problem: .end) }
        guard bytes[offset] == UInt8(ascii: "{") else { throw WireError(offset: offset, problem: .syntax) }
        var scanner = JSONScanner(at: offset)
        do throws(JSONSyntaxError) {
            try scanner.skipValue(in: bytes)
        } catch {
            throw WireError(error)
        }
        offset = scanner.position
        return start..<offset
    }
}

extension WireError {
    fileprivate init(_ error: JSONSyntaxError) {
        self.init(offset: error.offset, problem: error.problem == .unexpectedEnd ? .end : .syntax)
    }
}

extension SnapshotRowReader {
    /// Moves past a literal; throws at the first byte that differs.
    @inline(__always)
    mutating func expect(_ literal: StaticString, _ bytes: Span<UInt8>) throws(WireError) {
        if !accept(literal, bytes) { throw mismatch(literal, bytes) }
    }

    private func mismatch(_ literal: StaticString, _ bytes: Span<UInt8>) -> WireError {
        var end = offset
        while end - offset < literal.utf8CodeUnitCount, end < bytes.count,
            unsafe bytes[end] == literal.utf8Start[end - offset]
        { end += 1 }
        return WireError(offset: end, problem: end < bytes.count ? .syntax : .end)
    }

    /// Moves past a literal if it comes next.
    @inline(__always)
    mutating func accept(_ literal: StaticString, _ bytes: Span<UInt8>) -> Bool {
        guard matches(literal, in: bytes, at: offset) else { return false }
        offset &+= literal.utf8CodeUnitCount
        return true
    }

    @inline(__always)
    mutating func string(_ bytes: Span<UInt8>) throws(WireError) -> JSONString {
        guard offset < bytes.count else { throw WireError(offset: bytes.count, problem: .end) }
        // The scanner would skip spaces before the quote.
        guard bytes[offset] == UInt8(ascii: "\"") else { throw WireError(offset: offset, problem: .syntax) }
        var scanner = JSONScanner(at: offset)
        do throws(JSONSyntaxError) {
            if case .string(let text) = try scanner.next(in: bytes) {
                offset = scanner.position
                return text
            }
        } catch {
            throw WireError(error)
        }
        throw WireError(offset: offset, problem: .syntax)
    }

    /// Reads a plain integer from 0 to 2^53−1.
    @inline(__always)
    mutating func number(_ bytes: Span<UInt8>) throws(WireError) -> UInt64 {
        let value = try digits(bytes, max: 16)
        guard value <= maxSafeInteger else { throw WireError(offset: offset, problem: .number) }
        return value
    }

    /// Reads the name of a member, and its number.
    @inline(__always)
    mutating func number(_ name: StaticString, _ bytes: Span<UInt8>) throws(WireError) -> UInt64 {
        try expect(name, bytes)
        return try number(bytes)
    }

    /// Reads the id of a lease and its closing quote.
    private mutating func lease(_ bytes: Span<UInt8>) throws(WireError) -> UInt64 {
        let start = offset
        _ = try digits(bytes, max: 20)
        guard let value = Lease.storedID(decimal: bytes.extracting(start..<offset)) else {
            throw WireError(offset: start, problem: .number)
        }
        try expect("\"", bytes)
        return value
    }

    /// Reads at most `max` digits. Numbers of up to 19 digits cannot overflow.
    @inline(__always)
    private mutating func digits(_ bytes: Span<UInt8>, max: Int) throws(WireError) -> UInt64 {
        var value: UInt64 = 0
        let start = offset
        var end = offset
        while end < bytes.count {
            let digit = bytes[end] &- 0x30
            guard digit < 10 else { break }
            guard end &- start < max, value > 0 || end == start else {
                throw WireError(offset: start, problem: .number)
            }
            value = value &* 10 &+ UInt64(digit)
            end &+= 1
        }
        guard end > start else { throw WireError(offset: end, problem: end < bytes.count ? .number : .end) }
        offset = end
        return value
    }
}
