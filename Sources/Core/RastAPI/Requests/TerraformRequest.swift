// A write of Terraform's `http` backend, as a transaction on the state and its lock (terraform.md).
public import RastHTTP
internal import RastJSON
public import RastKeyValue

/// Stores or deletes a state, or takes or releases its lock.
///
/// The lock is the key of the state with `.lock` appended. Its value is the holder's ID, a line feed, and
/// the description of the run, so that a comparison of the store can check the holder.
public struct TerraformRequest: Sendable {
    /// The meaning of a request. The raw value is its method in Terraform's default configuration.
    enum Kind: String {
        case store = "POST"
        case delete = "DELETE"
        case lock = "LOCK"
        case unlock = "UNLOCK"
    }

    /// Its `otherwise` branch reads the lock.
    public let transaction: Transaction
    public let stateKey: [UInt8]
    /// Whether it takes the lock for a run that changes resources. ``TerraformLimits`` must admit it first.
    public let beginsApply: Bool
    let kind: Kind
    let lockKey: [UInt8]
    /// The ID that the client has named.
    let lockID: [UInt8]?
    private let method: Method

    private static let idBytesMax = 128

    /// - Parameters:
    ///   - request: a request with the action ``RequestAction/terraform``.
    ///   - method: its method.
    ///   - key: the decoded path after `/terraform/`.
    ///   - body: the state, or the description of a lock.
    ///   - hasChecksum: whether the request has the field `Content-MD5`.
    /// - Throws: `400` for an invalid ID or body.
    public init(
        _ request: Request, _ method: Method, key: [UInt8], body: [UInt8], hasChecksum: Bool
    ) throws(Refusal) {
        let address = TerraformAddress(key)
        let kind = Kind(method, address, body: body.span, hasChecksum: hasChecksum)
        let isAboutLock = kind == .lock || kind == .unlock
        // `terraform force-unlock` sends no description.
        let lock =
            kind == .lock || kind == .unlock && !body.isEmpty ? try TerraformLock(reading: body.span) : nil
        (self.kind, self.method) = (kind, method)
        stateKey = isAboutLock ? address.parent?.key ?? key : key
        lockKey = address.lockKey
        lockID = lock?.id ?? request.keyOptions?.lockID
        beginsApply = kind == .lock && lock?.isApply == true
        if let lockID, !(1...Self.idBytesMax).contains(lockID.count) || lockID.contains(where: { $0 < 0x20 })
        {
            throw .badRequest(
                "A lock's ID must be 1 to \(Self.idBytesMax) bytes, without control characters.")
        }
        // Terraform would take it for an absent state, and create all resources again.
        if kind == .store, body.isEmpty { throw .badRequest("The state is empty. DELETE removes a state.") }

        let isFree = Comparison(key: lockKey, .exists(false))
        let isHeld = lockID.map { [lockKey] id in
            Comparison(key: lockKey, .value([.init(.ge, id + [0x0A]), .init(.lt, id + [0x0B])]))
        }
        let condition: Comparison?
        let step: Transaction.Step
        switch kind {
        case .store:
            condition = isHeld ?? isFree
            step = .put(key: key, value: body, contentType: Array("application/json".utf8))
        case .delete:
            condition = isHeld ?? isFree
            step = .delete(key: key)
        case .lock:
            condition = isFree
            step = .put(key: lockKey, value: (lockID ?? []) + [0x0A] + body, contentType: [])
        case .unlock:
            condition = isHeld
            step = .delete(key: lockKey)
        }
        transaction = Transaction(
            comparisons: condition.map { [$0] } ?? [], then: [step], otherwise: [.get(key: lockKey)])
    }

    public var takesLock: Bool { kind == .lock }

    /// The method and target for the leader; nil if those of the client will do.
    ///
    /// They are those of the default configuration, because the leader does not get the `Content-MD5` that
    /// tells some requests about a lock from a change of the state.
    public func forwardedLine(query: [UInt8]?) -> [UInt8]? {
        if kind.rawValue == "\(method.name)" { return nil }
        let path = percentEncoded(stateKey) { _ in false }
        return "\(kind.rawValue) /terraform/".utf8 + path + (query.map { [UInt8(ascii: "?")] + $0 } ?? [])
    }

    /// Whether this value of the lock has the client's ID.
    func isHolder(of lock: [UInt8]) -> Bool { lockID.map { lock.starts(with: $0 + [0x0A]) } ?? false }
}

extension TerraformRequest.Kind {
    /// Users choose Terraform's methods freely, so the method alone never decides to change a state.
    fileprivate init(_ method: Method, _ address: TerraformAddress, body: Span<UInt8>, hasChecksum: Bool) {
        switch method {
        case .lock: self = .lock
        case .unlock: self = .unlock
        case .delete:
            // `force-unlock` sends an empty description with its checksum. A deletion has no checksum.
            let isUnlock = address.parent != nil || hasChecksum || TerraformLock.isDescribed(by: body)
            self = isUnlock ? .unlock : .delete
        default: self = TerraformLock.isDescribed(by: body) ? .lock : .store
        }
    }
}
