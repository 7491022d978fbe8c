// The suite of all tests with real processes.
import Testing

/// Runs all suites one after the other, because each needs the machine for itself.
@Suite("Failures", .serialized)
enum Failures {}
