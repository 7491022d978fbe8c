// The readers and writers of the files of `rast import` and `rast export`.
internal import RastImportExport

extension FuzzTarget {
    /// Each reader gives keys, or an error with the file's name. Each export of the keys gives them again.
    func feedFiles(_ bytes: [UInt8]) throws(Contradiction) {
        for format in [nil, TextFormat.env, .properties, .yaml] {
            let entries: [FileEntry]
            do throws(EntryError) {
                entries = try SourceText(bytes, name: "f").contents(as: format).entries
                try ImportPlan.check(entries, from: "f")
            } catch {
                try expect(["f,", "f:"].contains(where: error.description.hasPrefix), "no file in: \(error)")
                continue
            }
            try expect(entries.allSatisfy { $0.line > 0 }, "an entry has no line")
            if format == nil { try export(entries) }
        }
        try export([FileEntry(key: [0x41], value: bytes)])
    }

    private func export(_ entries: [FileEntry]) throws(Contradiction) {
        var writer = EnvWriter()
        let variables = entries.filter { (try? writer.add($0, as: $0.key)) != nil }
        try require(writer.text, .env, gives: variables)
        guard let document = try? SettingsDocument(entries, without: []) else { return }
        try require((try? document.yaml()) ?? [], .yaml, gives: entries)
        if let json = try? document.json() { try require(json, .jsonObject, gives: entries) }
    }

    private func require(
        _ text: [UInt8], _ format: TextFormat, gives entries: [FileEntry]
    ) throws(Contradiction) {
        // A typed scalar may need another notation, such as `false` for `False`.
        let typed = Set(
            entries.filter { format != .env && $0.contentType ?? "text/plain" != "text/plain" }.map(\.key))
        func pairs(_ entries: [FileEntry]) -> Set<[[UInt8]]> {
            Set(entries.map { [$0.key, typed.contains($0.key) ? [] : $0.value] })
        }
        let read = try? SourceText(text, name: "f").contents(as: format).entries
        try expect(
            read.map(pairs) == pairs(entries),
            "\(format) changes keys: \(String(decoding: text, as: UTF8.self))")
    }
}
