// Clients on several threads that write and read, and record the outcome of each call.
import Foundation

/// The record of one call.
package struct CallRecord: Sendable {
    package enum Kind: Sendable {
        /// A key that is written once, by one thread.
        case unique
        /// A key of one thread that is overwritten with rising numbers.
        case register
        /// A key that several threads try to create.
        case create
        case read
    }
    package enum Outcome: Sendable, Equatable {
        /// 200 or 201, with the revision of the write, or the store's revision at a read.
        case acknowledged(UInt64)
        /// Certainly not applied. With the store's revision if the response has one (404, 412).
        case refused(UInt64?)
        case unknown
    }
    package let thread: Int
    package let kind: Kind
    package let key: String
    /// The written or read value; nil if the key did not exist.
    package let value: String?
    /// The revision of the key that was read.
    package var keyRevision: UInt64?
    /// The minimum value of a register when the read began.
    package var floor: Int
    package let start: Double
    package let end: Double
    package let outcome: Outcome

    package init(
        thread: Int, kind: Kind, key: String, value: String?, keyRevision: UInt64? = nil, floor: Int = 0,
        start: Double, end: Double, outcome: Outcome
    ) {
        self.thread = thread
        self.kind = kind
        self.key = key
        self.value = value
        self.keyRevision = keyRevision
        self.floor = floor
        self.start = start
        self.end = end
        self.outcome = outcome
    }

    package var isAcknowledged: Bool { if case .acknowledged = outcome { true } else { false } }
}

