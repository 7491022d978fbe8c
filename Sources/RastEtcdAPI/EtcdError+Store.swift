// etcd's errors for the store's refusals, and for requests that rast does not support.
public import RastAPI
public import RastKeyValue

extension EtcdError {
    static let missingKey = EtcdError(.invalidArgument, "etcdserver: key is not provided")
    static let keyNotFound = EtcdError(.invalidArgument, "etcdserver: key not found")
    static let leaseNotFound = EtcdError(.notFound, "etcdserver: requested lease not found")
    static let tooManyOperations = EtcdError(
        .invalidArgument, "etcdserver: too many operations in txn request")
    public static let noAuthentication = EtcdError(
        .failedPrecondition, "etcdserver: authentication is not enabled")
    public static let wrongPassword = EtcdError(
        .invalidArgument, "etcdserver: authentication failed, invalid user ID or password")

    /// The error for a reply that is not the expected one.
    public init(_ reply: Reply) {
        switch reply {
        case .leaseNotFound: self = .leaseNotFound
        case .leaseExists: self.init(.failedPrecondition, "etcdserver: lease already exists")
        case .leaseForbidden: self = .permissionDenied
        case .failed(.keyNotFound, _), .failed(.keyAndLeaseNotFound, _): self = .keyNotFound
        case .failed(.compacted, _):
            self.init(.outOfRange, "etcdserver: mvcc: required revision has been compacted")
        case .failed(.futureRevision, _):
            self.init(.outOfRange, "etcdserver: mvcc: required revision is a future revision")
        case .failed(let failure, _): self.init(Refusal(failure))
        case .tooManyKeys(let count, _):
            let limits = "\(Transaction.rangeChangesMax), or \(Transaction.changesMax) with prev_kv"
            self.init(.invalidArgument, "\(count) keys would change at once, and rast allows \(limits).")
        case .leaseFull: self.init(Refusal.leaseFull)
        case .answerTooLarge:
            self.init(
                .resourceExhausted,
                "The response exceeds its limit, or the free memory. Nothing was changed. Ask for fewer keys."
            )
        case .written, .deleted, .conditionFailed, .transacted, .granted, .revoked, .replayed, .keyReused,
            .keysFull, .none, .malformed:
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
