// The names that belong to a lock, for `rast lock` and `RastClient` (http-api.md §4).

/// A lock is held while its ``key`` exists. Clients acquire it at its ``path``, and the node keeps the queue.
package struct LockKeys: Sendable {
    package let key: String
    /// The prefix of the queue's keys. Each ends with the id of its lease.
    package let queue: String
    /// The percent-encoded path of the route that acquires the lock.
    package let path: [UInt8]

    /// `kind` is `lock` or `election`.
    package init(kind: String = "lock", name: String) {
        key = "\(kind)/\(name)"
        queue = "\(kind)-queue/\(name)/"
        path = Array("/\(kind)/".utf8) + keyPath(Array(name.utf8)).dropFirst("/kv/".utf8.count)
    }

    /// Why a name cannot be used, as a sentence; nil if it can.
    ///
    /// Other clients take a lock's key instead of its name. With `lock/a` or `election/a` as its name, this
    /// client would use the key `lock/lock/a` or `lock/election/a`, and run at the same time as they do.
    package static func refusal(kind: String = "lock", name: String) -> String? {
        if name.isEmpty { return "The name of the \(kind) must not be empty." }
        let other = kind == "lock" ? "election" : "lock"
        if name.utf8.starts(with: "\(other)/".utf8) {
            return "The name of the \(kind) must not start with \"\(other)/\". It would not exclude "
                + "the clients that use the key \(quoted(Array(name.utf8))), because rast adds "
                + "\"\(kind)/\" to the name. Choose another name."
        }
        let prefix = "\(kind)/".utf8
        guard name.utf8.starts(with: prefix) else { return nil }
        return "The name of the \(kind) must not start with \"\(kind)/\", which rast adds to form its key. "
            + "For the key \(quoted(Array(name.utf8))), use the name "
            + "\(quoted(Array(name.utf8.dropFirst(prefix.count))))."
    }
}
