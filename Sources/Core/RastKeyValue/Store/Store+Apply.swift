// Applies log entries to the store (rule 20).
internal import RastJSON

extension Store {
    /// Applies the command of log entry `index`. No input can stop the process.
    ///
    /// A malformed command changes no key, revision or clock, on any node.
    ///
    /// Precondition: `index` is greater than ``appliedIndex``. Entries that are not commands may be skipped.
    ///
    /// - Parameters:
    ///   - command: the entry's command.
    ///   - index: the entry's index.
    ///   - isAwaited: whether a client may wait for the reply. Otherwise a transaction's reply has no
    ///     results.
    /// - Returns: the reply, the same on all members except for a transaction's results.
    public mutating func apply(_ command: Span<UInt8>, index: UInt64, isAwaited: Bool = true) -> Reply {
        precondition(index > appliedIndex, "entries are applied once, and in order")
        appliedIndex = index
        if !rules.keepsSortedRuns { versions.lists?.beginEntry() }
        let reply = apply(entry: command, isAwaited: isAwaited)
        effort += versions.endEntry(beside: tree)
        return reply
    }

    @inline(__always)
    private mutating func apply(entry command: Span<UInt8>, isAwaited: Bool) -> Reply {
        let command = command.extracting(WriteOrigin.read(command)?.command ?? command.indices)
        var range = command.indices
        if CommandWrapper.clock.begins(command) {
            guard let (clock, inner) = try? LeaderClock.read(command) else { return malformed() }
            set(clock, at: Command.stamp(of: command))
            range = inner
        }
        return apply(unchecked: command.extracting(range), isAwaited: isAwaited)
    }

    @inline(__always)
    private mutating func apply(unchecked command: Span<UInt8>, isAwaited: Bool) -> Reply {
        var range = command.indices
        writer = 0
        if CommandWrapper.author.begins(command) {
            guard let (author, name, inner) = try? CommandReader.readAuthor(command) else {
                return malformed()
            }
            if let refusal = refusal(of: author) { return refusal }
            if let name, name.isEscaped {
                writer = writerNumber(of: author, named: name.unescaped(in: command).span)
            } else {
                writer = writerNumber(of: author, named: command.extracting(name?.range ?? 0..<0))
            }
            range = inner
        } else if tokens != nil, (try? CommandReader.read(command))?.operation.needsAuthor == true,
            let refusal = refusal(of: nil)
        {
            return refusal
        }
        return apply(admitted: command.extracting(range), isAwaited: isAwaited)
    }

    @inline(__always)
    private mutating func apply(admitted command: Span<UInt8>, isAwaited: Bool) -> Reply {
        if let (at, put) = CommandReader.readSimplePut(command) { return apply(put, command, at) }
        return apply(decoding: command, isAwaited: isAwaited)
    }

    /// Not inlined, so that a simple put does not pay for its large local values.
    @inline(never)
    private mutating func apply(decoding command: Span<UInt8>, isAwaited: Bool) -> Reply {
        if let (at, idempotencyKey, put) = CommandReader.readSimpleKeyedPut(command) {
            return apply(idempotencyKey, at) { $0.apply(put, command, at) }
        }
        let read: CommandReader.ParsedCommand
        do throws(MalformedCommand) {
            read = try CommandReader.read(command)
        } catch {
            return malformed()
        }
        guard let idempotencyKey = read.idempotencyKey else {
            return apply(read.operation, command, read.at, hasResults: isAwaited)
        }
        return apply(idempotencyKey, read.at) { store in
            // The reply is stored on every member.
            store.apply(
                read.operation, command, read.at, hasResults: true, limits: store.limits(for: idempotencyKey))
        }
    }

