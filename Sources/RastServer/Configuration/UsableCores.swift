// The number of cores that this process may use.
internal import Glibc

/// The least of the machine's cores, those in the affinity mask, and the cgroups' quotas, rounded up.
///
/// - Parameters:
///   - root: the folder of `/proc` and the cgroups; a test has its own.
///   - online: the machine's cores; nil asks the system.
/// - Returns: at least 1.
package func usableCores(root: String = "", online: Int? = nil) -> Int {
    let groups = ControlGroups(root: root)
    var cores = online ?? sysconf(Int32(_SC_NPROCESSORS_ONLN))
    let mask = groups.words(at: "/proc/self/status").drop { $0 != "Cpus_allowed:" }.dropFirst().first ?? ""
    let allowed = mask.reduce(0) { $0 + ($1.hexDigitValue ?? 0).nonzeroBitCount }
    if allowed > 0 { cores = min(cores, allowed) }
    for (folder, isVersion2) in groups.folders(of: "cpu") {
        let names = isVersion2 ? ["cpu.max"] : ["cpu.cfs_quota_us", "cpu.cfs_period_us"]
        let words = names.flatMap { groups.words(at: "\(folder)/\($0)") }
        // "max" and -1 are no quota.
        guard words.count == 2, let quota = Int(words[0]), let period = Int(words[1]), quota > 0, period > 0
        else { continue }
        cores = min(cores, (quota - 1) / period + 1)
    }
    return max(cores, 1)
}
