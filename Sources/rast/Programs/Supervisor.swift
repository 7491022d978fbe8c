// The process that a user starts to run a command under `rast`: it does the work in a child process.
//
// SIGKILL gives a process no time to end its command. So there are two processes, and each ends the command
// if the other one is killed:
//
//     rast lock (supervisor)  →  lock-holder  →  COMMAND and its descendants
//
// Without the supervisor, the child ends the command, and keeps the lease alive until that has ended.
// Without the child, the supervisor inherits the command's processes, and ends them before a lock's lease can
// end. The child has its own process group and name, so that killing a group or all programs named `rast`
// leaves one.
internal import CRastLinux
internal import Glibc
internal import RastNetwork
internal import RastServer

enum Supervisor {
    /// The subcommand of this process, such as `lock`.
    static var subcommand: String { CommandLine.arguments.dropFirst().first ?? "" }
    /// The name of the child process.
    static var childName: String { subcommand == "lock" ? "lock-holder" : "\(subcommand)-runner" }

    /// Runs the same command line with `--parent`, passes signals on to it, and returns its exit status.
    ///
    /// - Parameters:
    ///   - signals: those for this process.
    ///   - graceNanoseconds: how long the command's processes get to end if the child was killed.
    /// - Returns: nil if the child cannot be started, as without /proc.
    static func run(_ signals: borrowing SignalInbox, graceNanoseconds: UInt64) -> Int32? {
        // Adopt the command's processes if the child ends before them.
        _ = rast_become_subreaper()
        let words = CommandLine.arguments.dropFirst(2)
        guard
            let child = try? spawn(
                "/proc/self/exe", [childName, subcommand, "--parent", "\(getpid())"] + words, inGroup: 0)
        else { return nil }
        while true {
            while let signal = signals.next() { if signal != SIGCHLD { kill(child, signal) } }
            if let end = ProcessTree.reap(child) {
                // The low seven bits are the number of a signal.
                if end & 0x7F == 0 { return end >> 8 & 0xFF }
                endAll(graceNanoseconds)
                let work = subcommand == "lock" ? "held the lock" : "ran the command"
                printError("the process that \(work) was killed: the command was ended.")
                return 3
            }
            var signal = pollfd(fd: signals.descriptor.raw, events: Int16(POLLIN), revents: 0)
            poll(&signal, 1, -1)
        }
    }

    /// Ends all descendants: SIGTERM, then SIGKILL.
    private static func endAll(_ graceNanoseconds: UInt64) {
        let start = bootNanoseconds()
        var signal = SIGTERM
        while let processes = ProcessTree.descendants(), !processes.isEmpty {
            for process in processes {
                kill(process, signal)
                // The watchdog may have stopped it.
                kill(process, SIGCONT)
            }
            repeat {
                usleep(10_000)
                _ = ProcessTree.reap(0)
            } while signal == SIGTERM && bootNanoseconds() - start < graceNanoseconds
                && ProcessTree.descendants()?.isEmpty == false
            signal = SIGKILL
            // A process that waits for a disk cannot be killed.
            if bootNanoseconds() - start > graceNanoseconds + 10_000_000_000 { return }
        }
    }
}

/// The supervisor, as the child sees it.
struct ParentProcess {
    let id: pid_t
    /// The process group of the terminal's job, which the command belongs to.
    let group: pid_t

    /// Prepares this process to be the child.
    ///
    /// - Throws: `StartFailure` if the supervisor has ended already.
    init(_ id: pid_t) throws(StartFailure) {
        rast_name_thread(Supervisor.childName)
        // A background process that writes to its terminal may be stopped otherwise.
        _ = signal(SIGTTOU, SIG_IGN)
        // Wakes the child when the supervisor ends.
        rast_set_parent_death_signal(SIGCHLD)
        self.id = id
        group = getpgid(id)
        if hasEnded { throw StartFailure("The parent, process \(id), has ended.") }
    }

    var hasEnded: Bool { getppid() != id }
}
