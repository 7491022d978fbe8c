// The calls of etcd's maintenance service, in terms of rast's own status, transfer and backup.
internal import RaftCore
internal import RastAPI
internal import RastEtcdAPI
internal import RastKeyValue
internal import RastService
internal import RastSnapshot
internal import RastWire

final class EtcdMaintenanceCall: CallHandler {
    private let task: EtcdMaintenance

    init(_ task: EtcdMaintenance) { self.task = task }

    func checkRights(_ call: borrowing CallContext) throws(Refusal) { try call.authorize(.maintenance(task)) }

    func begin(_ call: borrowing CallContext) {
        // As in etcd, a node without a leader still shows its data: they may be the last copy.
        let guarantee: ReadGuarantee = call.service.hasLeader ? .current : .afterOwnWrites
        switch task {
        case .alarms:
            // Only the leader knows at once that it has refused a write.
            guard let leader = call.otherLeader else { return call.ask(.status) }
            call.forward(to: leader, call.body, .repeatable)
        case .defragment: call.respond(Response(message: call.header(at: call.service.revision).done))
        case .transfer(let member):
            guard call.executesAsLeader(call.body, .untraceable) else { return }
            call.write(.transferLeadership(to: NodeID(member)))
        case .hashOfKeys: call.ask(.read(.store, guarantee))
        case .snapshot where call.isFromPeer: call.refuse(.badRequest("A stream cannot be forwarded."))
        case .snapshot: call.ask(.read(.backup, guarantee))
        }
    }

    func changed(_ change: CallChange, _ call: borrowing CallContext) {
        guard change == .turnHasCome else { return }
        call.ask(.read(.store, .confirmed(isLocal: false)))
    }

    func recovers(from failure: ServiceFailure, _ call: borrowing CallContext) -> Bool {
        if case .refused(let refusal) = failure {
            if refusal.code == .memberNotFound { call.respond(.error(.badTransferee)) }
            return refusal.code == .memberNotFound
        }
        guard case .alarms = task else { return false }
        call.ask(.status)
        return true
    }

    func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        switch result {
        case .status(let status):
            call.respond(Response(message: call.header(at: call.service.revision).alarms(status)))
        case .members: call.respond(Response(message: call.header(at: call.service.revision).done))
        case .leaderResponse(let response): call.respond(response)
        case .store(let store, _): respondHash(of: store, call)
        case .backup(let backup, let store, _):
            let (header, digest) = (call.header(at: store.revision), call.host.beginSHA256())
            call.sendBackup(
                backup, of: store, head: { $0.appendEtcdStreamHead(to: &$1) },
                as: { EtcdSnapshotSource($0, header, digest) })
        // The others answer no step of this call, or are late.
        default: return
        }
    }

    private func respondHash(of store: Store, _ call: borrowing CallContext) {
        guard case .hashOfKeys(let past) = task, !call.postponeScan() else { return }
        let header = call.header(at: store.revision)
        call.pin?.pastRevision = past
        call.pin?.holdsPast = true
        call.respondInParts(.read, bytes: 0) { _ in
            do throws(EtcdError) {
                return Response(message: try header.hashOfKeys(in: store, at: past))
            } catch {
                return .error(error)
            }
        }
    }
}

/// A backup with the trailer that `etcdctl` wants, as the messages of a snapshot's stream.
private final class EtcdSnapshotSource: ChunkSource, @unchecked Sendable {
    private let backup: any ChunkSource
    private let header: EtcdResponses
    /// Nil once the trailer is sent.
    private var trailer: BackupTrailer?

    init(_ backup: any ChunkSource, _ header: EtcdResponses, _ digest: any StreamDigest) {
        (self.backup, self.header, trailer) = (backup, header, BackupTrailer(digest))
    }

    func next() -> [UInt8]? {
        guard trailer != nil, let chunk = backup.next() else {
            return trailer.take().map { header.snapshot($0.bytes(), remaining: 0) }
        }
        trailer?.follow(chunk.span)
        return header.snapshot(chunk, remaining: BackupTrailer.digestBytes)
    }

    func cancel() { backup.cancel() }
}
