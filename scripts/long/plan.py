"""The parts of `scripts/test --long`, and their preparations. runner.py explains both.

Commands run in the root of the checkout, with these variables:

    SEED          a number that is new in each run
    PROGRAM       the program `rast`, after the preparation `program`
    OLD_PROGRAM   that of the previous release, after the preparation `old-program`

The number after a name is its time limit in minutes. It must suffice on two cores without any earlier build.
"""
from runner import UNAVAILABLE, Command

PROGRAM, OLD_PROGRAM = ".build/release/rast", ".build-tools/previous/rast"
SEEDS_PER_PART, SEEDS_PER_PROCESS = 1000, 20


def requirement(name: str, test: str, reason: str) -> Command:
    return Command(name, 1, f"{test} || {{ echo '{reason}'; exit {UNAVAILABLE}; }}")


def tools(name: str) -> Command:
    return Command(name, 10, f"scripts/setup {name}")


PREPARATIONS = [
    Command("setup", 10, "scripts/setup"),
    Command("program", 30, 'for product in rast rast-simulate; do '
            'RAST_SERVER_ONLY=1 scripts/lib/swift-build -c release --product "$product"; done', ["setup"]),
    Command("tests", 45, "scripts/lib/build-tests", ["setup"]),
    Command("old-program", 30, 'scripts/lib/build-previous "$OLD_PROGRAM"', ["setup"]),
    requirement("root", '[ "$(id -u)" -eq 0 ] && unshare --net --mount --pid --fork true',
                "this user is not root, or may not create namespaces"),
    *map(tools, ["actionlint", "chart", "conda", "containers", "etcd", "files", "generator", "java", "javascript",
                 "nftables", "nodejs", "opentofu", "package", "postgresql", "proxies", "rclone", "go", "oldest",
                 "newest"]),
]

# Omissions that every run has. The table still names them.
OF_ALL_TESTS = ["only scripts/nemesis runs it", "needs scripts/nemesis as root", r"needs \.\./shared/data"]
OF_DEBUG_BUILDS = ["needs an optimised build"]
OF_SANITIZERS = [*OF_ALL_TESTS, "sanitizer", "glibc's allocator"]


def seeds(number: int) -> Command:
    first = f"SEED + {(number - 1) * SEEDS_PER_PART}"
    return Command(
        f"seeds-{number}", 60,
        f'seq "$(({first}))" {SEEDS_PER_PROCESS} "$(({first} + {SEEDS_PER_PART - 1}))" | '
        f'xargs -P "$(nproc)" -I FIRST "$PROGRAM" simulate --seed FIRST --seeds {SEEDS_PER_PROCESS} --output json | '
        "jq --compact-output --slurp '{runs: map(.runs) | add, safety_failures: map(.safety_failures[]), "
        "liveness_failures: map(.liveness_failures[])}'", ["program"])


def nemesis(name: str, minutes: int, options: str, *needs: str) -> Command:
    return Command(name, minutes, f'scripts/nemesis --seed "$SEED" {options}',
                   ["nftables", "tests", *needs])


def acceptance(name: str, minutes: int, command: str, *needs: str) -> Command:
    return Command(name, minutes, f'Tests/Acceptance/{command} --rast "$PROGRAM"', [*needs, "setup", "program"])


def memory(name: str, minutes: int, options: str) -> Command:
    # Only a block device can be slowed, and the /tmp of a container is not on one.
    return Command(
        name, minutes, f'TMPDIR=$PWD/.build-long Tests/Acceptance/operations/check-memory --rast "$PROGRAM" {options}',
        ["root", "setup", "program"])


def http_clients(name: str, minutes: int, options: str) -> Command:
    # Debian 12 ships Node.js 18, which has no EventSource.
    return Command(
        name, minutes,
        f'PATH=$PWD/.build-tools/nodejs/bin:$PATH Tests/Acceptance/api/try-clients --rast "$PROGRAM" {options}',
        ["java", "nodejs", "proxies", "setup", "program"])


CHART = """
containers=Tests/Acceptance/packaging/try-containers
$containers --no-test --rast "$PROGRAM" --save "$TMPDIR/new.tar"
$containers --no-test --rast "$OLD_PROGRAM" --save "$TMPDIR/old.tar"
PATH=$PWD/.build-tools/chart/bin:$PATH
Tests/Acceptance/packaging/try-chart --released "$TMPDIR/old.tar" "$TMPDIR/new.tar"
""".strip()

