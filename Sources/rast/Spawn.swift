// Starts other programs, with no signals blocked.
internal import Glibc
internal import RastNetwork

/// Starts a program. A name without a slash is searched in the PATH.
///
/// - Parameters:
///   - program: the file to run.
///   - arguments: the arguments, with the program's name first.
///   - group: its process group; 0 for a new one, which Ctrl-C does not reach. Nil for that of this process.
/// - Returns: the process id.
/// - Throws: `SystemError` with the errno.
func spawn(
    _ program: String, _ arguments: [String], inGroup group: pid_t? = nil
) throws(SystemError) -> pid_t {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    // `rast lock` ignores this signal, and the program would inherit that.
    var defaults = sigset_t()
    sigemptyset(&defaults)
    sigaddset(&defaults, SIGTTOU)
    posix_spawnattr_setsigdefault(&attributes, &defaults)
    posix_spawnattr_setpgroup(&attributes, group ?? 0)
    let flags =
        POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | (group == nil ? 0 : POSIX_SPAWN_SETPGROUP)
    posix_spawnattr_setflags(&attributes, Int16(flags))
    var pointers: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
    defer { for pointer in pointers { free(pointer) } }
    var process: pid_t = 0
    let code = posix_spawnp(&process, program, nil, &attributes, &pointers, environ)
    guard code == 0 else { throw SystemError("start \(program)", code: code) }
    return process
}
