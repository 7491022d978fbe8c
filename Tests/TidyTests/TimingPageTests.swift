// Compares timing.md with the time constants in the code.
import Foundation
import Testing

@Suite("The page on timing")
struct TimingPageTests {
    @Test(
        "lists each time constant with its value",
        arguments: [
            "Sources/RaftCore/RaftTimes.swift", "Sources/RastReplica/ReplicaTimes.swift",
            "Sources/RastFrontend/FrontendTimes.swift",
            "Sources/RastService/Forwarding/PendingForwards.swift",
        ])
    func constants(path: String) throws {
        let page = try #require(try Checkout.pages().first { $0.path == "docs/internals/timing.md" })
        let source = try String(contentsOf: Checkout.root.appending(path: path), encoding: .utf8)
        let constants = source.matches(of: /let (\w+) = Interval(\.milliseconds\(|\(nanoseconds: )([\d_]+)\)/)
        #expect(constants.count == source.ranges(of: "static let").count)
        for constant in constants {
            let number = try #require(Double(String(constant.3).replacing("_", with: "")))
            let milliseconds = constant.2.hasPrefix(".") ? number : number / 1_000_000
            let value = milliseconds < 1_000 ? "\(milliseconds) ms" : "\(milliseconds / 1_000) s"
            let row = "| `\(constant.1)` | \(value.replacing(".0 ", with: " ")) |"
            #expect(page.lines.contains { $0.hasPrefix(row) }, "timing.md lacks \(row)")
        }
    }
}
