// A client that writes more than the cluster admits, so that its writes wait before the log.
internal import RastLocalNode

/// The condition of each write fails. So the log carries the value, but the store stays small.
final class GreedyClient {
    private let network: SimulatedNetwork
    /// By the number of the write; nil without a response.
    private var statuses: [Int?] = []

    static let valueBytes = 16 << 10
    private static let prefix = "~flood/"

    init(_ network: SimulatedNetwork) { self.network = network }

    /// The number of its writes that have passed the log.
    var servedCount: Int { statuses.count { $0 == 412 } }

    func write(at node: Machine, timeout milliseconds: UInt64 = 5_000, onEnd: @escaping () -> Void = {}) {
        let (number, value) = (statuses.count, [UInt8](repeating: UInt8(ascii: "g"), count: Self.valueBytes))
        statuses.append(nil)
        let line = "PUT /kv/\(Self.prefix)\(number)?redirect=no&timeout=\(milliseconds)ms"
        network.call(line, field: "If-Match: *", body: value, at: "greedy:1", to: node) { [self] in
            statuses[number] = $0?.status
            onEnd()
        }
    }

    /// The number of the write in a command of the log, if it is one of this client.
    static func number(in command: [UInt8]) -> Int? {
        guard command.count > valueBytes,
            let start = command.indices.prefix(400).first(where: { command[$0...].starts(with: prefix.utf8) })
        else { return nil }
        let digits = command[(start + prefix.utf8.count)...].prefix { $0 != UInt8(ascii: "\"") }
        return Int(String(decoding: digits, as: UTF8.self))
    }

    /// A served write is applied once, a refused one never, and any other one at most once.
    func check(applied numbers: [Int]) throws(Violation) {
        var counts = statuses.map { _ in 0 }
        for number in numbers { counts[number] += 1 }
        for (number, status) in statuses.enumerated() {
            let allowed = status == 412 ? 1...1 : status == 429 || status == 503 ? 0...0 : 0...1
            if allowed.contains(counts[number]) { continue }
            throw Violation(
                "flood: write \(number) gets \(status ?? 0), and is applied \(counts[number]) times")
        }
    }
}
