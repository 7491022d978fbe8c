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

/// Ignored and caught signals, and limits.
func settings() -> [String] {
    text(of: "/proc/self/status").components(separatedBy: "\n").filter { $0.contains(/^Sig(Ign|Cgt)/) }
        + [text(of: "/proc/self/limits")]
}

/// Descriptors, and the threads other than those of SwiftNIO and Dispatch.
///
/// It omits timers: a node has none, and Dispatch opens one only when it first has to wait for a clock.
func resources() -> Set<String> {
    let descriptors = names(in: "/proc/self/fd").compactMap { number in
        (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(number)"))
            .map { "descriptor \(number): \($0)" }
    }
    let threads = names(in: "/proc/self/task").map { text(of: "/proc/self/task/\($0)/comm") }
    return Set(
        descriptors.filter { !$0.contains("timerfd") }
            + threads.filter { !$0.contains(/^$|^NIO|^app\n|Dispatch|qos|[.]/) })
}

let secrets = CommandLine.arguments[1]
// This starts the event loops of SwiftNIO and Dispatch, which stay. For Dispatch, a timer must be pending.
_ = try RastClient(endpoints: ["http://127.0.0.1"])
DispatchQueue.global().asyncAfter(deadline: .now() + 3600) {}
try await Task.sleep(for: .milliseconds(1))
signal(SIGPIPE, SIG_DFL)
let before = (settings: settings(), resources: resources())

var configuration = RastNode.Configuration()
configuration.logger.logLevel = .critical
configuration.maxConnections = 100_000
configuration.ioThreads = 2
configuration.tls = .init(certificate: "\(secrets)/node.pem", key: "\(secrets)/node-key.pem")
configuration.auditLogFile = "\(secrets)/audit"
try await RastNode.withNode(configuration) { node in
    if settings() != before.settings { print("the node has changed signals or limits") }
    let client = try RastClient(
        endpoints: [node.url], credentials: .init(caFile: "\(secrets)/node.pem"), timeout: .seconds(120))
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
let deadline = ContinuousClock.now + .seconds(60)
while !resources().isSubset(of: before.resources), .now < deadline {
    try await Task.sleep(for: .milliseconds(10))
}
for resource in resources().subtracting(before.resources) { print("the node has left behind", resource) }
if settings() != before.settings { print("the node has changed signals or limits for good") }
