// Uses all three products, and checks that a node leaves no trace in its process.
import Client
import Foundation
import Logging
import RaftCore
import RastClient
import RastNode

func names(in folder: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
}
func text(of file: String) -> String { (try? String(contentsOfFile: file, encoding: .utf8)) ?? "" }

/// Signal handlers, limits, descriptors, and the threads other than those of SwiftNIO and Dispatch.
func processState() -> [String] {
    let status = text(of: "/proc/self/status").components(separatedBy: "\n")
    let threads = names(in: "/proc/self/task").map { text(of: "/proc/self/task/\($0)/comm") }
    return status.filter { $0.hasPrefix("SigIgn") || $0.hasPrefix("SigCgt") || $0.hasPrefix("SigBlk") }
        + [text(of: "/proc/self/limits"), "\(names(in: "/proc/self/fd").count) descriptors"]
        + threads.filter { !$0.contains(/^NIO|^app\n|Dispatch|qos|[.]/) }.sorted()
}

let secrets = CommandLine.arguments[1]
// This starts the threads of SwiftNIO and the timers of Swift, which stay.
_ = try RastClient(endpoints: ["http://127.0.0.1"])
try await Task.sleep(for: .milliseconds(1))
signal(SIGPIPE, SIG_DFL)
let before = processState()

var configuration = RastNode.Configuration()
configuration.logger.logLevel = .critical
configuration.maxConnections = 100_000
configuration.ioThreads = 2
configuration.tls = .init(certificate: "\(secrets)/node.pem", key: "\(secrets)/node-key.pem")
configuration.auditLogFile = "\(secrets)/audit"
try await RastNode.withNode(configuration) { node in
    if processState().prefix(4) != before.prefix(4) { print("the node has changed signals or limits") }
    let client = try RastClient(endpoints: [node.url], credentials: .init(caFile: "\(secrets)/node.pem"))
    let changes = try await client.watch(key: "greeting")
    try await greet(with: client)
    for try await case .put(let entry) in changes.prefix(1) {
        print(entry.value.text, "from node", NodeID(1))
    }
}

// SwiftNIO ignores SIGPIPE from its first socket on.
signal(SIGPIPE, SIG_DFL)
// A second bootstrap would trap.
LoggingSystem.bootstrap { StreamLogHandler.standardError(label: $0) }
let deadline = ContinuousClock.now + .seconds(20)
while processState() != before, .now < deadline { try await Task.sleep(for: .milliseconds(10)) }
if processState() != before {
    print("the process has changed:", Array(processState().difference(from: before)))
}
