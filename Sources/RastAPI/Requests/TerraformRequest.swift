// A write of Terraform's `http` backend, as a transaction on the state and its lock (terraform.md).
public import RastHTTP
internal import RastJSON
public import RastKeyValue

/// Stores or deletes a state, or takes or releases its lock.
///
/// The lock is the key of the state with `.lock` appended. Its value is the holder's ID, a line feed, and
/// the body of the `LOCK`, so that a comparison of the store can check the holder.
public struct TerraformRequest: Sendable {
    /// Its `otherwise` branch reads the lock.
    public let transaction: Transaction
    /// The ID that the client has named.
    let lockID: [UInt8]?
    let method: Method

    static let lockSuffix = Array(".lock".utf8)
    private static let idBytesMax = 128

    /// - Parameters:
    ///   - request: a request with the action ``RequestAction/terraform``.
    ///   - method: its method.
    ///   - key: the key of the state.
    ///   - body: the state, or the description of a lock.
    /// - Throws: `400` for an invalid key, ID or body.
    public init(_ request: Request, _ method: Method, key: [UInt8], body: [UInt8]) throws(Refusal) {
        let lock = key + Self.lockSuffix
        guard lock.count <= Command.shortKeyBytesMax,
            Array(key.suffix(Self.lockSuffix.count)) != Self.lockSuffix
        else {
            let most = Command.shortKeyBytesMax - Self.lockSuffix.count
            throw Refusal(400, .badKey, "A state's key has at most \(most) bytes, and does not end in .lock.")
        }
        // `terraform force-unlock` sends no body.
        let hasInfo = method == .lock || method == .unlock && !body.isEmpty
        self.method = method
        lockID = hasInfo ? try Self.id(in: body.span) : request.keyOptions?.lockID
        if let lockID, !(1...Self.idBytesMax).contains(lockID.count) || lockID.contains(where: { $0 < 0x20 })
        {
            throw .badRequest("A lock's ID has 1 to \(Self.idBytesMax) bytes, without control characters.")
        }
        let isFree = Comparison(key: lock, .exists(false))
        let isHeld = lockID.map {
            Comparison(key: lock, .value([.init(.ge, $0 + [0x0A]), .init(.lt, $0 + [0x0B])]))
        }
        var (condition, step): (Comparison?, Transaction.Step) = (isHeld ?? isFree, .delete(key: key))
        if method == .lock {
            let value = (lockID ?? []) + [0x0A] + body
            (condition, step) = (isFree, .put(key: lock, value: value, contentType: []))
        } else if method == .unlock {
            (condition, step) = (isHeld, .delete(key: lock))
        } else if method == .post {
            // Terraform would take it for an absent state, and create all resources again.
            if body.isEmpty { throw .badRequest("The state is empty. DELETE removes a state.") }
            step = .put(key: key, value: body, contentType: Array("application/json".utf8))
        }
        transaction = Transaction(
            comparisons: condition.map { [$0] } ?? [], then: [step], otherwise: [.get(key: lock)])
    }

    private static func id(in body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        var scanner = try JSONScanner(body: body)
        var id: [UInt8]?
        if try scanner.nextToken(ofBody: body) == .objectStart {
            while case .name(let name) = try scanner.nextToken(ofBody: body) {
                if name.equals("ID", in: body) {
                    let offset = scanner.position
                    guard id == nil, case .string(let text) = try scanner.nextToken(ofBody: body) else {
                        throw .badJSON(at: offset, "ID is one string")
                    }
                    id = text.unescaped(in: body)
                    continue
                }
                do { try scanner.skipValue(in: body) } catch {
                    throw .badJSON(at: error.offset, "\(error.problem.message)")
                }
            }
            // The scanner throws if anything follows the object.
            _ = try scanner.nextToken(ofBody: body)
        }
        guard let id else { throw .badJSON(at: 0, "an object such as {\"ID\":\"run-1\"} was expected") }
        return id
    }
}

extension ResponseWriter {
    /// `200`, `423` with the holder's description, or `409` for a write whose lock is gone.
    public func append(_ reply: TransactionReply, for request: TerraformRequest, to out: inout [UInt8]) {
        var lock: [UInt8]?
        if !reply.succeeded, case .got(let record?)? = reply.results.first { lock = record.value }
        let parts = lock?.split(separator: 0x0A, maxSplits: 1, omittingEmptySubsequences: false)
        // Terraform repeats a request whose outcome is unknown. The repetition succeeds too.
        let isRepeated =
            request.method == .lock
            ? parts?.first.map(Array.init) == request.lockID : request.method == .unlock && lock == nil
        if reply.succeeded || isRepeated {
            append(Self.object, JSONWriter.line { $0.field("revision", reply.revision.rawValue) }, to: &out)
        } else if let holder = parts?.last {
            append(
                """
                HTTP/1.1 423 Locked\r\nCache-Control: no-store\r\nContent-Type: application/json\r\n\
                X-Content-Type-Options: nosniff\r\n
                """, Array(holder), to: &out)
        } else {
            let detail = "The lock with this ID was released, perhaps by force-unlock. Nothing was changed."
            append(Refusal(409, .lockNotHeld, detail), to: &out)
        }
    }
}
