// Counts the writes that do more than a plain put: with a TTL, with a slot, in transactions, and reverts.

extension Instructions {
    /// The number of keys in a transaction.
    private static let transactionKeys = 100

    static func countOtherWrites() throws {
        try countUpdates("PUT with a TTL") { request("PUT", "/kv/k\($0)?ttl=600s", body: value) }
        var sent = 0
        try countUpdates("PUT with a slot") { key in
            sent += 1
            let slot = "rast-slot:5f0c3a9e1b7d-\(sent % 256):\(sent):5f0c3a9e1b7d4c21"
            return request("PUT", "/kv/k\(key)", fields: "Idempotency-Key: \(slot)\r\n", body: value)
        }
        try countTransactions()
    }

    /// Counts overwrites of keys that the same kind of request has created.
    private static func countUpdates(_ kind: String, _ update: (Int) -> [UInt8]) throws {
        let names = (
            leader: "\(kind), on the leader, in batches of \(batch)",
            follower: "\(kind), on a follower, in batches of \(batch)"
        )
        guard isCounted(names.leader) || isCounted(names.follower) else { return }
        var cluster = try LocalTestCluster()
        try cluster.elect()
        for start in stride(from: 0, to: keys, by: batch) {
            try cluster.serve((start..<min(start + batch, keys)).map(update), expecting: "HTTP/1.1 201")
        }
        try count(names.leader, .leader, &cluster, update) { try $0.serve($1, expecting: "HTTP/1.1 200") }
        try count(names.follower, .follower, &cluster, update) { try $0.serve($1, expecting: "HTTP/1.1 200") }
    }

    /// Each transaction fills a new folder. Then each folder is deleted, and reverted to its last revision.
    private static func countTransactions() throws {
        let names = (
            leader: "transaction that creates \(transactionKeys) keys, on the leader",
            follower: "transaction that creates \(transactionKeys) keys, on a follower",
            revert: "revert of \(transactionKeys) deleted keys, on a follower"
        )
        guard [names.leader, names.follower, names.revert].contains(where: isCounted) else { return }
        var cluster = try LocalTestCluster()
        try cluster.elect()
        var folders = 0
        func create(_: Int) -> [UInt8] {
            folders += 1
            let puts = (0..<transactionKeys).map {
                #"{"put":{"key":"f\#(folders)/key-\#(1_000 + $0)","value":"\#(value)"}}"#
            }
            return request("POST", "/txn", body: #"{"then":[\#(puts.joined(separator: ","))]}"#)
        }
        for (name, member) in [
            (names.leader, LocalTestCluster.CountedMember.leader), (names.follower, .follower),
        ] {
            try count(name, member, &cluster, size: 1, create) { try $0.serve($1, expecting: "HTTP/1.1 200") }
        }
        cluster.addReaders()
        try count(names.revert, size: 1, create) { creation, isCounting in
            try cluster.serve(creation, expecting: "HTTP/1.1 200")
            let revert = #"{"prefix":"f\#(folders)/","to":\#(cluster.revision)}"#
            try cluster.serve([request("DELETE", "/kv?prefix=f\(folders)/")], expecting: "HTTP/1.1 200")
            try cluster.settle()
            cluster.counting = isCounting ? .follower : .none
            try cluster.serve([request("POST", "/revert", body: revert)], expecting: "HTTP/1.1 200")
            try cluster.settle()
            cluster.counting = .none
        }
    }

    private static func request(
        _ method: String, _ target: String, fields: String = "", body: String = ""
    ) -> [UInt8] {
        Array(
            """
            \(method) \(target) HTTP/1.1\r\nHost: 127.0.0.1:8001\r\nContent-Type: text/plain\r\n\(fields)\
            Content-Length: \(body.utf8.count)\r\n\r\n\(body)
            """.utf8)
    }
}
