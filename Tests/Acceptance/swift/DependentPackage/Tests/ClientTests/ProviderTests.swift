// The provider for swift-configuration.
import Configuration
import ConfigurationTesting
import Foundation
import RaftCore
import RastClient
import RastConfiguration
import RastNode
import ServiceLifecycle
import Testing

private func typed(_ text: String, _ type: String) -> RastValue {
    RastValue(bytes: text.utf8, contentType: "application/\(type)")
}

/// A value as `curl -d` stores it.
private func untyped(_ text: String) -> RastValue { typed(text, "octet-stream") }

private func whileRunning(_ provider: RastProvider, _ body: () async throws -> Void) async throws {
    let service = Task { try await provider.run() }
    defer { service.cancel() }
    try await body()
    service.cancel()
    try await service.value
}

@Suite("Provider", .timeLimit(.minutes(5)))
struct ProviderTests {
    @Test("it passes the suite of swift-configuration")
    func compatibility() async throws {
        let values = [
            "string": ["Hello", "Other Hello"], "int": ["42", "24"], "double": ["3.14", "2.72"],
            "bool": ["true", "false"], "bytes": ["magic", "magic2"],
            "stringy/array": [#"["Hello","World"]"#, #"["Hello","Swift"]"#],
            "inty/array": ["[42,24]", "[16,32]"],
            "doubly/array": ["[3.14,2.72]", "[0.9,1.8]"],
            "booly/array": ["[true,false]", "[false,true,true]"],
            "byteChunky/array": [#"["bWFnaWM=","bWFnaWMy"]"#, #"["bWFnaWM=","bWFnaWMy","bWFnaWM="]"#],
        ]
        try await withClient { client in
            try await client.transaction(
                then: values.flatMap {
                    [.put("a/\($0)", untyped($1[0])), .put("a/other/\($0)", untyped($1[1]))]
                })
            try await ProviderCompatTest(provider: RastProvider(client: client, prefix: "a/")).runTest()
        }
    }

    @Test("values from curl and from `rast import` read as the requested type")
    func types() async throws {
        let cases: [(RastValue, ConfigType, ConfigContent?)] = [
            (untyped("80\n"), .int, 80), (untyped("80"), .string, "80"), (untyped("80"), .double, 80.0),
            (untyped(" a \r\n"), .string, " a "), (untyped(""), .string, ""),
            (untyped("null"), .string, "null"),
            (untyped(#""a""#), .string, #""a""#), (untyped("On"), .bool, true),
            (untyped("a\n"), .bytes, .bytes([97, 10])),
            (untyped("a, b c\n"), .stringArray, .stringArray(["a", "b c"])),
            (untyped(""), .intArray, .intArray([])), (typed(#""a\"""#, "json"), .string, #"a""#),
            (typed("null", "json"), .string, nil), (typed("~", "yaml; slashes=1"), .int, nil),
            (typed("no", "yaml"), .bool, false), (typed("0x1F", "yaml"), .int, 31),
            (typed("1.10", "json"), .string, "1.10"),
            (typed(#"["no",true]"#, "json; bare-items=1"), .boolArray, .boolArray([false, true])),
            (typed(#"["a",80]"#, "json"), .stringArray, .stringArray(["a", "80"])),
        ]
        try await withClient { client in
            try await client.transaction(then: cases.indices.map { .put("\($0)", cases[$0].0) })
            let provider = try await RastProvider(client: client, prefix: "")
            for (index, (value, type, content)) in cases.enumerated() {
                let result = try provider.value(forKey: AbsoluteConfigKey(["\(index)"]), type: type)
                #expect(result.value?.content == content, "\(value) as \(type)")
            }
        }
    }

    @Test("mutated values read as a value or an error, never a trap")
    func mutations() async throws {
        let originals = [#"["a",80,true]"#, "0x7fffffffffffffff", "1.5e3", #""bWFnaWM=""#, "1, 2\n"]
        let types: [ConfigType] = [.string, .int, .double, .bool, .stringArray, .intArray, .byteChunkArray]
        var random = Random(seed: 1)
        let writes: [RastOperation] = (0..<500).map { number in
            var value = typed(originals[number % originals.count], "json")
            value.bytes[Int(random.next(below: UInt64(value.bytes.count)))] = UInt8(random.next(below: 256))
            return .put("\(number)", value)
        }
        try await withClient { client in
            try await client.transaction(then: writes)
            let provider = try await RastProvider(client: client, prefix: "")
            let results = writes.indices.flatMap { number in
                types.map { try? provider.value(forKey: AbsoluteConfigKey(["\(number)"]), type: $0) }
            }
            #expect(Set(results.map { $0 == nil }) == [false, true])
        }
    }

    @Test("values are secrets by default, and a wrong one is logged once by its key")
    func secrets() async throws {
        try await RastNode.withNode(quickConfiguration()) { node in
            let log = Recorded<String>()
            let client = try client(of: node.url, log: log)
            try await client.put("a/db/port", "hunter2")
            let provider = try await RastProvider(client: client, prefix: "a/")
            #expect(try provider.value(forKey: ["db", "port"], type: .string).value?.isSecret == true)
            let error = #expect(throws: (any Error).self) {
                try provider.value(forKey: ["db", "port"], type: .int)
            }
            #expect(ConfigReader(provider: provider).int(forKey: "db.port", default: 1) == 1)
            #expect(log.count(of: "a/db/port") == 1)
            #expect(!"\(log.all) \(error as Any) \(provider) \(provider.snapshot())".contains("hunter2"))
            let open = try await RastProvider(
                client: client, prefix: "a/", secretsSpecifier: .specific(["a/b"]))
            #expect(try open.value(forKey: ["db", "port"], type: .string).value?.isSecret == false)
        }
    }

    @Test("snapshots never mix transactions")
    func snapshots() async throws {
        try await withClient { client in
            let provider = try await RastProvider(client: client, prefix: "db/", allowEmpty: true)
            try await whileRunning(provider) {
                let writer = Task {
                    for number in 1...100 {
                        try await client.transaction(then: [
                            .put("db/a", "\(number)"), .put("db/b", "\(number)"),
                        ])
                    }
                }
                try await ConfigReader(provider: provider).watchSnapshot { snapshots in
                    for await snapshot in snapshots {
                        #expect(snapshot.int(forKey: "a") == snapshot.int(forKey: "b"))
                        if snapshot.int(forKey: "a") == 100 { break }
                    }
                }
                try await writer.value
            }
        }
    }

    @Test("a watcher gets the current value, and then only changes of its key")
    func watchers() async throws {
        try await withClient { client in
            try await client.put("a", "1")
            let provider = try await RastProvider(client: client, prefix: "")
            let reader = ConfigReader(provider: provider)
            let values = Recorded<Int?>()
            try await whileRunning(provider) {
                let watcher = Task {
                    try await reader.watchInt(forKey: "a") { for await value in $0 { values.add(value) } }
                }
                defer { watcher.cancel() }
                try await eventually { values.all == [1] }
                try await client.transaction(then: [.put("a", "1"), .put("b", "1")])
                try await eventually { reader.int(forKey: "b") == 1 }
                try await client.put("a", "2")
                try await eventually { values.all.last == 2 }
                try await client.delete("a")
                try await eventually { values.all.count >= 3 }
                #expect(values.all == [1, 2, nil])
            }
        }
    }

    @Test("in an outage it keeps its values and logs that, and starts only with allowMissing")
    func outage() async throws {
        try await RestartingNode.with(host: "127.0.0.33") { node in
            let log = Recorded<String>()
            let hasty = try client(of: node.url, timeout: outageTime, log: log)
            try await client(of: node.url).put("a", "1")
            let provider = try await RastProvider(client: hasty, prefix: "")
            try await whileRunning(provider) {
                try await node.stop()
                async let fetch = failure { try await provider.fetchValue(forKey: ["a"], type: .int) }
                async let start = failure { try await RastProvider(client: hasty, prefix: "") }
                let late = try await RastProvider(client: hasty, prefix: "", allowMissing: true)
                let failures = await [fetch, start]
                #expect(failures == ["unavailable", "unavailable"])
                try await eventually { provider.isStale }
                #expect(ConfigReader(provider: provider).int(forKey: "a") == 1)
                #expect(ConfigReader(provider: late).int(forKey: "a") == nil)
                try await whileRunning(late) {
                    try await node.start()
                    try await client(of: node.url).put("a", "2")
                    for provider in [provider, late] {
                        try await eventually { ConfigReader(provider: provider).int(forKey: "a") == 2 }
                        #expect(!provider.isStale)
                    }
                }
            }
            #expect(log.count(of: "keeping the last settings") == 1)
            #expect(log.count(of: "current again") == 2)
        }
    }

    @Test("a revoked token does not end the service, but a graceful shutdown does")
    func shutdown() async throws {
        let current = "HTTP/1.1 200 OK\r\n\r\n" + #"{"event":"progress","id":"1","revision":1}"# + "\n"
        let server = try ScriptedServer(.sendAndClose(current), .response(401, #"{"code":"unauthorized"}"#))
        let log = Recorded<String>()
        let provider = try await RastProvider(
            client: client(of: server.url, log: log), prefix: "", allowEmpty: true)
        let group = ServiceGroup(services: [provider], logger: logger(recording: Recorded()))
        async let end: Void = group.run()
        try await eventually { server.requests.all.count >= 3 }
        await group.triggerGracefulShutdown()
        try await end
        #expect(log.count(of: "unauthorized") == 1)
    }

    @Test("with allowEmpty, the prefix may be empty at startup and later, without a warning")
    func optionalPrefix() async throws {
        try await RastNode.withNode(quickConfiguration()) { node in
            let log = Recorded<String>()
            let client = try client(of: node.url, log: log)
            let provider = try await RastProvider(client: client, prefix: "shop/", allowEmpty: true)
            let reader = ConfigReader(provider: provider)
            try await whileRunning(provider) {
                try await client.put("shop/port", "6000")
                try await eventually { reader.int(forKey: "port") == 6000 }
                try await client.delete("shop/port")
                try await eventually { reader.int(forKey: "port") == nil }
                #expect(log.all.isEmpty)
                #expect(!provider.isStale)
            }
        }
    }

    @Test("without allowEmpty, a mistyped prefix is an error at startup", arguments: [false, true])
    func mistypedPrefix(allowMissing: Bool) async throws {
        try await withClient { client in
            try await client.put("shop/port", "6000")
            let error = await #expect(throws: RastError.self) {
                try await RastProvider(client: client, prefix: "shpo/", allowMissing: allowMissing)
            }
            #expect(error?.description.contains(#""shpo/" contains no keys"#) == true)
        }
    }

    @Test("a prefix that is not a name with a separator needs partial", arguments: ["shop", "shop/*", "/"])
    func flawedPrefix(prefix: String) async throws {
        try await withClient { client in
            try await client.put("\(prefix)port", "6000")
            let error = await #expect(throws: RastError.self) {
                try await RastProvider(client: client, prefix: prefix)
            }
            #expect(error?.description.contains("`partial: true`") == true)
            _ = try await RastProvider(client: client, prefix: prefix, partial: true)
        }
    }

    @Test("without allowEmpty, the last values remain from the deletion of the prefix until keys return")
    func deletedPrefix() async throws {
        try await RastNode.withNode(quickConfiguration()) { node in
            let log = Recorded<String>()
            let client = try client(of: node.url, log: log)
            try await client.transaction(then: [.put("shop/port", "6000"), .put("shop/host", "db1")])
            let provider = try await RastProvider(client: client, prefix: "shop/")
            let reader = ConfigReader(provider: provider)
            try await whileRunning(provider) {
                try await client.transaction(then: [.delete("shop/port"), .delete("shop/host")])
                try await eventually { log.count(of: "contains no keys") == 1 }
                #expect(provider.isStale)
                #expect(reader.int(forKey: "port") == 6000)
                #expect(try await reader.fetchInt(forKey: "port") == 6000)
                try await client.put("shop/host", "db2")
                try await eventually { log.count(of: "current again") == 1 }
                #expect(!provider.isStale)
                #expect(reader.string(forKey: "host") == "db2")
                #expect(try await reader.fetchInt(forKey: "port") == nil)
            }
        }
    }

    @Test("bytesDecoder decodes single values and arrays, and rejects other encodings")
    func bytesDecoder() async throws {
        try await withClient { client in
            try await client.transaction(then: [
                .put("key", untyped("aGVsbG8=\n")), .put("keys", typed(#"["00ff","1234"]"#, "json")),
            ])
            let base64 = try await RastProvider(client: client, prefix: "", bytesDecoder: .base64)
            let hex = try await RastProvider(client: client, prefix: "", bytesDecoder: .hex)
            #expect(ConfigReader(provider: base64).bytes(forKey: "key") == Array("hello".utf8))
            #expect(ConfigReader(provider: hex).byteChunkArray(forKey: "keys") == [[0, 255], [18, 52]])
            #expect(throws: (any Error).self) { try hex.value(forKey: ["key"], type: .bytes) }
        }
    }

    @Test("a token that is revoked during an outage is logged as a new reason")
    func changingReason() async throws {
        let current = "HTTP/1.1 200 OK\r\n\r\n" + #"{"event":"progress","id":"1","revision":1}"# + "\n"
        let server = try ScriptedServer(
            .sendAndClose(current), .overloaded, .response(401, #"{"code":"unauthorized"}"#))
        let log = Recorded<String>()
        let client = try client(of: server.url, timeout: failoverTimeout, log: log)
        try await whileRunning(RastProvider(client: client, prefix: "", allowEmpty: true)) {
            try await eventually { server.requests.all.count >= 5 }
        }
        #expect(log.count(of: "keeping the last settings") == 2)
        #expect(log.count(of: "unauthorized") == 1)
    }
}
