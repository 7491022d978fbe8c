// The header of etcd's responses, and the responses about leases, members and the node.
public import RastAPI
public import RastKeyValue

/// Encodes complete bodies. Its properties are the fields of their `header`.
public struct EtcdResponses: Sendable {
    let cluster: UInt64
    let member: UInt64
    let term: UInt64
    /// 0 omits it.
    private(set) var revision: Revision

    public init(cluster: UInt64, member: UInt64, term: UInt64, revision: Revision) {
        self.cluster = cluster
        self.member = member
        self.term = term
        self.revision = revision
    }

    func at(_ revision: Revision) -> EtcdResponses {
        var header = self
        header.revision = revision
        return header
    }

    private func write(to writer: inout EtcdWriter) {
        writer.object("header") {
            $0.field("cluster_id", cluster)
            $0.field("member_id", member)
            $0.field("revision", revision.rawValue)
            $0.field("raft_term", term)
        }
    }

    func message(capacity: Int = 0, _ fields: (inout EtcdWriter) -> Void) -> [UInt8] {
        parts(capacity: capacity, fields).joined
    }

    func parts(capacity: Int = 0, _ fields: (inout EtcdWriter) -> Void) -> PartedText {
        EtcdWriter.parts(capacity: 512 + capacity) {
            write(to: &$0)
            fields(&$0)
        }
    }

    /// One message of a stream, as a line.
    private func line(_ fields: (inout EtcdWriter) -> Void) -> PartedText {
        var line = EtcdWriter.parts {
            $0.object("result") { result in
                write(to: &result)
                fields(&result)
            }
        }
        line.bytes.append(UInt8(ascii: "\n"))
        return line
    }

    func streamed(bytes: Int = 0, _ fields: @escaping @Sendable (inout EtcdWriter) -> Void) -> EtcdMessage {
        EtcdMessage(bytes: 256 + bytes / 3 * 4, revision: revision) { line(fields) }
    }

    /// The release of etcd whose answers are matched. Clients choose their paths by it.
    private static let serverVersion = "3.4.23"

    public static var version: [UInt8] {
        EtcdWriter.message {
            $0.field("etcdserver", text: serverVersion)
            $0.field("etcdcluster", text: "3.4.0")
        }
    }

    /// Without a TTL, the lease is gone.
    public func keptAlive(_ id: UInt64, _ lease: Lease?) -> [UInt8] {
        line {
            $0.field("ID", lease: id)
            $0.field("TTL", (lease?.ttlMilliseconds ?? 0) / 1_000)
        }.joined
    }

    public func timeToLive(
        _ id: UInt64, _ lease: Lease?, remainingMilliseconds: UInt64, keys: [[UInt8]]
    ) -> PartedText {
        parts {
            $0.field("ID", lease: id)
            guard let lease else { return $0.field("TTL", signed: -1) }
            $0.field("TTL", remainingMilliseconds / 1_000)
            $0.field("grantedTTL", lease.ttlMilliseconds / 1_000)
            if keys.isEmpty { return }
            $0.longArray("keys") { text in
                text.append(keys: keys) { key, bytes in
                    EtcdWriter.appendElement(to: &bytes) { $0.field(nil, key.span) }
                }
            }
        }
    }

    public func leases(of store: Store) -> PartedText {
        var ids: [UInt64] = []
        store.forEachLease {
            ids.append($0.id)
            return true
        }
        return parts {
            if ids.isEmpty { return }
            $0.longArray("leases") { text in
                text.append(ids) { id, bytes in
                    EtcdWriter.appendElement(to: &bytes) { $0.object(nil) { $0.field("ID", lease: id) } }
                }
            }
        }
    }

    public func hash(of store: Store) -> [UInt8] {
        message { $0.field("hash", short: UInt32(truncatingIfNeeded: store.hash)) }
    }

    public func token(_ secret: [UInt8]) -> [UInt8] {
        message { $0.field("token", text: String(decoding: secret, as: UTF8.self)) }
    }

    public func members(_ members: [Status.Member]) -> [UInt8] {
        at(Revision(0)).message {
            $0.array("members", members) { list, member in
                list.object(nil) {
                    $0.field("ID", member.id)
                    $0.field("name", text: "rast-\(member.id)")
                    $0.array("peerURLs", [member.peerURL]) { $0.field(nil, text: $1) }
                    $0.array("clientURLs", [member.url]) { $0.field(nil, text: $1) }
                    $0.field("isLearner", !member.isVoter)
                }
            }
        }
    }

    public func status(_ status: Status) -> [UInt8] {
        // An empty database of etcd has a size too, and clients expect the fields.
        let bytes = max(status.memoryBytes ?? 0, 1)
        return message {
            $0.field("version", text: Self.serverVersion)
            $0.field("dbSize", bytes)
            $0.field("leader", status.leader?.id ?? 0)
            $0.field("raftIndex", status.commitIndex)
            $0.field("raftTerm", status.term)
            $0.field("raftAppliedIndex", status.appliedIndex)
            $0.array("errors", status.leader == nil ? ["etcdserver: no leader"] : []) {
                $0.field(nil, text: $1)
            }
            $0.field("dbSizeInUse", bytes)
            $0.field("isLearner", status.role == "learner")
        }
    }

    /// The alarms of this node. etcd sends them without a header.
    public func alarms(_ status: Status) -> [UInt8] {
        var alarms: [String] = []
        if status.isStoreFull == true || status.condition == .diskFull { alarms.append("NOSPACE") }
        if status.condition == .divergedState || status.condition == .corrupted { alarms.append("CORRUPT") }
        return EtcdWriter.message {
            $0.array("alarms", alarms) { list, alarm in
                list.object(nil) {
                    $0.field("memberID", member)
                    $0.field("alarm", text: alarm)
                }
            }
        }
    }
}
