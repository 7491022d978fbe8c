// Names that are structured by other punctuation than `/` and `:` get their own shares (rule 40).
import RastKeyValue
import Testing

@Suite("shares of names with punctuation")
struct PunctuationShareTests {
    /// Creates and deletes keys with three times the budget of 50,000 bytes.
    private func finishJobs(in model: inout Modelled, named name: (Int) -> String) {
        for number in 0..<180 {
            let key = name(number)
            model.put(key, String(repeating: "j", count: 700))
            model.delete(prefix: key)
        }
    }

    @Test(
        "a queue does not displace a setting with another name",
        arguments: [
            ("jobs.N", "config.db.host"), ("jobs_N", "config.db.host"), ("jobs-N-body", "config"),
            ("jobsN", "config.db.host"), ("app/jobs.N", "app/config_host"), ("app.jobs.N", "app.config.host"),
        ])
    func queue(pattern: String, setting: String) throws {
        var model = Modelled(events: 1, budget: 50_000)
        for value in ["good", "bad"] { model.put(setting, value) }
        let push = model.store.revision
        let name = { (number: Int) in pattern.replacing("N", with: "\(1_000 + number)") }
        finishJobs(in: &model, named: name)
        try model.reload()
        #expect(model.values(of: name(0)).isEmpty)
        #expect(model.store.versions.runs.archive.bytes <= 50_000)
        model.undo([push])
        #expect(model.values(of: setting) == ["good", "bad", "good"])
    }

    @Test(
        "format 10 keeps its rule, also for a merge that begins before the activation", arguments: [10, 11])
    func formats(format: Int) throws {
        var model = Modelled(events: 1, budget: 50_000, format: 10)
        for value in ["good", "bad"] { model.put("config.db.host", value) }
        let value = String(repeating: "j", count: 45_000)
        for key in ["jobs.1", "jobs.2", "jobs.3"] {
            if key == "jobs.3" { model.activate(format: format) }
            model.put(key, value)
            model.delete(prefix: key)
        }
        try model.reload()
        #expect(model.values(of: "config.db.host") == (format == 10 ? ["bad"] : ["bad", "good"]))
    }

    @Test("subfolders between the keys of a queue do not give it several shares")
    func interruptedQueue() {
        var model = Modelled(events: 1, budget: 50_000)
        let settings = (0..<20).map { "config.\($0)" }
        model.put(settings, String(repeating: "g", count: 700))
        let good = model.present
        model.put(settings, "bad")
        for number in stride(from: 1_000, to: 1_180, by: 10) {
            for value in ["1", "2"] { model.put("jobs.\(number)/note", value) }
        }
        finishJobs(in: &model) { "jobs.\(1_000 + $0).body" }
        #expect(model.plan("config.", to: good) == [20, 0])
    }

    @Test("many names with dots do not reduce the share of a folder")
    func hostNames() {
        var model = Modelled(events: 1, budget: 50_000)
        let settings = (0..<20).map { "config/\($0)" }
        model.put(settings, String(repeating: "g", count: 700))
        let good = model.present
        model.put(settings, "bad")
        finishJobs(in: &model) { "host\(1_000 + $0).example.com" }
        #expect(model.plan("config/", to: good) == [20, 0])
    }
}
