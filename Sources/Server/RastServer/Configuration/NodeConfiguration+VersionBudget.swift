// Refuses a version budget that the memory cannot hold.
internal import RastKeyValue
public import RastProgramSupport

extension NodeConfiguration {
    /// Checks `--versions-bytes` against the memory of this process. Any client can fill that budget by
    /// overwriting one key, and a node that is killed for it would be killed again after each restart.
    ///
    /// - Throws: ``UsageError`` that names the largest possible value.
    public func checkVersionBudget() throws(UsageError) {
        guard versionBytesMax != nil else { return }
        let limits = [MemoryLimit.ofMemory(), MemoryLimit.ofAddresses(threads: Node.threadCount(for: self))]
        guard let limit = limits.compactMap({ $0 }).min(by: { $0.bytes < $1.bytes }),
            case let largest = largestVersionBudget(memory: limit.bytes), versionBytesMax ?? 0 > largest
        else { return }
        throw UsageError(
            "--versions-bytes expects at most \(largest >> 20)MiB on this node, because its memory is "
                + "\(limit). Lower the option, or add memory.")
    }

    /// The largest budget, in whole MiB, that leaves the store more than the minimum of its plan even beside
    /// a second copy of the versions. The default is always allowed.
    package func largestVersionBudget(memory: UInt64) -> Int {
        func plan(_ budget: Int?) -> MemoryPlan {
            var configuration = self
            configuration.versionBytesMax = budget
            return MemoryPlan(memory: memory, for: configuration)
        }
        let storeBytesMin = plan(1 << 50).earlierStoreBytes
        let budgets = stride(from: Versions.bytesRange.upperBound, to: 0, by: -(1 << 20))
        return max(budgets.first { plan($0).earlierStoreBytes > storeBytesMin } ?? 0, plan(nil).versionBytes)
    }
}
