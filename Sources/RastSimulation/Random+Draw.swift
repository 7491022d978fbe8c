// Random draws of the simulator, and its hash function.
internal import RaftCore

extension Random {
    /// Returns true with a probability of `perMillion` millionths.
    mutating func happens(_ perMillion: UInt64) -> Bool {
        perMillion > 0 && next(below: 1_000_000) < perMillion
    }

    mutating func draw(_ range: ClosedRange<UInt64>) -> UInt64 {
        range.lowerBound + next(below: range.upperBound - range.lowerBound + 1)
    }

    mutating func index(_ count: Int) -> Int { Int(next(below: UInt64(count))) }

    /// Usually close to `usual`, and sometimes up to 32 times as long.
    mutating func longTailed(_ usual: UInt64) -> UInt64 {
        var time = usual / 2 + next(below: usual + 1)
        while time < usual * 16, happens(100_000) { time *= 2 }
        return time
    }

    /// Creates an independent source.
    mutating func fork() -> Random { Random(seed: next()) }
}

/// Mixes bytes into a hash, eight at a time. The result is the same in every process. It detects faults, not
/// attacks.
func digest(_ bytes: Span<UInt8>, _ range: Range<Int>, after start: UInt64) -> UInt64 {
    unsafe bytes.withUnsafeBytes { raw in
        var value = start ^ UInt64(range.count)
        var offset = range.lowerBound
        while offset + 8 <= range.upperBound {
            value = mix(
                value, UInt64(littleEndian: unsafe raw.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            )
            offset += 8
        }
        while offset < range.upperBound {
            value = mix(value, UInt64(unsafe raw[offset]))
            offset += 1
        }
        return value
    }
}

func mix(_ value: UInt64, _ word: UInt64) -> UInt64 {
    let mixed = (value ^ word) &* 0x9FB2_1C65_1E98_DF25
    return mixed ^ (mixed >> 32)
}
