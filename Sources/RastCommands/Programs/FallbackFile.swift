// The file of `rast exec --fallback`: the last keys that the command has started with (programs.md).
internal import RastBlockingClient
internal import RastJSON
internal import RastProgram

struct FallbackFile {
    let path: String
    let prefixes: [[UInt8]]

    /// A failure is only reported, because the command can run without the file.
    func save(_ keys: KeyState) {
        let text = JSONWriter.line { json in
            json.field("revision", keys.revision)
            json.objects("prefixes", Array(zip(prefixes, keys.ranges))) { json, range in
                json.field("prefix", utf8: range.0)
                json.objects("keys", range.1) { json, entry in
                    var base64: [UInt8] = []
                    base64.append(base64: entry.value.span)
                    json.field("key", utf8: entry.key)
                    json.field("base64", utf8: base64)
                    json.field("revision", entry.revision)
                }
            }
        }
        do throws(StartFailure) {
            // Never replace a file of the user after a typing error.
            if let old = try? fileContents(path), !old.isEmpty, !old.starts(with: "{\"revision\":".utf8) {
                throw StartFailure("\(path) has other content, which stays.")
            }
            // Its mode is 0600, also if an earlier file had another one.
            let file = try AtomicFile(path, waitsForLock: true)
            do throws(StartFailure) {
                try file.write(text[...])
                try file.commit()
            } catch {
                file.discard()
                throw error
            }
        } catch {
            printError("warning: the values are not kept for --fallback: \(error)")
        }
    }

    /// The saved keys, if `error` is an outage. A refusal of the token or of a certificate is none.
    func keys(after error: any Error) throws -> KeyState {
        switch error as? ClientError {
        case nil, .rejected, .mixedClusters: throw error
        case .unreachable, .timedOut, .noLeader, .refused, .outcomeUnknown, .interrupted: break
        }
        do throws(StartFailure) {
            let keys = try read()
            printError("\(error)")
            printError(
                "the command starts with the fallback \(path), which has the values of revision "
                    + "\(keys.revision). They may be stale.")
            return keys
        } catch let problem {
            printError("there is no fallback: \(problem)")
        }
        throw error
    }

    private func read() throws(StartFailure) -> KeyState {
        let invalid = StartFailure("\(path) is not a complete file of --fallback.")
        guard let document = JSONValue(try fileContents(path)), let revision = document["revision"]?.number,
            let saved = document["prefixes"]?.elements
        else { throw invalid }
        guard saved.map({ $0["prefix"]?.bytes }) == prefixes else {
            throw StartFailure("\(path) has the keys of other prefixes.")
        }
        var ranges: [[FollowedKey]] = []
        for (range, prefix) in zip(saved, prefixes) {
            ranges.append([])
            for entry in range.list("keys") {
                guard let key = entry["key"]?.bytes, key.starts(with: prefix),
                    let value = entry["base64"]?.base64,
                    let revision = entry["revision"]?.number
                else { throw invalid }
                ranges[ranges.count - 1].append(
                    FollowedKey(key: key, value: value, revision: revision, expires: false))
            }
        }
        return KeyState(ranges: ranges, revision: revision)
    }
}
