// The header of a forwarded client request: encoding, decoding, limits.
import RaftCore
import RastWire
import Testing

@Suite struct ForwardingHeaderTests {
    private let forwarding = ForwardingHeader(
        cluster: ClusterID(high: 1, low: 0xABC), from: NodeID(2), incarnation: Incarnation(5), to: NodeID(1),
        term: Term(7))
    private let line = """
        {"cluster":"00000000000000010000000000000abc","from":2,"boot":5,"to":1,"term":7}

        """

    private func read(_ bytes: [UInt8]) throws(WireError) -> (forwarding: ForwardingHeader, request: Int) {
        try ForwardingHeader.read(bytes.span)
    }

    @Test("decoding returns the encoded header, and the offset of the request")
    func roundTrip() throws {
        var bytes: [UInt8] = []
        forwarding.encode(into: &bytes)
        #expect(String(decoding: bytes, as: UTF8.self) == line)
        let (found, request) = try read(bytes + Array("GET".utf8))
        #expect(found == forwarding && request == bytes.count)
    }

    @Test("a header has the number of the request")
    func number() throws {
        var (numbered, bytes) = (forwarding, [UInt8]())
        numbered.number = 17
        numbered.encode(into: &bytes)
        #expect(String(decoding: bytes, as: UTF8.self) == line.replacing("}", with: #","number":17}"#))
        #expect(try read(bytes).forwarding == numbered)
    }

    @Test("a truncated header is refused, and a changed one never decodes to the original")
    func corruption() {
        let bytes = Array(line.utf8)
        for count in 0..<bytes.count {
            #expect(throws: WireError.self) { try read(Array(bytes[..<count])) }
        }
        for offset in bytes.indices {
            for byte in [UInt8(ascii: " "), UInt8(ascii: "9"), 0, 0xFF] where bytes[offset] != byte {
                var changed = bytes
                changed[offset] = byte
                let found = try? read(changed)
                #expect(found?.forwarding != forwarding)
            }
        }
    }

    @Test(
        "numbers out of range are refused",
        arguments: ["\"from\":0", "\"from\":9007199254740992", "\"to\":0", "\"term\":-1", "\"boot\":05"])
    func numbers(part: String) {
        let name = part.prefix { $0 != ":" }
        let old = line.split(separator: ",").first { $0.hasPrefix(name) } ?? ""
        let text = line.replacing(old.hasSuffix("}\n") ? old.dropLast(2) : old, with: part)
        #expect(text != line)
        #expect(throws: WireError.self) { try read(Array(text.utf8)) }
    }
}
