// The header of etcd's responses, and the responses about leases, members and the node.
public import RastAPI
public import RastKeyValue

/// Encodes complete bodies. Its properties are the fields of their `header`.
public struct EtcdResponses: Equatable, Sendable {
    let coding: EtcdCoding
    let cluster: UInt64
    let member: UInt64
    let term: UInt64
    /// 0 omits it.
    private(set) var revision: Revision

    public init(
        _ coding: EtcdCoding = .json, cluster: UInt64, member: UInt64, term: UInt64, revision: Revision
    ) {
        self.coding = coding
        self.cluster = cluster
        self.member = member
        self.term = term
        self.revision = revision
    }

    public func at(_ revision: Revision) -> EtcdResponses {
        var header = self
        header.revision = revision
        return header
    }

    func write(to writer: inout EtcdWriter) { writer.header(self) }

    func message(capacity: Int = 0, _ fields: (inout EtcdWriter) -> Void) -> [UInt8] {
        parts(capacity: capacity, fields).joined
    }

    func parts(
        capacity: Int = 0, in buffer: consuming [UInt8] = [], _ fields: (inout EtcdWriter) -> Void
    ) -> PartedText {
        EtcdWriter.parts(coding, capacity: 256 + capacity, in: buffer) {
            write(to: &$0)
            fields(&$0)
        }
    }

    /// One message of a stream, which in JSON is a line.
    func line(_ fields: (inout EtcdWriter) -> Void) -> [UInt8] {
        if coding == .protobuf { return message(fields) }
        var line = EtcdWriter.message(coding) {
            $0.object(0, "result") { result in
                write(to: &result)
                fields(&result)
            }
        }
        line.append(UInt8(ascii: "\n"))
        return line
    }

    /// The response of `grpc.health.v1.Health`: field 1 is SERVING or NOT_SERVING.
    public static func health(isServing: Bool) -> [UInt8] {
        EtcdWriter.message(.protobuf) { $0.field(1, "status", isServing ? 1 : 2) }
    }

    public static func version(_ server: String, cluster: String) -> [UInt8] {
        EtcdWriter.message(.json) {
            $0.field(1, "etcdserver", text: server)
            $0.field(2, "etcdcluster", text: cluster)
        }
    }

    /// Without a TTL, the lease is gone.
    public func keptAlive(_ id: UInt64, _ lease: Lease?) -> [UInt8] {
        line {
            $0.field(2, "ID", lease: id)
            $0.field(3, "TTL", (lease?.ttlMilliseconds ?? 0) / 1_000)
        }
    }

    public func timeToLive(
        _ id: UInt64, _ lease: Lease?, remainingMilliseconds: UInt64, keys: [[UInt8]]
    ) -> PartedText {
        parts {
            $0.field(2, "ID", lease: id)
            guard let lease else { return $0.field(3, "TTL", signed: -1) }
            $0.field(3, "TTL", remainingMilliseconds / 1_000)
            $0.field(4, "grantedTTL", lease.ttlMilliseconds / 1_000)
            // An array's allocation has a header.
            let ownBytes = keys.reduce(0) { $0 + 48 + $1.capacity }
            $0.longArray("keys", keys, ownBytes: ownBytes) { $0.field(5, nil, $1.span) }
        }
    }

    public func leases(of store: Store) -> PartedText {
        var ids: [UInt64] = []
        store.forEachLease {
            ids.append($0.id)
            return true
        }
        return parts {
            $0.longArray("leases", ids) { list, id in list.object(2, nil) { $0.field(1, "ID", lease: id) } }
        }
    }

    public func hash(of store: Store) -> [UInt8] {
        message { $0.field(2, "hash", short: UInt32(truncatingIfNeeded: store.hash)) }
    }

    public func token(_ secret: [UInt8]) -> [UInt8] {
        message { $0.field(2, "token", text: String(decoding: secret, as: UTF8.self)) }
    }

    public func authStatus(isEnabled: Bool) -> [UInt8] { message { $0.field(2, "enabled", isEnabled) } }

