// Files that the command line reads: positions of JSON errors, and media types by name.
import RastBlockingClient
import RastClientCore
import Testing

@Suite("Files")
struct FileTests {
    @Test("a byte order mark is not part of a JSON text")
    func byteOrderMark() {
        let file = JSONFile([0xEF, 0xBB, 0xBF] + bytes("{}"), name: "a.json")
        #expect(text(file.text) == "{}" && file.syntaxError == nil)
        #expect(text(JSONFile([0xFF, 0xFE, 0x7B, 0, 0x7D, 0], name: "a.json").text) == "{}")
        #expect(text(JSONFile(bytes("{}"), name: "a.json").text) == "{}")
    }

    @Test(
        "a syntax error has the file, the line and the column in characters",
        arguments: [
            ("{\"a\" 1}", "a.json, line 1, column 6: a colon was expected."),
            ("{\n  \"é\": 1,\n  \"b\": x\n}", "a.json, line 3, column 8: "),
            ("{\"é\" 1}", "a.json, line 1, column 6: a colon was expected."),
            ("", "a.json, line 1, column 1: "),
            ("{}\r\n{}", "a.json, line 2, column 1: unexpected data after the value."),
        ])
    func syntax(body: String, start: String) throws {
        let error = try #require(JSONFile(bytes(body), name: "a.json").syntaxError)
        #expect(error.hasPrefix(start), "\(error)")
    }

    @Test(
        "UTF-16 that is cut off or has no mark is refused",
        arguments: [[0xFF, 0xFE, 0x7B, 0, 0x7D], [0, 0x7B, 0, 0x7D]])
    func otherEncoding(body: [UInt8]) throws {
        let error = try #require(JSONFile(body, name: "a.json").syntaxError)
        #expect(error == "a.json is not UTF-8 text: save it as UTF-8.")
    }

    @Test(
        "a node's error gets the position that it names",
        arguments: [
            ("At byte 12: a colon was expected.", "a.json, line 2, column 3: a colon was expected."),
            (
                "At /then/1/put: key is missing.",
                "a.json, line 3, column 11: at /then/1/put: key is missing."
            ),
            (
                "At /then/0/put/kex: unknown field.",
                "a.json, line 2, column 17: at /then/0/put/kex: unknown field."
            ),
            ("At /if: an array was expected.", "a.json, line 1, column 1: at /if: an array was expected."),
            ("Too many keys.", "a.json: Too many keys."),
        ])
    func positions(detail: String, located: String) {
        let body = """
            {"then":[
              {"put":{"kex":"a"}},
              {"put": {}}]}
            """
        #expect(JSONFile(bytes(body), name: "a.json").located(detail) == located)
    }

    @Test(
        "only common extensions have a media type",
        arguments: [
            ("conf/app.json", "application/json"), ("A.JSON", "application/json"), ("page.html", "text/html"),
            ("b.tar.gz", "application/gzip"), ("x.ts", nil), ("json", nil), (".json", nil), ("a.json/b", nil),
        ] as [(String, String?)])
    func types(path: String, type: String?) {
        #expect(MediaType(ofFile: path, content: [0xFF])?.description == type)
    }

    @Test("a text in UTF-8 has a charset")
    func charset() {
        #expect(MediaType(ofFile: "a.txt", content: bytes("é"))?.description == "text/plain; charset=utf-8")
        #expect(MediaType(ofFile: "a.json", content: bytes("1"))?.description == "application/json")
    }

    @Test("parameters and special forms do not make another type")
    func forms() {
        let json = MediaType("application/json")
        #expect(MediaType("Application/JSON ; charset=utf-8").isForm(of: json))
        #expect(MediaType("application/geo+json").isForm(of: json))
        #expect(!MediaType("text/plain").isForm(of: json) && !MediaType.unspecified.isForm(of: json))
    }
}
