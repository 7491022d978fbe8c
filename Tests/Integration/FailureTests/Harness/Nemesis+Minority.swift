// The end of a run: a minority keeps its faults, and the other nodes must serve without a repair.
import ClusterSupport
import Foundation
import TestSupport
import Testing

/// A fault that nobody repairs.
enum MinorityFault: String, CaseIterable {
    case hungDiskAndCutLink, slowDisk, frozen, repeatedFreezes, repeatedCrashes
    case mute, deaf, oneWayCut, smallPackets, blockedPort

    /// These show their effect without a time of observation.
    static let quick: [Self] = [.hungDiskAndCutLink, .frozen, .mute, .deaf]
}

extension Nemesis {
    /// The faults among `kinds` that this run can inject. Prints the others.
    func possible(_ kinds: [MinorityFault]) -> [MinorityFault] {
        kinds.filter { fault in
            guard let need = unmetNeed(of: fault) else { return true }
            print("skipped: the minority's \(fault): it needs \(need)")
            return false
        }
    }

    private var hasPacketRules: Bool { cluster.networkFaults is PacketRules }

    private func unmetNeed(of fault: MinorityFault) -> String? {
        switch fault {
        case .hungDiskAndCutLink where disks == nil, .slowDisk where disks == nil: "Linux 5.19"
        case .smallPackets where !hasPacketRules, .blockedPort where !hasPacketRules: "packet rules"
        default: nil
        }
    }

    /// Gives the leader `fault`, and the rest of a minority one of `kinds` each. For `seconds`, and once
    /// more after them, each other node must serve at least every `pauseMax` seconds.
    func checkMajority(
        besideLeaderWith fault: MinorityFault, othersWith kinds: [MinorityFault], seconds: Double,
        pauseMax: Double
    ) throws {
        let leader = try cluster.newLeader(seconds: 60)
        let ids = [leader] + cluster.ids.filter { $0 != leader }.shuffled(using: &random)
        let minority = ids.prefix((ids.count - 1) / 2).map {
            (id: $0, fault: $0 == leader ? fault : kinds[draw(Array(kinds.indices))])
        }
        let majority = Array(ids.dropFirst(minority.count))
        let names = minority.map { "node \($0.id) with \($0.fault)" }.joined(separator: " and ")
        var links: [Link: LinkFault] = [:]
        for (id, fault) in minority { links.merge(try begin(fault, on: id, beside: majority)) { $1 } }
        try setLinks(links)

        let begun = Clock.now
        var (servedAt, longestPause) = (majority.map { _ in begun }, 0.0)
        while servedAt.contains(where: { $0 <= begun + seconds }) {
            for (place, id) in majority.enumerated() {
                for (id, fault) in minority { try repeatFault(fault, on: id, after: Clock.now - begun) }
                let isServed = serves(id)
                longestPause = max(longestPause, Clock.now - servedAt[place])
                try #require(longestPause < pauseMax, "node \(id) does not serve beside \(names)")
                if isServed { servedAt[place] = Clock.now }
            }
            usleep(100_000)
        }
        if [.smallPackets, .blockedPort].contains(fault) {
            try #require(cluster.networkFaults?.hits != 0, "no packet was dropped")
        }
        print("the majority serves beside \(names): " + String(format: "longest pause %.1f s", longestPause))

        // The comparison of all stores needs the minority.
        cluster.kill(minority.map(\.id))
        for (id, _) in minority { try disks?.delaySyncs(of: id, by: 0) }
        try setLinks([:])
        try cluster.start()
        try cluster.ready(seconds: 60)
    }

    private func serves(_ id: Int) -> Bool {
        // The deletes change no key of the clients, but need an entry that exceeds a small packet.
        let deletes = (0..<64).map { #"{"delete":{"key":"absent/\#($0)/\#(UUID())"}}"# }
        var write = HTTPCall(method: "POST", url: cluster.url(id, "/txn?redirect=no&timeout=1s"))
        write.body = Array(#"{"then":[\#(deletes.joined(separator: ","))]}"#.utf8)
        return cluster.ask(write).status == 200 && cluster.get(id, "/kv/absent?redirect=no")?.status == 404
            && cluster.isReady(id)
    }

    /// Returns the faults of the node's links.
    private func begin(_ fault: MinorityFault, on id: Int, beside majority: [Int]) throws -> [Link: LinkFault]
    {
        switch fault {
        case .hungDiskAndCutLink:
            try disks?.delaySyncs(of: id, by: 3_600)
            return patterns.chain(id, draw(majority))
        case .slowDisk: try disks?.delaySyncs(of: id, by: 0.2 + Double(random.next() % 2_000) / 1_000)
        case .frozen: cluster.signal(id, SIGSTOP)
        case .repeatedFreezes, .repeatedCrashes: break
        case .mute: return patterns.mute(id)
        case .deaf: return patterns.deaf(id)
        case .oneWayCut: return [Link(from: id, to: draw(majority)): .cut]
        case .smallPackets: return patterns.mute(id).mapValues { _ in LinkFault(packetBytesMax: 1_420) }
        case .blockedPort: return patterns.deaf(id).mapValues { _ in LinkFault(isPortBlocked: true) }
        }
        return [:]
    }

    /// The node is down for the first 1.5 s of every 5 s.
    private func repeatFault(_ fault: MinorityFault, on id: Int, after seconds: Double) throws {
        let isDown = seconds.truncatingRemainder(dividingBy: 5) < 1.5
        if fault == .repeatedFreezes { cluster.signal(id, isDown ? SIGSTOP : SIGCONT) }
        guard fault == .repeatedCrashes else { return }
        if isDown { cluster.kill(id) } else if cluster[id].child == nil { try cluster.start(id) }
    }
}
