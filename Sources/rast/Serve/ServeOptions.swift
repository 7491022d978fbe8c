// Adds options of `rast serve` from the environment and from a file to the command line.
internal import RastBlockingClient
internal import RastCommands
internal import RastServer
internal import RastStartup
internal import RastSystem

/// The options of `serve` that the environment and `--config FILE` can set.
enum ServeOptions {
    static let valued = [
        "id", "listen", "advertise", "peers", "data", "heartbeat", "election-timeout", "max-value-size",
        "segment-size", "snapshot-bytes", "snapshot-entries", "log-tail", "disk-reserve", "history-events",
        "history-bytes", "versions-bytes", "max-store-bytes", "max-connections", "io-threads",
        "max-connection-memory", "head-time", "idle-time", "allow-origin", "allow-host", "redirect",
        "slow-request", "log-level", "log-format", "drain-time", "tls-cert", "tls-key", "tls-client-ca",
        "tokens", "audit-log", "peer-tls-cert", "peer-tls-key", "peer-tls-ca", "peer-secret-file",
        "peer-listen", "join", "role", "advertise-peer", "hold-format", "etcd-api", "etcd-listen", "http2",
        "etcd-version", "leader-priority",
        "scrub-interval", "peer-allow-name", "certs", "cluster-name",
    ]
    static let flags = ["auto-join", "insecure-peers", "allow-plain-http", "open-metrics"]
    private static let lists = ["peers", "join", "allow-origin", "allow-host", "peer-allow-name"]
    /// A node creates these paths, so a boolean must not become their name.
    private static let createdPaths = ["data", "audit-log"]

    /// Completes the arguments of `serve`. The command line overrides the environment, which overrides
    /// `--config`, which overrides the file in `RAST_DEFAULTS`.
    static func completed(_ arguments: [String]) throws(UsageError) -> [String] {
        // SIGHUP must not end a node, not even before it handles signals.
        holdHangUpSignal()
        var all = arguments
        for name in valued + flags + ["config"] where !isGiven(name, in: all) {
            let variable = "RAST_" + name.uppercased().map { $0 == "-" ? "_" : String($0) }.joined()
            guard let value = environmentValue(variable) else { continue }
            try add(name, value, from: variable, to: &all)
        }
        let files = [
            ("--config", value(of: "config", in: all)), ("RAST_DEFAULTS", environmentValue("RAST_DEFAULTS")),
        ]
        // An empty list adds no argument, but overrides a default too.
        var named: Set<String> = []
        for case (let source, let path?) in files {
            for (name, value) in try file(path, of: source)
            where named.insert(name).inserted && !isGiven(name, in: all) {
                if let value { try add(name, value, from: path, to: &all) }
            }
        }
        // The parser knows no value for a flag. Up to here, `--flag=no` has overridden the other sources.
        for name in flags {
            while let index = all.firstIndex(where: { $0.hasPrefix("--\(name)=") }) {
                let isSet = try isOn(String(all[index].dropFirst(name.count + 3)), for: "--\(name)")
                all.replaceSubrange(index...index, with: isSet ? ["--\(name)"] : [])
            }
        }
        return all
    }

    private static func isGiven(_ name: String, in arguments: [String]) -> Bool {
        arguments.contains { $0 == "--\(name)" || $0.hasPrefix("--\(name)=") }
    }

    private static func value(of name: String, in arguments: [String]) -> String? {
        for (index, argument) in arguments.enumerated() {
            if argument.hasPrefix("--\(name)=") { return String(argument.dropFirst(name.count + 3)) }
            if argument == "--\(name)", index + 1 < arguments.count { return arguments[index + 1] }
        }
        return nil
    }

    private static func add(
        _ name: String, _ value: String, from source: String, to arguments: inout [String]
    ) throws(UsageError) {
        if flags.contains(name) { _ = try isOn(value, for: "\(source): \(name)") }
        arguments.append("--\(name)=\(value)")
    }

    /// Reads the options from a JSON object. An empty list has no value.
    private static func file(
        _ path: String, of source: String
    ) throws(UsageError) -> [(name: String, value: String?)] {
        let file = JSONFile(
            try contents(of: path, for: source, bytesMax: 64 << 10), name: "\(source) \(path)")
        if let error = file.syntaxError { throw UsageError(error) }
        guard let document = JSONValue(file.text), case .object(let members) = document.variant else {
            throw UsageError("\(source) \(path) expects a JSON object of options.")
        }
        var found: [(name: String, value: String?)] = []
        for member in members {
            func wrong(_ problem: String) -> UsageError {
                UsageError(file.located("At byte \(member.value.range.lowerBound): \(problem)."))
            }
            guard valued.contains(member.name) || flags.contains(member.name) else {
                throw wrong("unknown option \"\(member.name)\"")
            }
            guard !found.contains(where: { $0.name == member.name }) else {
                throw wrong("\"\(member.name)\" appears twice")
            }
            let isList = lists.contains(member.name)
            if isList, let items = items(member.value, hasIDs: member.name == "peers") {
                // A template with an empty group would found a cluster on each machine, or admit all peers.
                if items.isEmpty, ["peers", "join", "peer-allow-name"].contains(member.name) {
                    throw wrong("\"\(member.name)\" is empty: name an item, or remove the option")
                }
                found.append((member.name, items.isEmpty ? nil : items.joined(separator: ",")))
            } else if let value = text(member.value, mayBeSwitch: !createdPaths.contains(member.name)) {
                found.append((member.name, value))
            } else {
                let kinds = isList ? "a string, or an array of strings" : "a string, a number or a boolean"
                throw wrong(
                    "\"\(member.name)\" expects \(createdPaths.contains(member.name) ? "a path" : kinds)")
            }
        }
        return found
    }

    /// The value as on the command line; nil for other types.
    private static func text(_ value: JSONValue, mayBeSwitch: Bool) -> String? {
        value.string ?? value.digits ?? (mayBeSwitch ? value.boolean.map { $0 ? "yes" : "no" } : nil)
    }

    /// The strings of an array, or with `hasIDs` also the members of `{"1":"URL"}`; nil for other values.
    private static func items(_ value: JSONValue, hasIDs: Bool) -> [String]? {
        var items = value.elements?.map(\.string)
        if hasIDs, case .object(let members) = value.variant {
            items = members.map { member in member.value.string.map { "\(member.name)=\($0)" } }
        }
        return items?.contains(nil) == false ? items?.compactMap { $0 } : nil
    }
}
