// A slot map: a table with stable indices, whose keys have a generation against stale references.

/// The key of an element in ``SlotMap``: its slot, and a generation that changes when the slot is reused.
public struct SlotToken: Hashable, Sendable, CustomStringConvertible {
    public let slot: UInt32
    public let generation: UInt32

    @inlinable
    public init(slot: UInt32, generation: UInt32) {
        self.slot = slot
        self.generation = generation
    }

    /// The token as one number, for the poller and for tickets.
    @inlinable public var rawValue: UInt64 { UInt64(generation) << 32 | UInt64(slot) }

    @inlinable
    public init(rawValue: UInt64) {
        self.init(slot: UInt32(truncatingIfNeeded: rawValue), generation: UInt32(rawValue >> 32))
    }

    public var description: String { "\(slot).\(generation)" }
}

/// A table whose elements never move, with O(1) access by slot.
///
/// A slot has an odd generation while it is occupied, and an even one while it is free.
@safe public struct SlotMap<Element: ~Copyable>: ~Copyable {
    @usableFromInline static var chunkSize: Int { 64 }
    @usableFromInline var chunks: [UnsafeMutablePointer<Element>] = unsafe []
    @usableFromInline var generations: [UInt32] = []
    @usableFromInline var free: [UInt32] = []
    /// The number of elements.
    public private(set) var count = 0

    public init() {}

    deinit {
        for slot in generations.indices where generations[slot] & 1 == 1 {
            unsafe (chunks[slot / Self.chunkSize] + slot % Self.chunkSize).deinitialize(count: 1)
        }
        for number in unsafe chunks.indices { unsafe chunks[number].deallocate() }
    }

    /// The number of slots, occupied or free: all slots are in `0..<limit`.
    @inlinable public var limit: Int { generations.count }

    @inlinable
    func address(_ slot: Int) -> UnsafeMutablePointer<Element> {
        unsafe chunks[slot >> 6] + (slot & 63)
    }

    /// Inserts an element. Complexity: amortised O(1).
    public mutating func insert(_ element: consuming Element) -> SlotToken {
        if free.isEmpty { grow() }
        let slot = free.removeLast()
        generations[Int(slot)] &+= 1
        unsafe address(Int(slot)).initialize(to: element)
        count += 1
        return SlotToken(slot: slot, generation: generations[Int(slot)])
    }

    /// Removes and returns the element; nil if it was removed before.
    public mutating func remove(_ token: SlotToken) -> Element? {
        guard contains(token) else { return nil }
        generations[Int(token.slot)] &+= 1
        free.append(token.slot)
        count -= 1
        return unsafe address(Int(token.slot)).move()
    }

    /// Whether the element is still in the table.
    @inlinable
    public func contains(_ token: SlotToken) -> Bool {
        Int(token.slot) < generations.count && token.generation & 1 == 1
            && generations[Int(token.slot)] == token.generation
    }

    @inlinable public func isTaken(_ slot: Int) -> Bool { generations[slot] & 1 == 1 }

    /// The token of the element in a slot. Precondition: the slot is occupied.
    @inlinable
    public func token(at slot: Int) -> SlotToken {
        SlotToken(slot: UInt32(truncatingIfNeeded: slot), generation: generations[slot])
    }

    /// The element in an occupied slot.
    @inlinable
    public subscript(slot: Int) -> Element {
        unsafeAddress {
            precondition(generations[slot] & 1 == 1)
            return unsafe UnsafePointer(address(slot))
        }
        unsafeMutableAddress {
            precondition(generations[slot] & 1 == 1)
            return unsafe address(slot)
        }
    }

    private mutating func grow() {
        unsafe chunks.append(.allocate(capacity: Self.chunkSize))
        let first = generations.count
        for slot in (first..<first + Self.chunkSize).reversed() { free.append(UInt32(slot)) }
        generations.append(contentsOf: repeatElement(0, count: Self.chunkSize))
    }
}
