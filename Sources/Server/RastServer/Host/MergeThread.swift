// The thread that merges versions.
internal import RastKeyValue
internal import RastSystem

/// The node's loop may wait for a merge. So this thread has normal priority, and no other work.
final class MergeThread: Sendable {
    private let merges = Mailbox<PendingMerge>()

    init() throws(SystemError) {
        let merges = merges
        try Thread(named: "versions") {
            var taken: [PendingMerge] = []
            while merges.take(into: &taken) {
                // The store no longer needs any merge but its latest one.
                taken.removeFirst(max(0, taken.count - 1))
                taken.popLast()?.run()
            }
        }.detach()
    }

    deinit { merges.close() }

    func run(_ merge: PendingMerge) { merges.put(merge) }
}
