// The size of new segments, which follows the length of the log (decision 26).

extension Journal {
    /// The size to which the next segment is prepared.
    var segmentBytes: UInt64 { min(settings.segmentBytes, files.segmentBytesMax) }

    /// A larger file would keep a short log from shrinking. A much smaller one remains from a lower limit,
    /// and would cause additional changes of segment, each of which takes several syncs.
    var reusableSizes: ClosedRange<UInt64> {
        (files.segmentBytesMax == .max ? 0 : segmentBytes / 4)...min(settings.segmentBytes, 2 * segmentBytes)
    }

    /// Limits the size of new segments to a power of two, which is at least the size of a first segment.
    public mutating func limitSegments(to bytes: UInt64) {
        let power: UInt64 = 1 << (63 - (bytes | 1).leadingZeroBitCount)
        let before = segmentBytes
        files.segmentBytesMax = max(power, settings.firstSegmentBytes)
        guard segmentBytes != before else { return }
        let sizes = reusableSizes
        for index in files.segments.indices where !sizes.contains(files.segments[index].reusableBytes ?? 0) {
            files.segments[index].reusableBytes = nil
        }
    }
}
