// The rule that turns the results of health checks into the state of a service.
import RastClientCore
import Testing

@Suite("Service health")
struct ServiceHealthTests {
    /// Each check is `+` or `-`. Below it stands the first letter of the change that it causes.
    @Test(
        "the state changes only after several checks in a row agree",
        arguments: [
            ("--+-+--+--+", "..h........"),
            ("+----+-+-++-", "h..s......h."),
            ("+---++---", "h..s.h..s"),
            ("------------+", ".........o..h"),
        ])
    func changes(checks: String, expected: String) {
        var health = ServiceHealth()
        let changes = checks.map { health.record(isSuccess: $0 == "+").map { "\($0)".prefix(1) } ?? "." }
        #expect(changes.joined() == expected)
    }
}
