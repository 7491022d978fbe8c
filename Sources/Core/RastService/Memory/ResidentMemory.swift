// Watches the memory that the process really has, which the estimates of the plan can miss (rule 51).
internal import RaftCore
internal import RastJSON
internal import RastReplica

/// The allocator cannot return a page while one record on it is alive. So a store whose values change their
/// sizes can take much more memory than its records, and no estimate shows that.
public struct ResidentMemory: Sendable {
    /// The resident memory that no file backs, at the last measurement.
    public private(set) var bytes = 0
    /// From 13/16 of the limit on, the node warns, copies of the store get only their minimum, and the host
    /// tries to return memory to the kernel.
    public private(set) var isHigh = false
    /// From 7/8 on, the store may not grow. The kernel and the pages of the program need most of the rest.
    public private(set) var isCritical = false
    var pause = GrowthPause()

    /// A state ends only 1/64 of the limit below its beginning.
    mutating func observe(_ resident: Int, of limit: Int, at now: Instant) {
        let part = limit / 64
        let (high, critical) = (52 * part, 56 * part)
        bytes = resident
        isHigh = resident >= (isHigh ? high - part : high)
        isCritical = resident >= (isCritical ? critical - part : critical)
        pause.observe(excessBytes: resident - critical, of: limit, at: now)
    }
}

extension Service {
    /// Takes a measurement of the process's resident memory, without the pages of files.
    public mutating func noteResident(bytes: Int) {
        guard let limit = settings.memory.processBytes else { return }
        resident.observe(bytes, of: limit, at: now)
        replica.freezeStoreSize(resident.isCritical && !replica.isStoreReleased)
    }

    var memoryWarning: NodeWarning? {
        guard resident.isHigh, let limit = settings.memory.processBytes else { return nil }
        let (used, all) = (RastJSON.readable(bytes: resident.bytes), RastJSON.readable(bytes: limit))
        let use = "Node \(node) uses \(used) of its \(all) of memory"
        let effect = resident.isCritical ? ". It does not let the store grow, and may delay writes." : "."
        return NodeWarning(
            .memoryNearLimit, node, use + effect,
            "The node tries to compact its memory. If this warning lasts, restart the node, or add memory.")
    }
}
