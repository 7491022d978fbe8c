// Interprets a request's head: route, query, conditions and body (http-api.md §1, §2, §5).
public import RastHTTP
internal import RastJSON
internal import RastKeyValue

extension Request {
    /// The maximum size of a JSON body, except for transactions.
    static let objectBytesMax = 64 << 10
    /// The largest token fits, with an escape for each byte of its prefixes.
    private static let tokenBytesMax = 512 << 10

    /// Interprets a request by its head.
    ///
    /// The body has not been read yet. If the request is refused or answered before the body arrives, the
    /// connection can continue only after the body was read and discarded. `scratch` is overwritten.
    public init(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, limits: RequestLimits, scratch: inout [UInt8]
    ) throws(Refusal) {
        if let origin = head[.origin] {
            try OriginPolicy.checkOrigin(bytes.extracting(origin), head, in: bytes, limits.originPolicy)
        }
        var call = PeerCall.hello
        let route = try Request.route(head, in: bytes, call: &call)
        if !route.takes(head.method), !Request.isKeyUpdate(route, head, in: bytes) {
            throw Request.refusal(of: head.method, at: route)
        }
        if head.method == .options {
            self.init(.options(route), route)
            bodyBytesMax = limits.valueBytesMax
        } else {
            self.init(RequestAction(route, head.method, call: call), route)
            try read(head, in: bytes, limits: limits, scratch: &scratch)
        }
        try checkContent(head)
    }

    private static func refusal(of method: Method, at route: Route) -> Refusal {
        if method == .other {
            return Refusal(501, .noMethod, "This HTTP method is not supported.", allowing: route)
        }
        if method == .lock || method == .unlock {
            return Refusal(501, .noMethod, "Only /terraform/{key} supports LOCK and UNLOCK.", allowing: route)
        }
        var detail = "\(route.name) supports \(route.allow)."
        if route == .key {
            detail +=
                " PUT stores a value. POST needs the parameter add, as in ?add=1, and adds to a counter, or "
                + "ttl, and changes only the expiry."
        }
        if route == .lock || route == .election, method == .delete {
            detail += " To release a lock, revoke its lease with DELETE /leases/ID. GET shows the lease."
        }
        return Refusal(405, .methodNotAllowed, detail, allowing: route)
    }

    private static func route(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, call: inout PeerCall
    ) throws(Refusal) -> Route {
        switch head.form {
        case .asterisk: return .server
        case .authority: throw Refusal(501, .noMethod, "This server is not a proxy.", allowing: .server)
        case .origin, .absolute:
            guard let route = Route.find(bytes.extracting(head.path), call: &call) else {
                throw Refusal(404, .noRoute, "Unknown path; keys are at /kv/{key}.")
            }
            if case .etcd = route, EtcdCall.find(bytes.extracting(head.path)) == nil {
                throw Refusal(404, .noRoute, "etcd's v3 API has no such path; rast's keys are at /kv/{key}.")
            }
            return route
        }
    }

