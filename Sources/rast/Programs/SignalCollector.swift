// Finds out for each signal whether it was sent to `rast` alone, or to the command as well.
//
// The kernel does not tell a process whether a signal was meant for its whole group. The witness shows it:
// it is in that group, and nobody sends a signal to its process id.
internal import Glibc
internal import RastNetwork

/// The runner's source of signals: its own, and the reports of supervisor and witness.
struct SignalCollector: Sendable {
    /// The reports of one signal that belong together.
    struct SignalArrival: Sendable {
        let signal: Int32
        var atSupervisor = 0
        var atRunner = 0
        var atWitness = false

        /// How often it was sent.
        var count: Int { atWitness ? 1 : max(atSupervisor, atRunner) }
    }

    /// The caller's process group. Nil if it has no id in this PID namespace: the runner then stays in it.
    let group: pid_t?
    private let signals: SignalQueue
    private let supervisorID: pid_t
    /// To the supervisor, and to the witness.
    private var links: [RunnerLink]
    private var unansweredFlushes = [0, 0]
    private var arrivals: [SignalArrival] = []
    /// When ``take()`` should be called.
    private(set) var dueAt: UInt64?

    /// systemd and timeout(1) signal one process first, and the others right afterwards.
    private static let windowNanoseconds: UInt64 = 20_000_000
    /// A process that was stopped does not answer.
    private static let flushNanoseconds: UInt64 = 1_000_000_000

    /// Moves this process to a group of its own, so that it survives a SIGKILL or SIGSTOP for the job.
    init(_ signals: SignalQueue, supervisor: pid_t, link: RunnerLink, witness: RunnerLink) {
        self.signals = signals
        supervisorID = supervisor
        links = [link, witness]
        group = getpgrp() == 0 ? nil : getpgrp()
        if group != nil { setpgid(0, 0) }
    }

    var descriptors: [Int32] { [signals.descriptor] + links.map(\.descriptor) }
    var isSupervisorGone: Bool { links[0].isClosed }
    var isSupervisorProcessOne: Bool { supervisorID == 1 }

    func tellSupervisor(_ message: RunnerLink.LinkMessage) {
        guard !isSupervisorGone else { return }
        links[0].send(message)
        if message == .resume { kill(supervisorID, SIGCONT) }
    }

    /// Reads the reports that have arrived. Returns whether there were any.
    @discardableResult
    mutating func read() -> Bool {
        var hasNews = false
        for signal in signals.take() {
            note(signal) { $0.atRunner += 1 }
            hasNews = true
        }
        for index in links.indices {
            for message in links[index].receive() {
                if message == .flush { unansweredFlushes[index] -= 1 }
                guard case .received(let signal) = message else { continue }
                note(signal) { if index == 0 { $0.atSupervisor += 1 } else { $0.atWitness = true } }
                hasNews = true
            }
        }
        return hasNews
    }

    private mutating func note(_ signal: Int32, _ change: (inout SignalArrival) -> Void) {
        // Each discards the other in the kernel, maybe only at the witness. The command would get it twice.
        if Signals.suspending.contains(signal) { arrivals.removeAll { $0.signal == SIGCONT } }
        if signal == SIGCONT { arrivals.removeAll { Signals.suspending.contains($0.signal) } }
        let index = arrivals.firstIndex { $0.signal == signal } ?? arrivals.count
        if index == arrivals.count { arrivals.append(SignalArrival(signal: signal)) }
        change(&arrivals[index])
        dueAt = dueAt ?? bootNanoseconds() + Self.windowNanoseconds
    }

    /// All signals that were sent until now, in their order.
    mutating func take() -> [SignalArrival] {
        // A signal for the group can fall between the two answers. So ask until neither has anything new.
        for _ in 0..<8 { guard flush() else { break } }
        defer { (arrivals, dueAt) = ([], nil) }
        return arrivals.filter { $0.atSupervisor + $0.atRunner > 0 }
    }

    /// Has both processes report their pending signals. Returns whether there were any.
    private mutating func flush() -> Bool {
        for index in links.indices where unansweredFlushes[index] == 0 {
            links[index].send(.flush)
            unansweredFlushes[index] = 1
        }
        let deadline = bootNanoseconds() + Self.flushNanoseconds
        var hasNews = read()
        while zip(links, unansweredFlushes).contains(where: { !$0.isClosed && $1 > 0 }) {
            if bootNanoseconds() >= deadline { return false }
            waitForInput(on: descriptors, until: deadline)
            if read() { hasNews = true }
        }
        return hasNews
    }
}
