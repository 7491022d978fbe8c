// Rules for names of folders and types.

extension Rules {
    private static let emptyFolders: Set = [
        "Utils", "Util", "Utilities", "Helpers", "Helper", "Common", "Misc",
    ]
    private static let emptySuffixes = ["Manager", "Helper", "Handler", "Impl", "Base", "Data"]

    /// Finds folders with names such as "Utils".
    static func folderNames(_ paths: [String]) -> [Finding] {
        paths.filter { path in path.split(separator: "/").contains { emptyFolders.contains(String($0)) } }
            .map { Finding(path: $0, line: 1, problem: "a folder with a meaningless name") }
    }

    /// Finds types with meaningless suffixes such as "Manager".
    static func typeNames(_ file: SourceFile) -> [Finding] {
        let declaring: Set = ["struct", "class", "enum", "actor", "protocol", "typealias"]
        return file.tokens.indices.dropLast().compactMap { index in
            guard file.tokens[index].kind == .word, declaring.contains(file.tokens[index].text) else {
                return nil
            }
            let name = file.tokens[index + 1]
            guard emptySuffixes.contains(where: name.text.hasSuffix) else { return nil }
            return file.finding(name.line, "a type with a meaningless name: \(name.text)")
        }
    }
}
