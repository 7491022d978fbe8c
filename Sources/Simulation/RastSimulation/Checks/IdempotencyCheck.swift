// Checks the promises of idempotency keys and slots on the committed log (http-api.md §6).
internal import RaftCore
internal import RastKeyValue

/// Follows the writes with an idempotency key. It parses their commands itself, and not with the store's
/// reader.
struct IdempotencyCheck {
    /// The member `once` of a command.
    private struct Once {
        let key: String
        let slot: (name: String, sequence: UInt64)?
        /// The leader's limit for large replies.
        let largeBytesMax: Int
    }

    /// By key: the cluster time at which its write took effect.
    private var effectTimes: [String: ClusterTime] = [:]
    /// By slot: the sequence of the last write that has stored a reply, and the cluster time of that write.
    private var lastWrites: [String: (sequence: UInt64, at: ClusterTime)] = [:]
    /// The ordinary keys and the slots so far. Each can have one stored reply.
    private var keysAndSlots: Set<String> = []
    /// By key: the large reply that its repetitions must get.
    private var largeReplies: [String: TransactionReply] = [:]

    /// Returns the promise that an entry breaks, if any.
    mutating func problem(
        with command: [UInt8], _ reply: Reply, from before: Store, to after: Store
    )
        -> String?
    {
        guard let once = Self.once(in: command) else { return nil }
        if after.revision > before.revision,
            let first = effectTimes.updateValue(after.clusterTime, forKey: once.key),
            Self.isRemembered(first, by: after)
        {
            return "applies the write \(once.key) a second time"
        }
        if after.revision > before.revision, after.lastStoredReplyBytes == 0 {
            return "applies the write \(once.key), but does not remember it"
        }
        // A stored reply also has its key and some numbers.
        if after.lastStoredReplyBytes > IdempotencyKey.answerBytesMax + 1_024 {
            return "stores a reply of \(after.lastStoredReplyBytes) bytes"
        }
        // No client asks for the 16 MiB that any response may have.
        if case .answerTooLarge = reply { return "refuses \(once.key) for its response" }
        if let problem = problem(withLargeReplyTo: once, reply, from: before, to: after) { return problem }
        // A key without a token is in the log as the client has sent it.
        let isSlotKey = once.key.hasPrefix("rast-slot:")
        let slot = isSlotKey ? String(once.key.split(separator: ":")[1]) : once.slot?.name
        keysAndSlots.insert(slot ?? once.key)
        if after.storedReplyCount > keysAndSlots.count {
            return "leaves \(after.storedReplyCount) replies for \(keysAndSlots.count) keys and slots"
        }
        return problem(inSlotOf: once, reply, after)
    }

    /// A prompt repetition gets the results of a large reply, and only the leader's limit refuses a write.
    private mutating func problem(
        withLargeReplyTo once: Once, _ reply: Reply, from before: Store, to after: Store
    ) -> String? {
        if after.largeReplyBytes > max(before.largeReplyBytes, once.largeBytesMax) {
            return "keeps \(after.largeReplyBytes) bytes of large replies"
        }
        switch reply {
        case .transacted(let first):
            let isKept = after.rules.keepsLargeReplies && first.answerBytes > IdempotencyKey.answerBytesMax
            largeReplies[once.key] = isKept ? first : nil
        case .replayed(.transacted(let again), _):
            guard let first = largeReplies[once.key], first.results.count != again.results.count,
                after.clusterTime.milliseconds <= first.at.milliseconds + IdempotencyKey.largeMilliseconds
            else { return nil }
            return "repeats \(once.key) without its results"
        case .tooLargeToKeep, .largeRepliesFull:
            if after.revision > before.revision { return "refuses \(once.key), but applies it" }
            // No client asks for more than twice the size that the table stores.
            let hasRoom = before.largeReplyBytes + 2 * IdempotencyKey.answerBytesMax <= once.largeBytesMax
            if hasRoom || once.largeBytesMax == 0 { return "refuses \(once.key) without need" }
        default: break
        }
        return nil
    }

    /// A write is superseded if, and only if, another one has reached its sequence.
    private mutating func problem(inSlotOf once: Once, _ reply: Reply, _ store: Store) -> String? {
        guard let (name, sequence) = once.slot else { return nil }
        let last = lastWrites[name].flatMap { $0.sequence >= sequence ? $0 : nil }
        if reply == .superseded { return last == nil ? "refuses the latest write \(once.key)" : nil }
        if case .replayed = reply { return nil }
        guard store.lastStoredReplyBytes > 0 else { return nil }
        if let last, Self.isRemembered(last.at, by: store) {
            return "applies \(once.key) after sequence \(last.sequence)"
        }
        lastWrites[name] = (sequence, store.clusterTime)
        return nil
    }

    private static func isRemembered(_ time: ClusterTime, by store: Store) -> Bool {
        store.clusterTime.milliseconds - time.milliseconds < IdempotencyKey.storedMilliseconds
    }

    private static func once(in command: [UInt8]) -> Once? {
        let mark = Array(",\"once\":{".utf8)
        guard
            let comma = command.indices.prefix(400).first(where: {
                command[$0] == mark[0] && command[$0...].starts(with: mark)
            })
        else { return nil }
        // The clients' keys contain neither quotes nor braces, so names and values alternate between quotes.
        let object = command[(comma + mark.count)...].prefix { $0 != UInt8(ascii: "}") }
        let parts = object.split(separator: UInt8(ascii: "\""))
        func value(_ name: String) -> String? {
            stride(from: 0, to: parts.count - 2, by: 4).first { parts[$0].elementsEqual(name.utf8) }
                .map { String(decoding: parts[$0 + 2], as: UTF8.self) }
        }
        guard let key = value("key") else { return nil }
        let largeBytesMax = value("largeMax").flatMap { Int($0) } ?? 0
        guard let name = value("slot"), let sequence = value("sequence").flatMap({ UInt64($0) }) else {
            return Once(key: key, slot: nil, largeBytesMax: largeBytesMax)
        }
        return Once(key: key, slot: (name, sequence), largeBytesMax: largeBytesMax)
    }
}
