// Lets the idle disk thread run the event loop while the loop's own thread waits for a slow write.
package import RastNetwork
internal import Synchronization

/// Passes the event loop between its own thread and a standby thread (decision 24).
///
/// The loop's thread calls ``cover(_:by:wakingWith:)``. The standby thread calls ``check()`` at each
/// ``nextCheck()``. The standby runs the loop under a lock, which `cover` takes before it returns.
package final class LoopStandby: Sendable {
    private enum LoopPhase: UInt8, AtomicRepresentable {
        case running, blocked, substituted
    }

    /// The closure is called only under the lock, while the thread that owns its state waits in `cover`.
    private struct Watch: @unchecked Sendable {
        var blocked: (since: UInt64, iterate: () -> Bool)?
        /// The loop's thread has blocked since the last ``nextCheck()``.
        var wasUsed = false
        /// The standby thread sleeps with a deadline.
        var isArmed = false
    }

    private let watch = Locked(Watch())
    private let phase = Atomic(LoopPhase.running)
    private let wake: LoopWaker

    /// The standby takes over at the first check after this time. (In nanoseconds.)
    static let patience: UInt64 = 1_000_000
    /// A timer for each write would cost as much as the wake-up that the write saves.
    private static let checkInterval: UInt64 = 5_000_000

    package init(wake: LoopWaker) { self.wake = wake }

    /// Calls `work`, which may block. Returns when it is done and the standby does not run the loop.
    ///
    /// - Parameters:
    ///   - work: must not touch the loop's state.
    ///   - iterate: runs one iteration on the standby thread, and returns whether the loop goes on.
    ///   - wakeStandby: makes the standby thread call ``nextCheck()``.
    package func cover(_ work: () -> Void, by iterate: () -> Bool, wakingWith wakeStandby: () -> Void) {
        withoutActuallyEscaping(iterate) { iterate in
            let wasArmed = watch.withLock {
                $0.blocked = (monotonicNanoseconds(), iterate)
                $0.wasUsed = true
                phase.store(.blocked, ordering: .sequentiallyConsistent)
                return exchange(&$0.isArmed, with: true)
            }
            if !wasArmed { wakeStandby() }
            work()
            if phase.exchange(.running, ordering: .sequentiallyConsistent) == .substituted { wake.notify() }
            watch.withLock { $0.blocked = nil }
        }
    }

    /// When the standby thread is to call ``check()``; nil: not before it is woken.
    package func nextCheck() -> UInt64? {
        watch.withLock {
            $0.isArmed = $0.wasUsed || $0.blocked != nil
            $0.wasUsed = false
            return $0.isArmed ? monotonicNanoseconds() + Self.checkInterval : nil
        }
    }

    /// Runs the loop if its thread has been blocked for too long, until that thread is back.
    package func check() {
        watch.withLock {
            guard let (since, iterate) = $0.blocked, monotonicNanoseconds() >= since + Self.patience,
                phase.compareExchange(
                    expected: .blocked, desired: .substituted, ordering: .sequentiallyConsistent
                ).exchanged
            else { return }
            while phase.load(ordering: .sequentiallyConsistent) == .substituted, iterate() {}
        }
    }
}
