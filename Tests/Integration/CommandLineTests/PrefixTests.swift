// Commands refuse a prefix that ends within a name, that is empty, or that has no keys.
import Foundation
import Testing

extension CLI {
    @Suite("Mistaken prefixes", .serialized)
    struct Prefixes {
        private let shell: ShellSession

        /// Revision 3 has the tenants 1 and 10.
        init() throws {
            shell = try ShellSession()
            shell.profile = "set -e; export RAST_ENDPOINTS=\(try ImportNode(in: shell).url)"
            try shell.run("rast put tenants/1/A x; rast put tenants/10/A x; echo B=1 >e; rast export >before")
        }

        @Test("a prefix that is not a name with a separator is refused, whichever keys exist")
        func partial() throws {
            for (prefix, cause) in [
                ("tenants/1", "within a name"), ("unused", "within a name"),
                ("'tenants/*'", "not a wildcard"), ("/", "contains no name"),
            ] {
                for command in [
                    "delete --prefix P", "delete --prefix P --dry-run", "revert --prefix P --to 1",
                    "history --prefix P --purge", "import e --prefix P", "import e --prefix P --prune",
                    "import before --select P --prune", "import before --select P --prefix b/",
                    "export P --format yaml", "export P --to out", "exec tenants/ P -- touch out",
                    "quota set P 1MiB", "copy --prefix P b/", "move --prefix b/ P",
                    "token create a --grant P:rw",
                ] {
                    let line = command.replacing(" P", with: " \(prefix)")
                    try shell.run("rast \(line)", 2, cause, "add --yes")
                }
            }
            try shell.run("rast export | cmp - before; test ! -e out")
        }

        @Test("--yes uses such a prefix as it is")
        func deliberate() throws {
            try shell.run("rast delete --prefix tenants/1 --yes --dry-run", 0, "would delete 2 keys")
            #expect(try shell.run("rast delete --prefix tenants/1 --yes 2>/dev/null") == "2\n")
            try shell.run("rast revert --prefix tenants/1 --to 3 --yes", 0, "restored 2 keys")
            try shell.run("rast history --prefix tenants/1 --purge --yes", 0, "current values are kept")
            try shell.run("rast import e --prefix app --yes; rast get appB")
            #expect(try shell.run("rast export app --format env --yes") == "B=1\n")
            #expect(try shell.run("rast exec app --yes -- printenv B") == "1\n")
            try shell.run("rast copy --prefix app / --yes; rast get /B")
            try shell.run("rast move --prefix / moved/ --yes; rast move --prefix moved/ / --yes")
            try shell.run("rast quota set 'tenants/*' 1MiB --yes", 0, "tenants/*")
            try shell.run("rast delete /", 1, "a variable may be unset")
            #expect(try shell.run("rast delete --prefix / --yes 2>/dev/null") == "1\n")
        }

        @Test("any separator ends a prefix, and commands that only read take any prefix")
        func accepted() throws {
            for command in [
                "import e --prefix APP_", "exec APP_ -- true", "delete --prefix user:1:", "list tenants/1",
                "export tenants/1", "history --prefix tenants/1", "import before --select tenants/1",
            ] {
                try shell.run("rast \(command)")
            }
        }

        @Test("an unset variable does not stand for all keys")
        func empty() throws {
            for (command, advice) in [
                ("exec '' --upper -- env", "add --all"), ("exec --upper -- env", "add --all"),
                ("exec tenants/ --all -- env", "cannot be used together"),
                ("export ''", "omit it"), ("export '' --format yaml", "omit it"),
                ("import e --prefix ''", "--prefix is empty"),
                ("import before --select ''", "--select is empty"),
            ] {
                try shell.run("rast \(command)", 2, advice)
            }
            for words in ["--all", "'' --all"] {
                #expect(try shell.run("rast exec \(words) --upper -- printenv TENANTS_10_A") == "x\n")
            }
            try shell.run("rast import before --select tenants/1/ --prefix '' --yes; rast get A")
        }

        @Test("a prefix without keys is no configuration, unless it may be empty")
        func withoutKeys() throws {
            for command in [
                "exec shpo/ OPTION -- touch out", "exec shpo/ tenants/1/ OPTION -- touch out",
                "exec shpo/ --restart OPTION -- touch out", "watch shpo/ --count 1 OPTION -- touch out",
                "export shpo/ OPTION --to out",
            ] {
                try shell.run("rast " + command.replacing("OPTION", with: ""), 1, "--no-fail-if-empty")
                try shell.run("test ! -e out")
                try shell.run("rast \(command.replacing("OPTION", with: "--no-fail-if-empty")); rm -r out")
            }
            #expect(try shell.run("rast exec tenants/1/ overrides/ -- printenv A") == "x\n")
            try shell.run("rast export shpo/", 1, "no keys found")
            try shell.run("rast export shpo/ --fail-if-empty", 1, "no keys found")
            try shell.run("rast exec tenants/ -- true", 1, "--upper", "no usable variables")
        }

        @Test("the hint for a folder is a command that works")
        func folderHint() throws {
            try shell.run(#"rast put -- '-a\b/c' x"#)
            for command in ["get", "history"] {
                let hint = #"$(rast \#(command) -- '-a\b' 2>&1 | sed 's/.*: rast /rast /')"#
                try shell.run(#"eval "\#(hint)""#, 0, "b/c")
            }
        }

        @Test("deleting a folder as a key fails, and deleting an absent key succeeds")
        func folderAsKey() throws {
            for name in ["tenants/1/", "tenants/1", "tenants/1 -o json"] {
                try shell.run("rast delete \(name)", 1, "is a folder", "rast delete --prefix tenants/1/ ")
            }
            try shell.run("rast delete unused/", 1, "is a folder")
            #expect(try !shell.run("rast delete tenant", 0, "there is no key").contains("--prefix"))
            try shell.run("rast put tenants/ ''; rast delete tenants/; rast export | cmp - before")
        }
    }
}
