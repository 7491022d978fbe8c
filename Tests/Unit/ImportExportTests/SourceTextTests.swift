// The parsers of `rast import`: files as people save them, errors with their lines, and random input.
import RastImportExport
import TestSupport
import Testing

private func entries(_ bytes: [UInt8], name: String = "f") throws -> [FileEntry] {
    let entries = try SourceText(bytes, name: name).contents(as: nil).entries
    try ImportPlan.check(entries, from: name)
    return entries
}

private func pairs(_ bytes: some Sequence<UInt8>, name: String = "f") throws -> [String] {
    try entries(Array(bytes), name: name).map { String(decoding: $0.key + [0x3D] + $0.value, as: UTF8.self) }
}

private let samples: [(text: String, pairs: [String])] = [
    (
        #"""
        # comment

          export A = one two  # three
        B="x\n\"\$y" # z
        C='l1
        l2 $HOME'
        D=
        E=#fff
        F='it'\''s'
        export=ä=5$
        """#,
        ["A=one two", "B=x\n\"$y", "C=l1\nl2 $HOME", "D=", "E=#fff", "F=it's", "export=ä=5$"]
    ),
    (
        #"""
        APP_NAME=Old
        APP_NAME=Shop
        FROM="${APP_NAME} ${UNSET:-a b} \${APP_NAME}"
        RULE=Host(`${APP_NAME}.example.com`) $(x) $1
        DIR=C:\dir\
        PATTERN="\d+\v"
        IT='it\'s'
        OLD='C:\'
        export hosts[0]='#a'
        """#,
        [
            "APP_NAME=Shop", "FROM=Shop a b ${APP_NAME}", "RULE=Host(`Shop.example.com`) $(x) $1",
            #"DIR=C:\dir\"#,
            "PATTERN=\\d+\u{B}", "IT=it's", #"OLD=C:\"#, "hosts[0]=#a",
        ]
    ),
    (
        #"""
        ! comment \
        url=https\://example.com
        list = a, \
               b # "c"
        a\ b:\u00e9\ud83d\ude00\t\d
        empty
        port 1
        port  =  2
        """#,
        ["url=https://example.com", "list=a, b # \"c\"", "a b=é😀\td", "empty=", "port=2"]
    ),
    (
        """
        ---
        base: &base {country: no, version: 1.10}
        other: &other {country: se, mode: 0755}
        app:
          version: '2'  # comment
          <<: [*base, *other]
          hosts: [a, 1.10, "2", no, true, {b: null}]
          "<<": !!binary eA==
          text: |
            one
            two
          empty:
        ---
        """,
        [
            "base/country=no", "base/version=1.10", "other/country=se", "other/mode=0755", "app/country=no",
            "app/mode=0755", "app/version=2", #"app/hosts=["a",1.10,"2","no",true,{"b":null}]"#, "app/<<=x",
            "app/text=one\ntwo\n", "app/empty=",
        ]
    ),
    (
        "{\"db\": {\"host\": \"h}\\\"\",\n \"port\": 5.50}, \"on\": true, \"list\": [1,\n {\"a\": null}]}",
        ["db/host=h}\"", "db/port=5.50", "on=true", #"list=[1,{"a":null}]"#]
    ),
    (
        "{\"key\":\"a\",\"value\":\"eA==\",\"encoding\":\"base64\"}\n\n{\n\"key\":\"b\",\"value\":\"y\"}\n",
        ["a=x", "b=y"]
    ),
    (
        #"""
        [{"key":"a/","flags":0,"value":""},
         {"key":"a/b","flags":0,"value":"eA=="}, {"key":"c","flags":1,"value":null}]
        """#,
        ["a/b=x", "c="]
    ),
    (
        #"""
        [{"LockIndex":0,"Key":"a/","Flags":0,"Value":null,"CreateIndex":5,"ModifyIndex":5},
         {"LockIndex":0,"Key":"a/b","Flags":0,"Value":"eA==","CreateIndex":6,"ModifyIndex":6}]
        """#,
        ["a/b=x"]
    ),
    (
        #"""
        {"header":{"cluster_id":14841639068965178418,"revision":3,"raft_term":2},
         "kvs":[{"key":"YQ==","mod_revision":2,"value":"eA=="},{"key":"Yg==","mod_revision":3}],"count":2}
        """#,
        ["a=x", "b="]
    ),
    (
        #"""
        {"revision":2,"count":1,"prefixes":[],
         "entries":[{"key":"a","value":"x","encoding":"utf-8","revision":2}]}
        """#,
        ["a=x"]
    ),
    (
        "// \"settings\"\n{\"url\": \"http://a/*\\\"\", /* a\n} */ \"b\": [null,], // c\n\"d\": null,}",
        [#"url=http://a/*""#, "b=[null]", "d=null"]
    ),
    (#"{"count": 2, "entries": [], "kvs": 1}"#, ["count=2", "entries=[]", "kvs=1"]),
]

@Suite("Files for rast import")
struct SourceTextTests {
    @Test("each format gives the same keys with a byte order mark, CRLF or UTF-16")
    func asSaved() throws {
        for (text, expected) in samples {
            let windows = "\u{FEFF}" + text.replacing("\n", with: "\r\n")
            #expect(try pairs(text.utf8) == expected)
            #expect(try pairs(windows.utf8) == expected)
            #expect(try pairs(text.replacing("\n", with: "\r").utf8) == expected)
            #expect(try pairs(windows.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }) == expected)
            #expect(try pairs(windows.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }) == expected)
        }
    }

    @Test("anything ambiguous names its file and line")
    func ambiguous() {
        let entry = #"{"key":"a","value":"x"}"# + "\n"
        let cases = [
            ("A=1\nB='x\nC=2", "not closed"), ("\nB=\"x\nC=\"y\"", "its end in line 3"),
            ("\nB='x' y", "text follows"), ("\nB=${HOME}", "no earlier line"), ("A=1\nB=$A", "${NAME}"),
            ("A=1\nB=${A:?}", "only ${NAME}"), ("A=\nB=${A:-x}", "parsers disagree"),
            ("A=1\nB: 1", "NAME=value"),
            ("\nB = #fff", "comment"), ("\nB=\"\\'\"", "parsers disagree"), ("\nB\0=\0", "UTF-8"),
            ("a: 1\na: 2", "twice, first in line 1"), ("a: 1\n---\nb: 2", "--document 2"),
            ("a:\n\tb: 1", "tabs"), ("a: 1\nb: *c", "no complete anchor"), ("a: &a 1\nb: &a [*a]", "anchor"),
            ("a:\n\u{A0} b: 1", "no-break"), ("a:\n  b:\u{A0}1", "no-break"),
            ("a: 'x\u{A0}'\n}", "Line 1 has a no-break"),
            ("a: 1\nb: !vault x", "!vault"), ("a: 1\nb: {{ .x }}", "template"), ("a: 1\n<<: 1", "merge"),
            ("\n- a", "name: value"), ("a: 1\nb: [!!binary /w==]", "binary"),
            ("a = 1\n[db]\nb = 2", "TOML or INI"), ("\n[db]\nb = 2", "TOML or INI"), ("\n<a/>", "XML"),
            ("\n```yaml\na: 1\n```", "Markdown"),
            ("\nError: context deadline exceeded", "a program's message"),
            ("\n404: Not Found", "a program's message"), ("\nfatal: bad revision", "a program's message"),
            ("{\n/* c\n\"a\":1}", "not closed"), ("{\"a\":[1,\n]}", "no trailing comma"),
            ("{\"a\":{\"b\":1},\n\"a/b\":2}", "twice"), ("{\"a\":{\"b\":1},\n\"a\":{\"c\":1}}", "twice"),
            ("{\n\"\":1}", "empty"), ("{\"a\":1,\n}", "column 1"),
            ("\n" + entry, "--format"), ("\n[\(entry)]", "--format"), (entry + entry, "twice"),
            (entry + #"{"key":"b","valu"#, "column"), (entry + #"{"key":"b"}"#, "is missing"),
            (entry + #"{"key":"","value":""}"#, "0 bytes"),
            (entry + #"{"key":"b","Value":""}"#, "not a field"),
            (entry + #"{"key":"b","value":"!","encoding":"base64"}"#, "must be base64"),
        ]
        for (text, words) in cases {
            let message =
                #expect(throws: EntryError.self, "\(text)") { try pairs(text.utf8) }?.description ?? ""
            #expect(message.hasPrefix("f, line 2") && message.contains(words), "\(text): \(message)")
        }
    }

    @Test("the name of a file decides between formats, and a doubtful reading has a warning")
    func names() throws {
        let text = #"A="x\:y" # z"#.utf8
        #expect(try pairs(text, name: "a.properties") == [#"A="x:y" # z"#])
        #expect(try pairs(text, name: "dir/.env.local") == [#"A=x\:y"#])
        #expect(try pairs([0x61, 0x3D, 0xE9], name: "a.properties") == ["a=é"])
        #expect(try pairs("a='x\nb\\:c'".utf8) == ["a=x\nb\\:c"])
        #expect(try pairs("A='x=\\'\\''\nB='y'".utf8, name: ".env") == ["A=x=''", "B=y"])
        #expect(try pairs("{a: {b: c}}".utf8, name: "a.YML") == ["a/b=c"])
        #expect(try pairs("a.b=${c.d}\ne.f: 1".utf8) == ["a.b=${c.d}", "e.f=1"])
        for (text, name, words) in [
            ("a = 1", "a.toml", "TOML"), ("A=a$$", "f", "$$"),
            ("A=“x”", "f", "typographic"), (#"A="\`""#, "f", "backslash"),
            ("A= # optional", ".env", "the value is empty"),
        ] {
            let warnings = try SourceText(Array(text.utf8), name: name).contents(as: nil).warnings
            #expect(warnings.count == 1 && warnings.allSatisfy { $0.contains(words) }, "\(text): \(warnings)")
        }
        for (text, name, words) in [
            ("a.b=1 # c", "f", "--format properties"), (#"a=b\:c"#, "f", "--format env"),
            ("[a]\nb=1", "a.ini", "is INI"), ("a=\\u12", "a.properties", "four hexa"),
        ] {
            let error = #expect(throws: EntryError.self) { try pairs(text.utf8, name: name) }
            #expect(error?.description.contains(words) == true, "\(text)")
        }
    }

    @Test(
        "YAML comes back with the meaning that each reader gives it",
        arguments: [
            ("a: False\nb: ~\nc:\nd: 1e3\ne: 22:22\nf: 2001-12-14\ng: :symbol\nh: \"no\"\n", nil),
            ("/: 1\na:\n  b: 2\na/b:\n  c: 3\non:\n  \"80\": x\n", nil),
            ("a: [False, ~, 0x1F, .5, 1e3, {80: y}]", "a:\n- false\n- null\n- 31\n- 0.5\n- 1e3\n- 80: y\n"),
            (#"{"a": 1e3, "b": "Prix\u00a0:\u00a010"}"#, "a: 1.0e+3\nb: \"Prix\u{A0}:\u{A0}10\"\n"),
        ] as [(String, String?)])
    func meaning(text: String, exported: String?) throws {
        let document = try SettingsDocument(try entries(Array(text.utf8), name: "f.yaml"), without: [])
        #expect(String(decoding: try document.yaml(), as: UTF8.self) == exported ?? text)
    }

    @Test(
        "a meaning that cannot be kept has a warning with its key",
        arguments: ["!!set {x}", "!!float 1", "!!binary eA==", "[\(String(repeating: "no, ", count: 99))]"])
    func lostMeaning(value: String) throws {
        let warnings = try SourceText(Array("a:\n  b: \(value)".utf8), name: "f").contents(as: nil).warnings
        #expect(warnings.map { $0.hasPrefix(#"f, line 2: "a/b" "#) } == [true])
    }

    @Test("expansion and depth are refused at their limits", .needsOptimisation)
    func limits() throws {
        func nested(_ depth: Int) -> String {
            "a: " + String(repeating: "[", count: depth - 1) + String(repeating: "]", count: depth - 1)
        }
        #expect(try pairs(nested(64).utf8).count == 1)
        let cases = [
            (nested(65), "64 levels"), (nested(10_000), "64 levels"),
            ("a0: &a0 x\n" + (1...70).map { "a\($0): &a\($0) [*a\($0 - 1)]\n" }.joined(), "64 levels"),
            (
                "a0: &a0 x\n" + (1...40).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\n" }.joined(),
                "100000 values"
            ),
            (
                "a: &a \(String(repeating: "x", count: 1 << 15))\nb:\n"
                    + String(repeating: "- *a\n", count: 513), "16 MiB"
            ),
            ("A=x\n" + String(repeating: "A=${A}${A}\n", count: 40), "16 MiB"),
        ]
        for (text, words) in cases {
            let error = #expect(throws: EntryError.self) { try pairs(text.utf8) }
            #expect(error?.description.contains(words) == true, "\(text.prefix(40))")
        }
    }

    @Test("a saved response without all its keys and values is refused")
    func incompleteDumps() {
        let (page, entry) = (#"{"revision":2,"#, #"{"key":"a","value":"x"}"#)
        let (range, pair) = (#"{"header":{"revision":"2"},"#, #"{"key":"YQ==","value":"eA=="}"#)
        let cases = [
            (page + #""count":1,"entries":[\#(entry)],"next":"YQ"}"#, "next page"),
            (page + #""count":1,"entries":[\#(entry)],"prefixes":[],"continued":true}"#, "earlier page"),
            (page + #""count":1,"entries":[\#(entry)],"prefixes":[],"next":"YQ","new":1}"#, "next page"),
            (page + #""count":2,"entries":[\#(entry)],"prefixes":["b/"]}"#, "delimiter"),
            (page + #""count":2,"entries":[\#(entry)]}"#, "1 of 2"),
            (page + #""count":1,"entries":[{"key":"a"}]}"#, "without values"),
            (page + #""count":1}"#, "count"),
            (range + #""kvs":[\#(pair)],"more":true}"#, "--limit"),
            (range + #""count":"1"}"#, "--count-only"),
            (range + #""kvs":[{"key":"YQ=="}],"count":1}"#, "--keys-only"),
            (#"{"action":"get","node":{"key":"/a","value":"1"}}"#, "v2 API"), (#"["a","b"]"#, "no keys"),
            (#"{"title":"Unauthorized","status":401,"code":"unauthorized"}"#, "error response"),
            (#"{"error":"no leader","code":14,"message":"no leader"}"#, "error response"),
        ]
        for (text, words) in cases {
            let error = #expect(throws: EntryError.self, "\(text)") { try pairs(text.utf8) }
            #expect(error?.description.contains(words) == true, "\(text): \(error?.description ?? "")")
        }
    }

    private static let fragments =
        [
            "'", "\"", "\\", "\n", "\r", "\r\n", " ", "#", "$", "$(a)", "`", "=", "a", "ä", "{", "}", "[",
            "]", ",", "${a}", "/", ": ",
        ]
        .map { Array($0.utf8) }

    @Test("random entries survive an export and an import", arguments: 1...3 as ClosedRange<UInt64>)
    func roundTrip(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func bytes(_ more: [[UInt8]]) -> [UInt8] {
            (0..<Int.random(in: 0...8, using: &random)).flatMap { _ in
                (Self.fragments + more).randomElement(using: &random) ?? []
            }
        }
        for _ in 0..<300 {
            var entry = FileEntry(key: [0x41], value: bytes([]), line: 1)
            var writer = EnvWriter()
            try writer.add(entry, as: entry.key)
            #expect(try entries(writer.text) == [entry])
            entry.key += bytes([[0], [0xFF]])
            (entry.value, entry.contentType, entry.ttl) = (bytes([[0], [0xFF]]), "a/b", 5)
            entry.statesExpiry = true
            #expect(try entries(entry.exported) == [entry])
        }
    }

    @Test(
        "only a value that needs quotes gets them",
        arguments: [
            ("8080", "8080"), ("", ""), ("pg://u@h:1/d_b,a=+-.", "pg://u@h:1/d_b,a=+-."), ("a b", "'a b'"),
            ("~", "'~'"), ("a#b", "'a#b'"), ("=ls", "'=ls'"), ("a:=ls", "'a:=ls'"), ("à", "'à'"),
        ])
    func quotes(value: String, spelling: String) throws {
        let entry = FileEntry(key: [0x41], value: Array(value.utf8), line: 1)
        var writer = EnvWriter()
        try writer.add(entry, as: entry.key)
        #expect(String(decoding: writer.text, as: UTF8.self) == "A=\(spelling)\n")
        #expect(try entries(writer.text) == [entry])
    }

    @Test("a mutated file gives keys, or an error with its name", arguments: 1...3 as ClosedRange<UInt64>)
    func mutations(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        for round in 0..<1_000 {
            var bytes = Array(samples[round % samples.count].text.utf8)
            for _ in 0...round % 3 {
                let start = Int.random(in: 0...bytes.count, using: &random)
                let end = min(bytes.count, start + Int.random(in: 0...4, using: &random))
                let new = (Self.fragments + [[], [0xFF, 0xFE]]).randomElement(using: &random) ?? []
                bytes.replaceSubrange(start..<end, with: new)
            }
            do {
                #expect(try entries(bytes).allSatisfy { $0.line > 0 })
            } catch {
                let isOfWholeFile = ["UTF-16", "f: this may be a .env"].contains { "\(error)".contains($0) }
                #expect("\(error)".hasPrefix("f, line ") || isOfWholeFile, "\(bytes): \(error)")
            }
        }
    }
}
