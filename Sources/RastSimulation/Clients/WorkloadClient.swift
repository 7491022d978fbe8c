// Workload clients: each uses leases, transfers money, pages through lists, or reads from one node.
internal import RaftCore
internal import RastKeyValue
internal import RastReplica
internal import RastService

/// A client that sends one request after the other, and repeats each until it has a reply.
///
/// Each reply is checked at once, and is not recorded in the history.
final class WorkloadClient {
    let index: Int
    var random: Random
    /// The node that it calls next.
    var node: Int
    /// The number of its current request. It becomes the idempotency key.
    var requestNumber: UInt64 = 0
    /// The current request, and the number of its current attempt.
    var request: WorkloadRequest?
    var workloadAttempt: Int?
    var tries = 0
    /// The request has an idempotency key, so it can be repeated after an unknown outcome.
    var hasIdempotencyKey = true
    /// The highest revision that any client had received when the request began.
    var revisionAtStart = Revision.empty
    /// The lease that it last held.
    var lease: UInt64?
    var holdsKey = false
    /// The accounts as last read.
    var accounts: [Account?] = Array(repeating: nil, count: Workloads.accountsCount)
    /// The list that it is paging through.
    var traversal: ListTraversal?

    enum Workload { case leases, accounts, lists, localReads, contestedLeases }
    let workload: Workload

    init(index: Int, node: Int, random: Random, workload: Workload? = nil) {
        self.index = index
        self.node = node
        self.random = random
        self.workload = workload ?? [.leases, .accounts, .lists, .localReads][index % 4]
    }

    var idempotencyKey: IdempotencyKey? {
        guard hasIdempotencyKey else { return nil }
        return IdempotencyKey(
            key: Array("\(index)/\(requestNumber)".utf8), request: .init(high: requestNumber, low: 0))
    }
    /// The key that is bound to its lease.
    var key: [UInt8] { Array("~lease/\(index)".utf8) }
    /// The key that it writes with a TTL.
    var ttlKey: [UInt8] { ReferenceModel.ttlPrefix + Array("\(index)".utf8) }
}

/// The balance of an account, and the revision of its last change.
struct Account: Hashable {
    let money: Int
    let revision: Revision
}

enum WorkloadRequest {
    /// Without an id, the server chooses one.
    case grant(id: UInt64? = nil, ttlMilliseconds: UInt64)
    /// Puts a key that is bound to the lease.
    case putWithLease
    case keepAlive
    case revoke
    /// Creates all accounts if none exists.
    case openAccounts
    /// Transfers an amount between two accounts if neither has changed since it was read.
    case transfer(from: Int, to: Int, Int)
    /// Transfers an amount with two additions.
    case add(from: Int, to: Int, Int64)
    case audit(at: Revision)
    case compact(before: Revision)
    /// Reads all accounts at one revision.
    case readAccounts
    /// Puts a key of the list.
    case putListKey(Int)
    /// Deletes the keys of the list whose number has this first digit.
    case deleteListRange(tens: Int)
    /// Reads the next page of the list.
    case page
    /// Reads a key from this node's own state, at this revision or later, and at most so old.
    case localRead(key: Int, atLeast: Revision, age: Interval?)
    /// Puts a key with a TTL.
    case putWithTTL(ttlMilliseconds: UInt64)
}

/// One attempt of a workload client: a request to one node.
struct WorkloadAttempt {
    let client: Int
    let node: Int
    /// When it reached the node, by the node's clock.
    var arrival = Instant(nanoseconds: 0)
    var isDone = false
}

/// A response that reaches a workload client.
enum SimulatedResponse {
    case replied(Reply, Revision)
    case read(ObservedRecord?, at: Revision)
    case failed(ServiceFailure)
    /// Whether the lease exists.
    case keepAlive(Bool)
    case accounts([Account?], Revision)
    /// A page of a list, as an HTTP response.
    case page([UInt8])
    /// The node is down.
    case unreachable
    /// There will be no response.
    case lost
    /// A result that answers another kind of request.
    case unexpected

    init(_ result: ServiceResult) {
        switch result {
        case .written(let reply, let revision): self = .replied(reply, revision)
        case .record(let record, let revision, _): self = .read(record.map(ObservedRecord.init), at: revision)
        case .failed(let failure): self = .failed(failure)
        default: self = .unexpected
        }
    }
}
