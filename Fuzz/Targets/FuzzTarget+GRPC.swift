// Fuzzing HTTP/2 and gRPC: arbitrary frames for a whole node, and arbitrary messages for the protobuf reader.
import RastAPI
import RastEtcdAPI
import RastKeyValue
import RastLocalNode

extension FuzzTarget {
    /// Takes requests, each as a letter for the call from `A` on, a byte for the length, and the message.
    func feedProtobuf(_ bytes: [UInt8]) throws(Contradiction) {
        var store = Store()
        _ = store.apply(Array(#"{"at":0,"members":{"format":3}}"#.utf8).span, index: 1)
        var rest = bytes[...]
        while let letter = rest.popFirst(), let count = rest.popFirst() {
            let body = [0, 0, 0, 0, count] + rest.prefix(Int(count))
            rest = rest.dropFirst(Int(count))
            guard let call = EtcdCall(rawValue: letter &- 0x41),
                let request = try? EtcdRequest(
                    call, body: body.span, coding: .protobuf, limits: EtcdLimits(valueBytesMax: 1_024))
            else { continue }
            for response in try execute(request, in: body, call, .protobuf, &store) {
                var unread = response[...]
                repeat {
                    let length = unread.prefix(5).reduce(0) { $0 << 8 | Int($1) }
                    let message = unread.dropFirst(5).prefix(call == .rangeStream ? length : .max)
                    try expect(
                        unread.count >= 5 && length == message.count
                            && ProtobufMessage(decoding: message) != nil,
                        "no message of gRPC: \(response)")
                    unread = unread[message.endIndex...]
                } while !unread.isEmpty
            }
        }
    }

    /// The bytes follow the preface. After each byte 0xFE, the node runs before it gets more.
    func feedFrames(_ bytes: [UInt8]) throws(Contradiction) {
        guard let node = try? LocalNode.leader() else { throw Contradiction("the node does not start") }
        let pipe = MemoryPipe()
        let preface = HTTP2Client(window: 100).output
        try expect(node.send(preface, on: pipe), "the node stays busy")
        for part in bytes.split(separator: 0xFE, maxSplits: 16) {
            try expect(node.send(part, on: pipe), "the node stays busy")
        }
        try checkRelease(of: [pipe], by: node)
    }
}
