// Nodes, clusters and scripted servers for the tests.
import Foundation
import Logging
import RastClient
import RastNode
import Synchronization
import Testing

/// The path of a certificate or token file that Tests/Acceptance/swift/test-products has made.
func secret(_ name: String) -> String {
    "\(ProcessInfo.processInfo.environment["TEST_SECRETS"] ?? "")/\(name)"
}

// All tests begin at once, without optimisation, and share a few threads. On a busy machine, a task can
// wait for 10 s. So a test in which something must succeed in time uses one of these durations.

/// For a test that reaches no timeout. After a quarter of it, the client would repeat a request.
let patientTimeout = Duration.seconds(200)
/// For a test that waits until a quarter of the timeout has passed, and the client tries another node.
let failoverTimeout = Duration.seconds(60)
/// For a test that waits for the whole timeout, or for the expiry or several renewals of a lease.
let outageTime = Duration.seconds(18)
/// For a lease that must not end during its test.
let lastingTTL = Duration.seconds(600)

func quickConfiguration() -> RastNode.Configuration {
    var configuration = RastNode.Configuration()
    configuration.heartbeat = .milliseconds(50)
    configuration.electionTimeout = .milliseconds(100)
    configuration.logger.logLevel = .critical
    return configuration
}

func client(
    of urls: String..., timeout: Duration = patientTimeout, log: Recorded<String> = Recorded()
) throws -> RastClient {
    try RastClient(endpoints: urls, timeout: timeout, logger: logger(recording: log))
}

/// Records each message with its metadata.
func logger(recording lines: Recorded<String>) -> Logger {
    Logger(label: "test") { _ in RecordingLog(lines: lines) }
}

private struct RecordingLog: LogHandler {
    let lines: Recorded<String>
    var logLevel = Logger.Level.info
    var metadata = Logger.Metadata()

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { lines.add("\(event.message) \(metadata) \(event.metadata ?? [:])") }
}

/// A node that keeps its data and its address through outages.
struct RestartingNode {
    private(set) var url = ""
    private var configuration = quickConfiguration()
    private var node: RastNode?

    /// `host` is a loopback address of this test alone, so that no other one takes the port in an outage.
    static func with(host: String, _ body: (inout RestartingNode) async throws -> Void) async throws {
        var node = RestartingNode()
        let directory = secret("data-\(UUID())")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        node.configuration.dataDirectory = directory
        node.configuration.host = host
        try await node.start()
        do {
            try await body(&node)
        } catch {
            try? await node.stop()
            throw error
        }
        try await node.stop()
    }

    mutating func start() async throws {
        let started = try await RastNode.start(configuration)
        configuration.port = started.port
        url = started.url
        node = started
    }

    mutating func stop() async throws { try await node.take()?.stop() }
}

func withClient(_ body: (RastClient) async throws -> Void) async throws {
    try await RastNode.withNode(quickConfiguration()) { try await body(client(of: $0.url)) }
}

func eventually(_ place: SourceLocation = #_sourceLocation, _ condition: () async throws -> Bool) async throws
{
    let deadline = ContinuousClock.now + patientTimeout
    while try await !condition() {
        try #require(ContinuousClock.now < deadline, sourceLocation: place)
        try await Task.sleep(for: .milliseconds(20))
    }
}

/// The code of a refusal, or else the name of the error's case.
func failure<Value>(of body: () async throws -> Value) async -> String {
    do {
        _ = try await body()
        return "none"
    } catch RastError.refused(_, let code, _) {
        return code
    } catch {
        return Mirror(reflecting: error).children.first?.label ?? "\(error)"
    }
}

func untilCancelled() async throws { try await Task.sleep(for: lastingTTL) }

final class Recorded<Element: Sendable>: Sendable {
    private let elements = Mutex<[Element]>([])
    var all: [Element] { elements.withLock { $0 } }
    func add(_ element: Element) { elements.withLock { $0.append(element) } }
}

extension Recorded<String> {
    func count(of words: String) -> Int { all.count { $0.contains(words) } }
}

/// Answers one request on each connection, with bytes that the test chooses.
final class ScriptedServer: Sendable {
    enum Reaction {
        case sendAndClose(String)
        case sendAndHang(String)

        static func response(_ status: Int, _ body: String = "", field: String = "Server: test") -> Self {
            .sendAndClose(
                "HTTP/1.1 \(status) X\r\nConnection: close\r\n\(field)\r\n"
                    + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
        }

        /// Asks for a pause of 60 s. So a client with `failoverTimeout` gives up at once, without any timer.
        static let overloaded = response(429, #"{"code":"overloaded"}"#, field: "Retry-After: 60")
    }

    let url: String
    let requests = Recorded<String>()
    private let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)

    /// `react` gets the number of earlier requests, and the beginning of this one. `status` responds to the
    /// client's requests for the cluster's id, which are not recorded.
    init(status: (@Sendable () -> Reaction)?, react: @escaping @Sendable (Int, String) -> Reaction) throws {
        var loopback = sockaddr_in()
        loopback.sin_family = sa_family_t(AF_INET)
        loopback.sin_addr.s_addr = inet_addr("127.0.0.1")
        var address = unsafeBitCast(loopback, to: sockaddr.self)
        var length = socklen_t(MemoryLayout<sockaddr>.size)
        guard bind(listener, &address, length) == 0, listen(listener, 64) == 0,
            getsockname(listener, &address, &length) == 0
        else { throw POSIXError(.EADDRNOTAVAIL) }
        url = "http://127.0.0.1:\(unsafeBitCast(address, to: sockaddr_in.self).sin_port.bigEndian)"
        Thread.detachNewThread { [listener, requests] in
            var connections = [listener]
            while case let connection = accept(listener, nil, nil), connection >= 0 {
                connections.append(connection)
                var bytes = [UInt8](repeating: 0, count: 8_192)
                let count = read(connection, &bytes, bytes.count)
                if count <= 0 { continue }
                let request = String(decoding: bytes[..<count], as: UTF8.self)
                let isStatus = request.hasPrefix("GET /status ")
                if !isStatus { requests.add(request) }
                switch isStatus ? status?() ?? .response(404) : react(requests.all.count - 1, request) {
                case .sendAndHang(let text): send(connection, text, text.utf8.count, Int32(MSG_NOSIGNAL))
                case .sendAndClose(let text):
                    send(connection, text, text.utf8.count, Int32(MSG_NOSIGNAL))
                    close(connections.removeLast())
                }
            }
            for connection in connections { close(connection) }
        }
    }

    convenience init(_ react: @escaping @Sendable (Int, String) -> Reaction) throws {
        try self.init(status: nil, react: react)
    }

    /// The last reaction repeats.
    convenience init(_ reactions: Reaction...) throws {
        try self.init { number, _ in reactions[min(number, reactions.count - 1)] }
    }

    deinit { shutdown(listener, Int32(SHUT_RDWR)) }

    /// The value of a header in each request.
    func fields(_ name: String) -> [String?] {
        requests.all.map { $0.components(separatedBy: "\(name): ").dropFirst().first }
            .map { $0?.components(separatedBy: "\r\n").first }
    }
}
