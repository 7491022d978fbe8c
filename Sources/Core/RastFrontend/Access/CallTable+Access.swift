// Checks the token of a call when it begins, at each later step, and while it waits (rule 38).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

/// The state of a call's check against the tokens.
struct TokenCheck {
    enum Confirmation {
        case none
        /// The token may be newer than this node's state, so the call waits for that of the leader.
        case awaited
        case received
    }

    /// The ``AccessControl/generation`` with which the call has passed.
    var generation: Int?
    var confirmation = Confirmation.none
    /// The fingerprint with which the request last went to the service. Its token may be updated meanwhile.
    /// It is 0 if the request went there before the cluster had tokens.
    var sentFingerprint: UInt64 = 0
    /// The fingerprint that the cluster has last refused for this request.
    var refusedFingerprint: UInt64?
}

extension CallTable {
    /// Checks the sender of a new request, before the request is parsed.
    ///
    /// - Returns: the refusal of a token that this node may not know yet. The caller must ask for the tokens.
    @inline(never)
    mutating func authenticate(_ id: CallID) throws(Refusal) -> Refusal? {
        var audience = Audience.tokenHolders
        if calls[id].isFromPeer {
            calls[id].caller = try Caller.forwarded(in: calls[id].message)
        } else {
            let caller = caller(id)
            audience = try access.admit(caller, calls[id].message)
            try admitAnonymous(caller, calls[id].message, as: audience)
        }
        do throws(Refusal) {
            if audience == .tokenHolders { try identify(id) }
            return nil
        } catch {
            guard mayAskForTokens(after: error, id) else { throw error }
            return error
        }
    }

    /// Checks the keys, the range or the route against the grants. A transaction's body is checked when it is
    /// parsed.
    mutating func authorize(_ id: CallID) throws(Refusal) {
        try checkGrants(id)
        guard access.needsPeerProof else { return }
        let (action, route) = (calls[id].request.action, calls[id].request.route)
        if action == .peer(.join) || action == .changeMembers && route == .members { throw .peersLackProof }
    }

    private mutating func checkGrants(_ id: CallID) throws(Refusal) {
        guard !calls[id].isFromPeer, let caller = calls[id].caller,
            caller.token != nil || settings.access.isAudited
        else { return }
        if let handler = calls[id].handler {
            return try withCall(id) { call throws(Refusal) in try handler.checkRights(call) }
        }
        if calls[id].hasRequest {
            caller.permission = Permission(for: calls[id].request, key: calls[id].key.copied)
        }
        try caller.requirePermission()
    }

    /// The sender on a connection that may be older than the cluster's first token.
    private mutating func caller(_ id: CallID) -> Caller {
        if let caller = calls[id].caller { return caller }
        let (address, isLoopback) = calls[id].sink.transport?.remote ?? ("", false)
        let caller = Caller(address: address, isLoopback: isLoopback, isAtPeerPort: false)
        calls[id].caller = caller
        return caller
    }

    private mutating func identify(_ id: CallID) throws(Refusal) {
        if calls[id].isFromPeer {
            let author = calls[id].caller?.token.map { Author($0) }
            guard access.clusterTokens?.admits(author) != false else { throw .unknownToken }
        } else if access.requiresTokens || calls[id].caller != nil {
            let caller = caller(id)
            try access.identify(caller, calls[id].message, to: calls[id].route)
            try admitAnonymous(caller, calls[id].message)
        }
    }

    // Later steps -----------------------------------------------------------------------------------------

    /// Returns whether a call may take its next step. If not, it is refused, or waits for the tokens.
    ///
    /// The service's state is never older than its replies. So a token gets nothing that was written after
    /// its revocation.
    @inline(__always)
    mutating func keepsAccess(_ id: CallID) -> Bool {
        calls[id].tokenCheck.generation == access.generation || renewAccess(id)
    }

    @inline(never)
    private mutating func renewAccess(_ id: CallID) -> Bool {
        guard let refusal = lapse(id) else { return true }
        if calls[id].phase.isReceiving, mayAskForTokens(after: refusal, id) {
            askForTokens(id)
        } else {
            refuse(id, refusal)
        }
        return false
    }

