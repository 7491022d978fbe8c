// Random numbers from a seed: a failing test runs again with the same ones.
import RaftCore

/// RaftCore's generator, for the standard library's `random(in:using:)` and `shuffled(using:)`.
@usableFromInline
package struct SplitMix64: RandomNumberGenerator {
    private var random: Random

    package init(seed: UInt64) { random = Random(seed: seed) }

    @usableFromInline
    package mutating func next() -> UInt64 { random.next() }
    package mutating func below(_ bound: Int) -> Int { Int(next() % UInt64(bound)) }
    package mutating func happens(_ one: Int, in all: Int) -> Bool { below(all) < one }

    /// Inlinable, because this module is not optimised.
    @inlinable
    package mutating func bytes(count: Int, in range: ClosedRange<UInt8> = 0...255) -> [UInt8] {
        (0..<count).map { _ in UInt8.random(in: range, using: &self) }
    }
}
