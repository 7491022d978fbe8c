// `rast exec --restart`: how it ends a command, which changes it refuses, and the turns of instances.
import Foundation
import Testing

extension CLI {
    @Suite("Restarts after changes", .serialized)
    struct Restarts {
        /// Logs its start with the value of A, and fails if that begins with `bad`.
        private static let server = """
            echo 'echo "$A$B" >>starts; case $A in bad*) exit 1;; esac; echo ready; exec sleep 99' >server
            """

        @Test("the command alone gets the stop signal, then its descendants end, and then it starts again")
        func order() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"""
                    put e/A 1
                    echo 'trap "echo worker $A TERM >>log" TERM; trap "echo worker QUIT >>log" QUIT
                    echo $$ >pid; echo ready $A; while :; do sleep 0.03; done' >worker
                    echo 'kill -0 $(cat pid) 2>/dev/null && echo overlap >>log; echo start $A >>log
                    trap "echo server QUIT >>log; exit" QUIT; setsid sh worker & wait' >server
                    """#)
                try shell.start(
                    "env --default-signal rast exec e/ --restart --settle 0s --stop-signal quit "
                        + "--stop-timeout 2s -- sh server", until: "ready")
                let log = try shell.run("put e/A 2; await grep 'ready 2' output-0; cat log")
                #expect(log == "start 1\nserver QUIT\nworker 1 TERM\nstart 2\n")
            }
        }

        @Test("ten writes, and a transaction for two prefixes, cause one restart each")
        func settle() throws {
            try withProgramShell { shell, _ in
                try shell.run("put e/A 0; put f/B 0; \(Self.server)")
                try shell.start("rast exec e/ f/ --restart --settle 2s -- sh server", until: "ready")
                try shell.start(
                    "rast exec e/ f/ --restart --settle 0s -- sh -c 'echo [$A$B]; exec sleep 99'", until: "[")
                let starts = try shell.run(
                    #"""
                    echo '{"then":[{"put":{"key":"e/A","value":"x"}},{"put":{"key":"f/B","value":"y"}}]}' |
                        rast txn - &>/dev/null
                    await grep xy starts; await grep xy output-1; grep -c restarting output-1
                    for value in {1..10}; do
                        curl -s -X PUT $RAST_ENDPOINTS/kv/e/A -d $value >/dev/null; sleep 0.06
                    done
                    await grep 10y starts; cat starts
                    """#)
                #expect(starts == "1\n00\nxy\n10y\n")
            }
        }

        @Test("the command stays if its keys vanish or collide, or if another cluster answers")
        func mistakes() throws {
            try withProgramShell { shell, cluster in
                try shell.run("put e/a 1; put f/b 2; put g/a 3; \(Self.server)")
                let restart = "--upper --restart --settle 0s"
                try shell.start("rast exec f/ e/ g/ \(restart) -- sh server", until: "ready")
                try shell.start(
                    "rast exec f/ \(restart) --no-fail-if-empty -- sh -c 'echo [$B]; exec sleep 99'",
                    until: "[2]")
                try shell.start("rast watch e/ -- cat", until: "e/a")
                try shell.run(
                    #"""
                    rast delete g/a; await grep 12 starts
                    rast delete --prefix f/; await grep 'all keys with the prefix "f/"' output-0
                    await grep -F '[]' output-1
                    put f/b 2; await eval '[ $(grep -c "receiving updates" output-0) = 1 ]'
                    put e/A 4; await grep 'both become' output-0
                    """#)
                cluster.kill(1)
                try cluster.moveDataAway(1)
                try cluster.start(1)
                let starts = try shell.run(
                    #"""
                    await grep 'different cluster' output-0; await grep 'no matching keys' output-2
                    put e/a other; await grep '"other"' output-2; test $(grep -cF '{}' output-2) = 0
                    put f/b 2; put e/a 1
                    await eval '[ $(grep -c "receiving updates" output-0) = 2 ]'
                    put e/a 5; await grep 52 starts; cat starts
                    """#)
                #expect(starts == "32\n12\n52\n")
            }
        }

        @Test("an instance takes and ends its turn at other members when its only endpoint is gone")
        func turnAtOtherMember() throws {
            try withProgramShell(nodes: 3) { shell, cluster in
                try shell.run("put e/A 1; \(Self.server)")
                // A follower would redirect it, and so show it another node.
                let leader = try cluster.newLeader()
                try shell.start(
                    "rast exec e/ --restart --one-at-a-time --settle 0s --min-uptime 100ms --timeout 2s "
                        + "--endpoints \(cluster[leader].url) -- sh server", until: "ready")
                cluster.kill(leader)
                let changes = "for a in 2 3; do put e/A $a; await grep $a starts; done; cat starts"
                #expect(try shell.run(changes) == "1\n2\n3\n")
            }
        }

        @Test("a late failure ends the rollout, also for a restarted instance, and a revert brings all back")
        func lateFailure() throws {
            try withProgramShell { shell, _ in
                let states = try shell.run(
                    #"""
                    put e/A 1
                    echo 'echo $A >$1.state; [ $A = bad ] || exec sleep 99
                    until [ -e fail ]; do sleep 0.03; done; echo down >$1.state; exit 1' >server
                    are() { [ "$(sort *.state | xargs)" = "$1" ]; }
                    has() { [ $(cat *.log | grep -c "$2") = $1 ]; }
                    start() {
                        rast exec e/ --restart --one-at-a-time --settle 0s --min-uptime $2 -- sh server $1 \
                            >>$1.log 2>&1 &
                        echo $! >$1.pid
                    }
                    start a 100ms; await are 1; start b 100ms; start c 100ms; await are '1 1 1'
                    # Only a and b can take their turns before the failure.
                    kill -STOP $(pgrep -P $(cat c.pid) exec-runner)
                    put e/A bad; await are '1 bad bad'; await eval '! rast get lock/restart/e'
                    touch fail; await rast get lock-queue/restart/e/failed; await are '1 down down'
                    kill -CONT $(pgrep -P $(cat c.pid) exec-runner); await has 1 'keeps its old'
                    kill $(cat a.pid b.pid); wait $(cat a.pid b.pid) || true
                    start a 2s; await has 3 'exited with'; await rast get lock/restart/e
                    put e/B 1; await has 2 'keeps its old'; cat c.state
                    rast revert --prefix e/ --to 2 &>/dev/null; await are '1 1 down'
                    await eval '[ -z "$(rast list lock-queue/)" ]'; cat a.state
                    """#)
                #expect(states == "1\n1\n")
            }
        }

        /// Instances whose command ends with the status in the file `NAME.end`.
        private static let fleet = #"""
            put e/A 1
            echo 'echo $A >$1.state; until [ -s $1.end ]; do sleep 0.03; done
            status=$(cat $1.end); rm $1.end; echo down >$1.state; exit $status' >server
            is() { [ "$(cat $1.state)" = $2 ]; }
            start() {
                rast exec e/ $1/ --restart --one-at-a-time --settle 0s --min-uptime 200ms "${@:2}" \
                    --no-fail-if-empty -- sh server $1 >>$1.log 2>&1 &
                echo $! >$1.pid
            }
            pause() { kill -$2 $(pgrep -P $(cat $1.pid) exec-runner); }
            idle() { await eval '! rast get lock/restart/e'; }
            recorded() { await eval "rast get lock-queue/restart/e/failed | grep '\"$1\":true'"; }
            # Only a gets the value 2.
            begin() {
                start a "$@"; start b; await is a 1; await is b 1
                pause b STOP; put e/A 2; await is a 2; idle
            }
            """#

        @Test("a rollout goes on after a single crash, but not after a second one", arguments: [1, 2])
        func unrelatedCrash(count: Int) throws {
            try withProgramShell { shell, _ in
                let end = count == 1 ? "await is b 2" : "recorded repeated; idle; sleep 3; is b 1"
                try shell.run(
                    #"""
                    \#(Self.fleet)
                    begin
                    for crash in $(seq \#(count)); do
                        [ $crash = 1 ] || { start a; await is a 2; }
                        echo 1 >a.end; await eval "[ \$(grep -c 'exited with' a.log) = $crash ]"
                        await rast get lock/restart/e; kill $(cat a.pid); wait $(cat a.pid) || true
                    done
                    pause b CONT; await grep 'keeps its old' b.log; is b 1
                    start a; await is a 2
                    \#(end)
                    """#)
            }
        }

        @Test("a stop in a trial holds the rollout up, until a new instance has stayed up")
        func stoppedTrial() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"""
                    \#(Self.fleet)
                    start a --min-uptime 60s; start b; await is a 1; await is b 1
                    pause b STOP; put e/A 2; await is a 2; kill $(cat a.pid); wait $(cat a.pid) || true
                    pause b CONT; await grep 'keeps its old' b.log; is b 1
                    start a --min-uptime 3s; await is b 2
                    """#)
            }
        }

        @Test("a failure is recorded although the keys have changed again")
        func outdatedFailure() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"""
                    \#(Self.fleet)
                    begin --min-uptime 3s; rast lock restart/e -- sleep 99 &
                    await rast get lock/restart/e; put e/A 3
                    await eval '[ -n "$(rast list lock-queue/restart/e/)" ]'
                    echo 1 >a.end; recorded failed; await is a 3; pause b CONT
                    """#)
            }
        }

        @Test("a crash with the shared keys does not hold up a change of an instance's own keys")
        func ownPrefix() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    """
                    \(Self.fleet)
                    start a; start b; await is a 1; await is b 1
                    echo 1 >a.end; wait $(cat a.pid) || test $? = 1
                    put b/A 2; await is b 2
                    """)
            }
        }

        @Test("a late exit with 0 holds the rollout up, and rast exits unless it counts as a failure")
        func lateSuccess() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    """
                    \(Self.fleet)
                    begin; echo 0 >a.end; wait $(cat a.pid); grep -e --exit-is-failure a.log
                    pause b CONT; await grep 'keeps its old' b.log; is b 1
                    rast get lock-queue/restart/e/failed >record; echo 1 >b.end; wait
                    rast get lock-queue/restart/e/failed | cmp - record; rm *.state; put e/A 1
                    begin --exit-is-failure; echo 0 >a.end; recorded failed
                    pause b CONT; put e/A 3; await is a 3; await is b 3
                    """)
            }
        }

        @Test("an exit with 0 during the next instance's turn is a failure, which new values end")
        func successDuringRollout() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    """
                    \(Self.fleet)
                    start a; start b --min-uptime 1h; await is a 1; await is b 1
                    pause b STOP; put e/A 2; await is a 2; idle; pause b CONT; await is b 2
                    echo 0 >a.end; recorded failed; put e/A 3; await is a 3
                    """)
            }
        }

        @Test("without a quorum, a revoked token does not fall back, but a node without data refuses none")
        func fallbackWithoutQuorum() throws {
            try withProgramShell(nodes: 3) { shell, cluster in
                let exec = "rast exec e/ --fallback kept --timeout 2s --endpoints \(cluster[1].url)"
                try shell.run(
                    """
                    put e/A 7; rast token create root --admin --to root; export RAST_TOKEN_FILE=root
                    rast token create old --grant e/:r --to old; \(exec) --timeout 30s -- true
                    rast token revoke old; rast get e/A --endpoints \(cluster[1].url)
                    await eval '! \(exec) --consistency local --token-file old -- true'
                    """)
                cluster.kill([2, 3])
                try shell.run("await eval '\(exec) --token-file root -- true 2>&1 | grep \"no leader\"'")
                try shell.run(
                    "\(exec) --token-file root -- printenv A", 0, "starts with the fallback", "\n7\n")
                try shell.run("\(exec) --token-file old -- true", 1, "does not know the token")
                cluster.kill(1)
                try cluster.moveDataAway(1)
                try cluster.start(1)
                try shell.run(
                    "\(exec) --token-file root --consistency local -- printenv A", 0,
                    "starts with the fallback", "\n7\n")
            }
        }

        @Test("a rejected certificate does not fall back, even if another node hangs")
        func fallbackWithRejection() throws {
            try withProgramShell { shell, cluster in
                let port = try Ports.free(1)[0]
                try shell.run("put e/A 1; rast exec e/ --fallback kept -- true")
                try shell.start("rast dev --secure --data other --port \(port)", until: "RAST_TOKEN")
                cluster.signal(1, SIGSTOP)
                let exec = "rast exec e/ --fallback kept --timeout 2s --endpoints \(cluster[1].url)"
                try shell.run("\(exec) -- true", 0, "starts with the fallback")
                try shell.run("\(exec),https://127.0.0.1:\(port) -- true", 3, "--cacert")
            }
        }

        @Test("a command starts from its fallback in an outage, and then follows the cluster")
        func fallback() throws {
            try withProgramShell { shell, cluster in
                let exec = "rast exec e/ --fallback kept --timeout 500ms"
                try shell.run("put e/A 1; rast exec e/ --fallback kept -- true; put e/A 2; \(Self.server)")
                #expect(try shell.run("stat -c %a kept") == "600\n")
                try shell.run(
                    #"""
                    jq . kept >formatted; rast exec e/ --fallback formatted -- true; grep Mg== formatted
                    echo '{"revision":1}' >own; rast exec e/ --fallback own -- true
                    grep -x '{"revision":1}' own
                    """#, 0, "has other content")
                try shell.run(
                    "rast exec mistyped/ --no-fail-if-empty --fallback kept -- true", 0, "has other content")
                let refusing = try CannedServer([(401, #"{"code":"unauthorized"}"#)])
                defer { refusing.end() }
                try shell.run("\(exec) --endpoints \(refusing.url) -- touch ran", 1, "token")
                cluster.kill(1)
                try shell.run(
                    "rast exec f/ --fallback kept --timeout 500ms -- touch ran", 3, "other prefixes")
                try shell.run("test ! -e ran; \(exec) -- printenv A", 0, "starts with the fallback", "\n1\n")
                try shell.start("\(exec) --restart --settle 0s -- sh server", until: "ready")
                try cluster.start(1)
                #expect(try shell.run("await grep 2 starts; cat starts") == "1\n2\n")
            }
        }

        @Test("a fallback outlasts a cluster that comes back empty, or with older values")
        func fallbackAfterLoss() throws {
            try withProgramShell { shell, cluster in
                let exec = "rast exec e/ --fallback kept --timeout 30s"
                try shell.run("put e/A 2; \(exec) -- true; cp kept before; \(Self.server)")
                cluster.kill(1)
                try cluster.moveDataAway(1)
                try cluster.start(1)
                try shell.run(
                    "\(exec) -- printenv A; cmp kept before", 0, "starts with the fallback", "\n2\n")
                try shell.start("\(exec) --restart --settle 0s -- sh server", until: "ready")
                #expect(
                    try shell.run("cmp kept before; put e/A 1; await grep 1 starts; cat starts") == "2\n1\n")
                try shell.run("cmp kept.revision-2 before")
                try shell.run("rast delete e/A; \(exec) --no-fail-if-empty -- sh -c 'echo [$A]'", 0, "[]")
            }
        }

        @Test("a job that is skipped for a lock older than --hold gets a warning")
        func holdAfterDowntime() throws {
            try withProgramShell { shell, _ in
                // The longer hold stands for a downtime, so that the lock cannot expire on a slow machine.
                try shell.run("rast lock j --hold 1h -- true")
                try shell.run("await eval 'rast lock j --hold 1s --quiet-if-held -- false 2>&1 | grep older'")
            }
        }

        @Test("commands read from a node without a leader")
        func withoutQuorum() throws {
            try withProgramShell(nodes: 3) { shell, cluster in
                try shell.run(
                    "put e/A 7; await rast get e/A --consistency local --endpoints \(cluster[1].url)")
                cluster.kill(2)
                cluster.kill(3)
                for command in [
                    "exec e/ OPTIONS -- printenv A",
                    "exec e/ --restart --one-at-a-time OPTIONS -- printenv A",
                    "watch e/ --count 1 OPTIONS -- cat", "watch e/ --initial --count 1 OPTIONS",
                    "export e/ OPTIONS", "history e/A OPTIONS", "diff e/ --from 1 OPTIONS",
                ] {
                    let options = "--consistency local --timeout 2s --endpoints \(cluster[1].url)"
                    try shell.run("rast " + command.replacing("OPTIONS", with: options), 0, "7")
                }
            }
        }

        @Test("a restart waits for the drain of an inner register, or says that it kills the service")
        func nestedDrain() throws {
            try withProgramShell { shell, _ in
                try shell.run(
                    #"put e/A 1; echo 'trap "echo TERM; exit" TERM; echo ready $A; sleep 99 & wait' >server"#)
                let inner = "-- rast register svc/$RANDOM x --drain 10500ms -- sh server"
                try shell.start("rast exec e/ --restart --settle 0s \(inner)", until: "ready")
                try shell.start(
                    "rast exec e/ --restart --settle 0s --stop-timeout 1s \(inner)", until: "ready")
                try shell.run("put e/A 2; await grep 'ready 2' output-0; grep -x TERM output-0")
                try shell.run("cat output-1", 0, "Increase or omit --stop-timeout", "sending SIGKILL")
            }
        }

        @Test("a held lock goes with a command that cannot run, and an overdue job gets a warning")
        func heldJobs() throws {
            try withProgramShell { shell, _ in
                let job = "rast lock j --hold 1h --quiet-if-held --"
                try shell.run("\(job) ./missing", 127)
                try shell.run("\(job) sh -c ./missing", 127)
                #expect(try shell.run("\(job) echo one; \(job) echo two") == "one\n")
                try shell.start("rast lock k --hold 1s -- sh -c 'echo ready; exec sleep 99'", until: "ready")
                try shell.run("await eval 'rast lock k --hold 1s --quiet-if-held -- false 2>&1 | grep stuck'")
            }
        }

        @Test("instances restart in turn, and bad values stop only one, even if that one is killed")
        func turns() throws {
            try withProgramShell { shell, _ in
                let starts = try shell.run(
                    #"""
                    put e/A 1; \#(Self.server)
                    has() { [ $(cat $3 | grep -c "$2") = $1 ]; }
                    for instance in a b c; do
                        rast exec e/ --restart --one-at-a-time --settle 0s --min-uptime 1500ms -- sh server \
                            >$instance.log 2>&1 &
                        echo $! >$instance.pid
                    done
                    await has 3 1 starts; put e/A bad1; await has 2 'keeps its old' '*.log'
                    put e/A bad2; await has 4 'keeps its old' '*.log'
                    failed=$(grep -l 'exited with' *.log); has 2 'exited with' $failed
                    kill $(cat ${failed%log}pid); await eval '! rast get lock/restart/e'
                    start=$(date +%s%N); put e/A 2; await has 2 ^2 starts
                    test $(($(date +%s%N) - start)) -ge 1500000000
                    await eval '! rast get lock-queue/restart/e/trial'; cat starts
                    """#)
                #expect(starts == "1\n1\n1\nbad1\nbad2\n2\n2\n")
            }
        }
    }
}
