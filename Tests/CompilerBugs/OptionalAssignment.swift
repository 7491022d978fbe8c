// Swift 6.3 leaks the old value in an assignment through an optional within a noncopyable type.
// `swiftc OptionalAssignment.swift && ./OptionalAssignment` prints "leaked" until that is fixed.

final class Object {}
struct Inner { var object = Object() }
struct Outer: ~Copyable { var inner: Inner? = Inner() }
@inline(never) func replace(_ outer: inout Outer) { outer.inner?.object = Object() }
func run() {
    var outer = Outer()
    weak let old = outer.inner?.object
    replace(&outer)
    print(old == nil ? "correct" : "leaked")
}
run()
