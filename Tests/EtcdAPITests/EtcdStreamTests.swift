// Streams of etcd's API against a store: watches, and observers of elections.
import RastAPI
import RastEtcdAPI
import RastKeyValue
import Testing

@Suite struct EtcdStreamTests {
    private var etcd = EtcdStore()
    private var stream: any EtcdStream = EtcdObserver(prefix: Array("e/".utf8))

    private mutating func open(_ messages: String...) throws -> [String] {
        guard case .watch(let commands) = try EtcdStore.request(.watch, messages.joined()) else { return [] }
        stream = EtcdWatchStream(commands)
        return drain()
    }

    private mutating func drain() -> [String] {
        var messages: [[UInt8]] = []
        repeat {
            messages += stream.advance(to: etcd.store, etcd.header, token: nil).map { $0.encoded() }
        } while stream.awaitedKeys == nil
        return messages.map { String(EtcdStore.brief($0).dropFirst("{result:{".count).dropLast(2)) }
    }

    private func create(_ fields: String) -> String { #"{"create_request":{\#(fields)}}"# }

    @Test("one stream has several watches, each with its id, filters and previous values")
    mutating func several() throws {
        let opening = try open(
            create(#""key":<a>,"watch_id":1,"filters":["NOPUT"],"prev_kv":true"#), create(#""key":<a>"#),
            create(#""key":<c>"#), #"{"cancel_request":{}}"#, create(#""key":<a>,"watch_id":2"#),
            #"{"progress_request":{}}"#)
        #expect(
            opening.map { $0.prefix(45) } == [
                "H{1},watch_id:1,created:true", "H{1},created:true", "H{1},watch_id:2,created:true",
                "H{1},canceled:true",
                "H{1},watch_id:-1,created:true,canceled:true,c", "H{1},watch_id:-1",
            ])
        #expect(stream.awaitedKeys == .range(KeyRange(start: [0x61], end: [0x63, 0])))
        for call in [EtcdCall.put, .deleteRange] { etcd.ask(call, #"{"key":<a>}"#) }
        let previous = "prev_kv:{key:YQ==,create:2,mod:2,version:1}"
        #expect(drain() == ["H{3},watch_id:1,events:[{type:DELETE,kv:{key:YQ==,mod:3},\(previous)}]"])
    }

    @Test("a long past comes in parts, one message a revision, and progress only after it")
    mutating func past() throws {
        for _ in 1...1_200 { etcd.ask(.put, #"{"key":"YQ=="}"#) }
        let messages = try open(create(#""key":<a>,"start_revision":1"#), #"{"progress_request":{}}"#)
        #expect(messages.count == 1_202 && messages.last == "H{1201},watch_id:-1")
        #expect(zip(2...1_201, messages.dropFirst()).allSatisfy { $1.hasPrefix("H{\($0)},events") })
    }

    @Test("compaction cancels a watch that lacks events, but not a quiet one")
    mutating func compaction() throws {
        _ = try open(create(#""key":<q>,"progress_notify":true"#))
        for _ in 1...3 { etcd.ask(.put, #"{"key":<a>}"#) }
        etcd.ask(.compaction, #"{"revision":4}"#)
        stream.skip(through: Revision(4), isIdle: true)
        #expect(drain() == ["H{4}"])
        #expect(
            try open(create(#""key":<a>,"start_revision":3"#)).last == "header:{},canceled:true,compact:4")
        #expect(try open(create(#""key":<a>,"start_revision":4"#)).last?.hasPrefix("H{4},events") == true)
    }

    @Test("a restored store is watched from its present revision, but from no earlier one")
    mutating func restored() throws {
        etcd.store = etcd.store.forNewCluster(at: Revision(90))
        #expect(try open(create(#""key":<a>,"start_revision":89"#)).count == 2 && stream.isExhausted)
        #expect(try open(create(#""key":<a>,"start_revision":90"#)).count == 1 && !stream.isExhausted)
        etcd.ask(.put, #"{"key":<a>}"#)
        #expect(drain().first?.hasPrefix("H{91},events") == true)
    }

    @Test("a large revision is split only on request", arguments: [true, false])
    mutating func fragments(isAllowed: Bool) throws {
        let value = String(repeating: "AAAA", count: 400_000)
        for key in ["a", "b"] { etcd.ask(.put, #"{"key":<\#(key)>,"value":"\#(value)"}"#) }
        _ = try open(create(#""key":<a>,"range_end":<c>,"prev_kv":true,"fragment":\#(isAllowed)"#))
        etcd.ask(.deleteRange, #"{"key":<a>,"range_end":<c>}"#)
        let messages = stream.advance(to: etcd.store, etcd.header, token: nil).map { $0.encoded() }
        let flags = messages.map { EtcdStore.brief(Array($0.prefix(60))).contains("fragment:true") }
        #expect(flags == (isAllowed ? [true, false] : [false]))
    }

    @Test("an observer gets each value of the leader, and then the next leader")
    mutating func observer() {
        #expect(drain().isEmpty)
        for key in ["e/9", "e/1"] { etcd.ask(.put, #"{"key":<\#(key)>}"#) }
        #expect(drain() == ["H{3},kv:{key:ZS85,create:2,mod:2,version:1}"])
        for call in [EtcdCall.put, .deleteRange, .put] { etcd.ask(call, #"{"key":<e/9>}"#) }
        #expect(
            drain() == [
                "H{4},kv:{key:ZS85,create:2,mod:4,version:2}", "H{6},kv:{key:ZS8x,create:3,mod:3,version:1}",
            ])
    }
}
