// Visits the elements of an array without copying them.

extension Span where Element: ~Copyable {
    /// Calls `body` with each index and its element.
    ///
    /// A `for` loop or a subscript copies an element before it passes it to a function. For an enum with
    /// three arrays, that takes 250 instructions. Here the compiler cannot assume that a copy is possible.
    @inlinable @inline(__always)
    public func forEachInPlace(_ body: (Int, borrowing Element) -> Void) {
        for index in indices { body(index, self[index]) }
    }
}
