// etcd's responses and errors for the store's replies.
public import RastAPI
public import RastKeyValue

extension EtcdResponses {
    /// The response to a range of one key. It uses the memory of `buffer`, which must be empty.
    public func range(_ record: Record?, in buffer: consuming [UInt8] = []) -> PartedText {
        parts(capacity: (record?.byteCount ?? 0) / 3 * 4, in: buffer) {
            guard let record else { return }
            $0.array("kvs", CollectionOfOne(record)) { $0.field(2, nil, $1) }
            $0.field(4, "count", 1)
        }
    }

    /// The response to a command or a query.
    public func response(to call: EtcdCall, _ reply: Reply) throws(EtcdError) -> [UInt8] {
        try parts(to: call, reply).joined
    }

    /// The same response in parts. It may use the memory of `buffer`, which must be empty.
    public func parts(
        to call: EtcdCall, _ reply: Reply, in buffer: consuming [UInt8] = []
    ) throws(EtcdError) -> PartedText {
        switch reply {
        case .transacted(let transaction): return try parts(to: call, transaction, in: buffer)
        case .granted(let lease, let milliseconds):
            return parts(in: buffer) {
                $0.field(2, "ID", lease: lease)
                $0.field(3, "TTL", milliseconds / 1_000)
            }
        case .written, .revoked, .none: return parts(in: buffer) { _ in }
        case .failed(.keyAndLeaseNotFound, _) where call == .put: throw .leaseNotFound
        default: throw EtcdError(reply)
        }
    }

    private func parts(
        to call: EtcdCall, _ reply: TransactionReply, in buffer: consuming [UInt8]
    ) throws(EtcdError) -> PartedText {
        if call == .proclaim, !reply.succeeded { throw EtcdError(.unknown, "election: not leader") }
        if call == .proclaim || call == .resign || call == .unlock { return parts { _ in } }
        if call == .rangeStream, case .selected(let selection) = reply.results.first {
            return stream(selection)
        }
        if call == .leader {
            guard case .selected(let selection) = reply.results.first, let leader = selection.records.first
            else {
                throw EtcdError(.unknown, "election: no leader")
            }
            return parts { $0.field(2, "kv", leader) }
        }
        let after = reply.revision.rawValue
        var shown = reply.results.contains(where: \.isChange) ? after - 1 : after
        return parts(in: buffer) { message in
            if call == .transaction { return message.branch(reply.succeeded, reply.results, &shown, after) }
            for result in reply.results { message.fields(of: result) }
        }
    }
}

extension EtcdWriter {
    /// `shown` is the revision in the headers of operations. It becomes `after` with the first change.
    fileprivate mutating func branch(
        _ succeeded: Bool, _ results: [TransactionReply.Result], _ shown: inout UInt64, _ after: UInt64
    ) {
        field(2, "succeeded", succeeded)
        array("responses", results) { list, result in
            list.object(3, nil) { operation in
                operation.object(result.field.number, result.field.name) { response in
                    if case .nested(let succeeded, let results) = result {
                        response.object(1, "header") { _ in }
                        return response.branch(succeeded, results, &shown, after)
                    }
                    if result.isChange { shown = after }
                    response.object(1, "header") { $0.field(3, "revision", shown) }
                    response.fields(of: result)
                }
            }
        }
    }

    fileprivate mutating func fields(of result: TransactionReply.Result) {
        switch result {
        case .selected(let selection):
            array(2, "kvs", records: selection.records, hasValues: selection.hasValues)
            field(3, "more", selection.isMore)
            field(4, "count", UInt64(selection.count))
        case .deleted(let count): field(2, "deleted", UInt64(count))
        case .withPrevious(.deleted(let count), let records):
            field(2, "deleted", UInt64(count))
            array(3, "prev_kvs", records: records)
        case .withPrevious(_, let records): for record in records { field(2, "prev_kv", later: record) }
        case .put, .nested, .got, .listed, .added, .expirySet, .counted: return
        }
    }
}

extension TransactionReply.Result {
    fileprivate var field: (number: UInt8, name: StaticString) {
        switch self {
        case .put, .added, .expirySet: (2, "response_put")
        case .selected, .got, .listed, .counted: (1, "response_range")
        case .deleted: (3, "response_delete_range")
        case .nested: (4, "response_txn")
        case .withPrevious(let result, _): result.field
        }
    }

    fileprivate var isChange: Bool {
        switch self {
        case .put, .added, .expirySet: true
        case .selected, .got, .listed, .counted: false
        case .deleted(let count): count > 0
        case .nested(_, let results): results.contains(where: \.isChange)
        case .withPrevious(let result, _): result.isChange
        }
    }
}

extension EtcdError {
    static let missingKey = EtcdError(.invalidArgument, "etcdserver: key is not provided")
    static let keyNotFound = EtcdError(.invalidArgument, "etcdserver: key not found")
    static let leaseNotFound = EtcdError(.notFound, "etcdserver: requested lease not found")
    static let tooManyOperations = EtcdError(
        .invalidArgument, "etcdserver: too many operations in txn request")
    public static let badTransferee = EtcdError(.failedPrecondition, "etcdserver: bad leader transferee")
    public static let noAuthentication = EtcdError(
        .failedPrecondition, "etcdserver: authentication is not enabled")
    public static let wrongPassword = EtcdError(
        .invalidArgument, "etcdserver: authentication failed, invalid user ID or password")

    /// The error for a reply that is not the expected one.
    public init(_ reply: Reply) {
        switch reply {
        case .leaseNotFound: self = .leaseNotFound
        case .leaseExists: self.init(.failedPrecondition, "etcdserver: lease already exists")
        case .leaseForbidden, .tokenRefused: self = .permissionDenied
        case .failed(.keyNotFound, _), .failed(.keyAndLeaseNotFound, _): self = .keyNotFound
        case .failed(.compacted, _):
            self.init(.outOfRange, "etcdserver: mvcc: required revision has been compacted")
        case .failed(.futureRevision, _):
            self.init(.outOfRange, "etcdserver: mvcc: required revision is a future revision")
        case .failed(let failure, _): self.init(Refusal(failure))
        case .tooManyKeys(let count, _):
            let limits = "\(Transaction.rangeChangesMax), or \(Transaction.changesMax) with prev_kv"
            self.init(
                .invalidArgument,
                "\(count) keys would change at once, and rast allows \(limits). "
                    + "`rast delete --prefix` deletes any number of keys.")
        case .leaseFull: self.init(Refusal.leaseFull)
        case .answerTooLarge:
            self.init(
                .resourceExhausted,
                "The response exceeds its limit, or the free memory. Nothing was changed. Ask for fewer keys."
            )
        case .written, .deleted, .conditionFailed, .transacted, .granted, .revoked, .replayed, .keyReused,
            .superseded, .keysFull, .none, .reverted, .undoRefused, .malformed, .tooLargeToKeep,
            .largeRepliesFull:
            self.init(.invalidArgument, "The command was not understood.")
        }
    }

    static func unsupported(_ alternative: String) -> EtcdError {
        EtcdError(.unimplemented, "rast does not support this request: \(alternative)")
    }

    /// etcd's services for locks and elections report all errors of the store with one code.
    public func reported(by call: EtcdCall) -> EtcdError {
        let isService = [.lock, .unlock, .campaign, .proclaim, .leader, .observe, .resign].contains(call)
        return isService && text.hasPrefix("etcdserver:") ? EtcdError(.unknown, text) : self
    }
}
