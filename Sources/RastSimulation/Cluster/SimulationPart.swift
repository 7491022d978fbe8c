// The state of a run that its network, faults, clients and checks share.
internal import RaftCore

/// Simulated time is in nanoseconds.
let millisecond: UInt64 = 1_000_000

/// A part of a ``SimulatedCluster``, which outlives it.
@safe class SimulationPart {
    private unowned(unsafe) let owner: SimulatedCluster
    let plan: SimulationPlan
    let nodes: [SimulatedNode]

    init(of cluster: SimulatedCluster) {
        unsafe owner = cluster
        (plan, nodes) = (cluster.plan, cluster.nodes)
    }

    final var cluster: SimulatedCluster { unsafe owner }
    final var network: SimulatedNetwork { cluster.network }
    final var faults: FaultInjector { cluster.faults }
    final var workloads: Workloads { cluster.workloads }
    final var checkers: Checkers { cluster.checkers }

    final var now: UInt64 { cluster.now }
    final var hasFaults: Bool { cluster.hasFaults }
    final var profile: FaultProfile { _read { yield cluster.profile } }
    final var queue: EventQueue<SimulationEvent> {
        _read { yield cluster.queue }
        _modify { yield &cluster.queue }
    }
    final var random: Random {
        _read { yield cluster.random }
        _modify { yield &cluster.random }
    }
    final var trace: Trace {
        _read { yield cluster.trace }
        _modify { yield &cluster.trace }
    }
    final var counts: FaultCounts {
        _read { yield cluster.counts }
        _modify { yield &cluster.counts }
    }
    final var table: EntryTable {
        _read { yield cluster.table }
        _modify { yield &cluster.table }
    }
    final var model: ReferenceModel {
        _read { yield cluster.model }
        _modify { yield &cluster.model }
    }

    final func after(_ time: UInt64) -> UInt64 { now + time }
}
