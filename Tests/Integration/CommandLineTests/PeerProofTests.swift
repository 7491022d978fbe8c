// Tokens protect a cluster whose nodes share one machine, and no refusal splits it.
import Foundation
import Testing

extension CLI {
    @Suite("Tokens need authenticated peers")
    struct PeerProofs {
        private func restart(_ cluster: TestCluster, with options: [String]) throws {
            for id in cluster.ids {
                cluster.signal(id, SIGTERM)
                try #require(cluster.waitForExit(id, seconds: 20) == 0)
                try cluster.start(id, options)
                try cluster.ready()
            }
        }

        @Test("a cluster refuses its first token until it follows the advice, and then needs its secret")
        func firstToken() throws {
            try withCluster { cluster in
                let shell = try ShellSession()
                shell.profile = "export RAST_ENDPOINTS=\(cluster.urls.joined(separator: ","))"
                let create = "rast token create root --admin --to root --timeout 30s"
                try shell.run(create, 1, "--peer-secret-file peer.secret", "--insecure-peers")
                try shell.run("rast put a 1 --timeout 30s && rast cert create-secret peer.secret")
                let secret = ["--peer-secret-file", "\(shell.folder.path)/peer.secret"]
                try restart(cluster, with: secret + ["--insecure-peers"])
                try restart(cluster, with: secret)
                try shell.run("\(create) && rast get a --token-file root --endpoints \(cluster[3].url)")

                cluster.kill(3)
                try cluster.start(3, only: ["--id", "3"])
                #expect(cluster.waitForExit(3, seconds: 30) == 1)
                #expect(cluster.log(3).contains("authenticates its clients but not its peers"))
                try shell.run("rast put a 2 --token-file root --timeout 30s")
                try cluster.start(3, secret)
                try cluster.ready()
            }
        }

        @Test("a tokens file is refused together with peers that nothing authenticates")
        func tokensFile() throws {
            let shell = try ShellSession()
            try shell.run("rast token create root --admin --file tokens && rast cert create-secret secret")
            let check = "rast serve --check --data d --tokens tokens"
            try shell.run(check)
            for peers in [
                "--peers 1=http://127.0.0.1:8001,2=http://127.0.0.1:2", "--join http://127.0.0.1:2",
            ] {
                try shell.run("\(check) \(peers)", 2, "--peer-secret-file")
                try shell.run("\(check) \(peers) --peer-secret-file secret")
            }
        }

        @Test("rast dev accepts a token, and then no local process can join it")
        func dev() throws {
            let (shell, ports) = (try ShellSession(), try Ports.free(3))
            try shell.start("rast dev --nodes 2 --data data --port \(ports[0])", until: "is ready")
            let url = "http://127.0.0.1:\(ports[0])"
            try shell.run("rast token create root --admin --endpoints \(url) --timeout 30s")
            try shell.run("rast serve --join \(url) --listen 127.0.0.1:\(ports[2]) --data mine", 1, "secret")
        }
    }
}
