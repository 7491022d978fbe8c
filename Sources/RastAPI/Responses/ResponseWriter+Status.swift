// Writes the state of the node: /status, /readyz and /cluster/members (http-api.md §7, §8).
internal import RastJSON

extension ResponseWriter {
    /// `200` if all checks pass, otherwise `503` `not_ready` with the checks.
    public func append(_ readiness: Readiness, isVerbose: Bool, to out: inout [UInt8]) {
        guard readiness.isReady else {
            appendNotReady(readiness, to: &out)
            return
        }
        var body: [UInt8] = []
        if isVerbose {
            for check in readiness.checks {
                body.append(literal: "[+]")
                body.append(text: check.name)
                body.append(literal: " ok")
                if !check.detail.isEmpty { body.append(text: ", but " + check.detail) }
                body.append(literal: "\n")
            }
        }
        body.append(literal: "ok\n")
        begin(ResponseWriter.plainText, to: &out)
        end(body.span, to: &out)
    }

    private func appendNotReady(_ readiness: Readiness, to out: inout [UInt8]) {
        var members: [UInt8] = []
        members.append(literal: ",\"checks\":[")
        for (index, check) in readiness.checks.enumerated() {
            if index > 0 { members.append(UInt8(ascii: ",")) }
            members.append(literal: "{\"name\":")
            members.append(jsonText: check.name)
            members.append(literal: ",\"ok\":")
            members.append(literal: check.isOK ? "true" : "false")
            if !check.detail.isEmpty {
                members.append(literal: ",\"detail\":")
                members.append(jsonText: check.detail)
            }
            members.append(UInt8(ascii: "}"))
        }
        members.append(UInt8(ascii: "]"))
        let failed = readiness.checks.filter { !$0.isOK }
        let detail = failed.map { $0.detail.isEmpty ? "\($0.name) is not ok" : $0.detail }.joined(
            separator: "; ")
        append(Refusal(503, .notReady, detail), members: members.span, to: &out)
    }

    /// `200` with the latest durable snapshot.
    public func append(snapshotIndex index: UInt64, bytes: UInt64, to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.append(literal: "{\"index\":")
        body.append(decimal: index)
        body.append(literal: ",\"bytes\":")
        body.append(decimal: bytes)
        body.append(UInt8(ascii: "}"))
        begin(ResponseWriter.object, to: &out)
        end(body.span, to: &out)
    }

    /// `200` with the node's state.
    public func append(_ status: Status, to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.append(status: status)
        body.append(UInt8(ascii: "\n"))
        begin(ResponseWriter.object, to: &out)
        end(body.span, to: &out)
    }

    /// `200` with the members of the cluster.
    public func append(members: [Status.Member], to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.append(literal: "{")
        body.append(members: members)
        body.append(literal: "}\n")
        begin(ResponseWriter.object, to: &out)
        end(body.span, to: &out)
    }
}

extension [UInt8] {
    /// Appends the object of `GET /status`.
    mutating func append(status: Status) {
        append(literal: "{\"node\":{")
        append(place: status.node)
        append(literal: ",\"version\":")
        append(jsonText: status.version)
        append(member: ",\"uptimeSeconds\":", status.uptimeSeconds)
        append(literal: ",\"role\":")
        append(jsonText: status.role)
        append(literal: ",\"condition\":")
        append(jsonText: status.condition.rawValue)
        append(literal: "},\"cluster\":{")
        if let id = status.clusterID {
            append(literal: "\"id\":")
            append(jsonText: id)
            append(UInt8(ascii: ","))
        }
        if let leader = status.leader {
            append(literal: "\"leader\":{")
            append(place: leader)
            append(literal: "},")
        }
        append(member: "\"term\":", status.term)
        append(member: ",\"nextMemberId\":", status.nextMemberID)
        if let format = status.format { append(format: format) }
        append(member: "},\"raft\":{\"commitIndex\":", status.commitIndex)
        append(member: ",\"appliedIndex\":", status.appliedIndex)
        append(member: ",\"firstIndex\":", status.firstIndex)
        append(member: ",\"lastIndex\":", status.lastIndex)
        append(member: ",\"snapshotIndex\":", status.snapshotIndex)
        append(member: ",\"lastLeaderContactMs\":", status.lastLeaderContactMilliseconds)
        append(member: "},\"store\":{\"revision\":", status.revision)
        append(member: ",\"keys\":", status.keys)
        append(member: ",\"bytes\":", status.bytes)
        append(member: ",\"leases\":", status.leases)
        append(member: ",\"watchers\":", status.watchers)
        append(member: ",\"memoryBytes\":", status.memoryBytes)
        append(member: ",\"maxBytes\":", status.memoryBytesMax)
        if let isFull = status.isStoreFull {
            append(literal: isFull ? ",\"full\":true" : ",\"full\":false")
        }
        append(member: "},\"disk\":{\"logBytes\":", status.logBytes)
        append(member: ",\"snapshotBytes\":", status.snapshotBytes)
        append(member: ",\"freeBytes\":", status.freeBytes)
        append(member: ",\"reserveBytes\":", status.reserveBytes)
        append(literal: "},")
        append(members: status.members)
        if let warnings = status.warnings { append(warnings: warnings) }
        append(UInt8(ascii: "}"))
    }

    mutating func append(members: [Status.Member]) {
        append(literal: "\"members\":[")
        for (index, member) in members.enumerated() {
            if index > 0 { append(UInt8(ascii: ",")) }
            append(member: member)
        }
        append(UInt8(ascii: "]"))
    }

    private mutating func append(place: Status.NodeAddress) {
        append(member: "\"id\":", place.id)
        append(literal: ",\"url\":")
        append(jsonText: place.url)
    }

    /// Appends a member of an object, unless its value is nil. `name` includes the quotes and the colon.
    mutating func append(member name: StaticString, _ number: UInt64?) {
        guard let number else { return }
        append(literal: name)
        append(decimal: number)
    }

    mutating func append(member: Status.Member) {
        append(literal: "{")
        append(place: Status.NodeAddress(id: member.id, url: member.url))
        append(literal: ",\"peerUrl\":")
        append(jsonText: member.peerURL)
        append(literal: member.isVoter ? ",\"role\":\"voter\"" : ",\"role\":\"learner\"")
        append(literal: member.isSelf ? ",\"self\":true" : ",\"self\":false")
        if let isHealthy = member.isHealthy {
            append(literal: isHealthy ? ",\"healthy\":true" : ",\"healthy\":false")
        }
        if let isFull = member.isFull {
            append(literal: isFull ? ",\"full\":true" : ",\"full\":false")
        }
        append(member: ",\"matchIndex\":", member.matchIndex)
        append(member: ",\"lag\":", member.lag)
        if let time = member.roundTripMicroseconds {
            append(member: ",\"rttMs\":", time / 1_000)
            append(UInt8(ascii: "."))
            for power: UInt64 in [100, 10, 1] {
                append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: time / power % 10))
            }
        }
        if member.isRising { append(literal: ",\"rising\":true") }
        append(member: ",\"replaces\":", member.replaces)
        if !member.hasStarted { append(literal: ",\"started\":false") }
        append(member: ",\"format\":", member.format)
        append(literal: "}")
    }
}
