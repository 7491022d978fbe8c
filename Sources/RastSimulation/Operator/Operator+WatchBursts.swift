// Go creates one watch after the other. They share a linearizable read for 20 ms, and no longer (rule 42).
internal import RaftCore
internal import RastFrontend
internal import RastReplica
internal import RastService

/// A stream of watches at one node, without the network's delay.
private final class WatchBurst {
    private let machine: Machine
    private let pipe = MemoryPipe()
    private let client = HTTP2Client()
    private let stream: ReceivedStream

    init(at machine: Machine) { (self.machine, stream) = (machine, client.call("Watch/Watch")) }

    /// Returns whether the node creates the watch at once.
    @discardableResult
    func create() -> Bool {
        client.send(([1: [1: "idle"]] as ProtobufMessage).framed, on: stream, isLast: false)
        pipe.unread += exchange(&client.output, with: [])
        for _ in 0..<3 { machine.iterate { pipe.notify(&$0.frontend) } }
        return takeResponse()
    }

    /// Returns whether a watch was created since the last call.
    func takeResponse() -> Bool {
        client.receive(exchange(&pipe.written, with: []))
        return !stream.takeMessages().isEmpty
    }

    func close() {
        pipe.hasClientEnded = true
        machine.iterate { pipe.notify(&$0.frontend) }
    }
}

extension Operator {
    private static let sharedReadTime = 20 * millisecond

    func checkWatchBurst() {
        guard let leader = checker.leader else { return }
        let follower = anyMember(besides: leader)
        let burst = WatchBurst(at: follower)
        var isDone = false
        burst.create()
        site.after(Self.sharedReadTime - millisecond) { [self] in
            let replica = follower.process?.replica
            guard burst.takeResponse(), replica?.applied == replica?.raft.log.lastIndex else {
                isDone = true
                return
            }
            if !burst.create() { site.fail("promptness: n\(follower.number) reads again for each watch") }
            checkLaterWatch(of: burst, at: follower, ledBy: leader) { isDone = true }
        }
        expect("the burst of watches is over") { _ in isDone }
        then { burst.close() }
        heal()
    }

    /// The follower misses a write, and cannot know that without its leader.
    private func checkLaterWatch(
        of burst: WatchBurst, at follower: Machine, ledBy leader: Machine, _ onEnd: @escaping () -> Void
    ) {
        site.counts.count(.partitioned)
        site.isolated = follower
        checker.increment(at: leader) { [site] number, status in
            site.after(Self.sharedReadTime) {
                let isAcknowledged = status == 200 || status == 201
                if isAcknowledged, follower.process?.service.state.hasLeader == true, burst.create() {
                    site.fail("streams: a new watch on n\(follower.number) begins before w\(number)")
                }
                site.isolated = nil
                onEnd()
            }
        }
    }
}
