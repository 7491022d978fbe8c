// Writes that depend on the type or the expiry that a key has.
internal import RastBlockingClient
internal import RastClientCore

/// The condition of a write.
enum WriteCondition: Equatable {
    case absent
    case revision(UInt64)

    func apply(to request: inout ClientRequest) {
        switch self {
        case .absent: request.addField("If-None-Match", "*".utf8)
        case .revision(let revision): request.addField("If-Match", "\"\(revision)\"".utf8)
        }
    }
}

/// What a client has learned about a key before it writes the key.
enum KnownKey {
    /// The token may only write the key. It may not use conditions either.
    case unreadable
    case absent
    /// The entry of a list, without the value.
    case present(JSONValue)

    /// A member of the entry, such as `contentType` or `lease`.
    subscript(member: String) -> JSONValue? {
        if case .present(let entry) = self { entry[member] } else { nil }
    }

    /// The condition that the key has not changed since it was read.
    fileprivate var unchanged: WriteCondition? {
        switch self {
        case .unreadable: nil
        case .absent: .absent
        case .present(let entry): entry["revision"]?.number.map(WriteCondition.revision)
        }
    }
}

extension ClusterClient {
    private static let conditionalAttemptsMax = 8

    /// Reads a key, and then writes it under the condition that it has not changed in between.
    ///
    /// If it has changed, both steps are repeated. The last attempt has no condition, so that the write also
    /// succeeds for a key that changes all the time.
    ///
    /// - Parameters:
    ///   - key: the key.
    ///   - given: the user's own condition, which takes the place of that one.
    ///   - write: sends the write with the condition.
    /// - Returns: the response to the last write.
    /// - Throws: if the key cannot be read, or the error of `write`.
    mutating func readAndWrite(
        _ key: [UInt8], if given: WriteCondition?,
        _ write: (KnownKey, WriteCondition?, inout ClusterClient) throws -> ClientResponse
    ) throws -> ClientResponse {
        for _ in 1..<Self.conditionalAttemptsMax {
            let known = try lookUp(key)
            let response = try write(known, given ?? known.unchanged, &self)
            if response.status != 412 || given != nil { return response }
        }
        let known = try lookUp(key)
        return try write(known, nil, &self)
    }

    private mutating func lookUp(_ key: [UInt8]) throws -> KnownKey {
        var request = ClientRequest.read("/kv".utf8)
        request.add("start", key)
        request.add("end", key + [0])
        request.add("keys")
        let response = try send(request)
        if response.status == 403 { return .unreadable }
        guard response.isSuccess else { throw refused(response) }
        return JSONValue(response.body)?.list("entries").first.map(KnownKey.present) ?? .absent
    }
}