    private mutating func read(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, limits: RequestLimits, scratch: inout [UInt8]
    ) throws(Refusal) {
        bodyBytesMax = limits.valueBytesMax
        switch action {
        case .read where route == .terraform, .terraform:
            try readTerraform(head, in: bytes, scratch: &scratch)
        case .read, .put, .delete:
            try readKey(head, after: "/kv/", in: bytes, scratch: &scratch)
            try readConditions(head, in: bytes)
            mayRedirect = Request.isRepeatable(head) && limits.mayRedirect
            if head.method == .put {
                try readContentFields(head, in: bytes)
            } else if let types = head[.accept], types.count >= 9 {
                // (The common */* is shorter than text/html.)
                let accept = Accept(head)
                prefersHTML =
                    accept.quality(of: "text/html", in: bytes)
                    > accept.quality(of: "application/octet-stream", in: bytes)
            }
        case .lock, .lockState: try readLock(head, in: bytes, scratch: &scratch)
        case .peer(let call):
            try checkPeerContent(head, in: bytes)
            // The leader may allow larger values than this node.
            bodyBytesMax = call == .append ? limits.appendBytesMax : limits.peerBytesMax
        case .list, .usage, .members, .transfer, .backup, .leases, .lease, .grant, .revoke, .keepAlive:
            if route == .lease || route == .keepalive { readLease(head, in: bytes) }
            try readManyFields(head)
            mayRedirect = Request.isRepeatable(head) && limits.mayRedirect
            bodyBytesMax = min(bodyBytesMax, Request.objectBytesMax)
        case .changeMembers:
            if route != .members { try readMember(head, in: bytes) }
            fallthrough
        case .transaction, .deleteRange, .revert, .undoCheck, .importKeys, .quotas, .changeQuota:
            try readManyFields(head)
            mayRedirect = Request.isRepeatable(head) && limits.mayRedirect
            let hasManyKeys = action == .transaction || action == .undoCheck
            bodyBytesMax = hasManyKeys ? Request.transactionBytesMax : Request.objectBytesMax
            if action == .importKeys { bodyBytesMax = Request.base64BodyBytesMax(limits) }
        case .tokens, .changeTokens:
            if route == .namedToken {
                try readKey(head, after: "/cluster/tokens/", in: bytes, scratch: &scratch)
            }
            try readManyFields(head)
            mayRedirect = Request.isRepeatable(head) && limits.mayRedirect
            bodyBytesMax = Request.tokenBytesMax
        case .watch:
            try readManyFields(head)
            // Every node serves watches itself.
            mayRedirect = false
            bodyBytesMax = min(bodyBytesMax, Request.objectBytesMax)
        case .etcd:
            if route == .health { details = .probe(try Probe(head, in: bytes)) }
            return readEtcd(head, in: bytes, limits: limits)
        case .clientUsage: consistency = .local
        case .snapshot: bodyBytesMax = 0
        case .metrics, .openapi, .dashboard: coding = ContentCoding(acceptedBy: head, in: bytes)
        case .live, .ready, .status, .token, .options: break
        }
        if let key = head[.idempotencyKey] { try readIdempotencyKey(key, in: bytes) }
        try readDetails(head, in: bytes)
    }

    @inline(__always)
    private mutating func readDetails(_ head: borrowing RequestHead, in bytes: Span<UInt8>) throws(Refusal) {
        if action == .list || action == .deleteRange || action == .leases || action == .usage
            || action == .changeQuota
        {
            try readListing(head, in: bytes)
        } else if action == .live || action == .ready {
            details = .probe(try Probe(head, in: bytes))
        } else if action == .watch {
            try readWatch(head, in: bytes)
        } else if head.query != nil {
            var parameters = ListParameters()
            _ = try readQuery(head, in: bytes, list: &parameters)
            if let options = KeyOptions.of(parameters) { details = .key(options) }
        }
    }

    /// Base64 adds a third to the largest value.
    private static func base64BodyBytesMax(_ limits: RequestLimits) -> Int {
        max(transactionBytesMax, limits.valueBytesMax / 2 * 3)
    }

    /// etcd ignores the query and the other fields, and its clients follow no redirect.
    private mutating func readEtcd(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, limits: RequestLimits
    ) {
        etcdCall = EtcdCall.find(bytes.extracting(head.path))
        mayRedirect = false
        timeoutMilliseconds = Request.procedureTimeoutMilliseconds
        bodyBytesMax = Request.base64BodyBytesMax(limits)
        // The other routes need no token.
        if route != .etcd { bodyBytesMax = Request.objectBytesMax }
    }

    /// Followers forward these requests: Terraform may not reach the leader's own address.
    private mutating func readTerraform(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, scratch: inout [UInt8]
    ) throws(Refusal) {
        try readKey(head, after: "/terraform/", in: bytes, scratch: &scratch)
        let key = isKeyEscaped ? scratch : rawKey.map { bytes[$0] }
        try TerraformAddress(key).validate()
        try readManyFields(head)
        mayRedirect = false
        if [.post, .put].contains(head.method) {
            try readContentFields(head, in: bytes)
        } else {
            bodyBytesMax = min(bodyBytesMax, Request.objectBytesMax)
        }
    }

