// `rast watch`, `exec`, `register` and `lock --hold` with real commands.
import Foundation
import Testing

extension CLI {
    @Suite("Commands that run programs", .serialized)
    struct ProgramCommands {
        @Test("watch runs once for a transaction, and once more for all changes during a run")
        func watchRuns() throws {
            try withProgramShell { shell, _ in
                let output = try shell.run(
                    #"""
                    touch go
                    rast watch a/ --no-fail-if-empty --count 3 -- sh -c '
                        mkdir running || echo twice
                        jq -c "[length, .[\"a/1\"]]" >>runs
                        until [ -e go ]; do sleep 0.03; done; rmdir running' &
                    await test -s runs; await test ! -e running; rm go
                    jq -n '{then: [range(50) | {put: {key: "a/\(.)", value: "x"}}]}' | rast txn - &>/dev/null
                    await grep 50 runs
                    put b 1; put a/1 y; touch go; wait $!; cat runs
                    """#)
                #expect(output == "[0,null]\n[50,\"x\"]\n[50,\"y\"]\n")
            }
        }

        @Test("watch encodes any value, repeats a failed run that reads nothing, and passes SIGTERM on")
        func watchInput() throws {
            try withProgramShell { shell, _ in
                let values = try shell.run(
                    #"""
                    printf '\377\0' | put v/b -; put v/t $'"\n'; put v/t2 2; put -7 x
                    rast watch v/ --count 1 -- cat; rast watch --key v/t --count 1 -- cat
                    """#)
                #expect(
                    values == #"""
                        {"v/b":{"base64":"/wA="},"v/t":"\"\n","v/t2":"2"}
                        {"v/t":"\"\n"}

                        """#)
                try shell.run("rast watch --initial --count 1 -- -7", 0, "put\t-7\tx")
                try shell.run(
                    """
                    head -c 200000 /dev/zero | tr '\\0' x | put a/large -
                    rast list a/ | cut -f3 | wc -c
                    rast watch a/ -- sh -c 'mkdir first 2>/dev/null && exit 9
                        trap "echo ended; exit" TERM; touch second; while :; do sleep 0.03; done' &
                    await test -e second
                    kill $!; wait $!
                    """, 143, "200001\n", "with status 9: retrying in 1 s", "ended")
                try shell.run("rast watch a/ -- /nowhere", 127, "/nowhere")
                try shell.run("rast watch -- echo a", 2, "needs a PREFIX")
            }
        }

        @Test("exec sets variables, leaves out those that are impossible or protected, and hides the token")
        func variables() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    """
                    put e/A '$(touch hacked) b'; put e/db/host 1; put e/LD_PRELOAD x; put e/NODE_OPTIONS y
                    printf 'a\\0' | put e/NUL -; head -c 140000 /dev/zero | tr '\\0' x | put e/LARGE -
                    A=old B=kept RAST_TOKEN=secret rast exec e/ --allow NODE_OPTIONS -- \
                    sh -c 'echo "[$A|$B|$NODE_OPTIONS|$LD_PRELOAD$NUL$LARGE$RAST_TOKEN]"; exit 7'
                    """, 7, "[$(touch hacked) b|kept|y|]", "\"db/host\" is not a valid variable name",
                    "--allow LD_PRELOAD", "NUL byte", "140000 bytes")
                try shell.run(
                    "RAST_TOKEN=secret rast exec e/ --keep-token -- printenv RAST_TOKEN", 0, "secret")
                try shell.run("test ! -e hacked; rast exec e --yes -- true", 1, "Add a trailing slash")
                try shell.run("rast exec e/", 2, "COMMAND")
            }
        }

        @Test("exec merges prefixes, names variables in upper case, and warns of likely mistakes")
        func names() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"""
                    put a/db/host 1; put a/log-level 2; put a/ld.preload 3; put b/DB_HOST 4
                    printf 'x\r\n\n' | put n/P -
                    """#)
                try shell.run(
                    "rast exec a/ b/ --upper -- sh -c 'echo [$DB_HOST$LOG_LEVEL$LD_PRELOAD]'", 0, "[42]",
                    "--allow LD_PRELOAD")
                try shell.run("rast exec b/ a/ --upper -- sh -c 'echo [$DB_HOST]'", 0, "[1]")
                try shell.run(
                    "put a/db-host 6; rast exec a/ --upper -- true", 1, #""a/db-host" and "a/db/host""#)
                try shell.run(#"rast exec n/ -- sh -c 'echo "[$P]"'"#, 0, "[x\r\n\n]", "ends with a newline")
                #expect(try shell.run(#"rast exec n/ --trim-newline -- sh -c 'echo "[$P]"'"#) == "[x]\n")
                for (words, message) in [
                    ("a/ b/ env", "rast exec a/ b/ -- env"), ("a/ --settle 1s -- env", "needs --restart"),
                    ("a/ --stop-signal STOP -- env", "--stop-signal expects"),
                    ("a/ --stop-timeout soon -- env", "--stop-timeout expects"),
                    ("--all --restart --one-at-a-time -- env", "include its lock's keys"),
                ] {
                    try shell.run("rast exec \(words)", 2, message)
                }
            }
        }

        @Test("a daemon outlasts exec and watch, and other descendants of a stopped command do not")
        func daemons() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"""
                    echo 'echo $$ >$1.new; mv $1.new $1; exec sleep 99' >daemon
                    trap 'kill $(cat pid-*) 2>/dev/null || true' EXIT
                    put a/a 1; rast exec a/ -- sh -c 'sh daemon pid-exec &'
                    rast watch a/ -- sh -c 'mkdir ran 2>/dev/null && { sh daemon pid-first & exit; }
                        setsid sh daemon pid-setsid & sh daemon pid-worker; :' &
                    await test -e pid-first; put a/b 1; await cat pid-exec pid-setsid pid-worker
                    kill $!; wait $! || test $? = 143
                    kill -0 $(cat pid-exec); kill -0 $(cat pid-first); kill -0 $(cat pid-setsid)
                    test ! -e /proc/$(cat pid-worker)
                    """#)
            }
        }

        @Test("a signal that is ignored does not end watch, and --settle joins writes")
        func quietWatch() throws {
            try withProgramShell { shell, _ in
                let output = try shell.run(
                    #"""
                    nohup rast watch a/ --no-fail-if-empty --settle 3s --count 2 -- jq length >>runs 2>&1 &
                    await test -s runs; kill -HUP $!
                    for key in 1 2 3; do
                        curl -s -X PUT $RAST_ENDPOINTS/kv/a/$key -d x >/dev/null; sleep 0.2
                    done
                    wait $!; cat runs
                    """#)
                #expect(output == "0\n3\n")
            }
        }

        @Test("register --wait-for stores the key once the port is open, and checks its grants before")
        func waitForPort() throws {
            try withProgramShell { shell, _ in
                let port = try Ports.free(1)[0]
                let register = "rast register s/a up --ttl 2s --wait-for \(port)"
                try shell.run("put s/a old; \(register) -- true; rast get s/a", 0, "old")
                try shell.start("\(register) -- sleep 99", until: "is not accepting connections")
                #expect(try shell.run("rast get s/a") == "old")
                let listener = try Sockets.listen(port)
                defer { close(listener) }
                try shell.run("await eval '[ $(rast get s/a) = up ]'")
                try shell.run("rast register s/a up --wait-for http://a -- true", 2, "expects a port")
                try shell.run(
                    """
                    rast token create root --admin --to root
                    rast token create reader --grant s/:r --to reader --token-file root
                    \(register) --token-file reader -- true
                    """, 1, "may not read and write")
            }
        }

        @Test("register --drain deletes the key before the command gets the signal")
        func drain() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"""
                    echo 'trap "date +%s%N >signalled; exit 4" TERM; touch ready
                    while :; do sleep 0.03; done' >server
                    rast register s/a up --drain 1h -- sh server & await test -e ready
                    kill $!; await eval '! rast get s/a'; test ! -e signalled
                    kill $!; wait $! || test $? = 4; rm ready
                    rast register s/a up --drain 1s -- sh server & await test -e ready
                    start=$(date +%s%N); kill $!; wait $! || test $? = 4
                    test $(($(cat signalled) - start)) -ge 1000000000
                    """#)
            }
        }

        @Test("waiters for a lock outlast an outage as long as --wait says, and keep their order")
        func outage() throws {
            try withProgramShell { shell, cluster in
                try shell.run("put lock/a held")
                for number in 1...2 {
                    try shell.start(
                        "rast lock a --ttl 1m --wait 1h --timeout 1s -- sh -c 'echo \(number) >>order'",
                        until: "")
                    try shell.run("await eval '[ $(rast list lock-queue/a/ | wc -l) = \(number) ]'")
                }
                cluster.kill(1)
                let start = Clock.now
                try shell.run(
                    "rast lock b --wait 2s --timeout 500ms -- true", 3, "cannot connect to any node")
                #expect(Clock.now - start >= 2)
                try shell.run("await grep retrying output-0; await grep retrying output-1")
                try cluster.start(1)
                let order = try shell.run(
                    "await rast delete lock/a; await eval '[ $(wc -l <order) = 2 ]'; cat order")
                #expect(order == "1\n2\n")
            }
        }

        @Test("watches turn to other members when their only endpoint is gone")
        func otherMembers() throws {
            try withProgramShell(nodes: 3) { shell, cluster in
                try shell.run("put e/A 1")
                let options = "--endpoints \(cluster[1].url) --timeout 2s"
                try shell.start("rast watch e/ --initial \(options)", until: "e/A")
                try shell.start("rast watch e/ \(options) -- cat", until: "e/A")
                cluster.kill(1)
                try shell.run("put e/B 2; await grep e/B output-0; await grep e/B output-1")
                #expect(try shell.run("grep -c put output-0") == "2\n")
            }
        }

        @Test("a lock, its waiter and a registration outlast their only endpoint, which hangs")
        func leasesAtOtherMembers() throws {
            try withProgramShell(nodes: 3) { shell, cluster in
                try shell.run("rast transfer-leader 2")
                let options = "--endpoints \(cluster[1].url) --ttl 12s"
                let job = "sh -c 'echo begun; until [ -e end ]; do sleep 0.1; done'"
                try shell.start(
                    "sh -c \"rast lock l \(options) -- \(job); echo status \\$?\"", until: "begun")
                try shell.start("rast register r 1 \(options) -- \(job)", until: "begun")
                try shell.start("rast lock l \(options) -- echo next", until: "")
                // Each has asked for the members, before its first wait or right after the start.
                try shell.run("await grep 'waiting for the lock' output-2; sleep 2")
                cluster.signal(1, SIGSTOP)
                shell.profile += "; export RAST_ENDPOINTS=\(cluster[2].url)"
                try shell.run("sleep 13; rast get r && rast get lock/l && ! grep next output-2")
                #expect(try shell.run("cat output-1") == "begun\n", "the key has never expired")
                try shell.run(
                    "touch end; await grep next output-2; await grep status output-0; cat output-0", 0,
                    "status 0")
            }
        }

        @Test("a watch without a command exits with 3 when no member answers any more")
        func watchWithoutMembers() throws {
            try withProgramShell { shell, cluster in
                try shell.run("put e/A 1")
                try shell.start("sh -c 'rast watch e/ --initial --timeout 2s; echo status $?'", until: "e/A")
                cluster.kill(1)
                try shell.run(
                    "await grep status output-0; cat output-0", 0, "cannot connect to any node", "status 3")
            }
        }

        @Test("watch does not run if a prefix loses all its keys, unless that is allowed")
        func watchWithoutKeys() throws {
            try withProgramShell { shell, _ in
                try shell.run("put e/a 1; put s/a 1 --ttl 1h")
                for words in ["e/", "e/ --no-fail-if-empty", "--key e/a", "s/ --no-fail-if-empty"] {
                    try shell.start("rast watch \(words) -- cat", until: "/a")
                }
                let runs = try shell.run(
                    """
                    rast delete e/a >/dev/null; rast delete s/a >/dev/null
                    for watch in 1 2 3; do await grep -F '{}' output-$watch; done
                    await grep 'all keys with the prefix are gone' output-0
                    put e/b 2; await grep e/b output-0; grep -F '{' output-0
                    """)
                #expect(runs == #"{"e/a":"1"}"# + "\n" + #"{"e/b":"2"}"# + "\n")
            }
        }

        @Test("exec --restart and watch follow a new leader, and the old command ends first")
        func restart() throws {
            try withProgramShell(nodes: 3) { shell, cluster in
                try shell.run(
                    """
                    put e/A 1; echo 'trap "echo end $A >>log; exit 4" TERM; trap "echo usr1 >>log" USR1
                    echo start $A >>log; echo ready; while :; do sleep 0.03; done' >server
                    """)
                try shell.start("rast exec e/ --restart -- sh server", until: "ready")
                try shell.start("rast watch e/ -- tee seen", until: "e/A")
                cluster.kill(try cluster.newLeader())
                let log = try shell.run("put e/A 2; await grep 'start 2' log; await grep 2 seen; cat log")
                #expect(log == "start 1\nend 1\nstart 2\n")
                try shell.run(
                    """
                    rast exec e/ --restart -- sh server >out 2>&1 &
                    await grep ready out; kill -USR1 $!; await grep usr1 log; kill $!; wait $!
                    """, 4)
            }
        }

        @Test("register stores its key again after a loss, and removes its own value, even if it is killed")
        func register() throws {
            try withProgramShell { shell, cluster in
                try shell.run("rast register s/a up -- sh -c 'rast get s/a; exit 6'", 6, "up")
                try shell.run("rast get s/a", 1)
                try shell.run(
                    "rast register s/a up -- rast put s/a other --ttl none >/dev/null; rast get s/a", 0,
                    "other")
                try shell.start(
                    "rast register s/b up --ttl 2s --timeout 1s -- sh -c 'echo ready; exec sleep 99' 2>&1",
                    until: "ready")
                cluster.kill(1)
                try shell.run("await grep 'keeps trying' output-0")
                try cluster.moveDataAway(1)
                try cluster.start(1)
                try shell.run("await rast get s/b; rast delete s/b; await rast get s/b")
                try shell.run(
                    """
                    rast register s/a up --ttl 1h -- sh -c 'echo $$ >pid; exec sleep 99' &
                    await test -s pid; kill -KILL $!
                    await eval '! rast get s/a'; test ! -e /proc/$(cat pid)
                    """)
            }
        }

        @Test("lock --hold outlasts rast, names the host, and keeps the lock for a longer command")
        func hold() throws {
            try withProgramShell { shell, _ in
                try shell.run("rast lock a --hold 7d -- false", 1)
                let host = try shell.run("uname -n").dropLast()
                let process = try #require(Int(shell.run("rast get lock/a")))
                try shell.run(
                    "rast lock a --hold 7d -- true", 1,
                    "held by somebody else: process \(process) on \(host).")
                #expect(try shell.run("rast lock a --hold 7d --quiet-if-held -- false") == "")
                #expect(try shell.run("rast lock a --quiet-if-held -- false") == "")
                // The time of --hold counts, and not that of the lease.
                let start = Clock.now
                try shell.run("rast lock b --hold 1s --ttl 1h -- true; rast lock b --wait 50s -- true")
                #expect(Clock.now - start >= 1)
                try shell.run(
                    """
                    rast lock c --hold 1s --ttl 6s -- sh -c 'until rast get lock/c --output json |
                        jq -e ".lease and .createdRevision == $RAST_LOCK_REVISION"; do sleep 0.1; done'
                    rast lock c --wait 10s -- true
                    """)
                try shell.run("rast lock a --hold 0s -- true", 2, "--hold expects")
            }
        }

        @Test("a node ignores SIGUSR1 and SIGUSR2, and logs that")
        func userSignals() throws {
            try withProgramShell { shell, cluster in
                for (signal, name) in [(SIGUSR1, "SIGUSR1"), (SIGUSR2, "SIGUSR2")] {
                    cluster.signal(1, signal)
                    #expect(cluster.logs(1, "\(name) is ignored"))
                }
                try shell.run("put a 1 --ttl 7d")
            }
        }
    }
}
