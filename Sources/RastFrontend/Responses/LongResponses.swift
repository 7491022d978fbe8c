// Long responses that another thread writes: two at once, so that no short one waits for many of them.
internal import RaftCore
internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastService

/// Connections whose long responses wait for others to be written.
struct LongResponses {
    /// Oldest first. Some may be closed.
    fileprivate var waiting: [SlotToken] = []
    /// How many are being written.
    fileprivate var begun = 0

    /// The second one follows without a pause.
    private static let begunMax = 2
    /// A body of this many bytes takes long to compress.
    static let bodyBytesMin = 256 << 10

    fileprivate var isFull: Bool { begun >= Self.begunMax }
    /// Whether the next one can begin.
    var isDue: Bool { !isFull && !waiting.isEmpty }
}

extension Frontend {
    /// Leaves a long response for later if others are being written. Answers whether it does.
    ///
    /// As for ``postpones(_:)``, the state is read again then.
    mutating func awaitsOthers(_ slot: Int) -> Bool {
        if connections[slot].call.isLong { return false }
        if !schedule.long.isFull, schedule.long.waiting.isEmpty {
            beginLong(slot)
            return false
        }
        connections[slot].state = .waiting
        schedule.long.waiting.append(connections.token(at: slot))
        return true
    }

    private mutating func beginLong(_ slot: Int) {
        connections[slot].call.isLong = true
        schedule.long.begun += 1
    }

    /// The request under way is answered, or its connection is closed.
    mutating func endLong(_ slot: Int) {
        guard connections[slot].call.isLong else { return }
        connections[slot].call.isLong = false
        schedule.long.begun -= 1
    }

    /// Continues the requests whose turn has come. Those whose timeout is over fail.
    mutating func continueLong() {
        guard schedule.long.isDue else { return }
        var waiting: [SlotToken] = []
        for token in schedule.long.waiting where connections.contains(token) {
            if isTimedOut(Int(token.slot)) {
                fail(Int(token.slot), .timedOut(.notApplied))
            } else {
                waiting.append(token)
            }
        }
        while !schedule.long.isFull, !waiting.isEmpty {
            // A client that has closed its side is probably gone, so the others come first.
            let place = waiting.firstIndex { !connections[Int($0.slot)].isEnding } ?? 0
            let token = waiting.remove(at: place)
            beginLong(Int(token.slot))
            schedule.postponed.append(token)
        }
        schedule.long.waiting = waiting
    }
}
