// The report of `rast simulate` for a failed seed.
import Foundation
import Testing

extension Failures {
    @Suite("Simulate")
    struct Simulating {
        @Test("a failed seed is reported with its last events and a command that repeats it")
        func again() throws {
            let flags = ["--sabotage", "acknowledgeBeforeSync", "--seeds", "100", "--until-failure"]
            let run = try ProgramRun(TestCluster.program, ["simulate"] + flags, seconds: 60)
            try #require(run.end == 1, "\(run)")
            let mark = try #require(run.output.range(of: "run it again: rast "), "\(run)")
            let command = run.output[mark.upperBound...].prefix { $0 != "\n" }
            // Seed, time, check, events.
            let report = run.output[..<mark.lowerBound]
            #expect(report.hasPrefix("seed ") && report.contains(" ms: "))
            #expect(report.contains("\nthe last events:\n"))
            #expect(report.split(separator: "\n").count > 5, "\(report)")
            let again = try ProgramRun(TestCluster.program, command.split(separator: " ").map(String.init))
            #expect(again.end == 1)
            #expect(again.output.hasPrefix(report), "\(again)")
        }
    }
}
