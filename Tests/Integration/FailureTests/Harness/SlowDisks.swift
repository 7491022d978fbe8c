// Syncs that a test can make slow, and that stay slow when a node restarts.
import Foundation

/// Runs the nodes under `Benchmarks/parts/c/syncs.c`, which reads each node's delay from a mapped file.
struct SlowDisks {
    private let folder: String

    /// Applies to all further starts of the nodes. Nil if the kernel cannot delay syncs.
    init?(_ cluster: TestCluster) throws {
        folder = cluster.folder.path
        let checkout = (0..<5).reduce(URL(fileURLWithPath: #filePath)) { url, _ in
            url.deletingLastPathComponent()
        }
        let (source, program) = (checkout.path + "/Benchmarks/parts/c/syncs.c", folder + "/syncs")
        let build = try ProgramRun("clang", ["-pthread", "-o", program, source], seconds: 120)
        if build.end != 0 { throw Unexpected("\(source) does not compile: \(build.output)") }
        for id in cluster.ids { try Data(count: 16).write(to: control(id)) }
        guard try ProgramRun(program, [control(1).path, "true"]).end == 0 else { return nil }
        for node in cluster.nodes { node.launcher = [program, control(node.id).path] }
    }

    private func control(_ id: Int) -> URL { URL(fileURLWithPath: "\(folder)/\(id).syncs") }

    func delaySyncs(of id: Int, by seconds: Double) throws {
        let file = try FileHandle(forWritingTo: control(id))
        try file.write(contentsOf: withUnsafeBytes(of: UInt32(seconds * 1e6)) { Data($0) })
        try file.close()
    }
}

extension TestCluster {
    /// The number and total time of a node's syncs since its start, from its metrics.
    func syncTotals(_ id: Int) -> (count: Double, seconds: Double)? {
        let lines = (get(id, "/metrics")?.text ?? "").split(separator: "\n")
        func value(_ part: String) -> Double? {
            let name = "rast_disk_sync_duration_seconds_\(part) "
            return lines.first { $0.hasPrefix(name) }.flatMap { Double($0.dropFirst(name.count)) }
        }
        guard let count = value("count"), let seconds = value("sum") else { return nil }
        return (count, seconds)
    }
}
