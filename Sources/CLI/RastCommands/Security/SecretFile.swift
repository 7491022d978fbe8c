// The file of `rast token create --to`, which never replaces another.
internal import Glibc
internal import RastProgramSupport
internal import RastSystem

enum SecretFile {
    /// Creates the file before the secret exists, because a secret is shown only once.
    ///
    /// - Parameters:
    ///   - path: a new file. It is removed if `create` fails.
    ///   - create: returns the secret.
    /// - Throws: if the file exists or cannot be written, and the errors of `create`.
    static func write(to path: String, _ create: () throws -> String) throws {
        let file = try TemporaryFileCleanup.begin(path) { () throws(StartFailure) in
            let raw = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            if raw >= 0 { return Descriptor(owning: raw) }
            let reason =
                errno == EEXIST ? "it already exists" : String(cString: strerror(errno))
            throw StartFailure("Cannot write \(path): \(reason). No token was created.")
        }
        let secret: String
        do {
            defer { TemporaryFileCleanup.end() }
            secret = try create()
        } catch {
            _ = unlink(path)
            throw error
        }
        let code =
            writeAll(ArraySlice("\(secret)\n".utf8), to: file.raw)?.code ?? (fsync(file.raw) == 0 ? 0 : errno)
        guard code == 0 else {
            _ = unlink(path)
            // The token may be the cluster's only admin.
            printLine(secret)
            throw StartFailure(
                "Cannot write \(path): \(String(cString: strerror(code))). Keep the printed token.")
        }
        _ = AtomicFile.sync(folder: Path.parent(of: path))
    }
}
