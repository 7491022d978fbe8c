// Lists a folder with getdents(2). Unlike readdir(3), errors differ from the end of the list.
internal import CRastLinux
internal import Glibc

extension Descriptor {
    /// The names of all entries in a folder, without `.` and `..`, in any order.
    ///
    /// Open the descriptor for this call only: it stays at the end of the list, so a second call returns
    /// nothing.
    ///
    /// - Parameter beforeEach: called before each system call. An error that it throws ends the listing.
    /// - Returns: all names.
    /// - Throws: `SystemError` if the system cannot list all entries.
    public func names(
        beforeEach: () throws(SystemError) -> Void = {}
    ) throws(SystemError) -> [String] {
        var names: [String] = []
        var bytes = [CChar](repeating: 0, count: rast_names_bytes)
        while true {
            try beforeEach()
            let count = Int(try Self.check(rast_read_names(raw, &bytes), "list a folder"))
            if count == 0 { return names }
            for name in bytes[..<count].split(separator: 0) {
                // The data directory has only UTF-8 names, so replacing other bytes does no harm.
                let name = String(decoding: name.map { UInt8(bitPattern: $0) }, as: UTF8.self)
                if name != "." && name != ".." { names.append(name) }
            }
        }
    }
}
