// Temporary directories of tests.
import Foundation

/// A temporary directory for one test.
package struct TemporaryFolder {
    package let path: String

    package init() throws {
        let parent = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"
        var template = Array("\(parent)/rast-test-XXXXXX".utf8CString)
        guard let made = mkdtemp(&template) else {
            throw Unexpected("cannot create a directory in \(parent)")
        }
        path = String(cString: made)
    }

    package func remove() { try? FileManager.default.removeItem(atPath: path) }
}
