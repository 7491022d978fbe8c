// Swift 6.3 loses an object that is stored through an addressor in a protocol extension.
// `swiftc -O ExtensionAddressor.swift && ./ExtensionAddressor` prints "lost" until that is fixed.

protocol Handler: AnyObject {}
final class Object: Handler {}
struct Call: ~Copyable {
    var handler: (any Handler)?
    var bytes: [Int] = []
}
protocol CallView: ~Copyable { var address: UnsafeMutablePointer<Call> { get } }
extension CallView where Self: ~Copyable {
    var call: Call {
        @inline(__always) unsafeAddress { UnsafePointer(address) }
        @inline(__always) nonmutating unsafeMutableAddress { address }
    }
}
struct Context: ~Copyable, CallView {
    let address: UnsafeMutablePointer<Call>
    var handler: (any Handler)? {
        get { call.handler }
        nonmutating set { call.handler = newValue }
    }
}
@inline(never) func store(in context: borrowing Context) { context.handler = Object() }
@inline(never) func check(_ context: borrowing Context) {
    print(context.handler is Object ? "correct" : "lost")
}

let address = UnsafeMutablePointer<Call>.allocate(capacity: 1)
address.initialize(to: Call())
store(in: Context(address: address))
check(Context(address: address))
