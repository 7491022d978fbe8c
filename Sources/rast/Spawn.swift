// Starts other programs, with no signals blocked.
internal import CRastLinux
internal import Glibc
internal import RastNetwork

/// Starts a program. A name without a slash is searched in the PATH.
///
/// - Parameters:
///   - program: the file to run.
///   - arguments: the arguments, with the program's name first.
///   - group: its process group; 0 for a new one, which Ctrl-C does not reach. Nil for that of this process.
///   - input: its standard input; nil for that of this process.
///   - environment: its variables as `NAME=value`; nil for those of this process.
/// - Returns: the process id.
/// - Throws: `SystemError` with the errno.
func spawn(
    _ program: String, _ arguments: [String], inGroup group: pid_t? = nil, input: [UInt8]? = nil,
    environment: [[UInt8]]? = nil
) throws(SystemError) -> pid_t {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    // The child of a ``Supervisor`` ignores this signal, and the program would inherit that.
    var defaults = sigset_t()
    sigemptyset(&defaults)
    sigaddset(&defaults, SIGTTOU)
    posix_spawnattr_setsigdefault(&attributes, &defaults)
    posix_spawnattr_setpgroup(&attributes, group ?? 0)
    let flags =
        POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (group == nil ? 0 : POSIX_SPAWN_SETPGROUP)
    posix_spawnattr_setflags(&attributes, Int16(flags))
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    var file: Int32?
    if let input { file = try memoryFile(input) }
    defer { if let file { close(file) } }
    if let file { posix_spawn_file_actions_adddup2(&actions, file, STDIN_FILENO) }
    var pointers: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
    let texts: [[CChar]] = (environment ?? []).map { $0.map(CChar.init(truncatingIfNeeded:)) + [0] }
    var variables: [UnsafeMutablePointer<CChar>?] = texts.map { strdup($0) } + [nil]
    defer { for pointer in pointers + variables { free(pointer) } }
    var process: pid_t = 0
    let code =
        environment == nil
        ? posix_spawnp(&process, program, &actions, &attributes, &pointers, environ)
        : posix_spawnp(&process, program, &actions, &attributes, &pointers, &variables)
    guard code == 0 else { throw SystemError("start \(program)", code: code) }
    return process
}

/// The descriptor of a file in memory. Unlike a pipe, it is complete at once, and needs no reader.
private func memoryFile(_ bytes: [UInt8]) throws(SystemError) -> Int32 {
    let file = rast_memory_file("input")
    guard file >= 0 else { throw SystemError("memfd_create", code: -file) }
    if let error = writeAll(bytes[...], to: file) {
        close(file)
        throw error
    }
    lseek(file, 0, SEEK_SET)
    return file
}