    private mutating func apply(
        _ operation: ParsedOperation, _ command: Span<UInt8>, _ at: ClusterTime, hasResults: Bool,
        limits: TransactionLimits = .logged
    ) -> Reply {
        switch operation {
        case .none:
            advance(to: at)
            return finish(.none, .none)
        case .members(let format):
            activate(ReplayRules(format: format), at: at)
            advance(to: at)
            return finish(.none, .none)
        case .compact(let first): return compact(before: first, at)
        case .expireReplies: return expireReplies(at)
        case .createToken(let token): return create(token, at)
        case .updateToken(let update): return apply(update, at)
        case .revokeToken(let name): return revoke(token: name, at)
        case .revokeFileToken(let token): return revoke(fileToken: token, at)
        case .revert(let range, let point): return revert(range, to: point, at)
        case .undo(let request): return undo(request, at)
        case .forget(let range, let point): return forget(range, through: point, at)
        case .importKeys(let keyImport): return apply(keyImport, at)
        case .quota(let prefix, let bytes): return setQuota(prefix, bytes: bytes, at)
        case .put(let put): return apply(put, command, at)
        case .delete(let delete): return apply(delete, command, at)
        case .deleteRange(let range): return apply(range, at)
        case .transaction(let branches):
            return apply(branches, command, at, hasResults: hasResults, limits: limits)
        case .settings(let settings): return apply(settings, at)
        case .grant(let id, let first, let ttl): return grant(id, from: first, ttlMilliseconds: ttl, at)
        case .revoke(let id, let prefixes): return revoke(id, within: prefixes, at)
        case .expire(let leases): return expire(leases, at)
        }
    }

    /// Advances cluster time to the stamp of a valid command. Cluster time never goes back (rule 21).
    mutating func advance(to at: ClusterTime) { clusterTime = max(clusterTime, at) }

    mutating func malformed() -> Reply { finish(.malformed, .malformed) }

    /// Adds an entry that changed no key to the state hash.
    mutating func finish(_ effect: StateHash.EntryEffect, _ reply: Reply) -> Reply {
        stateHash.mix(effect, index: appliedIndex, at: clusterTime)
        return reply
    }
}

// MARK: - Put

extension Store {
    @inline(__always)
    private mutating func apply(_ put: ParsedPut, _ command: Span<UInt8>, _ at: ClusterTime) -> Reply {
        if put.isPlain {
            return self.put(
                key: command.extracting(put.key.range), value: command.extracting(put.value.range),
                contentType: command.extracting(put.contentType?.range ?? 0..<0), put.precondition,
                put.lifetime, at)
        }
        return apply(escaped: put, command, at)
    }

    private mutating func apply(escaped put: ParsedPut, _ command: Span<UInt8>, _ at: ClusterTime) -> Reply {
        var plain = takeScratch()
        put.key.append(from: command, to: &plain)
        let keyEnd = plain.count
        put.contentType?.append(from: command, to: &plain)
        let typeEnd = plain.count
        if !put.isBase64 {
            put.value.append(from: command, to: &plain)
        } else if !put.value.appendBase64Decoded(from: command, to: &plain) {
            return malformed()
        }
        let reply = self.put(
            key: plain.span.extracting(0..<keyEnd), value: plain.span.extracting(typeEnd..<plain.count),
            contentType: plain.span.extracting(keyEnd..<typeEnd), put.precondition, put.lifetime, at)
        returnScratch(&plain)
        return reply
    }

    /// Inlined, so that a simple put does not pay for the precondition that it lacks.
    @inline(__always)
    private mutating func put(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>, _ precondition: Precondition,
        _ lifetime: Lifetime, _ at: ClusterTime
    ) -> Reply {
        guard Command.isValidKey(key), contentType.count <= Command.contentTypeBytesMax,
            value.count <= Int(UInt32.max),
            revision < .largest
        else { return malformed() }
        advance(to: at)
        if !precondition.isEmpty {
            let current = tree.record(key)?.revision
            guard precondition.holds(current: current) else {
                return finish(.conditionFailed, .conditionFailed(current: current))
            }
        }
        var matched: Revision?
        if case .one(let revision) = precondition.ifMatch { matched = revision }
        return write(key: key, value: value, contentType: contentType, lifetime, matched: matched)
    }

