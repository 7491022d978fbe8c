// Faults that never end, on the nodes and links outside a sound quorum.
internal import RaftCore

/// A fault that a node keeps for good. Times are in nanoseconds.
enum PermanentFault: Equatable {
    /// No write and no read of its disk ends.
    case hungDisk
    case slowDisk(UInt64)
    case fullDisk
    case freezes(every: UInt64)
    case crashes(every: UInt64)
    /// Some of its links are cut, each direction by itself.
    case cutLinks
    /// Its links pass no packet above ``SimulatedNetwork/smallPacketBytesMax``, as with a wrong MTU.
    case smallPackets
    /// It answers its peers, but a firewall drops its own requests.
    case cannotCall

    static func drawn(from random: inout Random) -> PermanentFault {
        let period = random.draw(3_000...10_000) * millisecond
        let kinds: [PermanentFault] = [
            .hungDisk, .hungDisk, .slowDisk(random.draw(50...2_500) * millisecond), .fullDisk,
            .freezes(every: period), .crashes(every: period), .cutLinks, .cutLinks, .smallPackets,
            .cannotCall,
        ]
        return kinds[random.index(kinds.count)]
    }
}

extension FaultInjector {
    /// Gives a node one or two faults.
    func failForGood(_ node: Machine) {
        world.counts.count(.minorityFailed)
        node.permanentFaults = (0...world.random.index(2)).map { _ in .drawn(from: &world.random) }
        world.line(node, "fails for good: \(node.permanentFaults)")
        for fault in node.permanentFaults {
            switch fault {
            case .slowDisk(let time): node.syncTime = time
            case .freezes, .crashes: repeatFault(fault, of: node)
            case .cutLinks:
                cutLinks { ($0 == node.index || $1 == node.index) && world.random.happens(300_000) }
                traceCuts()
            // The disk and the network look these up.
            case .hungDisk, .fullDisk, .smallPackets, .cannotCall: break
            }
        }
    }

    func repeatFault(_ fault: PermanentFault, of node: Machine) {
        switch fault {
        case .freezes(let period), .crashes(let period):
            if case .freezes = fault { pause(node) } else { processes.crash(node, isPower: false) }
            world.queue.add(.repeatFault(node.index, fault), at: world.after(period))
        case .hungDisk, .slowDisk, .fullDisk, .cutLinks, .smallPackets, .cannotCall: return
        }
    }
}

extension SimulatedNetwork {
    static let smallPacketBytesMax = 1_400

    /// Whether a permanent fault of the sender drops a request of this size.
    func dropsRequest(ofBytes count: Int, from node: Machine) -> Bool {
        node.permanentFaults.contains(.cannotCall)
            || count > Self.smallPacketBytesMax && node.permanentFaults.contains(.smallPackets)
    }
}
