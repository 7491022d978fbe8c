// Temporary directories of tests.
import Foundation

/// A temporary directory for one test.
struct TemporaryFolder {
    let path: String

    init() throws {
        let parent = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"
        var template = Array("\(parent)/rast-failure-XXXXXX".utf8CString)
        guard let made = mkdtemp(&template) else {
            throw Spawner.Failure(description: "cannot create a directory in \(parent)")
        }
        path = String(cString: made)
    }

    func remove() { try? FileManager.default.removeItem(atPath: path) }
}
