// Reads a file that an option names.
internal import Glibc
internal import RastNetwork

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
