// Decides from the results of health checks whether a service is registered, for `rast register --check`.

/// The health of a service, which changes only after several checks in a row agree.
///
/// One failure says little, because a healthy service can drop a request or pause. So three failures in a
/// row make a service sick, and it then needs two successes in a row. A service whose checks alternate
/// therefore keeps its state, instead of flapping. At the start, the first success is enough.
package struct ServiceHealth: Sendable {
    package enum Change: Sendable {
        case healthy
        case sick
        /// The service has never been healthy, and takes so long that the user should learn why.
        case overdue
    }

    /// Each state counts the results in a row that contradict it, or that prolong the start.
    private enum State {
        case starting(failures: Int)
        case healthy(failures: Int)
        case sick(successes: Int)
    }

    /// The pause between the end of a check and the next one.
    package static let pauseNanoseconds: UInt64 = 1_000_000_000
    private static let failuresUntilSick = 3
    private static let successesUntilHealthy = 2
    private static let failuresUntilOverdue = 10

    private var state = State.starting(failures: 0)

    package init() {}

    /// Notes the result of a check, and returns what it has changed.
    package mutating func record(isSuccess: Bool) -> Change? {
        switch (state, isSuccess) {
        case (.starting, true), (.sick(successes: Self.successesUntilHealthy - 1), true):
            state = .healthy(failures: 0)
            return .healthy
        case (.healthy(failures: Self.failuresUntilSick - 1), false):
            state = .sick(successes: 0)
            return .sick
        case (.starting(let failures), false):
            state = .starting(failures: failures + 1)
            return failures + 1 == Self.failuresUntilOverdue ? .overdue : nil
        case (.healthy(let failures), _):
            state = .healthy(failures: isSuccess ? 0 : failures + 1)
            return nil
        case (.sick(let successes), _):
            state = .sick(successes: isSuccess ? successes + 1 : 0)
            return nil
        }
    }
}
