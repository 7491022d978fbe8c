// The files in a node's folder, which `rast apply` installs on the node's host.
internal import Glibc
internal import RastKeyValue
internal import RastProgramSupport
internal import RastTLS

struct NodeFile {
    /// The path within the node's folder.
    let name: String
    let bytes: [UInt8]
    var isExecutable = false

    var hash: String { hexadecimalHash(of: bytes) }

    /// Includes subfolders, but neither hidden files nor the backups of editors.
    static func all(in folder: String, prefix: String = "") throws(StartFailure) -> [NodeFile] {
        var files: [NodeFile] = []
        for name in try Path.names(inFolder: folder) where !name.hasPrefix(".") && !name.hasSuffix("~") {
            let path = "\(folder)/\(name)"
            guard let status = Path.regularFileStatus(path) else {
                files += try all(in: path, prefix: "\(prefix)\(name)/")
                continue
            }
            let bytes = try fileContents(path)
            files.append(
                NodeFile(name: prefix + name, bytes: bytes, isExecutable: status.st_mode & S_IXUSR != 0))
        }
        return files
    }
}

/// SHA-256, as `sha256sum` prints it.
func hexadecimalHash(of bytes: [UInt8]) -> String {
    String(decoding: Hexadecimal.digits(of: Crypto.sha256(bytes)), as: UTF8.self)
}
