// The error of tests for unexpected results.

/// An unexpected response or state.
struct Unexpected: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
