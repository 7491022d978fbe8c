// One `rast serve` of a test: its address, its files and its process.
package import Foundation

/// A node of a ``TestCluster``, or one on its own. Its process ends with the test.
package final class TestNode {
    package let id: Int
    package let host: String
    /// 0 until a node that lets the system choose has logged its port.
    package var port: UInt16
    package var scheme = "http"
    package var program = programUnderTest
    /// The words before `program` at a plain start: a command that replaces itself by the node.
    package var launcher: [String] = []
    package let data: String
    package let logPath: String
    /// Nil while the cluster knows that the node does not run.
    package var child: ChildProcess?
    private let ownFolder: TemporaryFolder?

    /// Without the folder of a cluster, the node has one of its own.
    package init(id: Int = 1, host: String = "127.0.0.1", port: UInt16, in shared: TemporaryFolder?) throws {
        let folder = try shared ?? TemporaryFolder()
        self.id = id
        self.host = host
        self.port = port
        data = "\(folder.path)/\(id)"
        logPath = "\(data).log"
        ownFolder = shared == nil ? folder : nil
    }

    deinit {
        child?.killNow()
        ownFolder?.remove()
    }

    package var url: String { "\(scheme)://\(host):\(port)" }

    /// The id of the process.
    package var process: pid_t {
        guard let child else { preconditionFailure("node \(id) does not run") }
        return child.id
    }

    /// The log output so far.
    package var log: String {
        String(decoding: FileManager.default.contents(atPath: logPath) ?? Data(), as: UTF8.self)
    }

    /// Sends a signal, and waits for the end. Returns the exit status or the negated signal; nil if it does
    /// not end.
    package func end(_ signal: Int32, within seconds: Double = 10) -> Int32? {
        child?.send(signal)
        return child?.wait(seconds: seconds)
    }
}
