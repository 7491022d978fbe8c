// Fuzzing request bodies: every accepted body becomes a valid command with the same effect on every store.
import RastAPI
import RastHTTP
import RastJSON
import RastKeyValue

extension FuzzTarget {
    /// Takes one body per line, and parses it as a transaction, an import, a lease, a member, a lock and an
    /// option.
    func feedBodies(_ bytes: [UInt8]) throws(Contradiction) {
        var one = Store()
        var other = Store()
        var index: UInt64 = 0
        for line in bytes.split(separator: 0x0A) {
            let body = Array(line)
            try Self.checkNotation(body)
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
            if let request = try? UndoRequest(reading: body.span) {
                var (store, command) = (one, [UInt8]())
                Command.append(Undo(request.revisions), at: .zero, to: &command)
                try expect(store.apply(command.span, index: index + 1) != .malformed, "a malformed undo")
            }
            if let request = try? UndoCheckRequest(reading: body.span) {
                try expect(Displacement(of: request.ranges, in: one).bytes >= 0, "a negative displacement")
            }
            if let request = try? QuotaRequest(prefix: Array(body.prefix(9)), body: body) {
                var command: [UInt8] = []
                Command.appendQuota(request.prefix, bytes: request.bytes, at: .zero, to: &command)
                try expect(Command.quota(setBy: command.span)?.bytes == request.bytes, "another quota")
            }
            let lock = try Self.checkedLock(body)
            guard let request = (try? Transaction(reading: body.span, valueBytesMax: 1_024)) ?? lock else {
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

    private static func checkNotation(_ bytes: [UInt8]) throws(Contradiction) {
        let text = String(decoding: Notation.text(ofFile: bytes) ?? [], as: UTF8.self)
        if let time = Notation.nanoseconds(bytes.span, isStrict: true) {
            try expect(Notation.nanoseconds(text) == time, "a strict duration has another meaning")
        }
        if let size = Notation.bytes(text) {
            try expect(Notation.bytes("\(size)") == size, "a size that cannot be written")
        }
        try expect(!Notation.list(text).isEmpty, "an empty list")
        _ = (Notation.nanoseconds(text), Notation.isOn(text))
    }

    /// The transaction of a `LOCK`. Its body means the same with GitLab's methods, unless it is a state too.
    private static func checkedLock(_ body: [UInt8]) throws(Contradiction) -> Transaction? {
        func transaction(_ method: Method) -> Transaction? {
            try? TerraformRequest(.nothing, method, key: [0x61], body: body, hasChecksum: false).transaction
        }
        let (lock, post, delete) = (transaction(.lock), transaction(.post), transaction(.delete))
        let mayBeState = ["serial", "lineage", "\\"].contains { body.firstRange(of: Array($0.utf8)) != nil }
        if lock == nil || mayBeState { return lock }
        try expect(post == lock, "the description of a lock replaces a state")
        try expect(delete == transaction(.unlock), "the description of a lock deletes a state")
        return lock
    }
}
