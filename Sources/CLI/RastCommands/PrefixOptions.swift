// Refuses prefixes that select more keys than the user means, or none (cli.md).
internal import ArgumentParser
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

/// The option of commands that destroy keys by prefix, or that add a prefix to names or strip it.
struct PartialPrefixOption: PrefixConsent {
    @Flag(help: "Accept a prefix that is not a name with a separator: tenants/1 also matches tenants/10.")
    var yes = false

    /// Whether a node refuses to delete, revert or purge this prefix without `partial`.
    static func isPartial(_ prefix: [UInt8]) -> Bool { PrefixFlaw(of: prefix) != nil }
}

/// The same option for commands that also ask for an ``UndoVerdict``.
struct BulkChangeOption: PrefixConsent {
    @Flag(
        help: "Accept a change too large to undo, or a partial prefix: tenants/1 also matches tenants/10.")
    var yes = false
}

protocol PrefixConsent: ParsableArguments {
    var yes: Bool { get }
}

extension PrefixConsent {
    /// Refuses a prefix with a `PrefixFlaw`. Each command has its own rule for an empty prefix.
    func check(_ prefix: [UInt8]) throws(UsageError) {
        guard !yes, let flaw = PrefixFlaw(of: prefix) else { return }
        throw UsageError(flaw.explanation(of: quoted(prefix), consent: "--yes"))
    }

    func check(_ keys: KeySelection) throws(UsageError) {
        if case .prefix(let prefix) = keys { try check(prefix) }
    }
}

/// The option of commands that turn a prefix into a configuration.
///
/// A prefix without keys usually means a typing error, the wrong cluster, or a volume that is not mounted.
struct EmptyPrefixOption: ParsableArguments {
    @Flag(
        inversion: .prefixedNo,
        help: "Whether it is an error if the first prefix has no keys. (default: it is)")
    var failIfEmpty: Bool?

    var acceptsEmpty: Bool { failIfEmpty == false }

    /// The error for a prefix without keys.
    static func problem(of prefix: [UInt8], lacking what: String = "keys") -> String {
        "no \(what) found with the prefix \(quoted(prefix)). Check the prefix and the cluster. If it may be "
            + "empty, add --no-fail-if-empty."
    }
}
