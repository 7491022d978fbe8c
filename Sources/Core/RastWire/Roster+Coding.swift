// Writes and reads the members that a membership has from format 2 on.
internal import RaftCore
internal import RastJSON

extension [UInt8] {
    /// Appends nothing in format 1, and otherwise:
    /// ```
    /// ,"format":2,"records":[{"id":4,"url":"…","peerUrl":"…","overrides":true,"started":false,
    /// "replaces":3,"boot":null}],"removed":[2]
    /// ```
    /// From format 4 on, a record may end with `"protection":21`.
    mutating func append(roster: Roster) {
        guard roster.format > .first else { return }
        append(",\"format\":", roster.format.rawValue)
        append(literal: ",\"records\":[")
        append(separated: roster.records) { record, out in
            out.append("{\"id\":", record.id.rawValue)
            out.append(urls: record.urls)
            out.append(",\"overrides\":", record.overridesPeers)
            out.append(",\"started\":", record.hasStarted)
            out.append(",\"replaces\":", orNull: record.replaces?.rawValue)
            out.append(",\"boot\":", orNull: record.admitted?.rawValue)
            if record.protectionBits != 0 { out.append(",\"protection\":", record.protectionBits) }
            out.append(0x7D)
        }
        append("],\"removed\":", roster.removed)
    }

    mutating func append(urls: MemberURLs) {
        append(literal: ",\"url\":\"")
        append(contentsOf: urls.client.utf8)
        append(literal: "\",\"peerUrl\":\"")
        append(contentsOf: urls.peer.utf8)
        append(0x22)
    }
}

extension CanonicalReader {
    /// Reads `,"format":N` if it comes next. Format 1 has no such member.
    mutating func optionalFormat(in bytes: Span<UInt8>) throws(WireError) -> FormatVersion {
        guard accept(",\"format\":", in: bytes) else { return .first }
        let format = try format("", in: bytes)
        guard format > .first else { throw error(.number) }
        return format
    }

    mutating func roster(of members: Membership, in bytes: Span<UInt8>) throws(WireError) -> Roster {
        let format = try optionalFormat(in: bytes)
        guard format > .first else { return Roster() }
        try expect(",\"records\":[", in: bytes)
        var records: [MemberRecord] = []
        while !accept("]", in: bytes) {
            if !records.isEmpty { try expect(",", in: bytes) }
            let record = try memberRecord(in: bytes)
            guard members.contains(record.id), record.replaces != record.id,
                records.last.map({ $0.id < record.id }) ?? true
            else { throw error(.order) }
            records.append(record)
        }
        let removed = try nodes(",\"removed\":", in: bytes)
        guard !removed.contains(where: members.contains) else { throw error(.order) }
        return Roster(format: format, records: records, removed: removed)
    }

    private mutating func memberRecord(in bytes: Span<UInt8>) throws(WireError) -> MemberRecord {
        var record = MemberRecord(
            id: NodeID(try number("{\"id\":", from: 1, in: bytes)), urls: try urls(in: bytes))
        record.overridesPeers = try boolean(",\"overrides\":", in: bytes)
        record.hasStarted = try boolean(",\"started\":", in: bytes)
        record.replaces = try numberOrNull(",\"replaces\":", from: 1, in: bytes).map { NodeID($0) }
        record.admitted = try numberOrNull(",\"boot\":", from: 0, in: bytes).map { Incarnation($0) }
        if accept(",\"protection\":", in: bytes) { record.protectionBits = try number(from: 1, in: bytes) }
        try expect("}", in: bytes)
        return record
    }

    mutating func urls(in bytes: Span<UInt8>) throws(WireError) -> MemberURLs {
        MemberURLs(client: try url(",\"url\":\"", in: bytes), peer: try url(",\"peerUrl\":\"", in: bytes))
    }

    mutating func url(_ name: StaticString, in bytes: Span<UInt8>) throws(WireError) -> String {
        return String(decoding: try plainText(name, max: MemberURLs.bytesMax, in: bytes), as: UTF8.self)
    }

    /// Reads the closing brace of a message, and its newline if it has one.
    mutating func endMessage(in bytes: Span<UInt8>) throws(WireError) {
        try expect("}", in: bytes)
        _ = accept("\n", in: bytes)
        guard isAtEnd else { throw error(.syntax) }
    }
}