    /// The path is the key. Followers serve these requests, because a client waits on its own node.
    private mutating func readLock(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>, scratch: inout [UInt8]
    ) throws(Refusal) {
        try readKey(head, after: "/", in: bytes, scratch: &scratch)
        try LockQueue(of: isKeyEscaped ? scratch : rawKey.map { bytes[$0] }).validate()
        try readManyFields(head)
        if action == .lock { try readContentFields(head, in: bytes) }
        bodyBytesMax = min(bodyBytesMax, LockRequest.valueBytesMax)
        mayRedirect = false
    }

    private mutating func readKey(
        _ head: borrowing RequestHead, after prefix: StaticString, in bytes: Span<UInt8>,
        scratch: inout [UInt8]
    ) throws(Refusal) {
        rawKey = (head.path.lowerBound + prefix.utf8CodeUnitCount)..<head.path.upperBound
        isKeyEscaped = hasEscape(rawKey, in: bytes)
        var count = rawKey.count
        if isKeyEscaped {
            scratch.removeAll(keepingCapacity: true)
            do {
                try appendDecoded(rawKey, in: bytes, plusIsSpace: false, to: &scratch)
            } catch {
                let offset = error.offset - rawKey.lowerBound
                throw Refusal(400, .badKey, "At byte \(offset) of the key: \(error.message).")
            }
            guard isUTF8(scratch.span) else { throw Refusal(400, .badKey, "The key is not UTF-8.") }
            count = scratch.count
        }
        guard count > 0 else { throw Refusal(400, .badKey, "The key is empty. \(Refusal.listHint)") }
        // The longer keys of etcd's clients can be read and deleted.
        let bytesMax = action == .put ? Command.shortKeyBytesMax : Command.keyBytesMax
        guard count <= bytesMax else { throw .keyTooLong(count) }
    }

    private mutating func readConditions(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) throws(Refusal) {
        if head[.ifMatch] == nil, head[.ifNoneMatch] == nil { return }
        do {
            if var tags = EntityTags(.ifMatch, of: head) {
                while let tag = try tags.next(in: bytes) {
                    switch tag {
                    case .any: precondition.ifMatch = .any
                    case .strong(let range):
                        precondition.addIfMatch(tag: bytes.extracting(range), isWeak: false)
                    case .weak(let range): precondition.addIfMatch(tag: bytes.extracting(range), isWeak: true)
                    }
                }
            }
            if var tags = EntityTags(.ifNoneMatch, of: head) {
                while let tag = try tags.next(in: bytes) {
                    switch tag {
                    case .any: precondition.ifNoneMatch = .any
                    case .strong(let range):
                        precondition.addIfNoneMatch(tag: bytes.extracting(range), isWeak: false)
                    case .weak(let range):
                        precondition.addIfNoneMatch(tag: bytes.extracting(range), isWeak: true)
                    }
                }
            }
        } catch {
            throw Refusal(error)
        }
    }

    /// Reads the parameters and the format of a list. The cursor comes last, because it depends on the
    /// others.
    private mutating func readListing(
        _ head: borrowing RequestHead, in bytes: Span<UInt8>
    ) throws(Refusal) {
        var parameters = ListParameters()
        let cursor = try readQuery(head, in: bytes, list: &parameters)
        parameters.consistency = consistency
        // Cursors of leases are not valid for keys.
        if action == .leases { parameters.prefix = Array("/leases/".utf8) }
        if action == .deleteRange {
            try parameters.checkDeletion()
            details = .listing(ListRequest(parameters, isStream: false, position: nil))
            return
        }
        guard !parameters.isCount || cursor == nil && parameters.limit == nil && parameters.delimiter.isEmpty
        else {
            throw Refusal.badRequest("count applies to the whole range: omit limit, cursor and delimiter.")
        }
        var position: ListPosition?
        if let cursor {
            position = Cursor.position(cursor.span, of: parameters)
            guard position != nil else {
                throw Refusal.badRequest(
                    "The cursor does not belong to a list with these parameters.")
            }
        }
        let accept = Accept(head)
        let isStream =
            action == .list && !parameters.isCount
            && accept.quality(of: "application/x-ndjson", in: bytes)
                > accept.quality(of: "application/json", in: bytes)
        coding = ContentCoding(acceptedBy: head, in: bytes)
        let list = ListRequest(parameters, isStream: isStream, position: position, wait: wait)
        details = .listing(head[.ifNoneMatch] == nil ? list : list.with(copiesNamedBy: head, in: bytes))
    }

