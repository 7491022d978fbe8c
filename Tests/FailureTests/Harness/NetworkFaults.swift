// Network faults between nodes: cuts, delays, limited rates and losses.
import Foundation

/// The direction from one node to another.
struct Link: Hashable, Sendable {
    let from: Int
    let to: Int

    var reversed: Link { Link(from: to, to: from) }
}

/// The faults of one direction.
struct LinkFault: Equatable, Sendable {
    var isCut = false
    /// A delay in seconds, and a random additional one.
    var delay = 0.0
    var jitter = 0.0
    /// The percentage of segments that are lost, and arrive when they are sent again.
    var lostPercent = 0
    var bytesPerSecond: Int?

    static let cut = LinkFault(isCut: true)
}

/// Injects network faults between processes.
protocol NetworkFaults: AnyObject {
    /// Replaces all current faults by these.
    func set(_ faults: [Link: LinkFault]) throws
    /// The URL that node `from` must use for node `to`.
    func url(_ link: Link, of port: UInt16, at host: String) -> String
    /// The source address of node `id`; nil if it does not matter.
    func source(_ id: Int) -> String?
    /// The number of packets or segments affected since the last change. Cuts of a proxy are not counted.
    var hits: Int { get }
    func end()
}

extension TestCluster {
    /// The seconds that a request and its response take in a direction, through the same path as the peers;
    /// nil if there is no response in time.
    func roundTrip(_ link: Link, milliseconds: Int) -> Double? {
        guard let networkFaults else { return nil }
        let node = self[link.to]
        var call = HTTPCall.get(networkFaults.url(link, of: node.port, at: node.host) + "/livez")
        call.source = networkFaults.source(link.from)
        call.milliseconds = milliseconds
        let start = Clock.now
        // A node with TLS refuses this plain request, which takes the same time.
        guard ask(call).status == (node.scheme == "https" ? 400 : 200) else { return nil }
        return Clock.now - start
    }

    /// The longest recent round trip of a heartbeat, as the leader reports it.
    func leadersRoundTrip() -> Double? {
        for id in ids where status(id, "node", "role") as? String == "leader" {
            let members = status(id, "members") as? [[String: Any]] ?? []
            return members.compactMap { ($0["rttMs"] as? NSNumber)?.doubleValue }.max().map { $0 / 1_000 }
        }
        return nil
    }
}

/// Common network faults among the nodes `ids`.
struct FaultPatterns {
    let ids: [Int]

    var all: [Link] { ids.flatMap { from in ids.filter { $0 != from }.map { Link(from: from, to: $0) } } }

    /// Cuts the links between two groups.
    func split(_ group: Set<Int>) -> [Link: LinkFault] {
        faults(.cut) { group.contains($0.from) != group.contains($0.to) }
    }

    /// Cuts all links from `id`.
    func mute(_ id: Int) -> [Link: LinkFault] { faults(.cut) { $0.from == id } }

    /// Cuts all links to `id`.
    func deaf(_ id: Int) -> [Link: LinkFault] { faults(.cut) { $0.to == id } }

    /// Cuts the links between two nodes.
    func chain(_ one: Int, _ other: Int) -> [Link: LinkFault] {
        faults(.cut) { Set([$0.from, $0.to]) == [one, other] }
    }

    /// Each node reaches only its neighbours in a ring.
    func ring() -> [Link: LinkFault] {
        faults(.cut) { link in
            let distance = abs(link.from - link.to)
            return distance > 1 && distance < ids.count - 1
        }
    }

    func everywhere(_ fault: LinkFault) -> [Link: LinkFault] { faults(fault) { _ in true } }

    /// Applies a fault to all links of one node.
    func around(_ id: Int, _ fault: LinkFault) -> [Link: LinkFault] {
        faults(fault) { $0.from == id || $0.to == id }
    }

    private func faults(_ fault: LinkFault, _ isHit: (Link) -> Bool) -> [Link: LinkFault] {
        var found: [Link: LinkFault] = [:]
        for link in all where isHit(link) { found[link] = fault }
        return found
    }
}
