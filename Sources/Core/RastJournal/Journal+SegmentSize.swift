// The size of new segments, which follows the length of the log (decision 26).

extension Journal {
    /// The size to which the next segment is prepared.
    var segmentBytes: UInt64 { min(settings.segmentBytes, files.segmentBytesMax) }

    /// A larger file is not reused, because it would keep a short log from shrinking.
    var reusableSizeMax: UInt64 { min(settings.segmentBytes, 2 * segmentBytes) }

    /// Limits the size of new segments to a power of two, which is at least the size of a first segment.
    public mutating func limitSegments(to bytes: UInt64) {
        let power: UInt64 = 1 << (63 - (bytes | 1).leadingZeroBitCount)
        let before = segmentBytes
        files.segmentBytesMax = max(power, settings.firstSegmentBytes)
        guard segmentBytes != before else { return }
        // Reuse would keep files of the former size forever, and each change of segment takes several syncs.
        let sizes = segmentBytes / 4...reusableSizeMax
        for index in files.segments.indices where !sizes.contains(files.segments[index].reusableBytes ?? 0) {
            files.segments[index].reusableBytes = nil
        }
    }
}
