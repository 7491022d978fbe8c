// Workload clients: each uses leases, transfers money, pages through lists, or reads from one node.
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode

/// A client that sends one request after the other, and repeats each until it has a reply.
///
/// Each reply is checked at once, and is not recorded in the history.
final class WorkloadClient {
    let index: Int
    var random: Random
    /// The node that it calls next.
    var node: Int
    /// The number of its current request. It becomes an ordinary idempotency key.
    var requestNumber: UInt64 = 0
    var request: WorkloadRequest?
    var connection: SimulatedConnection?
    var tries = 0
    let process = ClientProcess()
    /// With an idempotency key, the request can be repeated after an unknown outcome.
    var idempotencyKey: WriteKey?
    /// The body of a large response to the current request, which the client has treated as lost.
    var discardedBody: [UInt8]?
    /// The highest revision that any client had received when the request began.
    var revisionAtStart = Revision.empty
    /// The lease that it last held.
    var lease: UInt64?
    var holdsKey = false
    /// The accounts as last read.
    var accounts: [Account?] = Array(repeating: nil, count: Workloads.accountsCount)
    /// The list that it is paging through.
    var traversal: ListTraversal?
    /// A point from its last response: the time of a version, or the revision before its revert.
    var knownPoint: NamedPoint?

    enum Workload {
        case leases, accounts, lists, localReads, contestedLeases, history, imports, quotas, expiries
    }
    let workload: Workload

    init(index: Int, node: Int, random: Random, workload: Workload? = nil) {
        self.index = index
        self.node = node
        self.random = random
        self.workload = workload ?? [.leases, .accounts, .lists, .localReads][index % 4]
    }

    /// The key that it writes with a TTL.
    var ttlKey: [UInt8] { ReferenceModel.ttlPrefix + Array("\(index)".utf8) }
}

/// The balance of an account, and the revision of its last change.
struct Account: Hashable {
    let money: Int
    let revision: Revision

    init(money: Int, revision: Revision) { (self.money, self.revision) = (money, revision) }

    /// Reads an entry of a response; nil if the key is absent.
    init?(_ entry: JSONMembers) {
        guard let money = entry.text("value") else { return nil }
        self.init(money: Int(money) ?? -1_000_000, revision: entry.revision())
    }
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
    case history(HistoryRequest)
    case importKey(SimulatedImport)
    case quota(QuotaWorkloadRequest)
    case expiry(ExpiryWorkloadRequest)
}
