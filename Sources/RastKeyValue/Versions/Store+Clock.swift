// The leader's wall clock, which gives writes their times (rule 40).
internal import RastJSON

/// A leader's clock and its budget for versions, from format 4 on. The command itself is the member `do`:
///
/// ```json
/// {"epoch":1800000000000,"keep":67108864,"do":{"at":123456,"put":{"key":"a","value":"x"}}}
/// ```
public struct LeaderClock: Equatable, Sendable {
    /// See ``Versions/Summary``.
    public let epoch: UInt64
    let versionBytesMax: Int

    /// A leader writes its clock again when it differs by this much from the one in the log.
    private static let toleranceMilliseconds: UInt64 = 50

    public init(wallClockMilliseconds: UInt64, at time: ClusterTime, versionBytesMax: Int) {
        epoch = min(wallClockMilliseconds - min(wallClockMilliseconds, time.milliseconds), 1 << 52)
        self.versionBytesMax = versionBytesMax
    }

    public func isClose(to logged: UInt64?) -> Bool {
        logged.map { max($0, epoch) - min($0, epoch) < Self.toleranceMilliseconds } ?? false
    }

    /// Appends the text before the command. A closing brace must follow the command.
    public func appendOpening(to out: inout [UInt8]) {
        out.append("{\"epoch\":", epoch)
        out.append(",\"keep\":", UInt64(versionBytesMax))
        out.append(literal: ",\"do\":")
    }

    /// Decodes a clock, and finds its command.
    static func read(_ bytes: Span<UInt8>) throws(MalformedCommand) -> (LeaderClock, command: Range<Int>) {
        var reader = CommandReader()
        try reader.expectObject(bytes)
        guard try reader.nextName(bytes)?.equals("epoch", in: bytes) == true,
            case let epoch = try reader.number(bytes),
            try reader.nextName(bytes)?.equals("keep", in: bytes) == true,
            case let budget = Int(try reader.number(bytes)), Versions.bytesRange.contains(budget),
            try reader.nextName(bytes)?.equals("do", in: bytes) == true,
            bytes[bytes.count - 1] == UInt8(ascii: "}")
        else { throw MalformedCommand() }
        try reader.expectObject(bytes)
        let clock = LeaderClock(wallClockMilliseconds: epoch, at: .zero, versionBytesMax: budget)
        return (clock, reader.position - 1..<bytes.count - 1)
    }
}

extension Store {
    /// Takes a leader's clock. With the first one, the store begins to keep versions.
    mutating func set(_ clock: LeaderClock) {
        let start = WriteMoment(
            revision, time: UInt32(clamping: (clusterTime.milliseconds + clock.epoch) / 1_000))
        let old = versions.summary
        versions.summary = Versions.Summary(
            bytesMax: clock.versionBytesMax, epoch: clock.epoch, timeFloor: versions.time(at: clusterTime),
            start: old?.start ?? start, floor: old?.floor ?? start)
        stateHash.mix(clock.epoch)
        stateHash.mix(UInt64(clock.versionBytesMax))
    }
}
