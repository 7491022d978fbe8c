// Network faults between nodes: cuts, delays, limited rates and losses.
import Foundation

/// The direction from one node to another.
package struct Link: Hashable, Sendable {
    package let from: Int
    package let to: Int

    package init(from: Int, to: Int) {
        self.from = from
        self.to = to
    }

    package var reversed: Link { Link(from: to, to: from) }
}

/// The faults of one direction.
package struct LinkFault: Equatable, Sendable {
    package var isCut: Bool
    /// A delay in seconds, and a random additional one.
    package var delay: Double
    package var jitter: Double
    /// The percentage of segments that are lost, and arrive when they are sent again.
    package var lostPercent: Int
    package var bytesPerSecond: Int?
    /// Larger packets are dropped, as with a wrong MTU. Only ``PacketRules`` sees packets.
    package var packetBytesMax: Int?
    /// Packets to the receiver's port are dropped, but not the responses on the receiver's own connections.
    /// Only ``PacketRules`` can do that.
    package var isPortBlocked: Bool

    package init(
        isCut: Bool = false, delay: Double = 0, jitter: Double = 0, lostPercent: Int = 0,
        bytesPerSecond: Int? = nil, packetBytesMax: Int? = nil, isPortBlocked: Bool = false
    ) {
        self.isCut = isCut
        self.delay = delay
        self.jitter = jitter
        self.lostPercent = lostPercent
        self.bytesPerSecond = bytesPerSecond
        self.packetBytesMax = packetBytesMax
        self.isPortBlocked = isPortBlocked
    }

    package static let cut = LinkFault(isCut: true)
}

/// Injects network faults between processes.
package protocol NetworkFaults: AnyObject {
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
    package func roundTrip(_ link: Link, milliseconds: Int) -> Double? {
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
    package func leadersRoundTrip() -> Double? {
        for id in ids where status(id, "node", "role") as? String == "leader" {
            let members = status(id, "members") as? [[String: Any]] ?? []
            return members.compactMap { ($0["rttMs"] as? NSNumber)?.doubleValue }.max().map { $0 / 1_000 }
        }
        return nil
    }
}
