// Fuzzing request bodies: every accepted body becomes a valid command with the same effect on every store.
import RastAPI
import RastKeyValue

extension FuzzTarget {
    /// Takes one body per line, and parses it as a transaction, an import, a lease and a member.
    func feedBodies(_ bytes: [UInt8]) throws(Contradiction) {
        var one = Store()
        var other = Store()
        var index: UInt64 = 0
        for line in bytes.split(separator: 0x0A) {
            let body = Array(line)
            if let member = try? MemberBody(body.span, isReplacement: false) {
                try expect((1..<1 << 53).contains(member.id ?? 0), "a member without a valid id")
            }
            if let request = try? LeaseRequest(reading: body.span) {
                try expect(
                    Lease.ttlMilliseconds.contains(request.ttlMilliseconds), "\(request.ttlMilliseconds) ms")
                try expect(request.id != 0, "a lease 0")
            }
            if let request = try? KeyImport(reading: body.span, valueBytesMax: 1_024) {
                var (store, command) = (one, [UInt8]())
                Command.append(request, at: .zero, to: &command)
                try expect(store.apply(command.span, index: index + 1) != .malformed, "a malformed import")
                store.history.checkInvariants()
            }
            guard let request = try? Transaction(reading: body.span, valueBytesMax: 1_024) else {
                continue
            }
            index += 1
            var command: [UInt8] = []
            Command.append(request, at: ClusterTime(milliseconds: index), to: &command)
            let before = one.revision
            let reply = one.apply(command.span, index: index)
            try expect(
                reply != .malformed, "accepted, but malformed: \(String(decoding: command, as: UTF8.self))")
            try expect(other.apply(command.span, index: index) == reply, "two stores, two replies")
            try expect(one.hash == other.hash && one.bytes == other.bytes, "two stores differ")
            try expect(one.revision.rawValue - before.rawValue <= 1, "more than one revision")
        }
    }
}
