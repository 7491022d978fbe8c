// Checks that no committed entry takes a held lock off its lease (rule 52).
internal import RaftCore
internal import RastKeyValue

enum HeldLockCheck {
    private static let locks = KeyRange(prefix: Array("lock/".utf8))

    static func problem(with entry: EntryID, from before: Store, to after: Store) -> String? {
        guard before.rules.keepsLocksOnLeases else { return nil }
        var problem: String?
        before.forEach(in: locks) { held in
            let key = held.key
            guard held.lease != 0, let next = after.record(key.span), next.lease != held.lease else {
                return true
            }
            problem = "lock lease: entry \(entry) takes a held lock off lease \(held.lease)"
            return false
        }
        return problem
    }
}
