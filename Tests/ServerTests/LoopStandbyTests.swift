// The standby thread runs the event loop only while the loop's own thread is blocked (decision 24).
import Glibc
import RastNetwork
import RastServer
import Testing

@Suite struct LoopStandbyTests {
    /// A standby thread, which sleeps and checks as the disk thread does.
    private func withStandby(
        _ body: (LoopStandby, LoopWaker, _ wakeStandby: () -> Void) throws -> Void
    ) throws {
        let wake = try LoopWaker()
        let (standby, mailbox) = (LoopStandby(wake: wake), Mailbox<Int>())
        let thread = try Thread(named: "standby") {
            var taken: [Int] = []
            while mailbox.take(into: &taken, until: standby.nextCheck()) { standby.check() }
        }
        let result = Result { try body(standby, wake) { mailbox.interrupt() } }
        mailbox.close()
        thread.join()
        try result.get()
    }

    private static func seconds(_ count: UInt64) -> UInt64 { monotonicNanoseconds() + count * 1_000_000_000 }

    @Test("a blocked loop is taken over, and a standby that waits for events gives it back")
    func takenOver() throws {
        try withStandby { standby, wake, wakeStandby in
            for _ in 0..<5 {
                let began = Mailbox<Bool>()
                var (isIterating, wasWoken) = (false, false)
                var signals: [Bool] = []
                standby.cover(
                    { _ = began.take(into: &signals, until: Self.seconds(30)) },
                    by: {
                        isIterating = true
                        began.put(true)
                        wasWoken = wake.descriptor.waitUntilReady(toWrite: false, deadline: Self.seconds(30))
                        wake.clear()
                        isIterating = false
                        return true
                    }, wakingWith: wakeStandby)
                #expect(signals == [true] && wasWoken && !isIterating)
                // The standby stops its checks, so that the next write must wake it.
                usleep(15_000)
            }
        }
    }

    @Test("the two threads never run the loop at the same time, however long the work takes")
    func exclusive() throws {
        try withStandby { standby, _, wakeStandby in
            var count = 0
            let expected = Locked(0)
            func iterate() -> Bool {
                let before = count
                usleep(50)
                count = before + 1
                expected.withLock { $0 += 1 }
                return true
            }
            for round in 0..<400 {
                standby.cover({ usleep(UInt32(round % 20) * 200) }, by: iterate, wakingWith: wakeStandby)
                _ = iterate()
            }
            #expect(count == expected.withLock { $0 })
        }
    }

    @Test("a loop that has ended on the standby thread is not run again")
    func ended() throws {
        try withStandby { standby, _, wakeStandby in
            let iterations = Mailbox<Bool>()
            var seen: [Bool] = []
            standby.cover(
                {
                    _ = iterations.take(into: &seen, until: Self.seconds(30))
                    var later: [Bool] = []
                    _ = iterations.take(into: &later, until: monotonicNanoseconds() + 50_000_000)
                    seen += later
                }, by: { !iterations.put(true) }, wakingWith: wakeStandby)
            #expect(seen == [true])
        }
    }
}
