// A value that busy threads share under a lock.
internal import Glibc

/// A value behind a POSIX mutex.
///
/// Swift's `Mutex` inherits priorities on Linux: under contention, the kernel passes it to a sleeping thread.
/// Running threads then wait for that one, and the thread sanitizer does not see the transfer.
public final class Locked<Value: Sendable>: @unchecked Sendable {
    private let lock = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private var value: Value

    public init(_ value: Value) {
        self.value = value
        pthread_mutex_init(lock, nil)
    }

    deinit {
        pthread_mutex_destroy(lock)
        lock.deallocate()
    }

    /// Calls `body` while no other thread uses the value.
    public func withLock<R>(_ body: (inout Value) -> R) -> R {
        pthread_mutex_lock(lock)
        defer { pthread_mutex_unlock(lock) }
        return body(&value)
    }
}
