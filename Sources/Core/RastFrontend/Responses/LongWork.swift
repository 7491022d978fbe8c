// The kinds of work that other threads do for only a few calls at a time, and the queue for each kind.
internal import RastCollections
internal import Synchronization

/// Work of another thread of which only a few run at a time. Each kind has its own queue and thread.
enum LongWork: UInt8, CaseIterable {
    /// A long response, such as a page of a list. Its cost follows its size.
    case response
    /// A query about the past that reads few records. It never waits for a scan.
    case lookup
    /// A short response that may read the whole store. It delays only other scans.
    case scan
    /// A large check of whether a change could be undone. It delays a write, so it never waits for a scan.
    case verdict

    /// The kind of a query that reads up to `recordCount` records, and `verdictCount` more for a verdict.
    init(reading recordCount: Int, verdictCount: Int) {
        if recordCount >= TimeBudget.largePageEntries {
            self = .scan
        } else {
            self = verdictCount < TimeBudget.largePageEntries ? .lookup : .verdict
        }
    }

    var queue: BackgroundQueue {
        switch self {
        case .response: .longResponses
        case .lookup: .lookups
        case .scan: .scans
        case .verdict: .verdicts
        }
    }
}

/// A call's permission to do long work.
final class Turn: Sendable {
    let work: LongWork
    private let hasEnded = Atomic(false)

    fileprivate init(_ work: LongWork) { self.work = work }

    /// Whether the call no longer needs the work. The thread that does it may ask, and stop.
    var isOver: Bool { hasEnded.load(ordering: .relaxed) }

    fileprivate func end() { hasEnded.store(true, ordering: .relaxed) }
}

/// The calls with one kind of long work.
///
/// Clients take turns: the next call is the oldest one of the client whose last turn was longest ago. So a
/// client's first search waits only for the running ones, however many another client has sent.
struct LongQueue {
    private let work: LongWork
    /// Oldest first.
    var waiting: [CallID] = []
    private var runningCount = 0
    /// The number of each client's last turn, since the queue was last idle.
    private var lastTurns: [ClientID: Int] = [:]
    private var turnCount = 0

    /// The second one follows the first without a pause.
    private static let runningCountMax = 2
    /// Bounds the memory of a queue that is never idle.
    private static let rememberedClientsMax = 4_096

    init(_ work: LongWork) { self.work = work }

    var isFull: Bool { runningCount >= Self.runningCountMax }
    var canResume: Bool { !waiting.isEmpty && !isFull }

    mutating func beginTurn(of client: ClientID) -> Turn {
        if lastTurns.count >= Self.rememberedClientsMax { lastTurns = [:] }
        runningCount += 1
        turnCount += 1
        lastTurns[client] = turnCount
        return Turn(work)
    }

    mutating func end(_ turn: Turn) {
        turn.end()
        runningCount -= 1
        if runningCount == 0, waiting.isEmpty { lastTurns = [:] }
    }

    /// - Precondition: a call is waiting.
    mutating func removeNext(_ calls: borrowing CallTable) -> CallID {
        var next = (position: 0, lastTurn: Int.max)
        for (position, id) in waiting.enumerated() {
            // A client that has closed its side is probably gone, so the others come first.
            let lastTurn = calls[id].sender.isEnding ? .max : lastTurns[calls[id].clientID] ?? 0
            if lastTurn < next.lastTurn { next = (position, lastTurn) }
        }
        return waiting.remove(at: next.position)
    }
}
