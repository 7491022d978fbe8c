// Keeps a lasting problem of background work from filling the log.

/// Decides when to report a problem: once at its beginning, and once at its end.
package struct OutageLatch: Sendable {
    private var isFailing = false

    package init() {}

    /// Notes a failure. Returns whether it is the first since the last success.
    package mutating func begin() -> Bool { !exchange(&isFailing, with: true) }

    /// Notes a success. Returns whether it is the first after a failure.
    package mutating func end() -> Bool { exchange(&isFailing, with: false) }
}
