// Runs the operations whose instructions callgrind counts. Started by Benchmarks/instructions.
import CCallgrind
import Glibc
import RastLocalNode

@main
struct Instructions {
    static let keys = 4_000
    static let requests = 3_200
    /// Requests per loop iteration, as with 64 connections.
    static let batch = 32
    /// A prime step through the numbers of the keys, for a fixed order that is not sorted.
    static let keyStep = 1_237
    static let value = String(repeating: "v", count: 64)
    /// Whether to parse each head twice, which the check must detect.
    static let isSlowed = CommandLine.arguments.contains("--slowed")
    /// Counts only operations whose name contains this text; nil counts all.
    static let only = CommandLine.arguments.dropFirst().first { $0 != "--slowed" }

    static func main() throws {
        guard callgrind_is_counting() != 0 else {
            print("Instructions counts only under callgrind: run Benchmarks/instructions")
            exit(2)
        }
        var cluster = try LocalTestCluster()
        try cluster.elect()
        let puts = (0..<keys).map(put)
        for start in stride(from: 0, to: keys, by: batch) {
            try cluster.serve(Array(puts[start..<min(start + batch, keys)]), expecting: "HTTP/1.1 201")
        }
        try count("PUT, on the leader, in batches of \(batch)", .leader, &cluster, put) {
            try $0.serve($1, expecting: "HTTP/1.1 200")
        }
        try count("PUT, on a follower, in batches of \(batch)", .follower, &cluster, put) {
            try $0.serve($1, expecting: "HTTP/1.1 200")
        }
        try count("PUT, on the leader, alone", .leader, &cluster, size: 1, put) {
            try $0.serve($1, expecting: "HTTP/1.1 200")
        }
        try count("GET, linearizable, on the leader, in batches of \(batch)", .leader, &cluster, get) {
            try $0.serve($1, expecting: "HTTP/1.1 200")
        }
        try count("GET, local", .leader, &cluster, local) { try $0.serve($1, expecting: "HTTP/1.1 200") }
        try count("gRPC Put, on the leader, in batches of \(batch)", .leader, &cluster, key) {
            try $0.call("KV/Put", $1.map { [1: .bytes($0), 2: .bytes(Array(value.utf8))] })
        }
        try count("gRPC Range, on the leader, in batches of \(batch)", .leader, &cluster, key) {
            try $0.call("KV/Range", $1.map { [1: .bytes($0)] })
        }
        try count("HTTP/2 GET, on the leader, in batches of \(batch)", .leader, &cluster, key) {
            try $0.get(paths: $1.map { "/kv/" + String(decoding: $0, as: UTF8.self) })
        }
        try count("PUT, parsed only", .leader, &cluster, put) { try $0.parse($1) }
        try count("GET, parsed only", .leader, &cluster, get) { try $0.parse($1) }
        cluster.addReaders()
        try count("PUT, on the leader, alone, followers read", .leader, &cluster, size: 1, put) {
            try $0.serve($1, expecting: "HTTP/1.1 200")
        }
        try countSteps()
        try countWithFullBudget()
        try countOtherWrites()
    }

    static func isCounted(_ name: String) -> Bool { only.map { name.contains($0) } ?? true }

    /// Counts updates of a store in use: each one creates a list of versions, and evicts another one.
    private static func countWithFullBudget() throws {
        let name = "PUT, on a follower, with a full budget of versions"
        guard isCounted(name) else { return }
        let keys = 2_000
        let folders = 100
        func update(_ number: Int) -> [UInt8] { put(path: "svc/team-\(number % folders)/key-\(number)") }
        // This budget holds the versions of a few hundred keys.
        var cluster = try LocalTestCluster(versionBytesMax: 128 << 10)
        try cluster.elect()
        for status in ["HTTP/1.1 201", "HTTP/1.1 200"] {
            for start in stride(from: 0, to: keys, by: batch) {
                let numbers = start..<min(start + batch, keys)
                try cluster.serve(numbers.map { update($0 * keyStep % keys) }, expecting: status)
            }
        }
        guard cluster.hasEvictedVersions else { throw UnexpectedResult.budgetNotFull }
        try count(name, .follower, &cluster, keys: keys, update) {
            try $0.serve($1, expecting: "HTTP/1.1 200")
        }
    }

    private static func countSteps() throws {
        var pipeline = PutPipeline()
        for start in stride(from: 0, to: PutPipeline.keys, by: batch) {
            let puts = (start..<min(start + batch, PutPipeline.keys)).map(put)
            try pipeline.run(puts, expecting: "HTTP/1.1 201")
        }
        for step in PutStep.allCases {
            try count(step.rawValue, keys: PutPipeline.keys, put) { requests, isCounting in
                pipeline.counting = isCounting ? step : nil
                try pipeline.run(requests, expecting: "HTTP/1.1 200")
            }
        }
    }

    /// As ``count(_:keys:size:_:_:)``, of what one member of `cluster` does.
    static func count(
        _ name: String, _ counting: LocalTestCluster.CountedMember, _ cluster: inout LocalTestCluster,
        keys: Int = keys, size: Int = batch,
        _ request: (Int) -> [UInt8], _ serve: (inout LocalTestCluster, [[UInt8]]) throws -> Void
    ) throws {
        try count(name, keys: keys, size: size, request) { requests, isCounting in
            cluster.counting = isCounting ? counting : .none
            try serve(&cluster, requests)
            cluster.counting = .none
        }
    }

    /// Runs requests, counts their instructions, and writes the count with this name.
    static func count(
        _ name: String, keys: Int = keys, size: Int = batch, _ request: (Int) -> [UInt8],
        _ serve: (_ requests: [[UInt8]], _ isCounting: Bool) throws -> Void
    ) throws {
        guard isCounted(name) else { return }
        // The first pass is a warm-up without counting, for lazy initialisation.
        let count = size == 1 ? requests / batch : requests
        for isCounting in [false, true] {
            var number = 0
            for _ in stride(from: 0, to: isCounting ? count : size, by: size) {
                var batch: [[UInt8]] = []
                for _ in 0..<size {
                    batch.append(request(number * keyStep % keys))
                    number += 1
                }
                try serve(batch, isCounting)
            }
        }
        callgrind_write("\(name)|\(count)")
    }

    private static func key(_ number: Int) -> [UInt8] { Array("k\(number)".utf8) }

    // The requests are those of curl and wrk.

    private static func put(_ key: Int) -> [UInt8] { put(path: "k\(key)") }

    private static func put(path: String) -> [UInt8] {
        Array(
            """
            PUT /kv/\(path) HTTP/1.1\r\nHost: 127.0.0.1:8001\r\nContent-Type: text/plain\r\n\
            Content-Length: \(value.utf8.count)\r\n\r\n\(value)
            """.utf8)
    }

    private static func get(_ key: Int) -> [UInt8] {
        Array("GET /kv/k\(key) HTTP/1.1\r\nHost: 127.0.0.1:8001\r\n\r\n".utf8)
    }

    private static func local(_ key: Int) -> [UInt8] {
        Array("GET /kv/k\(key)?consistency=local HTTP/1.1\r\nHost: 127.0.0.1:8001\r\n\r\n".utf8)
    }
}
