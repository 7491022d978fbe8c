// The disk space of the log: how it is counted, and how it grows into the reserve (rule 13).
import RaftCore
import RastJournal
import RastWire
import TestSupport
import Testing

@Suite("Disk space of the log")
struct LogSpaceTests {
    private func segmentBytes(_ member: Member) throws -> Int {
        try member.disk.logFiles().reduce(0) { if case .segment = $1.file { $0 + Int($1.bytes) } else { $0 } }
    }

    @Test("entries and overhead add up to the size of the segments, also after restarts", .needsOptimisation)
    func overhead() throws {
        var member = try Member.started()
        for _ in 0..<40 {
            member.append(1, commandBytes: 5_000)
            member.flush()
        }
        let entries = member.log.reduce(0) { $0 + $1.count }
        let unused = try segmentBytes(member) - entries - member.journal.takeOverheadBytes()
        #expect(
            (0..<Int(member.settings.segmentBytes)).contains(unused), "only the end of the active segment")
        #expect(member.journal.takeOverheadBytes() == 0)
        for _ in 0..<20 { member = try Member.started(member.disk) }
        let uncounted = try segmentBytes(member) - entries - member.journal.takeOverheadBytes()
        #expect((0...24 << 10).contains(uncounted))
    }

    @Test("almost empty files behind a snapshot take at most twice the retained size")
    func tail() throws {
        var member = try Member.started()
        var settings = member.settings
        settings.firstSegmentBytes = settings.segmentBytes
        for _ in 0..<20 {
            member = try Member.started(member.disk, settings: settings)
            member.append(1)
            member.flush()
        }
        member.commit = 20
        member.compact(to: 20, keepingBytes: 100 << 10)
        #expect((256 << 10...320 << 10).contains(try segmentBytes(member)))
    }

    @Test("new segments follow the limit, and reuse keeps no files of a former size")
    func segmentSizes() throws {
        var settings = smallSettings()
        settings.segmentBytes = 128 << 10
        var member = try Member.started(settings: settings)
        member.store(format: .newest)
        for (limit, size) in [(0, 16), (500, 128), (20, 16), (40, 32)] as [(UInt64, UInt64)] {
            member.journal.limitSegments(to: limit << 10)
            // A large file that waits for reuse is written once more.
            for round in 0..<6 {
                for _ in 0..<32 {
                    member.append(1)
                    member.flush()
                    for _ in 0..<3 {
                        member.endIteration()
                        member.drain()
                    }
                }
                member.commit = UInt64(member.log.count)
                if round < 5, limit > 0 { member.compact(to: member.commit) }
            }
            let sizes = try member.disk.logFiles().compactMap {
                if case .segment = $0.file { $0.bytes >> 10 } else { nil }
            }
            #expect(sizes.allSatisfy { (size / 2...size).contains($0) }, "\(sizes) for \(size) KiB")
        }
    }

    @Test("on a full disk, the log takes the part of the reserve that the next snapshot does not need")
    func reserve() throws {
        func writes(spare: UInt64) throws -> Int {
            var member = try Member.started()
            member.journal.measured(free: (1 << 20) + spare, reserve: 2 << 20, nextSnapshot: 1 << 20)
            var count = 0
            while count < 1_000, try #require(member.journal.remainingCapacity) > 0 || count < 2 {
                member.append(1)
                member.flush()
                member.endIteration()
                member.drain()
                member.endIteration()
                member.drain()
                count += 1
            }
            return count
        }
        #expect(try writes(spare: 0) < 5)
        #expect((40...70).contains(try writes(spare: 256 << 10)))
    }

    @Test("a growing log asks for measurements more often the nearer it is to the reserve")
    func measurements() throws {
        func requests(headroom: UInt64) throws -> Int {
            var member = try Member.started()
            member.journal.measured(free: headroom, reserve: 0, nextSnapshot: 0)
            return (0..<50).count { _ in
                member.append(1)
                member.flush()
                return member.journal.takeMeasurementRequest()
            }
        }
        #expect(try requests(headroom: 1 << 30) == 0)
        #expect(try requests(headroom: 64 << 10) >= 20)
    }
}
