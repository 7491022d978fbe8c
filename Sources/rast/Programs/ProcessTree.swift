// A command with all its descendant processes.
//
// A process group would be simpler, but a command in the background group cannot read from the terminal. So
// this process becomes a subreaper (PR_SET_CHILD_SUBREAPER): it adopts orphaned descendants, and finds all of
// them by their parents.
internal import CRastLinux
internal import Glibc
internal import RastNetwork

/// A running command and its descendants. A process has only one at a time.
struct ProcessTree {
    private let command: pid_t
    /// The command's exit status once it has ended; 128 plus the signal number if a signal ended it.
    private var status: Int32?
    private var hasEnded = false

    /// Starts the command, with the parameters of ``spawn(_:_:inGroup:input:environment:)``.
    init(
        _ command: [String], inGroup group: pid_t?, input: [UInt8]?, environment: [[UInt8]]?
    ) throws(SystemError) {
        _ = rast_become_subreaper()
        self.command = try spawn(command[0], command, inGroup: group, input: input, environment: environment)
    }

    /// The exit status, in the first call after the command was reaped.
    mutating func takeStatus() -> Int32? { status.take() }

    /// All running processes, parents before their children. Without /proc, only the command itself is known.
    var running: [pid_t] { Self.descendants() ?? (hasEnded ? [] : [command]) }

    /// All running descendants of this process, parents before their children; nil without /proc.
    static func descendants() -> [pid_t]? {
        var processes: [rast_process] = []
        var capacity = 1_024
        while true {
            processes = [rast_process](repeating: rast_process(), count: capacity)
            let count = Int(rast_processes(&processes, Int32(capacity)))
            if count < 0 { return nil }
            if count <= capacity {
                processes.removeLast(capacity - count)
                break
            }
            // Twice as many, because new ones may start meanwhile.
            capacity = count * 2
        }
        let children = Dictionary(grouping: processes, by: \.parent)
        var found = (children[getpid()] ?? []).map(\.id)
        var next = 0
        while next < found.count {
            found += (children[found[next]] ?? []).map(\.id)
            next += 1
        }
        return found
    }

    /// Sends a signal to all processes. Returns whether any received it.
    ///
    /// Parents come first, because a shell would start its next command when the current one ends.
    @discardableResult
    func send(_ signal: Int32) -> Bool {
        var isSent = false
        for process in running where kill(process, signal) == 0 { isSent = true }
        return isSent
    }

    /// Reaps the children that have ended.
    mutating func reap() {
        // A later descendant can get the id of the command.
        guard let end = Self.reap(command), !hasEnded else { return }
        hasEnded = true
        status = end & 0x7F == 0 ? end >> 8 & 0xFF : 128 + end & 0x7F
    }

    /// The same for any children. Returns the status from `waitpid` if `wanted` is among them.
    static func reap(_ wanted: pid_t) -> Int32? {
        var found: Int32?
        var end: Int32 = 0
        while case let child = waitpid(-1, &end, WNOHANG), child > 0 {
            if child == wanted { found = end }
        }
        return found
    }
}
