// The manual's figures for the size of a machine follow from the memory plan and the store's own count.
import Foundation
import RaftCore
import RastKeyValue
import RastServer
import RastSystem
import Testing

@Suite("The sizing table in the manual")
struct SizingTableTests {
    private let page: String
    private let configuration: NodeConfiguration

    init() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../../docs/operations/machines.md")
        page = try String(contentsOf: file, encoding: .utf8).split(whereSeparator: \.isWhitespace)
            .joined(separator: " ")
        configuration = try NodeConfiguration(
            node: NodeID(1), listen: HostPort(host: "127.0.0.1", port: 1), advertise: nil, peers: [], data: ""
        )
    }

    private static let megabytes = [256, 512, 1_024, 2_048, 4_096, 8_192, 24_576]
    private static let ttl = Lifetime.ttl(milliseconds: 60_000)

    /// The memory that a store counts for one key.
    private func cost(key: Int, value: Int, _ lifetime: Lifetime) -> Int {
        let step = Transaction.Step.put(
            key: Array(repeating: 0x6B, count: key), value: Array(repeating: 0x76, count: value),
            contentType: [], lifetime: lifetime)
        var (store, command) = (Store(), [UInt8]())
        Command.append(Transaction(then: [step]), at: .zero, to: &command)
        _ = store.apply(command.span, index: 1)
        return store.memoryBytes
    }

    /// The same beyond its name and value. Allocations are rounded, so this is the mean of 16 sizes.
    private func overhead(_ lifetime: Lifetime) -> Int {
        ((0..<16).reduce(0) { $0 + cost(key: 40, value: $1, lifetime) - 40 - $1 } + 8) / 16
    }

    /// Rounds down to two digits.
    private func text(_ count: Int) -> String {
        var unit = 1
        while count / unit >= 100 { unit *= 10 }
        let digits = Array("\(count / unit * unit)")
        return digits.indices.map { "\($0 > 0 && (digits.count - $0) % 3 == 0 ? "," : "")\(digits[$0])" }
            .joined()
    }

    private func text(megabytes: Int) -> String {
        guard megabytes >= 1_024 else { return "\(megabytes) MiB" }
        let tenths = megabytes * 10 / 1_024
        return "\(tenths / 10)\(tenths % 10 == 0 ? "" : ".\(tenths % 10)") GiB"
    }

    @Test("the overhead per key is the one that the store counts")
    func overheads() {
        let words = "\(overhead(.unbounded)) bytes per key, or \(overhead(Self.ttl)) with a TTL or lease"
        let isThere = page.contains(words)
        #expect(isThere, "\(words)")
    }

    @Test("each row has the limit of the plan, and the keys that fit", arguments: megabytes)
    func row(megabytes: Int) {
        let limit = MemoryPlan(memory: UInt64(megabytes) << 20, for: configuration).storeBytes
        let cells = [
            text(megabytes: megabytes), text(megabytes: limit >> 20),
            text(limit / cost(key: 24, value: 100, .unbounded)),
            text(limit / 8 * 7 / cost(key: 40, value: 300, Self.ttl)),
        ]
        let row = "| \(cells.joined(separator: " | ")) |"
        let isThere = page.contains(row)
        #expect(isThere, "\(row)")
    }

    @Test("TLS lowers the limit by no more than the manual says", arguments: megabytes)
    func tls(megabytes: Int) throws {
        var secured = configuration
        secured.security.clientTLS.certificate = "node.pem"
        let limits = [configuration, secured].map { MemoryPlan(memory: UInt64(megabytes) << 20, for: $0) }
        let percent = try #require(page.firstMatch(of: /TLS lowers it by up to (\d+)%/).flatMap { Int($0.1) })
        #expect(limits[1].storeBytes * 100 >= limits[0].storeBytes * (100 - percent))
    }
}
