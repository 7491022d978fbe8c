// Carries out the steps of the scrubber, and logs and counts its results (rule 33).
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastJournal
internal import RastNetwork
internal import RastReplica

extension Core {
    mutating func scrub() {
        let time = Instant(nanoseconds: now)
        guard scrubber.isDue(at: time), replica.mayScrub else { return }
        let version = replica.storedSnapshotCount
        let snapshot = replica.snapshot.map {
            ScrubbedSnapshot(id: $0.id, sum: $0.sum, bytes: $0.bytes, version: version)
        }
        for event in scrubber.advance(now: time, &journal, snapshot: snapshot, into: &buffers.operations) {
            switch event {
            case .read(let read): reader.scrub(read)
            case .replaceSnapshot: replica.replaceSnapshot()
            case .replaceLog(let index): replica.replaceLog(through: index)
            case .found(let finding):
                meters.scrub.foundFiles += 1
                log.error(
                    "\(configuration.data)/\(finding): this node replaces it from memory. Check the disk")
            case .repaired(let file):
                meters.scrub.repairedFiles += 1
                log.notice("\(configuration.data)/\(file) is replaced: a start needs none of its bad bytes")
            case .passCompleted: meters.scrub.lastPassSeconds = wallClockSeconds()
            }
        }
    }
}
