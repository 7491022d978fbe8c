// A second of the calendar, as RFC 3339 and HTTP write it.

/// A moment from 1970 to 9999.
public struct Timestamp: Comparable, Sendable, CustomStringConvertible {
    /// Seconds since 1970.
    public let seconds: Int

    /// The last second of the year 9999.
    private static let secondsMax = 253_402_300_799

    /// Moments outside the range become its first or last second.
    public init(seconds: Int) { self.seconds = min(max(seconds, 0), Self.secondsMax) }

    /// Reads `2027-01-01T00:00:00Z`, also with a fraction of a second, or with an offset such as `+02:00`.
    public init?(_ text: String) {
        let bytes = Array(text.uppercased().utf8)
        guard let parts = Self.numbers(bytes.prefix(19), like: "0000-00-00T00:00:00"),
            let days = Self.days(year: parts[0], month: parts[1], day: parts[2]),
            parts[3] < 24, parts[4] < 60, parts[5] <= 60
        else { return nil }
        var zone = bytes.dropFirst(19)
        if Self.numbers(zone.prefix(2), like: ".0") != nil {
            zone = zone.dropFirst().drop(while: Self.isDigit)
        }
        guard let offset = Self.offset(zone) else { return nil }
        self.init(seconds: days * 86_400 + parts[3] * 3_600 + parts[4] * 60 + parts[5] - offset)
    }

    /// The fraction of a second in a valid text, in milliseconds; nil if it has none.
    public static func millisecond(in text: String) -> Int? {
        guard text.utf8.dropFirst(19).first == UInt8(ascii: ".") else { return nil }
        return Int(
            String(
                decoding: (Array(text.utf8.dropFirst(20).prefix(while: isDigit)) + "00".utf8).prefix(3),
                as: UTF8.self))
    }

    public static func < (one: Timestamp, other: Timestamp) -> Bool { one.seconds < other.seconds }

    public var description: String { text(fraction: "") }

    /// Milliseconds since 1970 as `2026-11-23T10:23:32.123Z`.
    public static func text(milliseconds: UInt64) -> String {
        Timestamp(seconds: Int(milliseconds / 1_000)).text(fraction: "." + pad(Int(milliseconds % 1_000), 3))
    }

    /// The form of HTTP's `Date` field (RFC 9110 §5.6.7): `Sun, 06 Nov 1994 08:49:37 GMT`.
    public var httpDate: String {
        let days = seconds / 86_400
        let (year, month, day) = Self.date(daysSince1970: days)
        let weekday = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"][days % 7]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        return "\(weekday), \(Self.pad(day, 2)) \(months[month - 1]) \(year) \(clock) GMT"
    }

    private func text(fraction: String) -> String {
        let (year, month, day) = Self.date(daysSince1970: seconds / 86_400)
        return "\(year)-\(Self.pad(month, 2))-\(Self.pad(day, 2))T\(clock)\(fraction)Z"
    }

    private var clock: String {
        [seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60].map { Self.pad($0, 2) }.joined(separator: ":")
    }

    private static func pad(_ number: Int, _ count: Int) -> String {
        let text = String(number)
        return String(repeating: "0", count: max(0, count - text.count)) + text
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }

    /// The numbers between the separators; nil unless the text has a digit wherever the pattern has one.
    private static func numbers(_ text: ArraySlice<UInt8>, like pattern: String) -> [Int]? {
        guard text.elementsEqual(pattern.utf8, by: { isDigit($1) ? isDigit($0) : $0 == $1 }) else {
            return nil
        }
        return text.split { !isDigit($0) }.compactMap { Int(String(decoding: $0, as: UTF8.self)) }
    }

    /// The seconds by which a time zone is ahead of UTC.
    private static func offset(_ zone: ArraySlice<UInt8>) -> Int? {
        if zone.elementsEqual("Z".utf8) { return 0 }
        let isBehind = zone.first == UInt8(ascii: "-")
        guard let parts = numbers(zone, like: isBehind ? "-00:00" : "+00:00"), parts[0] < 24, parts[1] < 60
        else { return nil }
        return (isBehind ? -60 : 60) * (parts[0] * 60 + parts[1])
    }

    /// The days from 1970 to a Gregorian date; nil if there is no such date.
    private static func days(year: Int, month: Int, day: Int) -> Int? {
        let years = month <= 2 ? year - 1 : year
        let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
        let days = 365 * years + years / 4 - years / 100 + years / 400 + dayOfYear - daysBefore1970
        return date(daysSince1970: days) == (year, month, day) ? days : nil
    }

    /// The Gregorian date of a day, computed in eras of 400 years that begin on 1 March.
    private static func date(daysSince1970 days: Int) -> (year: Int, month: Int, day: Int) {
        let (era, dayOfEra) = (days + daysBefore1970).quotientAndRemainder(dividingBy: 146_097)
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        return (
            yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month,
            dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
        )
    }

    /// Counted from 1 March of the year 0.
    private static let daysBefore1970 = 719_468
}
