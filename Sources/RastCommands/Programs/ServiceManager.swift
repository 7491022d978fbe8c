// Keeps systemd's notifications, sockets and watchdog for a command that is not the unit's main process.
internal import CRastLinux
internal import Glibc
internal import RastSystem

/// The protocols of sd_notify(3) and sd_listen_fds(3).
///
/// By default, systemd takes notifications only from the process that it has started. So the command sends
/// them to the supervisor, which passes them on.
struct ServiceManager: Sendable {
    /// The supervisor's socket; negative if nobody expects notifications.
    private(set) var descriptor: Int32 = -1
    private let target: String
    /// The beginnings of the lines that would be wrong for the unit as a whole.
    private let droppedLines: [String]
    /// `NAME=value` of this process, and the same for the command.
    private var replacements: [[UInt8]: [UInt8]] = [:]

    /// Call it in the supervisor's process.
    ///
    /// - Parameter isRepeated: whether the unit goes on when the command stops.
    /// - Throws: if the socket cannot be made.
    init(isRepeated: Bool) throws(SystemError) {
        target = environmentValue("NOTIFY_SOCKET") ?? ""
        droppedLines = ["MAINPID"] + (isRepeated ? ["STOPPING="] : [])
        for name in ["LISTEN_PID", "WATCHDOG_PID", "SYSTEMD_EXEC_PID"] {
            replacements[Array("\(name)=\(getpid())".utf8)] = Array("\(name)=\(rast_own_id_mark)".utf8)
        }
        guard target.hasPrefix("/") || target.hasPrefix("@") else { return }
        let name = "rast/notify/\(UInt64.random(in: 0 ... .max))"
        descriptor = try Self.listen(at: name)
        replacements[Array("NOTIFY_SOCKET=\(target)".utf8)] = Array("NOTIFY_SOCKET=@\(name)".utf8)
    }

    /// An abstract name needs no writable folder, and no cleanup.
    private static func listen(at name: String) throws(SystemError) -> Int32 {
        let low = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        if low < 0 { throw SystemError("socket", code: errno) }
        defer { close(low) }
        var (address, isOn) = (sockaddr_un(), Int32(1))
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: [0] + name.utf8) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + 1 + name.utf8.count)
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(low, $0, length) }
        }
        // Above the standard streams, of which one may be closed.
        guard result == 0, setsockopt(low, SOL_SOCKET, SO_PASSCRED, &isOn, 4) == 0,
            case let moved = fcntl(low, F_DUPFD_CLOEXEC, 3), moved >= 0
        else { throw SystemError("bind", code: errno) }
        return moved
    }

    /// The command's variables, in which its process and the supervisor's socket have taken over.
    func adapted(_ environment: [[UInt8]]) -> [[UInt8]] {
        // The id of a pidfd would contradict the new LISTEN_PID.
        environment.filter { !$0.starts(with: "LISTEN_PIDFDID=".utf8) }.map { replacements[$0] ?? $0 }
    }

    /// Passes on the waiting notifications, with their descriptors.
    func relayNotifications() {
        guard descriptor >= 0 else { return }
        var bytes = [UInt8](repeating: 0, count: 4_096)
        var passed = [Int32](repeating: -1, count: Int(rast_passed_descriptors_max))
        var datagram = rast_datagram()
        // A bounded number, so that signals do not wait.
        for _ in 0..<64 {
            let count = Int(rast_receive_datagram(descriptor, &bytes, Int32(bytes.count), &passed, &datagram))
            guard count >= 0 else { return }
            defer { for each in passed.prefix(Int(datagram.descriptor_count)) { close(each) } }
            // Every user can send to an abstract name.
            guard
                [0, geteuid()].contains(datagram.user)
                    || ProcessTree.descendants()?.contains(where: { $0.id == datagram.process }) == true
            else { continue }
            let lines = bytes.prefix(count).split(separator: 0x0A, omittingEmptySubsequences: false)
                .filter { line in !droppedLines.contains { line.starts(with: $0.utf8) } }
            guard lines.contains(where: { !$0.isEmpty }) else { continue }
            let text = Array(lines.joined(separator: [0x0A]))
            _ = rast_send_datagram(target, text, Int32(text.count), passed, datagram.descriptor_count)
        }
    }
}
