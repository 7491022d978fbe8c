// Writes and reads the members that a membership has from format 2 on.
internal import RaftCore
internal import RastJSON

extension [UInt8] {
    /// Appends nothing in format 1, and otherwise:
    /// ```
    /// ,"format":2,"records":[{"id":4,"url":"…","peerUrl":"…","overrides":true,"started":false,
    /// "replaces":3,"boot":null}],"removed":[2]
    /// ```
    mutating func append(roster: Roster) {
        guard roster.format >= .memberRecords else { return }
        append(literal: ",\"format\":")
        append(decimal: roster.format.rawValue)
        append(literal: ",\"records\":[")
        for (at, record) in roster.records.enumerated() {
            append(literal: at == 0 ? "{\"id\":" : ",{\"id\":")
            append(decimal: record.id.rawValue)
            append(urls: record.urls)
            append(literal: record.overridesPeers ? ",\"overrides\":true" : ",\"overrides\":false")
            append(literal: record.hasStarted ? ",\"started\":true" : ",\"started\":false")
            append(literal: ",\"replaces\":")
            append(nodeOrNull: record.replaces)
            append(literal: ",\"boot\":")
            if let boot = record.admitted { append(decimal: boot.rawValue) } else { append(literal: "null") }
            append(0x7D)
        }
        append(literal: "],\"removed\":")
        MembershipCommand.append(roster.removed, to: &self)
    }

    mutating func append(urls: MemberURLs) {
        append(literal: ",\"url\":\"")
        append(contentsOf: urls.client.utf8)
        append(literal: "\",\"peerUrl\":\"")
        append(contentsOf: urls.peer.utf8)
        append(0x22)
    }

    mutating func append(nodeOrNull node: NodeID?) {
        if let node { append(decimal: node.rawValue) } else { append(literal: "null") }
    }
}

extension CanonicalReader {
    /// Reads `,"format":N` if it comes next. Format 1 has no such member.
    mutating func optionalFormat(in bytes: Span<UInt8>) throws(WireError) -> FormatVersion {
        guard accept(",\"format\":", in: bytes) else { return .first }
        let format = FormatVersion(try checkFormat(FormatVersion.newest.rawValue, in: bytes))
        guard format > .first else { throw error(.number) }
        return format
    }

    mutating func roster(of members: Membership, in bytes: Span<UInt8>) throws(WireError) -> Roster {
        let format = try optionalFormat(in: bytes)
        guard format >= .memberRecords else { return Roster() }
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
        try expect(",\"removed\":", in: bytes)
        let removed = try nodes(in: bytes)
        guard !removed.contains(where: members.contains) else { throw error(.order) }
        return Roster(format: format, records: records, removed: removed)
    }

    private mutating func memberRecord(in bytes: Span<UInt8>) throws(WireError) -> MemberRecord {
        try expect("{\"id\":", in: bytes)
        var record = MemberRecord(id: NodeID(try number(from: 1, in: bytes)), urls: try urls(in: bytes))
        try expect(",\"overrides\":", in: bytes)
        record.overridesPeers = try boolean(in: bytes)
        try expect(",\"started\":", in: bytes)
        record.hasStarted = try boolean(in: bytes)
        try expect(",\"replaces\":", in: bytes)
        record.replaces = try numberOrNull(from: 1, in: bytes).map { NodeID($0) }
        try expect(",\"boot\":", in: bytes)
        record.admitted = try numberOrNull(from: 0, in: bytes).map { Incarnation($0) }
        try expect("}", in: bytes)
        return record
    }

    mutating func urls(in bytes: Span<UInt8>) throws(WireError) -> MemberURLs {
        MemberURLs(client: try url(",\"url\":\"", in: bytes), peer: try url(",\"peerUrl\":\"", in: bytes))
    }

    mutating func url(_ name: StaticString, in bytes: Span<UInt8>) throws(WireError) -> String {
        try expect(name, in: bytes)
        return String(decoding: try plainText(max: MemberURLs.bytesMax, in: bytes), as: UTF8.self)
    }

    /// Reads the closing brace of a message, and its newline if it has one.
    mutating func endMessage(in bytes: Span<UInt8>) throws(WireError) {
        try expect("}", in: bytes)
        _ = accept("\n", in: bytes)
        guard isAtEnd else { throw error(.syntax) }
    }
}
