// The package's modules, and their dependencies in the manifest.
import Foundation

/// A Swift module and its permitted imports, which follow from its folder.
struct Module: Equatable {
    let name: String
    /// The module uses no clock, input, output or randomness of its own, and no order of a hash table.
    let isDeterministic: Bool
    /// Modules and libraries that are declared in the manifest.
    let dependencies: Set<String>
    /// Modules that come with Swift and need no declaration.
    let systemModules: Set<String>

    /// The folders of `Sources` whose modules are deterministic.
    static let deterministicLayers: Set = ["Core", "Simulation"]

    /// The modules of these files, sorted by name. `declared` are the dependencies in the manifest.
    static func all(of files: [SourceFile], declared: [String: Set<String>]) -> [Module] {
        let layers = Dictionary(files.map { ($0.target, $0.layer) }) { first, _ in first }
        return layers.sorted { $0.key < $1.key }.map { name, layer in
            let isDeterministic = deterministicLayers.contains(layer)
            return Module(
                name: name, isDeterministic: isDeterministic,
                dependencies: declared[name] ?? [],
                systemModules: (isDeterministic ? [] : shellModules).union(moreModules[name] ?? []))
        }
    }

    private static let shellModules: Set = ["Glibc", "Musl", "Synchronization"]
    private static let moreModules: [String: Set<String>] = [
        "RastClient": ["Darwin", "Dispatch", "Foundation", "FoundationEssentials"],
        "RastNode": ["FoundationEssentials"],
        // Atomic counters that I/O threads share. With one thread they are deterministic.
        "RastService": ["Synchronization"], "RastFrontend": ["Synchronization"],
        "RastCollections": ["Synchronization"],
        // The lock of a merge, whose result is the same on any thread.
        "RastKeyValue": ["Synchronization"],
        // The lock of an encoder that the service can cancel.
        "RastSnapshot": ["Synchronization"],
    ]
}

/// The dependencies of each target in a manifest, by name.
///
/// In each call that declares a target, the first string is its name. The others are dependencies, except for
/// package names of products and paths.
func manifestDependencies(in manifest: [Token]) -> [String: Set<String>] {
    var declared: [String: Set<String>] = [:]
    for (start, token) in manifest.enumerated() {
        guard ["target", "executableTarget"].contains(token.text), token.kind == .word,
            start + 1 < manifest.count, manifest[start + 1].text == "("
        else { continue }
        let call = manifest[start..<closing(of: start + 1, in: manifest)]
        let strings = call.indices.filter { index in
            manifest[index].kind == .string
                && !(manifest[index - 1].text == ":"
                    && ["package", "path"].contains(manifest[index - 2].text))
        }
        guard let name = strings.first else { continue }
        declared[manifest[name].text] = Set(strings.dropFirst().map { manifest[$0].text })
    }
    return declared
}

/// The index after the bracket that closes the one at `open`.
func closing(of open: Int, in tokens: [Token]) -> Int {
    var depth = 0
    for index in open..<tokens.count where tokens[index].kind == .symbol {
        switch tokens[index].text {
        case "(", "[", "{": depth += 1
        case ")", "]", "}": depth -= 1
        default: continue
        }
        if depth == 0 { return index + 1 }
    }
    return tokens.count
}
