// One log message with its time and metadata, and its text forms.
internal import JSON
package import Logging
internal import Network

/// A message for the log.
package struct LogLine: Sendable {
    package let level: Logger.Level
    package let message: String
    package var metadata: Logger.Metadata
    /// Milliseconds since 1970.
    package var time: UInt64
    /// The messages that it counts with; nil: those with the same text.
    package let kind: LimitedMessages?

    package init(
        _ level: Logger.Level, _ message: String, _ metadata: Logger.Metadata = [:],
        time: UInt64 = wallClockMilliseconds(), kind: LimitedMessages? = nil
    ) {
        self.level = level
        self.message = message
        self.metadata = metadata
        self.time = time
        self.kind = kind
    }

    /// The time as `2026-11-23T10:23:32.123Z`.
    package var timestamp: String {
        let seconds = Int(time / 1_000)
        let (year, month, day) = Self.civilDate(daysSince1970: seconds / 86_400)
        let rest = seconds % 86_400
        func digits(_ number: Int, _ count: Int) -> String {
            let text = String(number)
            return String(repeating: "0", count: max(0, count - text.count)) + text
        }
        let date = "\(digits(year, 4))-\(digits(month, 2))-\(digits(day, 2))"
        let clock = "\(digits(rest / 3_600, 2)):\(digits(rest / 60 % 60, 2)):\(digits(rest % 60, 2))"
        return "\(date)T\(clock).\(digits(Int(time % 1_000), 3))Z"
    }

    /// The Gregorian date of a day, computed in eras of 400 years that begin on 1 March.
    private static func civilDate(daysSince1970 days: Int) -> (year: Int, month: Int, day: Int) {
        let shifted = days + 719_468
        let era = shifted / 146_097
        let dayOfEra = shifted % 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        return (
            yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month,
            dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
        )
    }
}

/// The format of log lines.
public enum LogFormat: String, Sendable, CaseIterable {
    /// `TIME LEVEL MESSAGE key=value …`
    case text
    /// `{"time":"…","level":"…","message":"…","key":"value",…}`
    case json

    /// The text of one message. Line breaks in it are escaped.
    package func text(of line: LogLine) -> String {
        let sorted = line.metadata.sorted { $0.key < $1.key }
        switch self {
        case .text:
            var text = "\(line.timestamp) \(line.level) \(line.message)"
            for (key, value) in sorted { text += " \(key)=\(value)" }
            text.replace("\n", with: "\\n")
            return text + "\n"
        case .json:
            let all = [("time", line.timestamp), ("level", "\(line.level)"), ("message", line.message)]
            var bytes: [UInt8] = []
            for (key, value) in all + sorted.map({ ($0.key, "\($0.value)") }) {
                bytes.append(literal: bytes.isEmpty ? "{" : ",")
                bytes.append(jsonString: Array(key.utf8).span)
                bytes.append(literal: ":")
                bytes.append(jsonString: Array(value.utf8).span)
            }
            return String(decoding: bytes, as: UTF8.self) + "}\n"
        }
    }
}
