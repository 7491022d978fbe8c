// The functions for paths and for shell quoting, which all commands share.
import RastCommands
import RastProgramSupport
import Testing

extension CLI {
    @Suite("Paths and shell quoting")
    struct Paths {
        @Test(
            "a path is split into its parent and its name",
            arguments: [
                ("a/b", "a", "b"), ("a//b/", "a", "b"), ("b", ".", "b"), ("./b", ".", "b"), ("/b", "/", "b"),
                ("/a/b", "/a", "b"), ("/", "/", ""), ("", ".", ""), ("a/\u{301}b", "a", "\u{301}b"),
            ])
        func splitting(path: String, parent: String, name: String) {
            #expect(Path.parent(of: path) == parent)
            #expect(Path.name(of: path) == name)
        }

        @Test("only missing folders are created, and a file in the way is reported")
        func folders() throws {
            let shell = try ShellSession()
            let top = String(try shell.run("touch file; pwd").dropLast())
            #expect(try Path.createFolders("\(top)/a/b/", mode: 0o700) == ["\(top)/a", "\(top)/a/b/"])
            #expect(try Path.createFolders("\(top)/a/b", mode: 0o700) == [])
            #expect(throws: StartFailure("Cannot create the folder \(top)/file: Not a directory.")) {
                try Path.createFolders("\(top)/file/c", mode: 0o700)
            }
        }

        @Test(
            "a quoted word is printable, and a shell reads it back",
            arguments: [
                "", "a b", "it's $HOME", "a\\n", "a\n\\'", "\u{1B}[2J", "'\u{301}; false", "\u{202E}",
            ])
        func quoting(word: String) throws {
            let quoted = shellQuoted(word)
            #expect(!quoted.unicodeScalars.contains { $0.value < 0x20 || $0 == "\u{202E}" })
            #expect(try ShellSession().run("printf '<%s>' \(quoted)") == "<\(word)>")
        }
    }
}
