// The end of a run: a minority keeps its faults, and the other nodes must serve without a repair.
import ClusterSupport
import Foundation
import TestSupport
import Testing

extension Nemesis {
    private enum MinorityFault: CaseIterable { case hungDiskAndCutLink, frozen, mute, deaf }

    /// The minority includes the leader. It is restarted only afterwards, for the comparison of all stores.
    func checkMajorityBesideFailedMinority() throws {
        let leader = leader()
        let ids = [leader] + cluster.ids.filter { $0 != leader }.shuffled(using: &random)
        let minority = Array(ids.prefix((ids.count - 1) / 2))
        let majority = Array(ids.dropFirst(minority.count))
        var links: [Link: LinkFault] = [:]
        for id in minority { links.merge(try fail(id, beside: majority)) { $1 } }
        try setLinks(links)
        for id in majority {
            let serves = Clock.poll(seconds: 60, every: 100_000) {
                // The delete changes no key of the clients, but needs an entry.
                let url = cluster.url(id, "/kv/absent?redirect=no&timeout=1s")
                return cluster.ask(HTTPCall(method: "DELETE", url: url)).status == 200
                    && cluster.get(id, "/kv/absent?redirect=no")?.status == 404
                    && cluster.isReady(id)
            }
            try #require(serves, "node \(id) does not serve beside the failed nodes \(minority)")
        }
        cluster.kill(minority)
        for id in minority { try disks?.delaySyncs(of: id, by: 0) }
        try setLinks([:])
        try cluster.start()
        try cluster.ready(seconds: 60)
    }

    /// Returns the faults of the node's links.
    private func fail(_ id: Int, beside majority: [Int]) throws -> [Link: LinkFault] {
        // An older release keeps a leader whose disk hangs.
        let kinds = MinorityFault.allCases.filter {
            $0 != .hungDiskAndCutLink || disks != nil && oldNode == nil
        }
        let fault = kinds[Int(random.next() % UInt64(kinds.count))]
        events.append("node \(id) fails for good: \(fault)")
        switch fault {
        case .hungDiskAndCutLink:
            try disks?.delaySyncs(of: id, by: 3_600)
            return patterns.chain(id, draw(majority))
        case .frozen:
            cluster.signal(id, SIGSTOP)
            return [:]
        case .mute: return patterns.mute(id)
        case .deaf: return patterns.deaf(id)
        }
    }
}
