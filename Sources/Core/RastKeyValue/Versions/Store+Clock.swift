// The leader's wall clock, which gives writes their times (rule 40).
internal import RastJSON

/// A leader's clock and its budget for versions, from format 4 on. The command itself is the member `do`:
///
/// ```json
/// {"epoch":1800000000000,"keep":67108864,"do":{"at":123456,"put":{"key":"a","value":"x"}}}
/// ```
///
/// A member reads no clock when it applies an entry. The time of a write is its cluster time plus the last
/// `epoch` in the log, so all members compute the same one. If a new epoch puts the clock up to 1 s behind
/// the last write, further writes keep that write's time. After a larger step back, some times occur twice,
/// and the store refuses them as points in the past. For example, a clock that is set back from 10:05 to
/// 10:00 makes those five minutes ambiguous.
public struct LeaderClock: Equatable, Sendable {
    /// See ``Versions/Summary``.
    public let epoch: UInt64
    public let versionBytesMax: Int

    /// A leader writes its clock again when it differs by this much from the one in the log.
    private static let toleranceMilliseconds: UInt64 = 50

    public init(wallClockMilliseconds: UInt64, at time: ClusterTime, versionBytesMax: Int) {
        epoch = min(wallClockMilliseconds - min(wallClockMilliseconds, time.milliseconds), 1 << 52)
        self.versionBytesMax = versionBytesMax
    }

    public func isClose(to logged: LeaderClock?) -> Bool {
        guard let logged, logged.versionBytesMax == versionBytesMax else { return false }
        return max(logged.epoch, epoch) - min(logged.epoch, epoch) < Self.toleranceMilliseconds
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
    /// The stamp of the changes of the entry that is being applied.
    @inline(__always)
    func stamp(at now: ClusterTime) -> WriteStamp {
        WriteStamp(milliseconds: versions.milliseconds(at: now), writer: writer)
    }

    /// Takes a leader's clock, from an entry with the stamp `at`. With the first one, the store begins to
    /// keep versions.
    mutating func set(_ clock: LeaderClock, at: ClusterTime) {
        let begin = versions.rounded(clusterTime.milliseconds + clock.epoch)
        let start = WriteMoment(revision, WriteStamp(milliseconds: begin))
        let old = versions.summary
        var floor = WriteStamp(milliseconds: versions.milliseconds(at: clusterTime)).milliseconds
        if old != nil, rules.keepsVersionsPerFolder {
            let last = lastWriteMilliseconds
            advance(to: at)
            floor = versions.timeFloor(after: last, at: clusterTime.milliseconds + clock.epoch)
        }
        versions.summary = Versions.Summary(
            bytesMax: clock.versionBytesMax, epoch: clock.epoch, timeFloor: floor,
            start: old?.start ?? start, floor: old?.floor ?? start)
        stateHash.mix(clock.epoch)
        stateHash.mix(UInt64(clock.versionBytesMax))
    }

    /// The time of the last write, or a later one if its event is gone.
    var lastWriteMilliseconds: UInt64 {
        var last = WriteStamp(milliseconds: versions.milliseconds(at: clusterTime)).milliseconds
        history.forEach(after: .end(of: Revision(revision.rawValue - 1))) { event in
            last = max(event.record.stamp.milliseconds, versions.summary?.start.stamp.milliseconds ?? 0)
            return false
        }
        return last
    }
}

extension Versions {
    static let repeatedTimesMax = 16
    /// Writes keep the time of the last one while a leader's clock is at most this many milliseconds behind.
    private static let heldMillisecondsMax: UInt64 = 1_000

    /// The time of a write since 1970; 0 if it is not known.
    @inline(__always)
    func milliseconds(at now: ClusterTime) -> UInt64 {
        guard let summary else { return 0 }
        return max(summary.timeFloor, rounded(now.milliseconds &+ summary.epoch))
    }

    @inline(__always)
    fileprivate func rounded(_ milliseconds: UInt64) -> UInt64 {
        rules.keepsVersionsPerFolder ? milliseconds : milliseconds / 1_000 * 1_000
    }

    /// Whether a write up to this time may follow one after it, because a leader's clock was wrong.
    public func isAmbiguous(_ milliseconds: Int, at now: ClusterTime) -> Bool {
        if repeatedPeriod(at: milliseconds) != nil { return true }
        // In format 4, later writes keep the time of a clock that was ahead.
        guard let summary, milliseconds < summary.timeFloor else { return false }
        return (now.milliseconds + summary.epoch) / 1_000 + UInt64(Self.clockToleranceSeconds)
            < summary.timeFloor / 1_000
    }

    /// The one of the ``repeatedTimes`` that has this time.
    public func repeatedPeriod(at milliseconds: Int) -> Range<UInt64>? {
        repeatedTimes.first { $0.contains(UInt64(clamping: milliseconds)) }
    }

    /// The earliest time for further writes, if the last one has the time `last` and the clock shows `now`.
    mutating func timeFloor(after last: UInt64, at now: UInt64) -> UInt64 {
        guard last > now + Self.heldMillisecondsMax else { return last }
        repeatTimes(from: now, through: last)
        return now
    }

    /// The period includes the whole second of `last`, because a history lists that second.
    mutating func repeatTimes(from first: UInt64, through last: UInt64) {
        let times = first..<(last / 1_000 + 1) * 1_000
        var all: [Range<UInt64>] = []
        for next in (repeatedTimes + [times]).sorted(by: { $0.lowerBound < $1.lowerBound }) {
            guard let last = all.last, next.lowerBound <= last.upperBound else {
                all.append(next)
                continue
            }
            all[all.count - 1] = last.lowerBound..<max(last.upperBound, next.upperBound)
        }
        if all.count > Self.repeatedTimesMax { all[0...1] = [all[0].lowerBound..<all[1].upperBound] }
        repeatedTimes = all
    }
}
