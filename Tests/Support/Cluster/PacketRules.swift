// Network faults by nftables rules: each node has its own address, and the kernel drops packets.
import Foundation

/// Rules of nftables, in a network namespace of this process (see `scripts/nemesis`).
///
/// Dropped packets differ from a proxy: they are not acknowledged, retries wait longer each time, and one
/// side may close a connection while the other keeps it. Rules cannot delay packets. So during a delay,
/// existing connections are reset, and new ones go through a proxy.
package final class PacketRules: NetworkFaults {
    private let nodes: [(id: Int, host: String, port: UInt16)]
    private let proxy: FaultProxy
    private var isLate = false

    /// The node's address. It is also the source address of its connections, so that rules can identify the
    /// sender.
    package static func host(of id: Int) -> String { "127.0.0.\(10 + id)" }

    package init(_ nodes: [(id: Int, host: String, port: UInt16)]) throws {
        self.nodes = nodes
        proxy = try FaultProxy(nodes)
        try set([:])
    }

    package func url(_ link: Link, of port: UInt16, at host: String) -> String { "http://\(host):\(port)" }
    package func source(_ id: Int) -> String? { Self.host(of: id) }
    package func end() { proxy.end() }

    package func set(_ faults: [Link: LinkFault]) throws {
        let wasLate = isLate
        isLate = faults.values.contains { $0.delay > 0 }
        proxy.set(faults)
        try run("nft", reading: rules(faults))
        // Connections through the proxy would not be affected by the next rule.
        if wasLate && !isLate { proxy.breakAll() }
    }

    /// Changes the rules within the table. A new table would lose translated connections.
    private func rules(_ faults: [Link: LinkFault]) -> String {
        let table = "inet nemesis"
        var rules = """
            table \(table) {
            chain divert { type nat hook output priority -100; policy accept; }
            chain passage { type filter hook input priority 0; policy accept; }
            }
            flush chain \(table) divert
            flush chain \(table) passage
            add rule \(table) passage ct status dnat accept

            """
        for (link, fault) in faults.sorted(by: { ($0.key.from, $0.key.to) < ($1.key.from, $1.key.to) }) {
            let pair = "ip saddr \(Self.host(of: link.from)) ip daddr \(Self.host(of: link.to))"
            let match = "add rule \(table) passage \(pair)"
            if fault.isCut { rules += "\(match) counter drop\n" }
            if fault.isPortBlocked, let port = nodes.first(where: { $0.id == link.to })?.port {
                rules += "\(match) tcp dport \(port) counter drop\n"
            }
            if let bytes = fault.packetBytesMax { rules += "\(match) meta length > \(bytes) counter drop\n" }
            if fault.lostPercent > 0 {
                rules += "\(match) numgen random mod 100 < \(fault.lostPercent) counter drop\n"
            }
            if let rate = fault.bytesPerSecond {
                rules += "\(match) limit rate over \(rate) bytes/second counter drop\n"
            }
        }
        // A delay in one direction needs the proxy for the whole connection.
        for link in faults.filter({ $0.value.delay > 0 }).keys.flatMap({ [$0, $0.reversed] }) {
            guard let node = nodes.first(where: { $0.id == link.to }), let port = proxy.ports[link] else {
                continue
            }
            let pair = "ip saddr \(Self.host(of: link.from)) ip daddr \(node.host)"
            rules += """
                add rule \(table) divert \(pair) tcp dport \(node.port) dnat ip to 127.0.0.1:\(port)
                add rule \(table) passage \(pair) tcp flags & rst == 0 ct status & dnat == 0 \
                reject with tcp reset

                """
        }
        return rules
    }

    package var hits: Int {
        let listed = (try? ProgramRun("nft", ["list", "chain", "inet", "nemesis", "passage"]))?.output ?? ""
        let packets = listed.components(separatedBy: "counter packets ").dropFirst()
            .compactMap { Int($0.prefix(while: \.isNumber)) }.reduce(0, +)
        return packets + proxy.hits
    }

    private func run(_ program: String, reading rules: String) throws {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        let file = folder.path + "/rules"
        try rules.write(toFile: file, atomically: false, encoding: .utf8)
        let run = try ProgramRun(program, ["-f", file])
        if run.end != 0 { throw Unexpected("\(program): \(run.output)") }
    }
}
