// The thread that sorts and merges versions.
internal import RastKeyValue
internal import RastSystem

/// The node's loop may wait for a merge. So this thread has normal priority, and no other work.
final class MergeThread: Sendable {
    private let merges = Mailbox<MergeWork>()

    init() throws(SystemError) {
        let merges = merges
        try Thread(named: "versions") {
            var taken: [MergeWork] = []
            while merges.take(into: &taken) {
                for work in taken { work.sortBlocks() }
                // The store no longer needs any merge but its latest one.
                let latest = taken.last(where: \.hasMerge)
                taken.removeAll()
                latest?.run()
            }
        }.detach()
    }

    deinit { merges.close() }

    func run(_ merge: MergeWork) { merges.put(merge) }
}
