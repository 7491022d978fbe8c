// Fuzzing etcd's API: accepted requests become valid commands, and all responses are JSON.
import RastAPI
import RastEtcdAPI
import RastJSON
import RastKeyValue

extension FuzzTarget {
    /// Takes one request per line: a letter for the call, from `A` on, and the body.
    func feedEtcd(_ bytes: [UInt8]) throws(Contradiction) {
        var store = Store()
        _ = store.apply(Array(#"{"at":0,"members":{"format":3}}"#.utf8).span, index: 1)
        for line in bytes.split(separator: 0x0A) {
            let body = Array(line.dropFirst())
            guard let call = EtcdCall(rawValue: line[line.startIndex] &- 0x41), call != .rangeStream,
                let request = try? EtcdRequest(
                    call, body: body.span, limits: EtcdLimits(valueBytesMax: 1_024))
            else { continue }
            for message in try execute(request, in: body, call, .json, &store) {
                var scanner = JSONScanner()
                let isValid = (try? scanner.skipValue(in: message.span)) != nil
                try expect(isValid, "not JSON: \(String(decoding: message, as: UTF8.self))")
            }
        }
        store.history.checkInvariants()
    }

    func execute(
        _ request: EtcdRequest, in body: [UInt8], _ call: EtcdCall, _ coding: EtcdCoding, _ store: inout Store
    ) throws(Contradiction) -> [[UInt8]] {
        let header = EtcdResponses(coding, cluster: 1, member: 1, term: 1, revision: store.revision)
        var command: [UInt8] = []
        var expected: Reply?
        switch request {
        case .get(let key, _):
            let key = key.array(in: body.span)
            return [header.range(store.record(key.span)).joined]
        case .watch(let commands):
            return commands.map { command in
                guard case .create(let watch) = command else { return header.progress() }
                let last = watch.lastOmitted(
                    at: store.revision, floor: store.history.floor, isCompacted: true)
                return watch.hasEmptyRange
                    ? header.notCreated(.emptyRange) : header.at(last).created(watch.id)
            }
        case .query(let transaction, _), .write(let transaction):
            expected = store.evaluate(
                transaction, answerBytesMax: Transaction.answerBytesMax, scansMax: Transaction.scansMax)
            Command.append(transaction, at: .zero, to: &command)
        case .put(let key, let value, let lifetime):
            let (key, value) = (key.array(in: body.span), value.array(in: body.span))
            Command.appendPut(
                key: key.span, value: value.span, contentType: Span(), precondition: .none,
                lifetime: lifetime,
                at: .zero, to: &command)
        case .enqueue(let candidate) where candidate.lease != 0:
            Command.append(candidate.entry, at: .zero, to: &command)
        case .compact(let revision): Command.appendCompact(before: revision, at: .zero, to: &command)
        case .grant(let id, let ttl): Command.appendGrant(id, ttlMilliseconds: ttl, at: .zero, to: &command)
        case .revoke(let id): Command.appendRevoke(id, at: .zero, to: &command)
        case .maintenance(.hashOfKeys(let past)):
            return (try? header.hashOfKeys(in: store, at: past)).map { [$0] } ?? []
        case .enqueue, .keepAlive, .timeToLive, .observe, .authenticate, .nodeStatus, .leases, .hash,
            .maintenance:
            return []
        }
        let reply = store.apply(command.span, index: store.appliedIndex + 1)
        try expect(
            reply != .malformed && reply == expected ?? reply,
            "another meaning in the log: \(String(decoding: command, as: UTF8.self))")
        return (try? header.response(to: call, reply)).map { [$0] } ?? []
    }
}
