// The metrics of the background check of a node's files.

/// The results of all scrubs since the start.
public struct ScrubMetrics: Hashable, Sendable {
    /// The end of the last complete pass, in seconds since 1970; 0 before the first one.
    public var lastPassSeconds: UInt64 = 0
    public var foundFiles: UInt64 = 0
    public var repairedFiles: UInt64 = 0

    public init() {}

    func append(to text: inout MetricsText) {
        text.gauge(
            "rast_scrub_last_pass_timestamp_seconds",
            "Time at which all files were last read and verified; 0 before the first pass.", lastPassSeconds)
        text.counter(
            "rast_scrub_bad_files_total", "Corrupted, missing or unreadable files found.", foundFiles)
        text.counter("rast_scrub_repaired_files_total", "Bad files that were replaced.", repairedFiles)
    }
}
