// A node reloads its tokens file on its own schedule, which may fall between two requests of `rast apply`.
import Foundation
import Testing

// Separate suites run concurrently.
extension CLI {
    @Suite("A reload during a rotation")
    struct ReloadedRotations {
        @Test("`rast apply` revokes both tokens, whichever request the reload precedes")
        func reload() throws { try reloadBeforeEachRequest(killsApply: false) }
    }

    @Suite("An interrupted rotation")
    struct InterruptedRotations {
        @Test("the next run revokes both tokens, although the node has reloaded its file in the meantime")
        func interruption() throws { try reloadBeforeEachRequest(killsApply: true) }
    }
}

/// Arguments: its port, the node's port, and the number of the connection that waits for the reload.
private let relay = """
    import asyncio, itertools, subprocess, sys
    port, node_port, delayed = map(int, sys.argv[1:])
    numbers = itertools.count(1)
    async def copy(reader, writer):
        try:
            while data := await reader.read(65536):
                writer.write(data)
        finally:
            writer.close()
    async def relay(requests_in, replies_out):
        if next(numbers) == delayed:
            subprocess.run(["bash", "-c", "interfere"], check=True)
        replies_in, requests_out = await asyncio.open_connection("127.0.0.1", node_port)
        await asyncio.gather(
            copy(requests_in, requests_out), copy(replies_in, replies_out), return_exceptions=True)
    async def main():
        server = await asyncio.start_server(relay, "127.0.0.1", port)
        print("listening", flush=True)
        await server.serve_forever()
    asyncio.run(main())
    """

private func reloadBeforeEachRequest(killsApply: Bool) throws {
    let ports = try Ports.free(2)
    let shell = try ShellSession()
    shell.profile = #"""
        export HOME=$PWD XDG_CONFIG_HOME=$PWD RAST_SEGMENT_SIZE=1MiB
        ask() { rast "$@" --endpoints https://127.0.0.1:\#(ports[1]) --cacert prod/admin/ca.pem >log; }
        reloads() { grep -c 'reloaded the tokens' node.log || true; }
        load() {
          local before=$(reloads)
          cp $1 next.json; mv next.json live.json; kill -HUP $node
          until [ $(reloads) -gt $before ]; do kill -0 $node || return; sleep 0.01; done
          ask whoami --token-file prod/admin/root.token
        }
        interfere() {
          touch begun
          \#(killsApply ? "kill -9 $(<apply.pid)" : "")
          load prod/node1/tokens.json && touch reloaded
        }
        export -f ask reloads load interfere; export node
        """#
    try relay.write(toFile: "\(shell.folder.path)/relay.py", atomically: false, encoding: .utf8)
    try shell.run(
        #"""
        set -e
        rast init prod 127.0.0.1:\#(ports[0]) --install-to . >steps
        eval "$(grep '^rast context add' steps)"
        cp prod/node1/tokens.json old.json; cp prod/admin/root.token old.token
        sed -n s/RAST_TOKEN=//p prod/node1/backup.env >old-backup.token
        rast init prod --update --rotate-root --rotate-backup
        mv prod rotated
        """#)

    // Each round needs a new cluster, because a rotation stores its tokens in the cluster, where a
    // reload does not affect them. The old file returns at the end, like a host that was down.
    func hasReloaded(beforeRequest number: Int) throws -> Bool {
        try shell.run(
            #"""
            set -e; exec 2>errors; trap 'kill -9 $(jobs -p); wait' EXIT
            rm -rf prod begun reloaded listening; cp -a rotated prod; cp old.json live.json
            (cd prod/node1; exec rast serve --config rast.json --tokens ../../live.json \
              --listen 127.0.0.1:\#(ports[1]) --election-timeout 300ms) &>node.log &
            node=$!
            python3 relay.py \#(ports[0]) \#(ports[1]) \#(number) >listening &
            ask list --token-file old.token --timeout 60s
            until [ -s listening ]; do kill -0 $!; sleep 0.01; done
            (echo $BASHPID >apply.pid; exec rast apply prod --yes) ||
              { [ $? = 137 ] && rast apply prod --yes; } || exit
            if [ -e begun ]; then until [ -e reloaded ]; do sleep 0.01; done; fi
            load old.json
            echo status $(for old in old*.token; do ask whoami --token-file $old || echo $?; done)
            """#, 0, "status 1 1")
        return FileManager.default.fileExists(atPath: "\(shell.folder.path)/reloaded")
    }
    var number = 1
    while try hasReloaded(beforeRequest: number) { number += 1 }
    #expect(number > 10, "each request has its own connection")
}
