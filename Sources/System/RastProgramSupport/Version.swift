// The version, which a release sets.

/// The version of this program.
public let version = "0.11.0"
