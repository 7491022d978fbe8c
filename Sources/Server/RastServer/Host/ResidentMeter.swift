// Measures the resident memory of the process for the service.
internal import RaftCore
internal import RastReplica
internal import RastService

struct ResidentMeter {
    private var measured = (at: UInt64(0), applied: LogIndex.zero)

    /// Writes can take tens of megabytes in the shorter time. An idle node needs fewer measurements.
    private static let busyInterval: UInt64 = 20_000_000
    private static let idleInterval: UInt64 = 1_000_000_000

    mutating func check(_ service: inout Service, now: UInt64) {
        guard now >= measured.at + Self.busyInterval else { return }
        let applied = service.replica.applied
        guard applied != measured.applied || now >= measured.at + Self.idleInterval else { return }
        measured = (now, applied)
        service.noteResident(bytes: ProcessNumbers.anonymousBytes)
    }
}
