// Checks of the documentation: links, the index, and quoted log messages.
import Foundation
import Testing

@Suite("Documentation")
struct DocumentationTests {
    let pages: [Page]

    init() throws { pages = try Checkout.pages() }

    @Test("every relative link has an existing target")
    func links() {
        #expect(pages.contains { $0.path == "README.md" } && pages.reduce(0) { $0 + $1.links.count } > 100)
        for page in pages {
            let found = Rules.brokenLinks(page, among: pages) { path in
                FileManager.default.fileExists(atPath: Checkout.root.appending(path: path).path)
            }
            for finding in found { Issue.record("\(finding)") }
        }
    }

    @Test("architecture.md names existing functions beside the files that it links")
    func functions() throws {
        let page = try #require(pages.first { $0.path == "docs/internals/architecture.md" })
        var count = 0
        for line in page.lines {
            for match in line.matches(of: /\(\.\.\/\.\.\/(Sources\/[^)]+)\)((?:,? `\w+`)+)/) {
                let source = try String(
                    contentsOf: Checkout.root.appending(path: String(match.1)), encoding: .utf8)
                for name in match.2.split(separator: "`").filter({ $0.first?.isLetter ?? false }) {
                    count += 1
                    #expect(source.contains("func \(name)("), "\(match.1) has no function \(name)")
                }
            }
        }
        #expect(count >= 15)
    }

    @Test("docs/README.md lists every page below docs")
    func index() throws {
        let index = try #require(pages.first { $0.path == "docs/README.md" })
        let listed = Set(index.links.map { index.path(of: $0.target[...]) })
        let others = pages.map(\.path).filter { $0.hasPrefix("docs/") && $0 != index.path }
        #expect(Set(others).subtracting(listed).sorted() == [])
    }

    @Test("troubleshooting.md quotes existing log messages")
    func logMessages() throws {
        let files = try PackageFiles.shared.get().sources.filter {
            [
                "RastServer", "RastStorage", "RastService", "RastFrontend", "RastLoop", "RastReplica",
                "RastWire",
            ].contains(
                $0.target)
        }
        let strings = files.flatMap(\.tokens).filter { $0.kind == .string }.map(\.text)
        // A backslash at the end of a line joins it with the next one.
        let texts = strings.joined(separator: "\n").replacing(/\\\n\s*/, with: "")
        let page = try #require(pages.first { $0.path == "docs/operations/troubleshooting.md" })
        let lines = page.lines.drop { $0 != "## Log messages" }
        let cells = lines.filter { $0.hasPrefix("| ") }.map { $0.split(separator: "|")[0] }
        let quoted = cells.flatMap { cell in
            cell.components(separatedBy: "`").enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
        }
        #expect(quoted.count > 10)
        // `…` stands for a value.
        for part in quoted.flatMap({ $0.components(separatedBy: "…") }) {
            let words = part.trimmingCharacters(in: .whitespaces)
            #expect(words.isEmpty || texts.contains(words), "no source has \"\(words)\"")
        }
    }
}
