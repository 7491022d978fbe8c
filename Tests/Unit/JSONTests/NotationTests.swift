// Durations, sizes, switches, lists and text files, as people write them.
import RastJSON
import Testing

@Suite("Notation of values")
struct NotationTests {
    @Test(
        "a duration may have several units and spaces, but a strict one may not",
        arguments: [
            ("500ms", 500, true), ("1.5", 1_500, true), ("2d", 172_800_000, true),
            ("1h30m", 5_400_000, false),
            ("1d 1s", 86_401_000, false), ("30 s", 30_000, false), (".5s", 500, false), ("2.s", 2_000, false),
            ("0.12345678901234567s", 123, false), ("1209600000ms", 1_209_600_000, true),
            ("1000000000000ms", 1_000_000_000_000, false),
            (" 1s\r", 1_000, false),
        ] as [(String, UInt64, Bool)])
    func durations(text: String, milliseconds: UInt64, isStrict: Bool) {
        #expect(Notation.nanoseconds(text).map { $0 / 1_000_000 } == milliseconds)
        let bytes = Array(text.utf8)
        let strict = Notation.nanoseconds(bytes.span, isStrict: true)
        #expect(strict == (isStrict ? milliseconds * 1_000_000 : nil))
    }

    @Test(
        "an unclear duration is refused",
        arguments: [
            "", "s", ".", "-1s", "1M", "1h30", "1 2", "1s1h", "1s1s", "1,5s", "1e3", "1.2.3s", "213504d",
            "213503d 24h", "18446744073709551616ms",
        ])
    func noDurations(text: String) { #expect(Notation.nanoseconds(text) == nil) }

    @Test(
        "a size has a binary or a decimal unit",
        arguments: [
            ("0", 0), ("17 B", 17), ("512Mi", 512 << 20), ("64MiB", 64 << 20), ("1GB", 1_000_000_000),
            ("1.5 gib", 3 << 29), ("2k", 2_000), ("1Ti", 1 << 40), ("0.1KiB\n", 102),
            ("9223372036854775807", .max),
        ] as [(String, Int)])
    func sizes(text: String, bytes: Int) { #expect(Notation.bytes(text) == bytes) }

    @Test(
        "an unclear size is refused",
        arguments: [
            "", "MB", "-1", "1.048", "1,5GB", "1 024", "1Mx", "1iB", "1MBB", "5e8", "9223372036854775808",
            "99999999Ti",
        ])
    func noSizes(text: String) { #expect(Notation.bytes(text) == nil) }

    @Test("a switch has four words for each state")
    func switches() {
        #expect(["true", "Yes", "ON", " 1\r"].allSatisfy { Notation.isOn($0) == true })
        #expect(["False", "no", "off", "0"].allSatisfy { Notation.isOn($0) == false })
        #expect(["", "2", "y", "prefer", "\u{11}"].allSatisfy { Notation.isOn($0) == nil })
    }

    @Test("a list may have spaces, lines, a last comma or brackets, but is never empty")
    func lists() {
        for text in ["a,b", " a , b, ", "a b", "a\r\nb\n", "a,,b", #"["a", "b"]"#, #"[ "a","b", ]"#] {
            #expect(Notation.list(text) == ["a", "b"], "\(text)")
        }
        #expect(Notation.list("[::1], [::2]") == ["[::1]", "[::2]"])
        #expect(Notation.list("node one, b", itemsHaveSpaces: true) == ["node one", "b"])
        #expect(Notation.list("") == [""] && Notation.list(" , ") == [""])
    }

    @Test("a text file may have a byte order mark, and UTF-16")
    func files() {
        for file: [UInt8] in [
            [0x61], [0xEF, 0xBB, 0xBF, 0x61], [0xFF, 0xFE, 0x61, 0], [0xFE, 0xFF, 0, 0x61],
        ] {
            #expect(Notation.text(ofFile: file) == [0x61])
        }
        #expect(Notation.text(ofFile: [0xFF, 0xFE, 0x61]) == nil)
    }
}