    /// Why a call that has begun may not continue; nil if it may.
    private mutating func lapse(_ id: CallID) -> Refusal? {
        if calls[id].hasRequest, access.audience(of: calls[id].message, calls[id].route) != .tokenHolders {
            return nil
        }
        if calls[id].tokenCheck.generation == access.generation {
            return access.isExpired(calls[id].caller?.token) ? .expiredToken : nil
        }
        do throws(Refusal) {
            try identify(id)
            try authorize(id)
        } catch {
            return error
        }
        calls[id].tokenCheck.generation = access.generation
        return nil
    }

    /// Ends streams, waits and uploads whose token has expired, was revoked, or has lost the grant. Closes
    /// connections of peers whose secret was removed.
    mutating func reviewAccess() {
        guard access.beginsReview(at: now) else { return }
        for id in ids where !calls[id].isFromPeer {
            if let secret = calls[id].caller?.session?.secret,
                access.credentials.secrets?.all.contains(secret) != true
            {
                close(id)
                continue
            }
            if let delayed = calls[id].delayed, let refusal = lapse(id) { delayed.withdraw(after: refusal) }
            let phase = calls[id].phase
            if calls[id].hasOpenStream || phase.isStreaming {
                if let refusal = lapse(id) { cutOff(id, .failure(.refused(refusal))) }
                continue
            }
            // A write is judged at its place in the log. Without a generation, the call has asked for the
            // tokens, or waits for a leader that it can ask.
            guard phase.isPolling || phase.isReceiving || phase.isWaiting && !phase.mayHaveWritten,
                calls[id].tokenCheck.generation != nil, let refusal = lapse(id)
            else { continue }
            // A further request on this connection would get the service's late reply.
            refuse(id, refusal, closing: true)
        }
    }

    // Tokens that are newer than this node's state --------------------------------------------------------

    /// A client may use a new token at once, on any node.
    func mayAskForTokens(after refusal: Refusal, _ id: CallID) -> Bool {
        guard calls[id].tokenCheck.confirmation == .none else { return false }
        // Without a leader, such a client gets `503`, and tries a node that has not lost its data.
        if refusal.code == .nodeClosed || refusal.code == .crossOrigin {
            return calls[id].message.presentsToken
        }
        guard service.hasLeader || access.isClosedByCluster else { return false }
        return refusal == .unknownToken || refusal == .noTokensHere
            || refusal == .missingToken && calls[id].caller?.certificateName != nil
    }

    /// Has the request begin again when this node has all tokens that the leader has.
    mutating func askForTokens(_ id: CallID) {
        calls[id].tokenCheck.generation = nil
        calls[id].tokenCheck.confirmation = .awaited
        ask(.read(.tokens, .current), isWrite: false, for: id)
    }

    /// Takes the reply to ``askForTokens(_:)``. After a failure, only a node whose tokens
    /// are all in its file can call a token unknown.
    mutating func receivedTokens(_ failure: ServiceFailure?, _ id: CallID) {
        if let failure, access.isClosedByCluster || !access.requiresTokens {
            calls[id].tokenCheck.confirmation = .none
            return fail(id, failure)
        }
        calls[id].tokenCheck.confirmation = .received
        guard keepsAccess(id) else { return }
        if calls[id].message.awaitsContinue { inviteBody(id) } else { redispatch(id) }
    }

    /// The cluster has refused a request by its tokens. This node may not have known that it has any.
    mutating func refusedByTokens(_ id: CallID) {
        if calls[id].caller?.token != nil {
            // After an update, the first node checks the request against the new rights, and repeats it.
            let refused = calls[id].tokenCheck.sentFingerprint
            let last = exchange(&calls[id].tokenCheck.refusedFingerprint, with: refused)
            let mayBeUpdated = !calls[id].isFromPeer && last != refused
            return mayBeUpdated ? askForTokens(id) : refuse(id, .unknownToken)
        }
        if calls[id].tokenCheck.confirmation == .none { askForTokens(id) } else { refuse(id, .missingToken) }
    }
}
