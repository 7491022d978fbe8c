// Log lines: their form, and the limit for repeated messages.
import Logging
import RastServer
import RastService
import Testing

/// A filter. `#expect` cannot call mutating functions, so it is a class.
private final class MessageFilter {
    private var messages = RepeatedMessages()
    var nextDue: UInt64? { messages.nextDue }
    func admits(_ line: LogLine, at now: UInt64) -> Bool { messages.admits(line, at: now) }
    func due(at now: UInt64) -> [LogLine] { messages.due(at: now) }
}

@Suite struct LogTests {
    private static let minute = RepeatedMessages.interval

    @Test("a line has its time in milliseconds, and stays one line")
    func form() {
        // 2026-02-28 23:59:59.007
        let line = LogLine(.warning, "two\nlines", ["node": "1", "a": "x"], time: 1_772_323_199_007)
        #expect(LogFormat.text.text(of: line) == "2026-02-28T23:59:59.007Z warning two\\nlines a=x node=1\n")
        #expect(
            LogFormat.json.text(of: line)
                == #"{"time":"2026-02-28T23:59:59.007Z","level":"warning","message":"two\nlines","a":"x","#
                + #""node":"1"}"# + "\n")
    }

    @Test("a repeated warning is written once a minute, with the number of those left out")
    func repeated() {
        let messages = MessageFilter()
        #expect(messages.admits(LogLine(.warning, "a"), at: 0))
        for second: UInt64 in 1...50 {
            #expect(!messages.admits(LogLine(.warning, "a", time: second), at: second * 1_000_000_000))
        }
        #expect(messages.admits(LogLine(.warning, "b"), at: 9), "another message is not affected")
        #expect(messages.nextDue == Self.minute && messages.due(at: Self.minute - 1).isEmpty)
        let due = messages.due(at: Self.minute + 9)
        #expect(due.map(\.message) == ["a"] && due.first?.time == 50)
        #expect(due.first?.metadata["suppressed"] == "49")
        // It was written just now, so the next one waits, too.
        #expect(!messages.admits(LogLine(.warning, "a"), at: Self.minute + 10))
        let last = messages.due(at: 2 * Self.minute + 9)
        #expect(last.count == 1 && last.first?.metadata["suppressed"] == nil)
        #expect(messages.due(at: 3 * Self.minute + 9).isEmpty && messages.nextDue == nil)
        #expect(messages.admits(LogLine(.warning, "a"), at: 4 * Self.minute), "after a quiet minute")
    }

    @Test("a message about a lasting state is not written after that has ended")
    func lastingState() {
        let messages = MessageFilter()
        let line = LogLine(.notice, "waiting", kind: LimitedMessages("waits", isOfLastingState: true))
        #expect(messages.admits(line, at: 0))
        #expect(!messages.admits(line, at: 1))
        #expect(messages.due(at: Self.minute).isEmpty)
        #expect(messages.admits(line, at: Self.minute + 1), "if it lasts, it is written again")
    }

    @Test("messages of a kind are limited together, and the last one is the present state")
    func kinds() {
        let messages = MessageFilter()
        let kind = LimitedMessages("node 2", countMax: 2)
        let texts = ["gone", "back", "gone", "back", "gone"]
        let written = texts.enumerated().filter { second, text in
            messages.admits(LogLine(.notice, text, kind: kind), at: UInt64(second))
        }
        #expect(written.map(\.element) == ["gone", "back"])
        #expect(messages.due(at: .max - 1).map(\.message) == ["gone"])
    }

    @Test("short stalls do not hide a much longer one")
    func longStall() {
        let messages = MessageFilter()
        let written = [120, 330, 3_400, 150, 16_000, 2_000].filter { (milliseconds: UInt64) in
            let kind = LimitedMessages.longIterations(ofNanoseconds: milliseconds * 1_000_000)
            return messages.admits(LogLine(.warning, "busy", kind: kind), at: 0)
        }
        #expect(written == [120, 3_400, 16_000])
    }

    @Test(
        "a retry loop writes one line per minute at any level, without naming a kind",
        arguments: Logger.Level.allCases.filter { $0 > .debug })
    func retryLoop(level: Logger.Level) {
        let messages = MessageFilter()
        var count = 0
        for now in stride(from: 0, through: 5 * Self.minute, by: 100_000_000) {
            if messages.admits(LogLine(level, "trying again"), at: now) { count += 1 }
            count += messages.due(at: now).count
        }
        #expect(count == (level < .warning ? 10 : 1) + 5)
    }

    @Test("debug messages are not limited")
    func debug() {
        let messages = MessageFilter()
        #expect((0..<100).allSatisfy { messages.admits(LogLine(.debug, "same"), at: $0) })
    }

    @Test("routine messages that differ only in numbers are limited together, and suppress no others")
    func manyRoutineTexts() {
        let messages = MessageFilter()
        let written = (0..<1_000).count { messages.admits(LogLine(.info, "attempt \($0)"), at: 0) }
        #expect(written == 128 + 10)
        #expect(messages.admits(LogLine(.notice, "purge complete"), at: 0))
        #expect((0..<100).allSatisfy { messages.admits(LogLine(.error, "error \($0)"), at: 0) })
    }

    @Test("any number of different texts takes little memory, and does not fill the log")
    func manyTexts() {
        let messages = MessageFilter()
        let written = (0..<10_000).count { messages.admits(LogLine(.warning, "text \($0)"), at: 0) }
        #expect(written < 300)
        #expect(messages.due(at: Self.minute).count == 1)
    }
}
