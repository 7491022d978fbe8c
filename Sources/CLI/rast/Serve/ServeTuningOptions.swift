// The options of `rast serve` that few users need: timeouts, snapshots and limits.
internal import ArgumentParser
internal import RaftCore
internal import RastCommands
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
internal import RastServer

struct ServeTuningOptions: ParsableArguments {
    @Option(help: .time("The interval between a leader's heartbeats."))
    var heartbeat = Self.text(NodeConfiguration.Defaults.heartbeat)
    @Option(help: .time("A node starts an election after 1 to 2 times this long without a leader."))
    var electionTimeout = Self.text(NodeConfiguration.Defaults.electionTimeout)
    @Option(
        help: .bytes(
            "The size of each log file. The default is lower for a small store. "
                + "(default: \(NodeConfiguration.Defaults.segmentBytes >> 20)MiB)"))
    var segmentSize: ByteCount?
    @Option(
        help: .bytes(
            "Take a snapshot after this much new log on disk. The default follows the size of the store. "
                + "(default: \(NodeConfiguration.Defaults.snapshotBytes >> 20)MiB)"))
    var snapshotBytes: ByteCount?
    @Option(
        help: .count(
            "Take a snapshot after this many new entries. The default grows with the snapshot. "
                + "(default: \(NodeConfiguration.Defaults.snapshotEntries))"))
    var snapshotEntries: Int?
    @Option(
        help: .bytes(
            "How much log to retain after a snapshot, for followers that are slightly behind. The default is "
                + "lower for a small store. (default: \(NodeConfiguration.Defaults.logTailBytes >> 20)MiB)"))
    var logTail: ByteCount?
    @Option(
        help: .bytes(
            """
            Disk space to reserve for deletes and the next snapshot. Grows automatically for large \
            snapshots.
            """))
    var diskReserve = ByteCount(NodeConfiguration.Defaults.diskReserveBytes)
    @Option(
        help: .time(
            "How often to verify the snapshot and log and replace corrupted files; off or 0 disables this."))
    var scrubInterval = "\(NodeConfiguration.Defaults.scrubInterval.milliseconds / 3_600_000)h"
    @Option(help: .count("The number of events to retain for watches. Set it on a majority of voters."))
    var historyEvents = Store.HistoryLimits.standard.historyEvents
    @Option(help: .bytes("The total size of retained events. Set it on a majority of voters."))
    var historyBytes = ByteCount(Store.HistoryLimits.standard.historyBytes)
    @Option(help: .count("The maximum number of client connections. The default is lower on small machines."))
    var maxConnections = NodeConfiguration.Defaults.connectionsMax
    @Option(help: .bytes("The memory limit for the request and response bodies of all connections."))
    var maxConnectionMemory = ByteCount(NodeConfiguration.Defaults.connectionBytesMax)
    @Option(help: .time("The timeout for receiving a request."))
    var headTime = Self.text(NodeConfiguration.Defaults.headTime)
    @Option(help: .time("The timeout for an idle connection."))
    var idleTime = Self.text(NodeConfiguration.Defaults.idleTime)
    @Option(help: .time("Log requests that take at least this long."))
    var slowRequest = Self.text(NodeConfiguration.Defaults.slowRequest)
    @Option(
        help: .value(
            "n|auto",
            "The number of threads that serve clients. auto uses the number of cores minus 2, up to 8."))
    var ioThreads = "auto"

    func apply(to configuration: inout RastServer.NodeConfiguration) throws(UsageError) {
        configuration.heartbeat = try time(heartbeat, for: "--heartbeat")
        configuration.electionTimeout = try time(electionTimeout, for: "--election-timeout")
        // etcd's flags of these names count milliseconds.
        for (flag, text) in [("--heartbeat", heartbeat), ("--election-timeout", electionTimeout)]
        where UInt64(text) ?? 0 >= 30 {
            configuration.process.warnings.append(
                "\(flag) \(text) means \(text) seconds, which delays elections: perhaps write \(text)ms"
            )
        }
        configuration.headTime = try time(headTime, for: "--head-time")
        configuration.idleTime = try time(idleTime, for: "--idle-time")
        configuration.segmentBytes = segmentSize?.bytes
        configuration.snapshotBytes = snapshotBytes?.bytes
        configuration.snapshotEntries = snapshotEntries
        configuration.logTailBytes = logTail?.bytes
        configuration.diskReserveBytes = diskReserve.bytes
        configuration.scrubInterval = try checkedScrubInterval()
        configuration.store.historyEvents = historyEvents
        configuration.store.historyBytes = historyBytes.bytes
        configuration.connectionsMax = maxConnections
        configuration.connectionBytesMax = maxConnectionMemory.bytes
        configuration.slowRequest = try time(slowRequest, for: "--slow-request")
        configuration.process.ioThreads = Int(ioThreads)
        if Int(ioThreads) == nil, ioThreads != "auto" {
            throw UsageError("--io-threads expects auto or a number, not \"\(ioThreads)\".")
        }
    }

    private func checkedScrubInterval() throws(UsageError) -> Interval? {
        let time = interval(scrubInterval)
        if Notation.isOn(scrubInterval) == false || time?.nanoseconds == 0 { return nil }
        guard let time, time.milliseconds >= 100 else {
            throw UsageError(
                "--scrub-interval expects off, or a duration of at least 100ms, such as 24h, not "
                    + "\"\(scrubInterval)\"."
            )
        }
        return time
    }
}

extension ParsableArguments {
    /// Formats an interval as the value of an option.
    static func text(_ interval: Interval) -> String {
        let milliseconds = interval.milliseconds
        return milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms"
    }

    func time(
        _ text: String, for option: String, min nanosecondsMin: UInt64 = 1
    ) throws(UsageError) -> Interval {
        guard let time = interval(text), time.nanoseconds >= nanosecondsMin,
            time.nanoseconds <= 3_600_000_000_000
        else {
            throw UsageError(
                "\(option) expects a duration of at most 1h, such as 500ms or 2s, not \"\(text)\".")
        }
        return time
    }
}
