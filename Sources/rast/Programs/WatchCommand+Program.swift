// `rast watch PREFIX -- COMMAND`: runs a command with the keys, at the start and after changes.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastJSON
internal import RastServer

extension WatchCommand {
    /// Runs the command until a signal arrives or `--count` is reached. Returns the exit status.
    func runProgram(selector: [UInt8]) throws -> Int32 {
        try refuse("COMMAND", with: "--since", if: since != nil)
        try refuse("COMMAND", with: "--output", if: output != .text)
        var runner = try CommandRunner(program)
        var reader = KeyReader(try options.client(), prefix: selector, isExact: key != nil)
        var next = try reader.read()
        let follower = try KeyFollower(reader, after: next ?? [])
        var processes: ProcessTree?
        // The input of the last run, if that succeeded.
        var applied: [UInt8]?
        var runs = 0
        while true {
            _ = try runner.supervise(&processes, wokenBy: follower.waker) { stopSignals in
                next = follower.takeChanged() ?? next
                return next != nil || !stopSignals.isEmpty
            }
            if let signal = runner.stopSignals.first { return 128 + signal }
            let input = Self.object(of: next.take() ?? [])
            if input == applied { continue }
            let status: Int32
            do throws(CommandError) {
                processes = try runner.start(input: input)
                status = try runner.supervise(&processes) ?? 0
            } catch {
                // A deployment may replace the command's file just now. At the start, it is a mistake.
                try runner.checkParent()
                if runs == 0 { throw error }
                printError(error.description)
                status = error.exitStatus
            }
            runs += 1
            applied = status == 0 ? input : nil
            if runs == count { return status }
            if status != 0, runner.stopSignals.isEmpty {
                printError("\(runner.command[0]) failed with status \(status): it runs again after a write.")
            }
        }
    }

    /// One line of JSON: `{"app/a":"1","app/logo":{"base64":"/wD/"}}`.
    private static func object(of keys: [FollowedKey]) -> [UInt8] {
        let members = keys.map { entry in
            var member = jsonString(String(decoding: entry.key, as: UTF8.self)) + ":".utf8
            if let text = String(validating: entry.value, as: UTF8.self) { return member + jsonString(text) }
            member += "{\"base64\":\"".utf8
            member.append(base64: entry.value.span)
            return member + "\"}".utf8
        }
        return Array("{".utf8) + members.joined(separator: ",".utf8) + "}\n".utf8
    }
}
