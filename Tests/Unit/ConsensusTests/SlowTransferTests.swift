// A transfer of leadership to a successor that takes seconds for one entry (rule 45).
import Testing

@Suite("A transfer to a slow successor")
struct SlowTransferTests {
    private var runner = ScenarioRunner()

    /// Of four voters, only nodes 1 and 2 have an entry, so node 3 cannot win without it. It has taken 3 s
    /// when the transfer begins, which therefore has 4.5 s, and 3 s more while the entry is not committed.
    init() throws {
        try run("nodes 4", "leader 1", #"propose 1 "x=1""#, "persisted 1", "deliver", "persisted 2")
        try wait(tenths: 30)
        try run("transfer 1→3")
    }

    @discardableResult
    private mutating func run(_ commands: Substring...) throws -> [String] {
        for command in commands { try runner.run(command) }
        return runner.takeOutput()
    }

    /// Returns whether the transfer has failed meanwhile.
    @discardableResult
    private mutating func wait(tenths: Int) throws -> Bool {
        var output: [String] = []
        for _ in 0..<tenths { output += try run("tick 1 100ms", "deliver", "deliver") }
        return output.contains("1  not transferred")
    }

    @Test("it continues while no write could be committed, and ends with the successor's campaign")
    mutating func continues() throws {
        #expect(try !wait(tenths: 60))
        #expect(try run("persisted 3", "deliver").contains("1  send→3 term 1: timeout-now"))
    }

    @Test("it fails in the usual time once the other voters have committed the entry")
    mutating func committed() throws {
        try run("persisted 4", "deliver")
        #expect(try wait(tenths: 46))
    }

    @Test("it fails in the usual time once the successor is silent")
    mutating func silent() throws {
        try run("cut 3")
        #expect(try wait(tenths: 46))
    }

    @Test("it fails within 9 s, however long the successor has taken so far")
    mutating func capped() throws {
        try wait(tenths: 600)
        try run("transfer 1→3")
        #expect(try !wait(tenths: 80))
        #expect(try wait(tenths: 11))
    }

    @Test("it fails eventually, although the entry is never committed")
    mutating func bounded() throws {
        #expect(try wait(tenths: 82))
    }
}