    private mutating func readLease(_ head: borrowing RequestHead, in bytes: Span<UInt8>) {
        var end = head.path.lowerBound + 8
        while end < head.path.upperBound, bytes[end] != UInt8(ascii: "/") { end += 1 }
        leaseOrTTL = Lease.storedID(decimal: bytes.extracting(head.path.lowerBound + 8..<end)) ?? 0
    }

    private mutating func readMember(_ head: borrowing RequestHead, in bytes: Span<UInt8>) throws(Refusal) {
        let rest = bytes.extracting(head.path).extracting(droppingFirst: "/cluster/members/".utf8.count)
        guard let id = Lease.id(decimal: rest.extracting(first: rest.prefixWithoutSlash)) else {
            throw Refusal(404, .memberNotFound, "A member id must be a positive integer.")
        }
        details = .member(id)
    }

    /// Reads the idempotency key. Quotes around it do not count.
    private mutating func readIdempotencyKey(
        _ field: Range<Int>, in bytes: Span<UInt8>
    ) throws(Refusal) {
        guard action.traits.contains(.keyed) else {
            if action.ignoresIdempotencyKey { return }
            if action == .lock { throw .idempotencyKeyForLock }
            throw .badRequest("Idempotency-Key is only for writes of keys and leases.")
        }
        var key = field
        let quote = UInt8(ascii: "\"")
        if key.count >= 2, bytes[key.lowerBound] == quote, bytes[key.upperBound - 1] == quote {
            key = key.lowerBound + 1..<key.upperBound - 1
        }
        guard (1...IdempotencyKey.keyBytesMax).contains(key.count), isPrintable(bytes.extracting(key)) else {
            throw Refusal.badRequest(
                "Idempotency-Key must be 1 to \(IdempotencyKey.keyBytesMax) printable ASCII characters.")
        }
        idempotencyKeyStart = UInt32(key.lowerBound)
        idempotencyKeyCount = UInt32(key.count)
    }

    private func checkContent(_ head: borrowing RequestHead) throws(Refusal) {
        guard head.expectation != .other else {
            throw Refusal(417, .badExpect, "The Expect header supports only 100-continue.")
        }
        if case .length(let length) = head.framing, length > bodyBytesMax {
            throw Refusal.tooLarge(bytesMax: bodyBytesMax)
        }
    }

    /// Whether clients that follow redirects can repeat the request at another node. Otherwise a follower
    /// forwards it.
    ///
    /// - With `Authorization`, clients drop the field on the way to another host.
    /// - A chunked body often comes from an iterator or a pipe. After the redirect it is used up, and an
    ///   empty value would be stored.
    /// - With `Expect`, some clients (Java 17) wait for `100 Continue` for ever. HTTP/1.0 ignores the
    ///   expectation, but a proxy may have passed on the field of such a client.
    /// - With `Origin`, it comes from a web page. After a redirect from one foreign origin to another, the
    ///   browser sends `Origin: null`, which no node accepts. A page of this node would be a foreign one at
    ///   the leader.
    static func isRepeatable(_ head: borrowing RequestHead) -> Bool {
        guard head[.authorization] == nil, head[.expect] == nil, head[.origin] == nil else { return false }
        return head.framing != .chunked
    }
}
