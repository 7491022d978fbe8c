// The file of `rast exec --fallback`: the last keys that the command has started with (programs.md).
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport

struct FallbackFile {
    let path: String
    let prefixes: [[UInt8]]
    let client: ClusterClient

    /// A hanging node delays the fallback by this much more.
    private static let probeNanosecondsMax: UInt64 = 2_000_000_000

    /// A failure is only reported, because the command can run without the file.
    func save(_ keys: KeyState) {
        let last = try? read()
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
            if let cluster = keys.cluster ?? last?.cluster {
                json.field("cluster", utf8: Array(cluster.utf8))
            }
        }
        do throws(StartFailure) {
            // A mistyped path must not replace a user's file, nor a mistyped prefix the saved values.
            let isMistyped = last == nil && keys.ranges.allSatisfy(\.isEmpty)
            if let old = try? fileContents(path), !old.isEmpty, !Self.isFallback(old) || isMistyped {
                throw StartFailure("\(path) has other content, and was not overwritten.")
            }
            if let last, keys.isOfOtherCluster(than: last.cluster), !keys.hasSameValues(as: last.keys) {
                try keepCopy(ofRevision: last.keys.revision)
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
            printError("warning: could not save the --fallback file: \(error)")
        }
    }

    /// After a restore, the file can be the only copy of values that are newer than the backup.
    private func keepCopy(ofRevision revision: UInt64) throws(StartFailure) {
        let copy = "\(path).revision-\(revision)"
        try AtomicFile.replace(
            copy, with: String(decoding: try fileContents(path), as: UTF8.self), mode: 0o600)
        printError(
            "warning: a new or restored cluster has different values. The previous values are saved "
                + "in \(copy).")
    }

    /// The saved keys and their variables, if the first prefix has lost all its keys in `current`.
    func replacement(
        for current: CommandVariables, by builder: inout EnvironmentBuilder
    ) -> (KeyState, CommandVariables)? {
        guard current.isBaseEmpty, let keys = try? read().keys,
            let variables = try? builder.variables(from: keys.ranges), !variables.isBaseEmpty
        else { return nil }
        printError(
            "all keys with the prefix \(quoted(prefixes[0])) are gone. Use --no-fail-if-empty if this "
                + "is intended.")
        announce(keys)
        return (keys, variables)
    }

    private func announce(_ keys: KeyState) {
        printError(
            "the command starts with the fallback \(path), which has the values of revision "
                + "\(keys.revision). They may be stale.")
    }

    /// The file may be cut off, or formatted for a look at it.
    private static func isFallback(_ text: [UInt8]) -> Bool {
        let start = text.prefix(200).filter { $0 > 0x20 && $0 < 0x80 && !(0x30...0x39).contains($0) }
        return start.starts(with: #"{"revision":,"prefixes":[{"prefix":"#.utf8)
    }

    /// The saved keys, if `error` is an outage. A refusal of the token or of a certificate is none.
    func keys(after error: any Error) throws -> KeyState {
        switch error as? ClientError {
        case nil, .rejected, .mixedClusters: throw error
        case .unreachable, .timedOut, .noLeader, .refused, .outcomeUnknown, .interrupted: break
        }
        try checkAccess()
        do throws(StartFailure) {
            let keys = try read().keys
            printError("\(error)")
            announce(keys)
            return keys
        } catch let problem {
            printError("there is no fallback: \(problem)")
        }
        throw error
    }

    /// Asks each node by itself, because the error of an outage hides the refusals of single nodes.
    private func checkAccess() throws {
        let time = min(client.timeoutNanoseconds, Self.probeNanosecondsMax)
        let reads = prefixes.map { prefix in
            var request = ClientRequest.keys(prefix: prefix)
            request.add("limit", "1")
            request.add("consistency", "local")
            return request
        }
        var nodes = client.endpoints
        for request in [ClientRequest(.get, path: "/status")] + reads {
            let results = ClusterClient.send(request, toEach: nodes, timeoutNanoseconds: time)
            for result in results { try Self.checkAccess(by: result, isStatus: request.query.isEmpty) }
            nodes = results.compactMap { try? $0.get().endpoint }
        }
    }

    private static func checkAccess(by result: Result<ClientResponse, NodeFailure>, isStatus: Bool) throws {
        switch result {
        case .failure(let failure): if failure.cause == .rejected { throw ClientError.rejected(failure) }
        case .success(let response):
            if response.isDenied || response.problem?.code == "tls_required" {
                throw refusal(response, response.errorText)
            }
            // `/status` needs the leader only to look up a token that the node does not know.
            guard isStatus, response.problem?.code == "no_leader",
                response.endpoint.credentials.hasToken || response.endpoint.credentials.hasCertificate
            else { return }
            throw refusal(
                response,
                "The node does not know the token, and has no leader to ask. The token may be revoked, so "
                    + "the fallback is not used.")
        }
    }

    private static func refusal(_ response: ClientResponse, _ text: String) -> CommandError {
        CommandError(description: "\(response.endpoint): \(text)", exitStatus: 1)
    }

    /// The keys lack the cluster's id, so that a command that starts with them follows any cluster.
    private func read() throws(StartFailure) -> (keys: KeyState, cluster: String?) {
        let invalid = StartFailure("\(path) is not a complete --fallback file.")
        let text = JSONFile(try fileContents(path), name: path).text
        guard let document = JSONValue(text), let revision = document["revision"]?.number,
            let saved = document["prefixes"]?.elements
        else { throw invalid }
        guard saved.map({ $0["prefix"]?.bytes }) == prefixes else {
            throw StartFailure("\(path) was written for other prefixes.")
        }
        var ranges: [[FollowedKey]] = []
        for (range, prefix) in zip(saved, prefixes) {
            ranges.append([])
            for entry in range.list("keys") {
                guard let key = entry["key"]?.bytes, key.starts(with: prefix),
                    let value = entry["base64"]?.base64,
                    let revision = entry["revision"]?.number
                else { throw invalid }
                ranges[ranges.count - 1].append(FollowedKey(key: key, value: value, revision: revision))
            }
        }
        return (KeyState(ranges: ranges, revision: revision), document["cluster"]?.string)
    }
}
