// Encodes and decodes the rows of a snapshot that have the kept versions (rules 26, 40).
internal import RastJSON
internal import RastKeyValue
internal import RastWire

extension SnapshotRow {
    /// Appends the row that begins the versions, and a newline. Rows in the form of keys follow it:
    /// ```
    /// {"versions":[bytesMax,epoch,timeFloor,startRevision,startTime,floorRevision,floorTime]}
    /// {"vanished":"lock/","value":"","revision":9,"createdRevision":1,"version":0,"time":1800000000}
    /// {"versionOf":"a","value":"x","revision":7,"createdRevision":5,"version":2,"time":1800000000}
    /// ```
    /// From format 5 on, the first row is `past`. Its times are milliseconds, and the bounds of the repeated
    /// times follow. The versions of a key may end with the mark of the older half:
    /// ```
    /// {"gap":"lock/a","value":"lock/z","revision":9,"createdRevision":2,"version":0,"time":1800000000}
    /// {"older":true}
    /// ```
    /// From format 6 on, the first row is `kept`, with the same numbers, and `{"condemned":true}` may follow.
    /// From format 10 on, it is `runs`. Its gaps are `archivedGap`, and its versions have rows of their own.
    /// From format 11 on, it is `retained`, and only those rows follow, after an optional `undoFloor`.
    static func append(_ summary: Versions.Summary, of versions: Versions, to out: inout [UInt8]) {
        let row = versions.rules.versionsRow
        let unit: UInt64 = row.hasExactTimes ? 1 : 1_000
        var numbers = [UInt64(summary.bytesMax), summary.epoch, summary.timeFloor / unit]
        for moment in [summary.start, summary.floor] {
            numbers += [moment.revision.rawValue, moment.stamp.milliseconds / unit]
        }
        numbers += versions.repeatedTimes.flatMap { [$0.lowerBound, $0.upperBound] }
        out += "{\"\(row.rawValue)\":[".utf8
        out.append(separated: numbers) { $1.append(decimal: $0) }
        out.append(literal: "]}\n")
    }

    /// Appends a version, and a newline. The row begins with its part, and continues as that of a key:
    /// ```
    /// {"sealed":"a","value":"x",…,"time":1800000000,"until":[end,revision,milliseconds,writer,size]}
    /// ```
    /// `"repeated":true` follows if writes of the same value were dropped.
    static func append(_ version: KeptVersion, in part: VersionRuns.Part, to out: inout [UInt8]) {
        switch part {
        case .archived: out.append(literal: "{\"archived\":")
        case .sealed: out.append(literal: "{\"sealed\":")
        case .open: out.append(literal: "{\"open\":")
        }
        appendMembers(of: version.record, to: &out)
        append(stampAndSizeOf: version.record, to: &out)
        out.append(",\"until\":[", UInt64(version.end.rawValue))
        out.append(",", version.moment.revision.rawValue)
        out.append(",", version.moment.stamp.milliseconds)
        out.append(",", version.moment.stamp.writer)
        out.append(",", UInt64(version.revisionSize))
        out.append(literal: version.hasRepeats ? "],\"repeated\":true}\n" : "]}\n")
    }

    /// Appends a row of format 6 with some ``RevisionSizes``: `{"sizes":[7,2,10,1,3]}`.
    ///
    /// It begins with the floor, or with the last revision of the previous row. Each pair has the distance to
    /// the next revision, and its number of keys.
    static func append(_ sizes: ArraySlice<RevisionSizes.Size>, after: Revision, to out: inout [UInt8]) {
        out.append("{\"sizes\":[", after.rawValue)
        var last = after
        for size in sizes {
            out.append(",", size.revision.rawValue - last.rawValue)
            out.append(",", UInt64(size.keyCount))
            last = size.revision
        }
        out.append(literal: "]}\n")
    }
}

