// The error of tests for unexpected results.

/// An unexpected response or state.
package struct Unexpected: Error, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}