# The workflow runs each group as one job. The quick ones come first.
GROUPS = {
    "operations": [
        Command("workflow", 5, ".build-tools/actionlint/bin/actionlint", ["actionlint", "setup"]),
        acceptance("upgrade", 20, 'operations/try-upgrade --old "$OLD_PROGRAM"', "old-program"),
        acceptance("client-upgrade", 10, 'clients/check-stress --seed "$SEED" --old "$OLD_PROGRAM"', "old-program"),
        Command("record", 5, 'Tests/Releases/record "$PROGRAM" format-11 --output "$TMPDIR"', ["setup", "program"]),
        acceptance("back-to-etcd", 15, "manual/check-manual --etcd"),
        acceptance("terraform", 15, 'manual/try-terraform --program "$PWD/.build-tools/opentofu/bin/tofu"',
                   "opentofu"),
        acceptance("object-storage", 15, "manual/try-object-storage", "conda", "rclone"),
        Command("soak", 20, 'scripts/soak --rast "$PROGRAM"', ["setup", "program"]),
        Command("disk", 45, "Tests/Acceptance/operations/check-disk", ["tests"]),
    ],
    "limits": [
        Command("exactly-once", 20, 'Benchmarks/exactly-once sustained --rast "$PROGRAM"',
                ["root", "setup", "program"]),
        acceptance("deletes", 30, "operations/check-deletes", "root"),
        memory("memory-256", 45, "--memory 256"),
        memory("memory-512", 60, "--memory 512"),
        memory("memory-figures", 15, "--memory 512 --figures"),
    ],
    "memory": [memory(f"memory-4096-{size}", 75, f"--memory 4096 --values {size}") for size in (8, 100, 10**4, 10**6)],
    "apply": [acceptance("apply", 100, 'operations/try-apply --old "$OLD_PROGRAM"', "root", "package", "nftables",
                         "old-program")],
    "clients": [
        Command("generated-clients", 10, '.build-tools/java-generator/bin/python -B '
                'Tests/Acceptance/api/generated_client.py --rast "$PROGRAM" --java',
                ["java", "generator", "setup", "program"]),
        acceptance("openapi", 30, "api/check-openapi --server"),
        http_clients("http-clients", 20, ""),
        http_clients("http-clients-secure", 15, "--secure"),
        acceptance("client-packages", 20, "clients/check-clients --long --runtimes .build-tools/oldest/bin",
                   "go", "oldest"),
        acceptance("newest-runtimes", 10, "clients/check-clients --runtimes .build-tools/newest/bin", "newest"),
        Command("javascript-runtimes", 10, "PATH=$PWD/.build-tools/javascript/bin:$PATH "
                'Tests/Acceptance/clients/check-javascript-runtimes --rast "$PROGRAM"',
                ["javascript", "setup", "program"]),
        acceptance("client-stress", 20, 'clients/check-stress --seed "$SEED" --seconds 660 --tasks 240'),
        acceptance("servers", 15, "commands/try-servers"),
        acceptance("file-formats", 20, 'commands/check-files --seed "$SEED" --java '
                   '--helm "$PWD/.build-tools/files/bin/helm" --compose "$PWD/.build-tools/files/bin/docker-compose"',
                   "java", "files"),
        acceptance("dashboard", 30, "dashboard/check-page"),
    ],
    "etcd": [
        acceptance("etcdctl", 15, "etcd/try-etcdctl", "proxies"),
        acceptance("cut-backups", 10, "manual/check-backups --proxies", "proxies", "etcd"),
        acceptance("grpc-clients", 30, "etcd/try-grpc-clients", "conda", "etcd"),
        acceptance("etcd-random", 20, 'etcd/try-etcd-random --seed "$SEED"', "etcd"),
        acceptance("etcd-import", 15, "etcd/try-etcd-import", "etcd"),
        acceptance("etcd-suites", 30, "etcd/try-etcd-suites"),
        acceptance("patroni", 15, "etcd/try-etcd-patroni", "postgresql"),
        acceptance("patroni-secure", 15, "etcd/try-etcd-patroni --secure", "postgresql"),
    ],
    "kubernetes": [
        acceptance("kubeadm", 20, "kubernetes/try-kubeadm", "root", "nftables", "conda"),
        acceptance("kubernetes-storage", 45, "kubernetes/try-kubernetes-storage"),
        acceptance("control-plane", 60, "kubernetes/try-kubernetes", "conda"),
    ],
    "nemesis": [
        nemesis("nemesis-plain", 30, ""),
        nemesis("nemesis-secure", 30, "--secure"),
        nemesis("nemesis-old", 30, '--nodes 3 --old "$OLD_PROGRAM"', "old-program"),
        nemesis("nemesis-slow", 30, "--nodes 3 --faults slowDisk,slowDisks,distance,kill,killLeader,killAll"),
        nemesis("nemesis-kills", 20, "--kills 200"),
        nemesis("nemesis-cuts", 30, "--cuts 60"),
    ],
    "seeds": [seeds(number) for number in range(1, 6)],
    "mutants": [Command("mutants", 300, "scripts/check-mutants", ["setup"])],
    "fuzz": [Command("fuzz", 90, "scripts/fuzz", ["setup"])],
    "packaging": [
        Command("package", 60, "Tests/Acceptance/packaging/try-package", ["root", "package"]),
        Command("containers", 60, "Tests/Acceptance/packaging/try-containers", ["root", "containers"],
                # As in Swift's own image. The workflow builds the whole Dockerfile with each push.
                omits=["Swift is installed in /usr"]),
        Command("chart", 75, CHART, ["root", "containers", "chart", "setup", "program", "old-program"]),
    ],
    "swift": [
        Command("run", 30, "Tests/Acceptance/manual/try-run", ["setup"]),
        acceptance("service", 60, "swift/try-service"),
        acceptance("swift-locks", 30, "swift/test-products --locks"),
        acceptance("swift-upgrade", 40, 'swift/test-products --stress --seed "$SEED" --old "$OLD_PROGRAM"',
                   "old-program"),
        Command("test-one", 45, "scripts/test-one FrontendTests && scripts/test-one ServerTests WaitTests", ["setup"],
                OF_DEBUG_BUILDS),
    ],
    "sanitize-nodes": [
        Command("sanitize-nodes", 240, "TEST_IO_THREADS=2 scripts/sanitize thread --nodes", ["setup"], OF_SANITIZERS)],
    "sanitize-address": [Command("sanitize-address", 300, "scripts/sanitize address", ["setup"], OF_SANITIZERS)],
    "sanitize-thread": [Command("sanitize-thread", 300, "scripts/sanitize thread", ["setup"], OF_SANITIZERS)],
    "swift-test": [Command("swift-test", 45, "swift test", ["setup"], [*OF_ALL_TESTS, *OF_DEBUG_BUILDS])],
}
PARTS = [part for group in GROUPS.values() for part in group]
