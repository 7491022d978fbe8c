// A node that starts empty among members with tokens stays closed until its log says so (rule 39).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("Inheriting the requirement for tokens")
struct InheritedProtectionTests {
    private static let tokensFile = ProtectionReport(.tokensFile, fileHash: [0x30])

    private static func emptyStore(at index: UInt64) -> Store {
        var store = Store()
        let command = Array(#"{"none":true}"#.utf8)
        _ = store.apply(command.span, index: index)
        return store
    }

    private func fileChanges(of member: Member) -> [Bool] {
        member.effects.compactMap { if case .storeRequirementFile(let isSet) = $0 { isSet } else { nil } }
    }

    @Test("a founder without tokens is closed, even if its entries arrive before any report of a peer")
    func lateReports() {
        var net = TestNetwork(3)
        for at in 0..<2 { net.members[at].replica.protection.report = Self.tokensFile }
        net.losesAnnouncements = [2]
        net.advance(5_000)
        #expect(net.members[2].replica.raft.log.lastIndex > .zero)
        net.losesAnnouncements = []
        net.advance(3_000)
        #expect(net.members[2].replica.protection.requiresTokens)
    }

    @Test("a founder that restarts with entries, but without the records of its peers, is still closed")
    func restartBeforeReports() {
        var net = TestNetwork(3)
        for at in 0..<3 {
            let runs = [Message.Run(term: Term(1), count: 1)]
            net.members[at] = Member(
                UInt64(at + 1), of: [1, 2, 3], runs: runs, store: Self.emptyStore(at: 1))
        }
        net.members[0].replica.protection.report = Self.tokensFile
        net.advance(5_000)
        #expect(net.members.map(\.replica.protection.requiresTokens) == [false, true, true])
    }

    @Test("the founders of an open cluster keep serving while their peers get tokens")
    func rollingChange() {
        var net = TestNetwork(3)
        net.advance(5_000)
        for at in 0..<2 { net.members[at].replica.protection.report = Self.tokensFile }
        net.advance(5_000)
        #expect(net.members[2].replica.raft.membership.roster.protection.hasTokens)
        #expect(!net.members[2].replica.protection.requiresTokens)
    }

    @Test("a member that has joined an open cluster beside a dead peer keeps serving when a peer gets tokens")
    func deadPeer() throws {
        var net = TestNetwork(5)
        net.advance(5_000)
        let leader = try #require(net.leader)
        let (new, dead) = ((leader + 1) % 5, (leader + 2) % 5)
        net.isDown = [dead]
        net.eraseData(new, incarnation: 1 << 41)
        net.advance(10_000)
        try #require(net.members[new].replica.raft.membership.voters.contains(net.members[new].id))
        net.members[leader].replica.protection.report = Self.tokensFile
        net.advance(3_000)
        #expect(!net.members[new].replica.protection.requiresTokens)
    }

    @Test(
        "the requirement ends if the last tokens file is dropped, but not if its member is removed",
        arguments: [true, false])
    func lastFile(isRemoved: Bool) throws {
        var net = TestNetwork(3)
        net.members[0].replica.protection.report = Self.tokensFile
        net.advance(5_000)
        for member in net.members[1...] { try #require(member.replica.protection.requiresTokens) }
        if isRemoved {
            try #require(net.change(.remove(NodeID(1))) == .success(.done))
            net.isDown = [0]
        } else {
            net.members[0].replica.protection.report = ProtectionReport()
        }
        net.advance(8_000)
        for member in net.members[1...] { #expect(member.replica.protection.requiresTokens == isRemoved) }
    }

    @Test(
        "only a node with the requirement file is closed at once after a restart", arguments: [true, false])
    func restart(hasFile: Bool) {
        let runs = [Message.Run(term: Term(1), count: 3)]
        var member = Member(3, of: [1, 2, 3], runs: runs, hasRequirementFile: hasFile)
        member.advance(1_000)
        #expect(member.replica.protection.requiresTokens == hasFile)
        #expect(fileChanges(of: member).isEmpty)
    }

    @Test("a tokens file replaces the requirement file")
    func ownFile() {
        var member = Member(3, of: [1, 2, 3], hasRequirementFile: true)
        member.replica.protection.report = Self.tokensFile
        member.advance(1_000)
        #expect(fileChanges(of: member) == [false])
        #expect(!member.replica.protection.requiresTokens)
    }

    @Test("the requirement file is dropped once all members have reported that they have no tokens file")
    func openCluster() {
        var net = TestNetwork(3)
        for id in [2, 3] as [UInt64] {
            net.members[Int(id) - 1] = Member(id, of: [1, 2, 3], known: false, hasRequirementFile: true)
        }
        net.isDown = [0]
        net.advance(3_000)
        #expect(net.members.map(\.replica.protection.requiresTokens) == [false, true, true])
        net.isDown = []
        net.advance(8_000)
        for member in net.members { #expect(!member.replica.protection.requiresTokens) }
    }
}