    public func members(_ members: [Status.Member]) -> [UInt8] {
        at(Revision(0)).message {
            $0.array("members", members) { list, member in
                list.object(2, nil) {
                    $0.field(1, "ID", member.id)
                    $0.field(2, "name", text: "rast-\(member.id)")
                    $0.array("peerURLs", [member.peerURL]) { $0.field(3, nil, text: $1) }
                    $0.array("clientURLs", [member.url]) { $0.field(4, nil, text: $1) }
                    $0.field(5, "isLearner", !member.isVoter)
                }
            }
        }
    }

    public func status(_ status: Status, version: String, storageVersion: String) -> [UInt8] {
        // An empty database of etcd has a size too, and clients expect the fields.
        let bytes = max(status.memoryBytes ?? 0, 1)
        let alarms = status.alarms.map { "memberID:\($0.member) alarm:\($0.alarm.rawValue) " }
        return message {
            $0.field(2, "version", text: version)
            $0.field(3, "dbSize", bytes)
            $0.field(4, "leader", status.leader?.id ?? 0)
            $0.field(5, "raftIndex", status.commitIndex)
            $0.field(6, "raftTerm", status.term)
            $0.field(7, "raftAppliedIndex", status.appliedIndex)
            $0.array("errors", (status.leader == nil ? ["etcdserver: no leader"] : []) + alarms) {
                $0.field(8, nil, text: $1)
            }
            $0.field(9, "dbSizeInUse", bytes)
            $0.field(10, "isLearner", status.role == "learner")
            // Unlike those of protobuf, strict readers of JSON would fail on fields that etcd 3.5 lacks.
            guard coding == .protobuf else { return }
            $0.field(11, "storageVersion", text: storageVersion)
            $0.field(12, "dbSizeQuota", min(status.memoryBytesMax ?? 0, UInt64(Int64.max)))
            $0.object(13, "downgradeInfo") { _ in }
        }
    }

    /// The alarms of all members.
    public func alarms(_ status: Status) -> [UInt8] {
        message {
            $0.array("alarms", status.alarms) { list, row in
                list.object(2, nil) {
                    $0.field(1, "memberID", row.member)
                    $0.field(2, "alarm", choice: (row.alarm.rawValue, row.alarm == .noSpace ? 1 : 2))
                }
            }
        }
    }

    /// The response of a call that has no result.
    public var done: [UInt8] { message { _ in } }

    /// The hash of the keys at a revision, or at the store's own. It takes O(n).
    public func hashOfKeys(in store: Store, at past: Revision?) throws(EtcdError) -> [UInt8] {
        var state = store
        do throws(OperationFailure) {
            if let past { state = try store.rewound(to: past, in: .all) }
        } catch {
            throw EtcdError(Reply.failed(error, at: nil))
        }
        return message {
            $0.field(2, "hash", short: UInt32(truncatingIfNeeded: state.hashOfKeys()))
            $0.field(
                3, "compact_revision", signed: store.history.lastCompaction.map { Int64($0.rawValue) } ?? -1)
            $0.field(4, "hash_revision", state.revision.rawValue)
        }
    }

    /// The messages of a snapshot's stream for these bytes, which at least `remaining` further ones follow.
    public func snapshot(_ bytes: [UInt8], remaining: Int) -> [UInt8] {
        // Clients of gRPC limit the size of a message.
        let blobBytesMax = 64 << 10
        var messages: [UInt8] = []
        for start in stride(from: 0, to: bytes.count, by: blobBytesMax) {
            let end = min(start + blobBytesMax, bytes.count)
            messages += line {
                $0.field(2, "remaining_bytes", UInt64(bytes.count - end + remaining))
                $0.field(3, "blob", bytes.span.extracting(start..<end))
            }
        }
        return messages
    }
}

extension Status {
    fileprivate var alarms: [(member: UInt64, alarm: Alarm)] {
        members.flatMap { member in member.alarms.map { (member.id, $0) } }
    }
}
