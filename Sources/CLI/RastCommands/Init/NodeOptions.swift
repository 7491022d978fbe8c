// A node's `rast.json`, as far as `rast init` reads and changes it.
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastSystem

/// The options in their order. Each value keeps its JSON text, so the operator's own stay as they were typed.
struct NodeOptions: Equatable {
    struct Entry: Equatable {
        let name: String
        var json: [UInt8]
    }

    private(set) var entries: [Entry] = []

    init() {}

    init(file path: String) throws(StartFailure) {
        try self.init(try fileContents(path, limit: (1, "options")), from: path)
    }

    init(_ text: [UInt8], from path: String) throws(StartFailure) {
        let file = JSONFile(text, name: path)
        if let error = file.syntaxError { throw StartFailure(error) }
        guard case .object(let members)? = JSONValue(file.text)?.variant else {
            throw StartFailure("\(path) must be a JSON object of options.")
        }
        for member in members {
            guard value(member.name) == nil else {
                throw StartFailure("\(path): \(quoted(Array(member.name.utf8))) appears twice.")
            }
            entries.append(Entry(name: member.name, json: Array(file.text[member.value.range])))
        }
    }

    /// An option that is a string or a number.
    subscript(name: String) -> String? {
        get { value(name).flatMap { $0.string ?? $0.digits } }
        set {
            guard let newValue else { return entries.removeAll { $0.name == name } }
            if self[name] != newValue { set(Entry(name: name, json: jsonString(newValue))) }
        }
    }

    mutating func set(_ entry: Entry) {
        guard let index = entries.firstIndex(where: { $0.name == entry.name }) else {
            return entries.append(entry)
        }
        entries[index] = entry
    }

    /// The items of an option in any form that `rast serve` takes: a string, an array, or an object by id.
    func list(_ name: String) -> [String] {
        switch value(name)?.variant {
        case .object(let members): members.map { "\($0.name)=\($0.value.string ?? "")" }
        case .array(let items): items.flatMap { Notation.list($0.string ?? "") }
        case .string, .number, .boolean, .null, nil: self[name].map { Notation.list($0) } ?? []
        }
    }

    /// Keeps the form of a list that has these items already.
    mutating func setList(_ name: String, to items: [String]) {
        if list(name) != items { self[name] = items.isEmpty ? nil : items.joined(separator: ",") }
    }

    /// The options that only one side has, or whose values differ.
    func names(differingFrom other: NodeOptions) -> [String] {
        (entries + other.entries.filter { value($0.name) == nil }).map(\.name).filter {
            list($0) != other.list($0) || self[$0] != other[$0]
                || value($0)?.boolean != other.value($0)?.boolean
        }
    }

    /// An option's JSON on one line, for a terminal.
    ///
    /// The path of a credential may be the secret itself, so it is shown only if it is in `folder`.
    func shown(_ name: String, installedIn folder: String) -> String? {
        let isCredential = ["-key", "-cert", "-ca", "-secret-file", "tokens"].contains(where: name.hasSuffix)
        if isCredential, self[name]?.hasPrefix("\(folder)/") == false { return "…" }
        return entries.first { $0.name == name }.map { printable($0.json, charactersMax: 200) }
    }

    var text: [UInt8] {
        let lines = entries.map { Array("  ".utf8) + jsonString($0.name) + Array(": ".utf8) + $0.json }
        return Array("{\n".utf8) + Array(lines.joined(separator: Array(",\n".utf8))) + Array("\n}\n".utf8)
    }

    private func value(_ name: String) -> JSONValue? {
        entries.first { $0.name == name }.flatMap { JSONValue($0.json) }
    }
}