/// Client threads that call the nodes until they are stopped.
package final class ClientLoad: BackgroundClients, @unchecked Sendable {
    /// A thread's register. An unknown write may take effect at any later time, so the thread then uses a new
    /// key.
    private struct Register {
        var generation = 0
        /// The highest acknowledged number.
        var acknowledged = 0
    }
    private let urls: [String]
    private let threads: Int
    private let prefix: String
    private let milliseconds: Int
    // The properties below are protected by `lock`.
    private let lock = NSCondition()
    private var records: [CallRecord] = []
    private var problems: [String] = []
    private var registers: [Register]
    private var isStopping = false
    private var running = 0

    /// `milliseconds`: the clients' time-out. `ids`: the nodes to call; all if nil.
    package init(
        _ cluster: TestCluster, threads: Int = 8, prefix: String = "load", milliseconds: Int = 2_000,
        ids: [Int]? = nil
    ) {
        urls = (ids ?? cluster.ids).map { cluster[$0].url }
        self.threads = threads
        self.prefix = prefix
        self.milliseconds = milliseconds
        registers = Array(repeating: Register(), count: threads)
        cluster.loads.append(self)
    }

    package func start() {
        lock.withLock { running = threads }
        for thread in 0..<threads {
            Thread.detachNewThread { [self] in
                var worker = LoadClient(load: self, thread: thread)
                worker.run()
                lock.withLock {
                    running -= 1
                    lock.broadcast()
                }
            }
        }
    }

    /// Stops the threads, and returns their records.
    package func stop() -> RecordedCalls {
        lock.withLock {
            isStopping = true
            while running > 0 { lock.wait() }
            return RecordedCalls(records: records, problems: problems)
        }
    }

    package func end() { _ = stop() }

    package var count: Int { lock.withLock { records.count } }

    /// The number of acknowledged writes that began after `time`.
    package func acknowledged(after time: Double) -> Int {
        lock.withLock { records.count { $0.start >= time && $0.kind != .read && $0.isAcknowledged } }
    }

    /// Waits for the first acknowledged write that began after `time`. Returns the seconds between `time` and
    /// its response.
    package func untilAcknowledged(after time: Double, seconds: Double = 15) -> Double? {
        var first: Double?
        _ = Clock.poll(seconds: seconds, every: 2_000) {
            lock.withLock {
                // The latest records are at the end.
                let last = records.suffix(2_000)
                let done = last.filter { $0.start >= time && $0.kind != .read && $0.isAcknowledged }
                first = done.map(\.end).min()
                return first != nil
            }
        }
        return first.map { $0 - time }
    }

    /// Waits until `writes` more writes are acknowledged.
    package func waitFor(writes: Int, seconds: Double = 20) -> Bool {
        let start = Clock.now
        return Clock.poll(seconds: seconds, every: 20_000) { acknowledged(after: start) >= writes }
    }

    // Interface of the threads
    // ------------------------------------------------------------------------------------

    fileprivate var mustStop: Bool { lock.withLock { isStopping } }

    fileprivate func add(_ record: CallRecord) {
        lock.withLock {
            records.append(record)
            guard record.kind == .register else { return }
            if record.outcome == .unknown { registers[record.thread] = next(registers[record.thread]) }
            if record.isAcknowledged { registers[record.thread].acknowledged = Int(record.value ?? "") ?? 0 }
        }
    }

    private func next(_ register: Register) -> Register { Register(generation: register.generation + 1) }

    fileprivate func add(problem: String) { lock.withLock { problems.append(problem) } }

    /// The key of a thread's register, and its minimum value from now on.
    fileprivate func register(of thread: Int) -> (key: String, floor: Int) {
        let register = lock.withLock { registers[thread] }
        return ("\(prefix)/r/\(thread)/\(register.generation)", register.acknowledged)
    }

    /// One thread's loop.
    private struct LoadClient {
        let load: ClientLoad
        let thread: Int
        let client = CurlClient()
        var random: SplitMix64
        var count = 0
        var ownKeys: [(key: String, value: String)] = []

        init(load: ClientLoad, thread: Int) {
            self.load = load
            self.thread = thread
            random = SplitMix64(seed: UInt64(thread) + 1)
        }

        func url(_ key: String) -> String {
            var random = random
            return load.urls[Int(random.next() % UInt64(load.urls.count))] + "/kv/" + key
        }

        mutating func run() {
            while !load.mustStop {
                count += 1
                let isServed = step()
                _ = random.next()
                usleep(isServed ? 3_000 : 15_000)
            }
        }

        private mutating func step() -> Bool {
            switch random.next() % 8 {
            case 0...2:
                let key = "\(load.prefix)/u/\(thread)/\(count)"
                let value = "\(thread)-\(count)-\(String(repeating: "x", count: Int(random.next() % 80)))"
                let isDone = write(.unique, key, value)
                if isDone { ownKeys.append((key, value)) }
                return isDone
            case 3:
                return write(.register, load.register(of: thread).key, "\(count)")
            case 4:
                return write(
                    .create, "\(load.prefix)/c/\(count / 4)", "\(thread)-\(count)", ["If-None-Match: *"])
            case 5, 6:
                return readRegister(of: Int(random.next() % UInt64(load.threads)))
            default:
                guard let own = ownKeys.randomElement(using: &random) else { return true }
                return readOwn(own.key, own.value)
            }
        }

        private func call(_ call: HTTPCall) -> (CallResult, Double, Double) {
            var call = call
            call.milliseconds = load.milliseconds
            let start = Clock.now
            let answer = client.follow(call)
            return (answer, start, Clock.now)
        }

        private func write(
            _ kind: CallRecord.Kind, _ key: String, _ value: String, _ fields: [String] = []
        ) -> Bool {
            let (answer, start, end) = call(.put(url(key), value, fields))
            let outcome = Self.outcome(of: answer)
            if outcome == nil { load.add(problem: "PUT \(key): unexpected \(answer)") }
            let record = CallRecord(
                thread: thread, kind: kind, key: key, value: value, start: start, end: end,
                outcome: outcome ?? .unknown)
            load.add(record)
            return record.isAcknowledged || answer.status == 412
        }

        private func readRegister(of other: Int) -> Bool {
            let register = load.register(of: other)
            return read(register.key, floor: register.floor) { _ in nil }
        }

        private func readOwn(_ key: String, _ value: String) -> Bool {
            read(key, floor: 0) {
                $0 == value ? nil : "GET \(key): \($0 ?? "absent"), though it was acknowledged"
            }
        }

        private func read(_ key: String, floor: Int, _ check: (String?) -> String?) -> Bool {
            let (answer, start, end) = call(.get(url(key)))
            guard case .response(let response) = answer, [200, 404].contains(response.status) else {
                return false
            }
            guard let revision = response.revision else {
                load.add(problem: "GET \(key): no revision in \(response)")
                return false
            }
            let value = response.status == 200 ? response.text : nil
            if let problem = check(value) { load.add(problem: problem) }
            let etag = response.fields["etag"].flatMap { UInt64($0.trimmingCharacters(in: ["\""])) }
            load.add(
                CallRecord(
                    thread: thread, kind: .read, key: key, value: value, keyRevision: etag, floor: floor,
                    start: start, end: end, outcome: .acknowledged(revision)))
            return true
        }

        /// The outcome of a write (HTTP API §5); nil if the response is not allowed.
        private static func outcome(of answer: CallResult) -> CallRecord.Outcome? {
            guard case .response(let response) = answer else {
                if case .notSent = answer { return .refused(nil) }
                return .unknown
            }
            switch response.status {
            case 200, 201: return response.revision.map { .acknowledged($0) }
            case 412: return .refused(response.revision)
            case 307, 429, 503, 507: return .refused(nil)
            case 504: return response.member("outcome") == "not_applied" ? .refused(nil) : .unknown
            default: return nil
            }
        }
    }
}
