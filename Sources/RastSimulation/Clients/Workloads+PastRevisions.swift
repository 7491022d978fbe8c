// Requests of format 3 on the accounts: counters, previous values, past revisions and compaction.
internal import RaftCore
internal import RastKeyValue
internal import RastReplica

extension Workloads {
    private static let bankRange = KeyRange(prefix: bank)
    /// A key that is not UTF-8, as etcd's clients may write.
    private static let auditKey = Array("~audit/".utf8) + [0xFF]

    func nextThirdFormatRequest(_ client: WorkloadClient, from: Int, to: Int) -> WorkloadRequest {
        let latest = highestReceived.rawValue
        let past = Revision(latest - client.random.draw(0...min(latest - 1, 40)))
        let draw = client.random.index(100)
        if draw < 45 { return .add(from: from, to: to, Int64(1 + client.random.index(20))) }
        return draw < 90 ? .audit(at: past) : .compact(before: past)
    }

    /// Moves money without reading it first.
    func addition(_ from: Int, _ to: Int, _ money: Int64) -> Transaction {
        Transaction(
            comparisons: [Comparison(range: Self.bankRange, .exists(true))],
            then: [
                .withPrevious(.add(key: Self.accountKeys[from], amount: -money)),
                .withPrevious(.add(key: Self.accountKeys[to], amount: money)), .count(Self.bankRange),
            ])
    }

    /// Reads the accounts at a past revision, and writes a key. A member that cannot read there would
    /// diverge.
    func audit(at past: Revision) -> Transaction {
        var query = RangeQuery(Self.bankRange)
        query.revision = past
        let note = Transaction.Step.update(
            key: Self.auditKey, value: Array("\(past)".utf8), lifetime: .unbounded)
        return Transaction(then: [.select(query), .nested(Transaction(then: [note]))])
    }

    func check(addition done: TransactionReply, of money: Int64) throws(Violation) {
        var differences: [Int64] = []
        for case .withPrevious(.added(let record), let previous) in done.results {
            guard model.record(of: record.key, at: Revision(done.revision.rawValue - 1)) == previous.first
            else { break }
            let numbers = ([record] + previous).compactMap { $0.withValue { counterValue($0) } }
            if numbers.count == 2 { differences.append(numbers[0] - numbers[1]) }
        }
        guard differences == [-money, money], done.results.last == .counted(Self.accountsCount) else {
            throw Violation("counter: moving \(money) at revision \(done.revision) changed \(differences)")
        }
    }

    func check(audit done: TransactionReply, at past: Revision) throws(Violation) {
        let expected = Self.accountKeys.compactMap { model.record(of: $0, at: past).flatMap(\.self) }
        guard case .selected(let selection) = done.results.first, selection.records == expected else {
            throw Violation("past revision: the accounts at \(past) are not those of that time")
        }
    }
}
