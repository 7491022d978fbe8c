// Rare parameters of a request for one key: its past, previous value, counter or expiry (http-api.md §2).
internal import RastHTTP
public import RastKeyValue

/// A class, so that other requests stay small. It is immutable.
public final class KeyOptions: Sendable {
    /// The state that a read asks for (`at`).
    let point: PastPoint?
    /// Whether the request is about the versions (`history`).
    let isHistory: Bool
    /// The versions that it lists (`from`, `to` and `by`).
    let changes: ChangeFilter
    /// Whether the response to a write has the record before it (`previous`).
    let hasPrevious: Bool
    /// The number that is added to a counter (`add`).
    let amount: Int64?
    /// Whether it is a POST without `add`, which changes only the expiry.
    let isExpiryChange: Bool
    /// The lock that a run of Terraform holds (`ID`).
    let lockID: [UInt8]?

    /// Nil if the request has none. A failable initializer would allocate first.
    static func of(_ parameters: ListParameters) -> KeyOptions? {
        let hasAny =
            parameters.point != nil || parameters.isHistory || parameters.hasPrevious
            || parameters.amount != nil || parameters.isExpiryChange || parameters.lockID != nil
        return hasAny ? KeyOptions(parameters) : nil
    }

    private init(_ parameters: ListParameters) {
        (point, isHistory) = (parameters.point, parameters.isHistory)
        changes = parameters.changes
        hasPrevious = parameters.hasPrevious
        amount = parameters.amount
        isExpiryChange = parameters.isExpiryChange
        lockID = parameters.lockID
    }
}

extension Request {
    /// Whether it is `POST /kv/{key}` with `add`, `ttl` or `lease`. Without these, a key takes no POST.
    static func isKeyUpdate(_ route: Route, _ head: borrowing RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard route == .key, head.method == .post else { return false }
        return hasParameter(among: ["add", "ttl", "lease"], head, in: bytes)
    }

    static func hasParameter(
        among names: [StaticString], _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) -> Bool {
        var parameters = Parameters(head.query)
        while let parameter = parameters.next(in: bytes) {
            for name in names where parameter.isNamed(name, in: bytes) { return true }
        }
        return false
    }

    /// Whether it changes only the expiry of a key. The store executes it as a transaction.
    @inline(__always)
    public var isExpiryChange: Bool { keyOptions?.isExpiryChange == true }

    /// The point at which a key or a list is read; nil for the present.
    public var pastPoint: PastPoint? { keyOptions?.point ?? listing?.parameters.point }

    /// The versions of a key that it lists.
    public var versionFilter: ChangeFilter { keyOptions?.changes ?? ChangeFilter() }

    /// Whether it lists or purges versions.
    public var isHistory: Bool {
        switch details {
        case .key(let options): options.isHistory
        case .listing(let listing): listing.parameters.isHistory
        case .nothing, .member, .probe, .watch, .wait: false
        }
    }

    /// Whether it is a write whose response shows values. The store executes it as a transaction.
    @inline(__always)
    public var isReadingWrite: Bool {
        switch details {
        case .key(let options): options.hasPrevious || options.amount != nil
        case .listing(let listing): listing.parameters.hasPrevious
        case .nothing, .member, .probe, .watch, .wait: false
        }
    }

    /// The transaction for a request that ``isReadingWrite`` or ``isExpiryChange``.
    public func transaction(key: [UInt8], value: [UInt8], contentType: [UInt8]) -> Transaction {
        if let listing { return Transaction(then: [.withPrevious(.deleteRange(listing.range))]) }
        var step = Transaction.Step.delete(key: key)
        if let amount = keyOptions?.amount {
            step = .add(key: key, amount: amount, lifetime: lifetime)
        } else if isExpiryChange {
            step = .setExpiry(key: key, lifetime)
        } else if action == .put {
            let type = contentType.span.equals(Command.contentTypeDefault) ? [] : contentType
            step = .put(key: key, value: value, contentType: type, lifetime: lifetime)
        }
        if keyOptions?.hasPrevious == true { step = .withPrevious(step) }
        let precondition = writePrecondition
        return Transaction(then: [precondition.isEmpty ? step : .conditional(key: key, precondition, step)])
    }
}

extension Refusal {
    /// `curl -d` sends a POST, whose value must not be dropped in silence.
    public static var valueInExpiryChange: Refusal {
        Refusal(
            405, .methodNotAllowed,
            "PUT stores a value. POST with ttl or lease changes only the expiry, and takes no body.",
            allowing: .key)
    }

    public init(_ failure: OperationFailure) {
        switch failure {
        case .keyNotFound, .keyAndLeaseNotFound: self.init(404, .keyNotFound, "The key does not exist.")
        case .notANumber:
            self.init(409, .notANumber, "The value is not a 64-bit integer. Nothing was changed.")
        case .comparedNotANumber(let index):
            self.init(
                409, .notANumber,
                "At /if/\(index)/value: the bound is a number, but the key's value is not a 64-bit integer. "
                    + "Nothing was changed.")
        case .counterOverflow:
            self.init(409, .counterOverflow, "The sum overflows a 64-bit integer. Nothing was changed.")
        case .lockLosesLease:
            self.init(
                409, .lockHeld,
                "The key belongs to a lock or an election, and must keep its expiry. Nothing was "
                    + "changed. To change the value, write with ttl=keep (--keep-ttl for `rast put`, "
                    + "ignore_lease in etcd's API). To extend the lock, renew its lease. To free it, delete "
                    + "the key.")
        case .compacted: self.init(410, .compacted, "That revision is no longer in the history.")
        case .futureRevision: self.init(400, .futureRevision, "The store has not reached that revision.")
        case .tooManyScans:
            self.init(
                422, .tooManyKeys,
                "The ranges of a transaction may cover at most \(Transaction.scansMax) keys, and fewer if "
                    + "they are read, sorted or of a past revision, or if large values get a new expiry. "
                    + "Nothing was changed."
            )
        }
    }
}