    /// Performs a valid put whose precondition holds. `matched` is the only revision in its `If-Match`.
    @inline(never)
    private mutating func write(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>, _ lifetime: Lifetime,
        matched: Revision?
    ) -> Reply {
        var expiry = KeyExpiry.none
        if lifetime != .unbounded {
            switch leases.expiry(lifetime, for: tree.record(key), now: clusterTime) {
            case .success(let requested): expiry = requested
            case .failure(.leaseNotFound): return finish(.refused, .leaseNotFound(at: nil))
            case .failure(.leaseFull): return finish(.refused, .leaseFull(at: nil))
            }
        }
        let revision = self.revision.next
        var reply = Reply.none
        let stamp = stamp(at: clusterTime)
        tree.put(key) { current in
            // The first test is all that a permanent key pays.
            if let current, current.expiry != .none, current.isLockLosingLease(to: expiry),
                versions.rules.keepsLocksOnLeases,
                !current.isHold(value: value, contentType: contentType, matched: matched, expiry: expiry)
            {
                stateHash.mix(.refused, index: appliedIndex, at: clusterTime)
                reply = .failed(.lockLosesLease, at: nil)
                return current
            }
            self.revision = revision
            let record = Record(
                key: key, value: value, contentType: contentType, revision: revision,
                createdRevision: current?.createdRevision ?? revision, version: (current?.version ?? 0) + 1,
                expiry: expiry, stamp: stamp)
            leases.updateIndexes(from: current, to: record)
            bytes += value.count - (current?.valueCount ?? -key.count)
            stateHash.mix(.put, index: appliedIndex, at: clusterTime)
            stateHash.mix(record)
            history.append(record, previous: current)
            if let current { versions.keep(current, replacedBy: record) }
            reply = .written(
                created: current == nil, revision: revision, createdRevision: record.createdRevision,
                version: record.version)
            return record
        }
        return reply
    }
}

// MARK: - Delete

extension Store {
    private mutating func apply(
        _ delete: ParsedDelete, _ command: Span<UInt8>, _ at: ClusterTime
    ) -> Reply {
        if !delete.key.isEscaped {
            return self.delete(key: command.extracting(delete.key.range), delete.precondition, at)
        }
        var plain = takeScratch()
        delete.key.append(from: command, to: &plain)
        let reply = self.delete(key: plain.span, delete.precondition, at)
        returnScratch(&plain)
        return reply
    }

    private mutating func delete(key: Span<UInt8>, _ precondition: Precondition, _ at: ClusterTime) -> Reply {
        guard Command.isValidKey(key), revision < .largest else { return malformed() }
        advance(to: at)
        let current = tree.record(key)
        guard precondition.holds(current: current?.revision) else {
            return finish(.conditionFailed, .conditionFailed(current: current?.revision))
        }
        guard let current else { return finish(.none, .deleted(count: 0, revision: revision)) }
        tree.remove(key)
        leases.updateIndexes(from: current, to: nil)
        revision = revision.next
        bytes -= current.keyCount + current.valueCount
        stateHash.mix(.delete, index: appliedIndex, at: clusterTime)
        stateHash.mix(revision.rawValue)
        stateHash.mix(key)
        let moment = WriteMoment(revision, stamp(at: clusterTime))
        history.append(.delete, key: key, previous: current, at: moment)
        versions.keep(current, .deleted, at: moment)
        return .deleted(count: 1, revision: revision)
    }
}

// MARK: - Scratch

extension Store {
    /// The maximum capacity of the scratch buffer between two commands.
    private static let scratchBytesMax = 64 << 10

    /// Takes the scratch buffer out of the store, so that spans of it can be used while the store changes.
    mutating func takeScratch() -> [UInt8] {
        var taken: [UInt8] = []
        swap(&taken, &scratch)
        return taken
    }

    mutating func returnScratch(_ buffer: inout [UInt8]) {
        guard buffer.capacity <= Store.scratchBytesMax else { return }
        buffer.removeAll(keepingCapacity: true)
        swap(&buffer, &scratch)
    }
}
