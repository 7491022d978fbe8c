// A script that fills folders, and then deletes them all at the same time (rule 50).
internal import RaftCore
internal import RastJSON
internal import RastKeyValue
internal import RastLocalNode

/// Each folder goes with one small request, to any node, and in any of the ways that remove many keys.
///
/// The client ignores the outcomes of its deletes. ``BulkWriteCheck`` and ``VersionsMemoryCheck`` judge
/// their effect. The names of the folders end with a slash or with other punctuation, and ``MergeCheck``
/// verifies that they displace no version of a setting beside them.
final class SweepingClient {
    private let network: SimulatedNetwork
    private var random: Random
    private let separator: Unicode.Scalar
    /// By folder: the revision that has filled it.
    private var revisions: [UInt64] = []

    static let prefix = "~sweep/jobs"
    static let keysPerFolder = 20
    private static let folderCount = 12
    private static let value = String(repeating: "s", count: 500)

    private var world: SimulatedWorld { network.world }

    static func takesPart(in plan: SimulationPlan) -> Bool { plan.seed % 11 == 7 }

    /// Starts one in every eleventh run. It has its own random source, so that all other runs stay the same.
    static func draw(on network: SimulatedNetwork) {
        guard takesPart(in: network.plan) else { return }
        SweepingClient(network).rest()
    }

    private init(_ network: SimulatedNetwork) {
        self.network = network
        random = Random(seed: mix(network.plan.seed, 0x5EE9))
        separator = ["/", ".", "_"][Int(network.plan.seed / 11 % 3)]
    }

    private func anyNode() -> Machine { network.nodes[random.index(network.nodes.count)] }

    private func rest() { world.after(random.draw(1_000...15_000) * millisecond) { [self] in fill() } }

    private func folder(_ number: Int) -> String { "\(Self.prefix)\(separator)\(number)" }

    private func fill() {
        guard world.now < world.runEnd else { return }
        if revisions.count < 2 {
            let value = Array("\(world.now)".utf8)
            network.call("PUT /kv/~sweep/config.db.host?redirect=no", body: value, to: anyNode()) { _ in }
        }
        let puts = (0..<Self.keysPerFolder).map {
            #"{"put":{"key":"\#(folder(revisions.count))\#(separator)\#($0)","value":"\#(Self.value)"}}"#
        }
        let body = #"{"then":[\#(puts.joined(separator: ","))]}"#
        network.call("POST /txn?redirect=no", body: Array(body.utf8), to: anyNode()) { [self] response in
            if let response, response.status == 200 {
                revisions.append(JSONMembers(response.body).revision().rawValue)
            }
            if revisions.count == Self.folderCount || response?.status == 507 { return sweep() }
            world.after(random.draw(1...100) * millisecond) { [self] in fill() }
        }
    }

    private func sweep() {
        for (number, revision) in exchange(&revisions, with: []).enumerated() {
            let (line, body) = request(removing: folder(number), filledAt: revision)
            network.call(line, body: Array(body.utf8), to: anyNode()) { _ in }
        }
        rest()
    }

    private func request(removing folder: String, filledAt revision: UInt64) -> (line: String, body: String) {
        let prefix = "\(folder)\(separator)"
        let end = "\(folder)\(Unicode.Scalar(UInt8(ascii: separator) + 1))"
        return switch random.index(5) {
        case 0: ("DELETE /kv?prefix=\(prefix)&redirect=no", "")
        case 1: ("POST /txn?redirect=no", #"{"then":[{"delete":{"prefix":"\#(prefix)"}}]}"#)
        case 2: ("POST /revert?redirect=no", #"{"prefix":"\#(prefix)","to":\#(revision - 1)}"#)
        case 3: ("POST /undo?redirect=no", #"{"revisions":[\#(revision)]}"#)
        default:
            (
                "POST /v3/kv/deleterange",
                #"{"key":"\#(base64(prefix))","range_end":"\#(base64(end))"}"#
            )
        }
    }

    private func base64(_ text: String) -> String {
        var bytes: [UInt8] = []
        bytes.append(base64: Array(text.utf8).span)
        return String(decoding: bytes, as: UTF8.self)
    }
}
