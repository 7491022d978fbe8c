// The value of `rast put`: from the command line, a file, or standard input.
internal import Glibc
internal import RastClientCore
internal import RastImportExport
internal import RastProgramSupport

/// A value, and its media type if the name of its file has one.
struct PutInput {
    let bytes: [UInt8]
    let type: MediaType?

    private static let limit = (mebibytes: ImportPlan.valueBytesMax >> 20, of: "a value")

    /// Reads the value.
    ///
    /// - Throws: `UsageError` if no value was given: see ``StandardInput/isDeliberate``.
    init(value: String?, file: String?, key: [UInt8]) throws {
        if let file {
            bytes = try fileContents(file, limit: Self.limit)
            type = MediaType(ofFile: file, content: bytes)
            return
        }
        type = nil
        if let value, value != "-" {
            bytes = try argumentBytes(value, "VALUE")
            return
        }
        if value == nil, isatty(0) == 1 {
            printError("VALUE is not given: reading it from the terminal. Press Ctrl-D to finish.")
        }
        bytes = value == nil && !StandardInput.isOpen ? [] : try fileContents("-", limit: Self.limit)
        guard value == nil, bytes.isEmpty, !StandardInput.isDeliberate else { return }
        throw UsageError(
            "VALUE is not given, and standard input is empty: nothing was stored. For an empty value, write "
                + "rast put \(shellWord(printable(key))) '' (or --file -).")
    }
}

/// Tells an empty standard input that a user has given from one that the program merely inherited.
///
/// In `rast put KEY $UNSET`, the shell removes the missing value, and the command reads standard input. In
/// a job that nobody attends, that is empty, and the key would lose its value. But `printf '' | rast put KEY`
/// and `rast put KEY < empty-file` store an empty value on purpose. So these are refused:
///
/// - no standard input at all, a terminal, or a device: systemd, containers and nohup use /dev/null.
/// - the pipe or file with which cron or at started the whole job. The leader of the session, which is the
///   job's shell, still has the same standard input then. In a pipeline within the job, it differs.
///
/// `-` and `--file -` name standard input, and are never refused.
enum StandardInput {
    static var isOpen: Bool { fcntl(0, F_GETFD) >= 0 }

    static var isDeliberate: Bool {
        var input = stat()
        guard fstat(0, &input) == 0, input.st_mode & S_IFMT != S_IFCHR else { return false }
        let session = getsid(0)
        var inherited = stat()
        guard session > 0, stat("/proc/\(session)/fd/0", &inherited) == 0,
            inherited.st_dev == input.st_dev, inherited.st_ino == input.st_ino
        else { return true }
        let starter = parent(of: session).flatMap { text("/proc/\($0)/comm") }?.lowercased() ?? ""
        return !starter.contains("cron") && !starter.hasPrefix("atd")
    }

    /// The parent of a process: `17 (name) S 12 …`. The name can contain parentheses.
    private static func parent(of process: pid_t) -> pid_t? {
        let fields = text("/proc/\(process)/stat")?.split(separator: ")").last?.split(separator: " ")
        return fields.flatMap { $0.count > 1 ? pid_t($0[1]) : nil }
    }

    private static func text(_ path: String) -> String? {
        (try? fileContents(path)).map { String(decoding: $0, as: UTF8.self) }
    }
}
