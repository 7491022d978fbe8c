// Reads the durations, labels and files that options name.
internal import Glibc
public import RaftCore
internal import RastJSON
internal import RastSystem

/// Reads a duration of less than 31 years, such as `500ms` or `7d`; nil if the text is none.
public func interval(_ text: String) -> Interval? {
    Notation.nanoseconds(text).flatMap { $0 < 1_000_000_000_000_000_000 ? Interval(nanoseconds: $0) : nil }
}

/// Refuses a name that terminals and the dashboard could not show as it is.
package func checkClusterName(_ name: String, for option: String) throws(UsageError) {
    guard (1...128).contains(name.unicodeScalars.count),
        !name.unicodeScalars.contains(where: { [.control, .format].contains($0.properties.generalCategory) })
    else { throw UsageError("\(option) expects 1 to 128 characters, without control characters.") }
}

/// Refuses the path of a credential that does not exist, without quoting it.
///
/// CI systems supply secrets as variables, so `RAST_KEY="$(cat key.pem)"` is an easy mistake, and an error
/// that quotes the path would put the key into the job's log. Later errors may quote a path that has passed.
package func checkCredentialPath(_ path: String?, for option: String) throws(UsageError) {
    guard let path, access(path, F_OK) != 0 else { return }
    throw UsageError(
        "\(option) cannot be read: \(SystemError("access", code: errno).reason). Check the path, and "
            + "specify a file, not its contents.")
}

/// The content of the file that `option` names.
///
/// - Throws: ``UsageError`` if it cannot be read, or has more than `bytesMax` bytes.
public func contents(of path: String, for option: String, bytesMax: Int) throws(UsageError) -> [UInt8] {
    do throws(SystemError) {
        return try Descriptor.contents(ofFile: path, bytesMax: bytesMax)
    } catch {
        if error.code == EFBIG { throw UsageError("\(option) \(path) is larger than \(bytesMax >> 10) KiB.") }
        let fix = error.code == EACCES ? "Let user \(geteuid()) read it." : "Check the path."
        throw UsageError("\(option) \(path) cannot be read: \(error.reason). \(fix)")
    }
}
