// How a node divides its memory between store, connections, log cache and history.
internal import Glibc
internal import Logging
internal import RastAPI
public import RastFrontend
internal import RastJSON
public import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSystem

/// The parts of a process's memory.
///
/// The constants come from measurements with stores of 100 to 400 MB, in values of 20 bytes to 1 MB.
public struct MemoryPlan: Hashable, Sendable {
    /// For keys and leases, and for stored responses beyond `replyBytes`.
    public let storeBytes: Int
    /// The same beside a complete second copy, for which members of older releases and embedded nodes need
    /// memory.
    public let earlierStoreBytes: Int
    /// For the store, its history, versions and stored responses, and the copies of them (rule 51).
    public let dataBytes: Int
    /// The part of that which a full store leaves to its copies.
    public let copyBytes: Int
    /// For the stored responses of idempotency keys. Responses above 64 KiB can take half of it.
    public let replyBytes: Int
    /// The limits of the history.
    public let history: Store.HistoryLimits
    /// For the last versions of keys.
    public let versionBytes: Int
    /// For the versions that are not merged yet.
    public let versionBufferBytes: Int
    /// The most for history and versions together, if other members have higher limits.
    public let pastBytes: Int
    /// For the bodies and responses of all connections.
    public let connectionBytes: Int
    /// For the connections themselves.
    public let connectionOverhead: ConnectionOverhead
    /// The most unfinished TLS handshakes.
    public let handshakesMax: Int
    /// For entries that are kept for peers, or not applied yet.
    public let logCacheBytes: Int

    /// The memory of a node without keys.
    private static let programBytes = 24 << 20
    /// An idle connection with its socket, and with its TLS session.
    private static let plainConnectionBytes = 6 << 10
    private static let tlsConnectionBytes = 26 << 10
    private static let handshakeBytes = 64 << 10
    /// Fewer would let a few distant clients keep the others waiting.
    private static let handshakesMin = 16
    private static let logCacheBytesMax = Replica.Options.defaultCacheBytesMax
    private static let inFlightBytes = 80 << 20
    /// A snapshot's chunk may have an event and its previous value as Base64, in an array that has doubled.
    private static let snapshotBufferValues = 6
    /// The memory that records take, in tenths of their size, with the allocator's gaps between them.
    private static let allocatedTenths = 11
    /// The store's largest part of the memory, in tenths. Values that change their sizes widen the gaps to a
    /// third, and only on small machines are the other reserves large enough to absorb that.
    private static let storeTenthsMax = 6

    /// - Parameters:
    ///   - memory: the memory of the process.
    ///   - configuration: the limits of its flags. Clients get at most an eighth of the memory. If that is
    ///     short, half of it is for their connections, and half for bodies and responses.
    public init(memory: UInt64, for configuration: NodeConfiguration) {
        let memory = Int(clamping: min(memory, 1 << 50))
        let usesTLS = configuration.security.acceptsTLS
        let bytesEach = usesTLS ? Self.tlsConnectionBytes : Self.plainConnectionBytes
        let bytesOfHandshake = usesTLS ? Self.handshakeBytes : 0
        let neededOverhead =
            min(configuration.connectionsMax, 1 << 30) * (bytesEach + ConnectionOverhead.http2Bytes)
            + configuration.handshakesMax * bytesOfHandshake
        let overhead = min(
            neededOverhead, max(memory / 16, memory / 8 - configuration.connectionBytesMax, 2 << 20))
        let affordableHandshakes = max(overhead / 8 / Self.handshakeBytes, Self.handshakesMin)
        handshakesMax = min(
            configuration.handshakesMax, overhead < neededOverhead ? affordableHandshakes : .max)
        connectionOverhead = ConnectionOverhead(
            bytesMax: overhead - handshakesMax * bytesOfHandshake, bytesEach: bytesEach)
        let leastForConnections = NodeConfiguration.connectionBytesMin(values: configuration.valueBytesMax)
        connectionBytes = min(
            configuration.connectionBytesMax, max(memory / 8 - overhead, leastForConnections))
        logCacheBytes = min(Self.logCacheBytesMax, memory / 16)
        // The kernel needs a part for sockets, page tables, and files that are being written.
        let left =
            memory - memory / 16 - Self.programBytes - connectionBytes - overhead - logCacheBytes
            - Self.snapshotBufferValues * configuration.valueBytesMax
        // The history and the replies are sized so that they would fit twice.
        let oneCopy = max(0, left / (2 * Self.allocatedTenths) * 10)
        versionBytes = configuration.versionBytesMax ?? min(Versions.defaultBytesMax, memory / 32)
        history = Self.fit(
            configuration.store, into: max(oneCopy / 5 * 2 - versionBytes, memory / 16, 1 << 20))
        pastBytes = max(oneCopy / 5 * 2, history.memoryBytes + versionBytes)
        let wanted = max(Replica.Options.defaultReplyBytes, (configuration.storeBytesMax ?? oneCopy) / 4)
        replyBytes = min(wanted, IdempotencyKey.bytesMax, max(memory / 32, 1 << 20))
        versionBufferBytes = Versions.bufferBytes(beside: versionBytes)
        let besideStore = history.memoryBytes + versionBytes + versionBufferBytes + replyBytes
        earlierStoreBytes = max(oneCopy - besideStore, memory / 16, 1 << 20)
        // Half of the log cache gives way to the data. Entries in flight and one large delete need as much on
        // a small machine as on a large one, where the other reserves cover them.
        let inFlight = max(0, Self.inFlightBytes - memory / 6)
        dataBytes = max(0, (left + logCacheBytes / 2 - inFlight) / Self.allocatedTenths * 10)
        copyBytes = max(memory / 16, 1 << 20)
        let affordable = min(dataBytes - copyBytes - besideStore, memory / 10 * Self.storeTenthsMax)
        storeBytes = max(affordable, earlierStoreBytes)
    }

