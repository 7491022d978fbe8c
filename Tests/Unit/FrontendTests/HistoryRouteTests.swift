// Versions, reads at a time, reverts and purges on a node in memory.
import RaftCore
import RastFrontend
import RastLocalNode
import Testing

@Suite("History and undo")
struct HistoryRouteTests {
    private let node: LocalNode
    private let admin: String

    init() throws {
        node = try LocalNode.leader()
        admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        for (key, value) in [("a", "1"), ("b", "1"), ("a", "2"), ("c", "1"), ("t?ttl=1h", "1")] {
            _ = try node.ask("PUT /kv/app/\(key)", value, as: admin)
        }
        _ = try node.ask("DELETE /kv/app/b", as: admin)
    }

    @Test("a revert is planned, done once at one revision, and can be reverted")
    func revert() throws {
        let counts = #""restored":2,"deleted":1,"skipped":1,"skippedKeys":["app/t"]"#
        #expect(
            try node.ask("POST /revert", #"{"prefix":"app/","to":3,"dryRun":true}"#, as: admin).text
                == #"{"revision":7,\#(counts),"restoredKeys":["app/a","app/b"],"deletedKeys":["app/c"],"#
                + #""displaced":{"fits":true,"budget":67108864,"bytes":224,"skipped":0}}"# + "\n")
        for _ in 0..<2 {
            let response = try node.ask(
                "POST /revert", #"{"prefix":"app/","to":3}"#, as: admin + "Idempotency-Key: k\r\n")
            #expect(response.text == #"{"revision":8,\#(counts)}"# + "\n")
        }
        #expect(try node.ask("GET /kv/app/a", as: admin).text == "1")
        #expect(try node.ask("POST /revert", #"{"key":"app/a","to":"7"}"#, as: admin).status == 200)
        #expect(try node.ask("GET /kv/app/a", as: admin).text == "2")
    }

    @Test("a list of changes leaves out expiring keys and the earliest states only on request")
    func leftOut() throws {
        func changes(_ query: String) throws -> String {
            try node.ask("GET /kv?prefix=app/&history&limit=2\(query)", as: admin).text
        }
        func revisions(_ query: String) throws -> [Substring] {
            try changes("&earliest=no" + query).matches(of: /"revision":(\d+)/).map(\.1)
        }
        #expect(try revisions("") == ["7", "6"])
        #expect(try revisions("&expiring=no") == ["7", "5"])
        #expect(try changes("&expiring=no").contains(#","earliest":{"revert":"#))
        #expect(try changes("&earliest=no").hasSuffix(#""keys":["app/t"]}],"more":true}"# + "\n"))
        for target in ["/kv?expiring=no", "/kv?history&expiring=maybe", "/kv/app/a?history&expiring=no"] {
            #expect(try node.ask("GET \(target)", as: admin).status == 400)
        }
    }

    private func revisions(_ target: String) throws -> [Int] {
        let text = try node.ask("GET \(target)", as: admin).text
        return text.split(separator: #""earliest""#)[0].matches(of: /"revision":(\d+)/).compactMap {
            Int($0.1)
        }
    }

    @Test("from, to and by select the changes of a folder and the versions of a key")
    func selected() throws {
        let token = try node.createToken(
            #"{"name":"ci","grants":[{"prefix":"app/","write":true}]}"#, as: admin)
        node.wait(for: .milliseconds(2_000))
        _ = try node.ask("PUT /kv/app/a", "3", as: token)
        let newest = try node.ask("GET /kv?history&limit=2", as: admin).text
        let time = try #require(newest.matches(of: /"time":"([^"]+)"/).dropFirst().first).1
        let selections = [
            "from=3&to=5": ([5, 4], [4]), "by=ci": ([8], [8]), "by=root&from=6": ([7], []),
            "by=nobody": ([], []), "from=\(time)": ([8], [8]), "from=3&to=\(time)": ([7, 6, 5, 4], [4]),
            "from=4&to=4": ([], []),
        ]
        for (query, (changes, versions)) in selections {
            #expect(try revisions("/kv?prefix=app/&history&\(query)") == changes, "\(query)")
            #expect(try revisions("/kv/app/a?history&\(query)") == versions, "\(query)")
        }
        #expect(try node.ask("GET /kv?history&from=3&to=6&limit=2", as: admin).text.contains(#""more":true"#))
        #expect(try !node.ask("GET /kv?history&from=3&to=5&limit=2", as: admin).text.contains(#""more""#))
    }

    @Test("busy=no leaves out the innermost busy folders, unless nothing else has changed")
    func busy() throws {
        for number in 0...100 {
            for folder in ["app/eu/queue/", "app/cart:", "app/visits-", "app/users/"] {
                let key = "\(folder)\(number)\(folder == "app/users/" ? "/seen" : "")"
                _ = try node.ask("PUT /kv/\(key)", "", as: admin)
            }
        }
        // One change of many keys does not make a folder busy.
        let puts = ((0..<200).map { "app/eu/config/\($0)" } + ["app/cart:x"])
            .map { #"{"put":{"key":"\#($0)","value":""}}"# }
        _ = try node.ask("POST /txn", #"{"then":[\#(puts.joined(separator: ","))]}"#, as: admin)
        let text = try node.ask("GET /kv?prefix=app/&history&busy=no&from=7&earliest=no", as: admin).text
        #expect(text.matches(of: /"put":(\d+)/).map(\.1) == ["201"])
        let folders = text.matches(of: /"prefix":"([^"]+)","subfolders":(\w+),"writes":(\d+)/)
        #expect(
            folders.map { "\($0.1) \($0.2) \($0.3)" } == [
                "app/cart: true 102", "app/ false 101", "app/eu/queue/ true 101", "app/users/ true 101",
            ])
        #expect(try revisions("/kv?prefix=app/eu/queue/&history&busy=no").count == 100)
    }

    @Test("a diff has both entries of a key, names the skipped keys, has pages, and needs read access")
    func diff() throws {
        func sides(_ text: String) -> [String] {
            text.matches(of: /"(old|new)":\{"key":"([^"]+)","value":"(\w*)"/).map {
                "\($0.1) \($0.2) \($0.3)"
            }
        }
        let target = "GET /kv?prefix=app/&diff&from=3&limit=2"
        let first = try node.ask(target, as: admin).text
        #expect(sides(first) == ["old app/a 1", "new app/a 2", "old app/b 1"])
        let cursor = try #require(first.firstMatch(of: /"next":"([^"]+)"/)).1
        let second = try node.ask("\(target)&to=7&cursor=\(cursor)", as: admin).text
        #expect(sides(second) == ["new app/c 1"])
        #expect(second.hasSuffix(#""skipped":["app/t"],"unknown":[],"gaps":[],"revision":7}"# + "\n"))
        let writer = try node.createToken(
            #"{"name":"w","grants":[{"prefix":"app/","write":true}]}"#, as: admin)
        #expect(try node.ask(target, as: writer).status == 403)
    }

    @Test("watch events name their author, also the current keys and large events, but not expiries")
    func watchedAuthors() throws {
        func watch(_ query: String) -> MemoryPipe {
            let pipe = MemoryPipe()
            let fields = "Host: n\r\nAccept: application/x-ndjson\r\n\(admin)"
            _ = node.send("GET /watch?\(query) HTTP/1.1\r\n\(fields)\r\n".utf8, on: pipe)
            return pipe
        }
        let (live, initial) = (watch("prefix=app/&since=6"), watch("key=app/c&initial"))
        let token = try node.createToken(
            #"{"name":"ci","grants":[{"prefix":"app/","write":true}]}"#, as: admin)
        _ = try node.ask("PUT /kv/app/d?ttl=1s", "1", as: token)
        _ = try node.ask("PUT /kv/app/e", String(repeating: "x", count: 70_000), as: token)
        node.wait(for: .milliseconds(3_000))
        func authors(_ pipe: MemoryPipe) -> [String] {
            String(decoding: pipe.written, as: UTF8.self).split(separator: "\n").compactMap { line in
                line.firstMatch(of: /"event":"(put|delete|expire)"/).map {
                    "\($0.1) \(line.suffix(20).firstMatch(of: /"by":"(\w+)"/)?.1 ?? "-")"
                }
            }
        }
        #expect(authors(live) == ["delete root", "put ci", "put ci", "expire -"])
        #expect(authors(initial) == ["put root"])
    }

    @Test("an undo needs only the grants for its keys, takes effect once, and names a later writer")
    func undo() throws {
        let grant = #""prefix":"app/a","exact":true,"write":true"#
        let writer = try node.createToken(#"{"name":"w","grants":[{\#(grant),"read":true}]}"#, as: admin)
        let blind = try node.createToken(#"{"name":"b","grants":[{\#(grant)}]}"#, as: admin)
        for (body, token) in [(#"{"revisions":[4,5]}"#, writer), (#"{"revisions":[4]}"#, blind)] {
            let response = try node.ask("POST /undo", body, as: token)
            #expect(response.status == 403)
            #expect(!response.text.contains("app/"))
        }
        let texts = try (0..<2).map { _ in
            try node.ask("POST /undo", #"{"revisions":[4]}"#, as: writer + "Idempotency-Key: k\r\n").text
        }
        #expect(texts[0] == texts[1])
        #expect(texts[0].hasPrefix(#"{"revision":8,"restored":1,"#))
        #expect(texts[0].hasSuffix(#""by":"root"}]}"# + "\n"))
        let again = try node.ask("POST /undo", #"{"revisions":[4]}"#, as: admin)
        #expect(again.status == 409)
        #expect(again.text.contains(#""conflicts":[{"key":"app/a","revision":8,"#))
        for members in ["[]", "[1]", "[99]", "4", #"["4"]"#, #"[4],"cluster":"x""#, #"[4],"to":2"#] {
            #expect(try node.ask("POST /undo", #"{"revisions":\#(members)}"#, as: admin).status == 400)
        }
    }

    @Test("a deleted key has versions with times, until an admin purges them")
    func versions() throws {
        let text = try node.ask("GET /kv/app/b?history", as: admin).text
        #expect(text.hasPrefix(#"{"key":"app/b","versions":[{"revision":7,"event":"delete","time":"2027-"#))
        #expect(text.contains(#""value":"1""#))
        #expect(try node.ask("GET /kv/app/a?at=2030-01-01T00:00:00+01:00", as: admin).text == "2")
        #expect(
            try node.ask("GET /kv?prefix=app/&history&limit=1", as: admin).text.contains(
                #"["app/b"]}],"more":true,"earliest""#))
        let writer = try node.createToken(
            #"{"name":"w","grants":[{"prefix":"app/","write":true}]}"#, as: admin)
        let requests = [
            ("DELETE /kv/app/b?history", ""), ("DELETE /kv?prefix=app/&history", ""),
            ("GET /kv/app/b?history", ""),
            ("POST /revert", #"{"prefix":"ap","partial":true,"to":3}"#),
            ("POST /revert", #"{"key":"app/a","to":3}"#),
        ]
        for (line, body) in requests {
            #expect(try node.ask(line, body, as: writer).status == 403, "\(line)")
        }
        #expect(try node.ask("DELETE /kv/app/b?history", as: admin).text.contains(#""deleted":1"#))
        #expect(try !node.ask("GET /kv/app/b?history", as: admin).text.contains(#""value""#))
        #expect(try node.ask("POST /revert", #"{"prefix":"app/","to":3}"#, as: admin).status == 410)
        #expect(try node.ask("GET /kv/app/a?at=3", as: admin).text == "1")
    }

    @Test("a search names a key whose versions from its period are gone, and counts it in its change")
    func unseen() throws {
        let both = #"{"then":[{"put":{"key":"app/a","value":"3"}},{"put":{"key":"app/d","value":"1"}}]}"#
        _ = try node.ask("POST /txn", both, as: admin)
        _ = try node.ask("PUT /kv/app/a", "4", as: admin)
        let search = "GET /kv?prefix=app/&history&from=7&to=8&earliest=no"
        #expect(try node.ask(search, as: admin).text.hasSuffix(#""keys":["app/a","app/d"]}]}"# + "\n"))
        _ = try node.ask("DELETE /kv/app/a?history", as: admin)
        let end = #""keys":["app/d"],"missing":1}],"unknown":["app/a"]}"# + "\n"
        #expect(try node.ask(search, as: admin).text.hasSuffix(end))
    }

    @Test("a search of one key reads the events beyond its 10 versions, and says if versions are gone")
    func searchOfKey() throws {
        for number in 0..<105 { _ = try node.ask("PUT /kv/app/a", "repair \(number)", as: admin) }
        let early = try node.ask("GET /kv/app/a?history&from=7&to=8", as: admin).text
        #expect(early.contains(#""value":"repair 0""#) && !early.contains(#""unknown":"#))
        let page = try node.ask("GET /kv/app/a?history&from=7", as: admin).text
        #expect(page.matches(of: /"event":"put"/).count == 100)
        #expect(page.contains(#"],"more":true"#))
        _ = try node.ask("DELETE /kv/app/a?history", as: admin)
        let purged = try node.ask("GET /kv/app/a?history&from=7&to=8", as: admin).text
        #expect(purged.contains(#""unknown":["app/a"]"#))
    }

    @Test("a version names its writer, also after the token is revoked")
    func writers() throws {
        let token = try node.createToken(
            #"{"name":"ci","grants":[{"prefix":"app/","write":true}]}"#, as: admin)
        _ = try node.ask("DELETE /kv?prefix=app/a&partial", as: token)
        #expect(try node.ask("DELETE /cluster/tokens/ci", as: admin).status < 300)
        for target in ["/kv/app/a?history", "/kv?prefix=app/a&history"] {
            let text = try node.ask("GET \(target)", as: admin).text
            let names = text.split(separator: #""by":""#).dropFirst().map { $0.prefix { $0 != "\"" } }
            #expect(names == ["ci", "root", "root"], "\(target)")
        }
    }

    @Test("a history and a refused dry run name the earliest state that works, and the cause")
    func earliest() throws {
        _ = try node.ask("DELETE /kv/app/b?history", as: admin)
        let text = try node.ask("GET /kv?prefix=app/&history", as: admin).text
        #expect(text.contains(#""earliest":{"revert":{"revision":7,"#))
        #expect(text.contains(#""cause":"dropped","detail":"The key app/b has lost versions"#))
        let refusal = try node.ask("POST /revert", #"{"prefix":"app/","to":6,"dryRun":true}"#, as: admin)
        #expect(refusal.status == 410)
        #expect(refusal.text.contains("The oldest available revision is 7."))
    }

    @Test("a dry run tells what a revert would restore after a deletion, and deletes nothing")
    func afterDelete() throws {
        let plan = try node.ask(
            "POST /revert", #"{"prefix":"app/","dryRun":true,"afterDelete":true}"#, as: admin)
        #expect(plan.text.hasPrefix(#"{"revision":7,"restored":2,"deleted":0,"skipped":1,"#))
        #expect(try node.ask("GET /kv/app/a", as: admin).text == "2")
    }

    @Test(
        "a request that is not clear changes nothing",
        arguments: [
            ("POST /revert", #"{"prefix":"","to":3}"#, 400), ("POST /revert", #"{"key":"a"}"#, 400),
            ("POST /revert", #"{"key":"a","prefix":"a","to":3}"#, 400),
            ("POST /revert", #"{"key":"a","to":0}"#, 400),
            ("POST /revert", #"{"key":"a","to":99}"#, 400), ("GET /kv/none?history", "", 404),
            ("POST /revert", #"{"all":true,"to":"2001-01-01T00:00:00Z"}"#, 410),
            ("POST /revert", #"{"all":true,"to":"2030-01-01T00:00:00Z"}"#, 400),
            ("POST /revert", #"{"all":true,"to":"2030-01-01T00:00:00Z","dryRun":true}"#, 400),
            ("POST /revert", #"{"prefix":"app/","afterDelete":true}"#, 400),
            ("GET /kv/app/a?history&at=3", "", 400), ("GET /kv/app/a?at=yesterday", "", 400),
            ("GET /kv?from=3", "", 400), ("GET /kv/app/a?by=root", "", 400), ("GET /kv?busy=no", "", 400),
            ("GET /kv?history&from=4&to=3", "", 400), ("GET /kv?history&by=", "", 400),
            ("GET /kv?history&to=", "", 400), ("DELETE /kv?prefix=app/&history&to=3", "", 400),
            ("DELETE /kv/app/a?history&by=root", "", 400), ("GET /kv?diff", "", 400),
            ("GET /kv?diff&from=99", "", 400), ("GET /kv?diff&from=2&history", "", 400),
            ("GET /kv?diff&from=2&by=root", "", 400), ("GET /kv?diff&from=2&at=3", "", 400),
            ("GET /kv?diff&from=2001-01-01T00:00:00Z", "", 410),
        ])
    func refused(line: String, body: String, status: Int) throws {
        #expect(try node.ask(line, body, as: admin).status == status)
        #expect(try node.ask("GET /kv?count", as: admin).text == #"{"revision":7,"count":3}"# + "\n")
    }

    @Test("a grant for one key is no prefix for the keys of a lease")
    func exactGrant() throws {
        let grant = #"{"prefix":"lock/a","write":true,"exact":true}"#
        let narrow = try node.createToken(#"{"name":"n","grants":[\#(grant)]}"#, as: admin)
        _ = try node.ask("POST /leases", #"{"ttl":60,"id":"7"}"#, as: admin)
        _ = try node.ask("PUT /kv/lock/ab?lease=7", "1", as: admin)
        for line in ["DELETE /leases/7", "PUT /kv/lock/a?lease=7"] {
            #expect(try node.ask(line, "", as: narrow).status == 403, "\(line)")
        }
    }
}
