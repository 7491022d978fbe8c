// Parses a request of etcd's API, and gives it to the handler of its kind (decision 17).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastKeyValue
internal import RastService
internal import RastWire

enum EtcdAPI {
    static func begin(_ call: borrowing CallContext) {
        guard let procedure = call.request.etcdCall else {
            guard call.request.route == .health else {
                let version = call.settings.etcdVersion
                return call.respond(
                    Response(message: EtcdResponses.version(version.description, cluster: version.ofCluster)))
            }
            return start(EtcdHealthCheck(), call)
        }
        if call.needsLeader, !call.isDuplex, !call.service.hasLeader {
            // The service explains why, and the call waits if a leader is about to be elected.
            return call.ask(.requireLeader)
        }
        do throws(EtcdError) {
            guard let request = try parse(procedure, call) else { return }
            let obstacle = procedure == .members ? call.service.unknownMembers : call.service.otherCluster
            if let obstacle, !call.isDuplex { return call.fail(.noLeader(obstacle)) }
            switch request {
            case .watch(let commands): start(EtcdWatchCall(commands), call)
            case .keepAlive(let leases): start(EtcdKeepAliveCall(leases, in: call.body), call)
            case .enqueue(let candidate): start(EtcdLockCall(procedure, candidate), call)
            case .observe(let prefix): start(EtcdObserveCall(prefix: prefix), call)
            case .maintenance(let task): start(EtcdMaintenanceCall(task), call)
            case .nodeStatus where procedure == .watchHealth: start(EtcdHealthWatchCall(), call)
            default:
                let handler = call.unaryHandler
                handler.prepare(procedure, request)
                start(handler, call)
            }
        } catch {
            call.respond(.error(error.reported(by: procedure)))
        }
    }

    private static func start(_ handler: some CallHandler, _ call: borrowing CallContext) {
        call.handler = handler
        handler.begin(call)
    }

    /// Parses the body, and checks its keys against the grants. Nil if the request is refused.
    private static func parse(
        _ procedure: EtcdCall, _ call: borrowing CallContext
    ) throws(EtcdError) -> EtcdRequest? {
        let (body, bytes) = (call.body, call.body.bytes)
        let request = try EtcdRequest(
            procedure, body: bytes.span.extracting(body.range), coding: call.coding, limits: call.etcdLimits)
        do throws(Refusal) {
            call.caller?.audit { $0.lease = request.lease.map { "\(Int64(bitPattern: $0))" } }
            try call.authorize(request)
        } catch {
            call.caller?.audit { $0.isDenied = true }
            throw .permissionDenied
        }
        let parsedBytes = request.memoryBytes(bodyBytes: body.count, coding: call.coding)
        if call.reserve(parsedBytes: parsedBytes, isLasting: request.isLasting) { return request }
        call.refuse(.bodyMemoryFull)
        return nil
    }
}

/// `GET /health`, and `grpc.health.v1.Health`.
private final class EtcdHealthCheck: CallHandler {
    func begin(_ call: borrowing CallContext) { call.ask(.readiness) }
    func changed(_ change: CallChange, _ call: borrowing CallContext) {}
    func checkRights(_ call: borrowing CallContext) {}

    func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        guard case .readiness(let serviceChecks) = result else { return }
        let (checks, probe) = (call.readiness(serviceChecks), call.request.probe)
        if call.message.isGRPC {
            call.respond(Response(message: EtcdResponses.health(isServing: Readiness(checks).isReady)))
        } else {
            call.respond { $0.appendEtcdHealth(problem: probe.healthProblem(checks), to: &$1) }
        }
    }
}

/// The steps that the handlers of this API share.
extension CallContext {
    var coding: EtcdCoding { message.isGRPC ? .protobuf : .json }

    /// As in etcd, the limit for transactions is that of the client's node, not that of the leader.
    var etcdLimits: EtcdLimits {
        EtcdLimits(
            valueBytesMax: settings.valueBytesMax,
            operationsMax: isFromPeer ? Transaction.operationsMax : settings.etcdOperationsMax)
    }

    func header(at revision: Revision) -> EtcdResponses {
        EtcdResponses(
            coding, cluster: service.cluster, member: settings.node.rawValue, term: service.term,
            revision: revision)
    }

    /// Checks the rights that a request needs. A stream of watches refuses single ones itself.
    func authorize(_ request: EtcdRequest) throws(Refusal) {
        guard !isFromPeer, let caller else { return }
        let permissions = body.withSpan { request.permissions(in: $0) }
        let isWatch = if case .watch = request { true } else { false }
        if permissions.count == 1, !isWatch {
            caller.permission = permissions[0]
        } else {
            caller.audit { $0.operations = permissions }
        }
        guard let token = caller.token, let lacking = permissions.first(where: { !token.has($0) }) else {
            return
        }
        if isWatch { caller.audit { $0.isDenied = true } } else { try token.require(lacking) }
    }

    /// Returns whether this node executes a step that needs the leader. Otherwise the step is under way.
    func executesAsLeader(
        _ body: ByteSlice, _ kind: Forwarding.Kind, itemCount: Int = 1,
        scope: @autoclosure () -> WriteScope? = nil
    ) -> Bool {
        guard let leader = otherLeader else { return true }
        forward(to: leader, body, kind, itemCount: itemCount, scope: scope())
        return false
    }

    /// Writes the head of a response with many messages. Returns false if the call is refused.
    func openMessages() -> Bool {
        guard !isFromPeer else {
            refuse(.badRequest("A stream cannot be forwarded."))
            return false
        }
        return stream.open(on: message.isGRPC ? .sound(needsLeader: needsLeader) : .healthy) {
            $0.appendEtcdStreamHead(to: &$1)
        }
    }

    /// Parses the next messages of a duplex call, and writes them to the audit log. Nil if there are none.
    func takeRequest(_ procedure: EtcdCall) throws(EtcdError) -> (request: EtcdRequest, body: [UInt8])? {
        guard let body = stream.takeMessages() else { return nil }
        let request = try EtcdRequest(procedure, body: body.span, coding: .protobuf, limits: etcdLimits)
        if settings.access.isAudited, let caller, !request.permissions(in: body.span).isEmpty {
            caller.unaudited = Caller.AuditDetails(lease: request.lease.map { "\(Int64(bitPattern: $0))" })
            // The call has the right for leases since it began.
            try? authorize(request)
            stream.auditMessages()
        }
        return (request, body)
    }
}
