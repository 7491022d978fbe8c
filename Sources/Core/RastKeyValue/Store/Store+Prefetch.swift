// Loads the parts of the tree that the next commands will need into the CPU cache.
internal import RastJSON

extension Command {
    /// The position of a key that the command probably writes, or an empty range.
    ///
    /// It is only a hint for ``Store/prefetch(keys:in:)``, so the command is neither parsed nor unescaped.
    public static func likelyKey(in command: Span<UInt8>) -> Range<Int> {
        let opening: StaticString = "\"put\":{\"key\":\""
        let searchedBytesMax = 256
        for offset in 0..<min(command.count, searchedBytesMax)
        where command[offset] == UInt8(ascii: "\"") && matches(opening, in: command, at: offset) {
            let start = offset + opening.utf8CodeUnitCount
            var end = start
            while end < command.count, command[end] != UInt8(ascii: "\"") { end += 1 }
            return start..<end
        }
        return 0..<0
    }
}

extension Store {
    /// The number of keys that are worth prefetching together.
    public static let prefetchedKeysMax = 16
    /// A smaller tree mostly stays in the cache.
    private static let prefetchingKeysMin = 50_000

    /// Prepares for writes of some keys, which are at these positions in `bytes`. It changes no result.
    ///
    /// In a large store, a write waits for its leaf and then for its record. The waits for different keys can
    /// overlap if the keys are known in advance.
    public func prefetch(keys: some Collection<Range<Int>>, in bytes: Span<UInt8>) {
        guard tree.count >= Self.prefetchingKeysMin, let root = tree.root else { return }
        unsafe bytes.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return }
            var searches: [(key: KeyBytes, node: Unmanaged<TreeNode>)] = unsafe []
            unsafe searches.reserveCapacity(keys.count)
            for range in keys where !range.isEmpty {
                precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count)
                let key = unsafe KeyBytes(start: start + range.lowerBound, count: range.count)
                unsafe searches.append((key, .passUnretained(root)))
            }
            // All leaves have the same depth, so the searches reach them in the same round.
            var isAboveLeaves = unsafe !searches.isEmpty
            while isAboveLeaves {
                for index in unsafe searches.indices {
                    let (key, node) = unsafe searches[index]
                    let child = unsafe node._withUnsafeGuaranteedRef { unsafe $0.prefetchNextStep(to: key) }
                    if let child = unsafe child { unsafe searches[index].node = child }
                    isAboveLeaves = unsafe child != nil
                }
            }
        }
        withExtendedLifetime(root) {}
    }
}
