// In Swift 6.3, `Atomic.min` compares unsigned numbers as signed ones. `QueuePlace` uses `Int` instead.
// `swiftc -O UnsignedAtomicMin.swift && ./UnsignedAtomicMin` prints "signed" until that is fixed.
import Synchronization

let number = Atomic(UInt64.max)
number.min(5, ordering: .relaxed)
print(number.load(ordering: .relaxed) == 5 ? "correct" : "signed")
