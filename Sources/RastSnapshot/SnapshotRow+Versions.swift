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
    static func append(_ summary: Versions.Summary, to out: inout [UInt8]) {
        let numbers = [
            UInt64(summary.bytesMax), summary.epoch, UInt64(summary.timeFloor),
            summary.start.revision.rawValue,
            UInt64(summary.start.time), summary.floor.revision.rawValue, UInt64(summary.floor.time),
        ]
        out.append(literal: "{\"versions\":[")
        out.append(separated: numbers) { $1.append(decimal: $0) }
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
        if accept("{\"versions\":[", bytes) {
            var numbers: [UInt64] = []
            for index in 0..<7 {
                numbers.append(try number(bytes))
                try expect(index < 6 ? "," : "]}\n", bytes)
            }
            let times = numbers.map { UInt32(clamping: $0) }
            isAdded = restoration.add(
                Versions.Summary(
                    bytesMax: Int(numbers[0]), epoch: numbers[1], timeFloor: times[2],
                    start: WriteMoment(Revision(numbers[3]), time: times[4]),
                    floor: WriteMoment(Revision(numbers[5]), time: times[6])))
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

    private mutating func record(_ bytes: Span<UInt8>, _ add: (Record) -> Bool) throws(WireError) -> Bool {
        try rest(bytes, of: try key(bytes)) { key, value, type, numbers in
            key.count <= Command.keyBytesMax && type.count <= Command.contentTypeBytesMax
                && add(
                    Record(
                        key: key, value: value, contentType: type, revision: numbers.revision,
                        createdRevision: numbers.created, version: numbers.version, expiry: numbers.expiry,
                        time: numbers.time))
        }
    }
}
