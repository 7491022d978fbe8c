// Finds out whether ssh is waiting for the operator, and not for the host.
internal import Glibc
internal import RastProgramSupport

/// ssh does not announce its questions. But it opens the terminal only for the duration of one, or else runs
/// an askpass program. The ssh for a jump host does the same, so all descendants of the process count.
func isPrompting(process: pid_t) -> Bool {
    let all = ((try? Path.names(inFolder: "/proc")) ?? []).compactMap { pid_t($0) }
    let parents = all.map(parent(of:))
    var family = [process]
    while let member = family.popLast() {
        if hasTerminalOpen(member) || isAskpass(member) { return true }
        family += zip(all, parents).filter { $1 == member }.map(\.0)
    }
    return false
}

private func text(of file: String, process: pid_t) -> String {
    String(decoding: (try? fileContents("/proc/\(process)/\(file)")) ?? [], as: UTF8.self)
}

/// By proc_pid_stat(5), the name in parentheses is followed by the state and the parent.
private func parent(of process: pid_t) -> pid_t? {
    let fields = text(of: "stat", process: process).split(separator: ")").last?.split(separator: " ")
    return fields?.dropFirst().first.flatMap { pid_t($0) }
}

private func hasTerminalOpen(_ process: pid_t) -> Bool {
    let folder = "/proc/\(process)/fd"
    return ((try? Path.names(inFolder: folder)) ?? []).contains {
        Path.resolved("\(folder)/\($0)") == "/dev/tty"
    }
}

/// The name of a script follows that of its interpreter.
private func isAskpass(_ process: pid_t) -> Bool {
    let program = environmentValue("SSH_ASKPASS") ?? "ssh-askpass"
    return text(of: "cmdline", process: process).split(separator: "\0").prefix(2).contains {
        $0.hasSuffix(program)
    }
}