    /// Lowers the default limits of the history to this much memory. Other limits stay.
    private static func fit(_ limits: Store.HistoryLimits, into bytes: Int) -> Store.HistoryLimits {
        guard limits == .standard, limits.memoryBytes > bytes else { return limits }
        // Coarse steps give equal machines equal limits, although their free addresses differ a little.
        let steps = max(1, 64 * bytes / limits.memoryBytes)
        return Store.HistoryLimits(
            historyEvents: limits.historyEvents * steps / 64, historyBytes: limits.historyBytes * steps / 64)
    }

    /// The memory for each store if `count` nodes share this machine; nil if its memory is not known.
    public static func storeBytes(ofEach count: Int, for configuration: NodeConfiguration) -> Int? {
        MemoryLimit.ofMemory().map {
            MemoryPlan(memory: $0.bytes / UInt64(max(1, count)), for: configuration).storeBytes
        }
    }
}

extension MemoryLimit {
    /// The memory that `ulimit -v` or `ulimit -d` leaves to a running node. These limits also count the
    /// program, its libraries and the threads' stacks, used or not.
    static func ofAddresses(threads: Int) -> MemoryLimit? {
        guard let limit = ofAddresses() else { return nil }
        var stack = rlimit()
        let isBounded =
            getrlimit(__rlimit_resource_t(RLIMIT_STACK.rawValue), &stack) == 0 && stack.rlim_cur < 1 << 40
        let taken =
            ProcessNumbers.now(startedAt: 0).virtualBytes
            + UInt64(threads) * (isBounded ? UInt64(stack.rlim_cur) : 8 << 20)
        return MemoryLimit(bytes: limit.bytes > taken ? limit.bytes - taken : 0, reason: limit.reason)
    }
}

extension NodeConfiguration {
    /// Sets memory limits that no flag gives, and lowers those that this process has no memory for. (A node
    /// that runs out of memory ends at once.)
    mutating func fitMemory(threads: Int, _ log: Logger) {
        let limits = [MemoryLimit.ofMemory(), MemoryLimit.ofAddresses(threads: threads)].compactMap { $0 }
        guard let limit = limits.min(by: { $0.bytes < $1.bytes }) else {
            log.warning("cannot determine the available memory: set --max-store-bytes")
            return
        }
        let plan = MemoryPlan(memory: limit.bytes, for: self)
        if plan.connectionBytes < connectionBytesMax {
            log.log(
                level: connectionBytesMax == Defaults.connectionBytesMax ? .info : .warning,
                """
                low memory (\(limit)): connections are limited to \(readable(bytes: plan.connectionBytes)) \
                in total, instead of the \(readable(bytes: connectionBytesMax)) of --max-connection-memory
                """)
            connectionBytesMax = plan.connectionBytes
        }
        fitConnections(to: plan, limit, log)
        if plan.history != store {
            log.info(
                """
                low memory (\(limit)): the history keeps \(plan.history.historyEvents) events and \
                \(readable(bytes: plan.history.historyBytes)), less than the defaults
                """)
            store = plan.history
        }
        logCacheBytes = plan.logCacheBytes
        replyBytes = plan.replyBytes
        versionBytesMax = plan.versionBytes
        pastMemoryBytes = plan.pastBytes
        (memory.dataBytes, memory.copyBytesMin) = (plan.dataBytes, plan.copyBytes)
        memory.processBytes = Int(clamping: min(limit.bytes, 1 << 50))
        if let storeBytesMax, storeBytesMax > plan.storeBytes {
            log.warning(
                """
                --max-store-bytes \(storeBytesMax) is more than this node has memory for (\(limit)): beyond \
                \(readable(bytes: plan.storeBytes)) it may run out of memory
                """)
        }
        earlierStoreBytesMax = storeBytesMax ?? plan.earlierStoreBytes
        // In another program's heap, a loaded snapshot cannot reuse the memory of the store that it replaces.
        storeBytesMax = storeBytesMax ?? (MallocHeap.isOwned ? plan.storeBytes : plan.earlierStoreBytes)
        log.info(
            "the store may use \(readable(bytes: storeBytesMax ?? 0)) of memory; the process has \(limit)")
    }

    /// Lowers the default of `--max-connections`. A higher value than the memory allows stays.
    private mutating func fitConnections(to plan: MemoryPlan, _ limit: MemoryLimit, _ log: Logger) {
        handshakesMax = plan.handshakesMax
        let overhead = plan.connectionOverhead
        let affordable = overhead.connectionsMax()
        let withHTTP2 = overhead.bytesMax / (overhead.bytesEach + ConnectionOverhead.http2Bytes)
        guard withHTTP2 < connectionsMax else { return }
        let counts = "\(min(affordable, connectionsMax)) connections, or \(withHTTP2) with HTTP/2"
        if connectionsMax == Defaults.connectionsMax || connectionsMax <= affordable {
            (connectionsMax, connectionOverhead) = (min(affordable, connectionsMax), overhead)
            log.info("this node has memory for \(counts)")
        } else {
            log.warning(
                """
                --max-connections \(connectionsMax) is more than this node has memory for (\(limit)): beyond \
                \(counts), it may run out of memory
                """)
        }
    }
}
