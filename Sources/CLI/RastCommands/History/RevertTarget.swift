// Chooses the state for `rast revert KEY` without --to: the key's last different value.
internal import RastClientCore

/// The last change of a key, and the value that it has replaced.
///
/// Writing the same value and content type again is not a change, because a pipeline that is run twice must
/// not hide the good value. Giving the key a TTL is a change.
struct RevertTarget {
    /// The write that has introduced the key's current state.
    let lastChange: JSONValue
    /// The last put of another value; nil if none is known. It is never a deletion.
    let previous: JSONValue?
    /// Whether `lastChange` has restored an earlier value, as a revert does.
    let isRestored: Bool
    /// Whether the value was written again after `lastChange`, which prevents its undo.
    let isRepeated: Bool

    /// `versions` are the rows of the key's history, newest first. Nil if there are none.
    init?(_ versions: [JSONValue]) {
        let hasTTL = versions.first?["ttl"] != nil
        func areEqual(_ one: JSONValue, _ other: JSONValue) -> Bool {
            Self.haveSameContent(one, other) && (!hasTTL || (one["ttl"] == nil) == (other["ttl"] == nil))
        }
        let states = Self.withoutRepeats(versions, by: areEqual)
        guard let current = states.first else { return nil }
        let values = Self.withoutRepeats(versions.filter(Self.isPut), by: areEqual)
        lastChange = current
        isRepeated = versions[0]["revision"]?.number != current["revision"]?.number
        previous = versions.first { Self.isPut($0) && !areEqual($0, current) }
        isRestored =
            Self.isPut(current) && [states, values].contains { $0.count > 2 && areEqual($0[0], $0[2]) }
    }

    /// Keeps the oldest of consecutive equal versions.
    private static func withoutRepeats(
        _ versions: [JSONValue], by areEqual: (JSONValue, JSONValue) -> Bool
    ) -> [JSONValue] {
        versions.indices.filter { $0 + 1 == versions.count || !areEqual(versions[$0], versions[$0 + 1]) }
            .map { versions[$0] }
    }

    private static func isPut(_ version: JSONValue) -> Bool { version["event"]?.string == "put" }

    private static func haveSameContent(_ one: JSONValue, _ other: JSONValue) -> Bool {
        ["value", "encoding", "contentType"].allSatisfy { one[$0]?.bytes == other[$0]?.bytes }
    }
}