extension SnapshotRowReader {
    /// Reads the next row if it belongs to the versions, and returns whether it does.
    ///
    /// - Throws: as ``nextKey(_:into:)``.
    mutating func nextVersion(
        _ bytes: Span<UInt8>, into restoration: inout Restoration
    ) throws(WireError) -> Bool {
        let start = offset
        let isAdded: Bool
        if accept("{\"archived\":", bytes) {
            isAdded = try version(bytes) { restoration.add($0, to: .archived) }
        } else if accept("{\"sealed\":", bytes) {
            isAdded = try version(bytes) { restoration.add($0, to: .sealed) }
        } else if accept("{\"open\":", bytes) {
            isAdded = try version(bytes) { restoration.add($0, to: .open) }
        } else if accept("{\"archivedGap\":", bytes) {
            isAdded = try record(bytes) { restoration.add(archivedGap: $0) }
        } else if accept("{\"retained\":[", bytes) {
            isAdded = try summary(bytes, in: .retained, into: &restoration)
        } else if accept("{\"undoFloor\":", bytes) {
            isAdded = restoration.add(undoFloor: Revision(try number(bytes)))
            try expect("}\n", bytes)
        } else if accept("{\"runs\":[", bytes) {
            isAdded = try summary(bytes, in: .runs, into: &restoration)
        } else if accept("{\"versions\":[", bytes) {
            isAdded = try summary(bytes, in: .versions, into: &restoration)
        } else if accept("{\"past\":[", bytes) {
            isAdded = try summary(bytes, in: .past, into: &restoration)
        } else if accept("{\"kept\":[", bytes) {
            isAdded = try summary(bytes, in: .kept, into: &restoration)
        } else if accept("{\"sizes\":[", bytes) {
            isAdded = try sizes(bytes, into: &restoration)
        } else if accept("{\"older\":true}\n", bytes) {
            isAdded = restoration.markOlder()
        } else if accept("{\"condemned\":true}\n", bytes) {
            isAdded = restoration.markCondemned()
        } else if accept("{\"gap\":", bytes) {
            isAdded = try record(bytes) { restoration.add(gap: $0) }
        } else if accept("{\"versionOf\":", bytes) {
            isAdded = try record(bytes) { restoration.add(version: $0) }
        } else if accept("{\"vanished\":", bytes) {
            isAdded = try record(bytes) { restoration.add(vanished: $0) }
        } else {
            return false
        }
        guard isAdded else { throw WireError(offset: start, problem: .order) }
        return true
    }

    private mutating func summary(
        _ bytes: Span<UInt8>, in row: ReplayRules.VersionsRow, into restoration: inout Restoration
    ) throws(WireError) -> Bool {
        var numbers: [UInt64] = []
        for index in 0..<7 {
            if index > 0 { try expect(",", bytes) }
            numbers.append(try number(bytes))
        }
        var repeated: [Range<UInt64>] = []
        while row.hasExactTimes, accept(",", bytes) {
            let start = try number(bytes)
            try expect(",", bytes)
            let end = try number(bytes)
            guard start < end else { return false }
            repeated.append(start..<end)
        }
        try expect("]}\n", bytes)
        let times = numbers.map { WriteStamp(milliseconds: $0 * (row.hasExactTimes ? 1 : 1_000)) }
        let summary = Versions.Summary(
            bytesMax: Int(numbers[0]), epoch: numbers[1], timeFloor: times[2].milliseconds,
            start: WriteMoment(Revision(numbers[3]), times[4]),
            floor: WriteMoment(Revision(numbers[5]), times[6]))
        return restoration.add(summary, repeatedTimes: repeated, in: row)
    }

    private mutating func sizes(
        _ bytes: Span<UInt8>, into restoration: inout Restoration
    ) throws(WireError) -> Bool {
        let after = Revision(try number(bytes))
        var sizes: [RevisionSizes.Size] = []
        while accept(",", bytes) {
            let revision = (sizes.last?.revision ?? after).rawValue + (try number(bytes))
            try expect(",", bytes)
            guard revision <= Revision.largest.rawValue else { return false }
            sizes.append((Revision(revision), Int(try number(bytes))))
        }
        try expect("]}\n", bytes)
        return restoration.add(sizes: sizes, after: after)
    }

    private mutating func version(
        _ bytes: Span<UInt8>, _ add: (KeptVersion) -> Bool
    ) throws(WireError) -> Bool {
        var found: Record?
        let isValid = try record(bytes, endingWith: ",\"until\":[") {
            found = $0
            return true
        }
        let end = KeptVersion.End(rawValue: UInt8(clamping: try number(bytes)))
        let revision = Revision(try number(",", bytes))
        let stamp = WriteStamp(milliseconds: try number(",", bytes), writer: try number(",", bytes))
        try expect(",", bytes)
        let size = try revisionSize(bytes)
        let hasRepeats = accept("],\"repeated\":true}\n", bytes)
        if !hasRepeats { try expect("]}\n", bytes) }
        guard isValid, let found, let end else { return false }
        let moment = WriteMoment(revision, stamp)
        return add(KeptVersion(found, end, at: moment, revisionSize: size, hasRepeats: hasRepeats))
    }

    private mutating func record(
        _ bytes: Span<UInt8>, endingWith ending: StaticString = "}\n", _ add: (Record) -> Bool
    ) throws(WireError) -> Bool {
        try rest(bytes, of: try key(bytes), endingWith: ending) { key, value, type, numbers in
            key.count <= Command.keyBytesMax && type.count <= Command.contentTypeBytesMax
                && add(
                    Record(
                        key: key, value: value, contentType: type, revision: numbers.revision,
                        createdRevision: numbers.created, version: numbers.version, expiry: numbers.expiry,
                        stamp: numbers.stamp, revisionSize: numbers.revisionSize))
        }
    }
}
