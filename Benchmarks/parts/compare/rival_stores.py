"""ZooKeeper, NATS and Valkey as three-node clusters, with the fastest ordinary settings that we have found.

For the restart time and under a memory limit, they have the settings that their manuals recommend.
"""
import json
import os
import pathlib
import re
import shutil
import socket

from lib.cluster import NODES, ROOT, Word, call, free_port, free_ports, wait_until
from parts import contenders
from parts.load import Keys, Result, Transport

TOOLS = ROOT / ".build-tools"


def converse(port: int, request: str, response: str) -> re.Match[str] | None:
    """Sends text on a new connection, and reads until the pattern `response` matches or the server disconnects."""
    with socket.create_connection(("127.0.0.1", port), timeout=10) as link:
        link.sendall(request.encode())
        text = ""
        while not (found := re.search(response, text)) and (data := link.recv(1 << 16)):
            text += data.decode()
        return found


class Rival(contenders.Contender):
    NAME: str
    transport: Transport
    # The number of connections that suits the store best, by operation. They share the requests in flight.
    connections: dict[str, int]
    # The files that `scripts/setup rivals` installs.
    files: list[pathlib.Path]

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(self.NAME, folder)

    @classmethod
    def missing(cls) -> str | None:
        is_installed = all(file.exists() for file in cls.files)
        return None if is_installed else f"{cls.NAME} is missing: run scripts/setup rivals"

    def data(self, node: int) -> pathlib.Path:
        folder = super().data(node)
        folder.mkdir(exist_ok=True)
        return folder

    def add_keys(self, keys: Keys, **options: float) -> Result:
        return keys.run(self.port, self.transport, "fill", connections=8, streams=128, **options)

    def warm_up(self, keys: Keys) -> None:
        """Prepares a filled store for the measurement of its throughput."""


class ZooKeeper(Rival):
    """Syncs each write on a majority. The leader answers reads from its own memory, without checking that it leads."""

    NAME = "ZooKeeper"
    transport = "ZooKeeper"
    connections = {"put": 32, "get": 32}
    # The first file lists its own dependencies, and the second disables logging.
    files = [pathlib.Path("/usr/share/java", name) for name in ("zookeeper.jar", "slf4j-nop.jar")]
    SETTINGS = [
        "tickTime=2000", "initLimit=10", "syncLimit=5", "admin.enableServer=false", "clientPortAddress=127.0.0.1"]
    # By default, ZooKeeper writes all keys to a snapshot at least every 100,000 writes, which dominates a large store.
    # It draws the actual interval between snapCount / 2 and snapCount, so a run of under 10 million writes has none.
    RARE_SNAPSHOTS = "snapCount=20000000"
    # When the nodes share few cores, handing requests to worker threads costs more than it gains.
    JAVA_OPTIONS = [
        "-XX:+UseParallelGC", "-XX:+ExitOnOutOfMemoryError", "-Dzookeeper.nio.numWorkerThreads=0",
        "-Dzookeeper.commitProcessor.numWorkerThreads=0"]
    WARM_UP_SECONDS = {"put": 20, "get": 5}

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.members = ["server.{}=127.0.0.1:{}:{}".format(node, *free_ports(2)) for node in NODES]
        self.has_rare_snapshots = True

    @classmethod
    def missing(cls) -> str | None:
        return super().missing() or (None if shutil.which("java") else "java is missing: run scripts/setup rivals")

    def node_command(self, node: int) -> list[Word]:
        data = self.data(node)
        (data / "myid").write_text(str(node))
        settings = [*self.SETTINGS, *self.members, f"dataDir={data}", f"clientPort={self.ports[node]}"]
        if self.has_rare_snapshots and not self.memory_bytes:
            settings.append(self.RARE_SNAPSHOTS)
        # The administrator's guide recommends a heap of 3 GB for a machine with 4 GB.
        heap_bytes = self.memory_bytes * 3 // 4 if self.memory_bytes else 2 << 30
        (data / "zoo.cfg").write_text("\n".join(settings))
        return [
            "java", f"-Xmx{heap_bytes}", *self.JAVA_OPTIONS, "-cp", ":".join(map(str, self.files)),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", data / "zoo.cfg"]

    def status(self, node: int, field: str) -> str | None:
        found = converse(self.ports[node], "srvr", rf"{field}: ([\w.]+)\W")
        return found[1] if found else None

    def version(self) -> str:
        return f"ZooKeeper {self.status(self.leader_node, 'version')}"

    def is_ready(self, node: int) -> bool:
        return self.status(node, "Mode") in ("leader", "follower")

    def leads(self, node: int) -> bool:
        return self.status(node, "Mode") == "leader"

    def prepare_restart(self) -> None:
        """Returns to the default interval of snapshots. Otherwise, a restart would replay every write."""
        if self.has_rare_snapshots:
            self.has_rare_snapshots = False
            self.kill()
            self.timeout_seconds = 600
            self.launch()

    def add_keys(self, keys: Keys, **options: float) -> Result:
        return keys.run(self.port, self.transport, "fill", connections=1, streams=16, **options)

    def warm_up(self, keys: Keys) -> None:
        # The JVM compiles the code for a request only after it has run for a while.
        for operation, seconds in self.WARM_UP_SECONDS.items():
            keys.require(self.port, self.transport, operation, connections=32, streams=8, seconds=seconds)


class Nats(Rival):
    """Replicates each write to a majority, but syncs only every two minutes. Any replica may answer a read."""

    NAME = "NATS"
    transport = "NATS"
    connections = {"put": 2, "get": 2}
    files = [TOOLS / "nats/usr/sbin/nats-server"]
    # The stream that the NATS clients create for a bucket with three replicas. load_nats.h has the same name.
    STREAM = {
        "name": "KV_bench", "subjects": ["$KV.bench.>"], "num_replicas": 3, "storage": "file", "discard": "new",
        "max_msgs_per_subject": 1, "allow_direct": True, "allow_rollup_hdrs": True, "deny_delete": True}

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.routes = {node: f"nats://127.0.0.1:{free_port()}" for node in NODES}
        self.monitoring_ports = {node: free_port() for node in NODES}

    def node_command(self, node: int) -> list[Word]:
        return contenders.within_go_limit(self.memory_bytes, [
            self.files[0], "--name", str(node), "--addr", "127.0.0.1", "--port", str(self.ports[node]),
            "--jetstream", "--store_dir", self.data(node), "--cluster_name", "bench", "--cluster", self.routes[node],
            "--routes", ",".join(self.routes.values()), "--http_port", str(self.monitoring_ports[node])])

    def version(self) -> str:
        return contenders.version_of(self.files[0])

    def stream(self, node: int, action: str, body: str = "") -> dict:
        """Calls the JetStream API. The response is empty until the servers have elected a leader."""
        reply = f"reply.{os.urandom(8).hex()}"
        request = [
            'CONNECT {"verbose":false,"headers":true,"no_responders":true}', f"SUB {reply} 1",
            f"PUB $JS.API.STREAM.{action}.{self.STREAM['name']} {reply} {len(body)}", body, ""]
        found = converse(self.ports[node], "\r\n".join(request), r"\nHMSG |\nMSG .*\n(.*)\n")
        return dict(json.loads(found[1])) if found and found[1] else {}

    def is_ready(self, node: int) -> bool:
        # Creating a stream again with the same settings has no effect.
        replicas = self.stream(node, "CREATE", json.dumps(self.STREAM)).get("cluster", {}).get("replicas", [])
        return sum(replica["current"] for replica in replicas) == len(NODES) - 1

    def leads(self, node: int) -> bool:
        return bool(self.stream(node, "INFO").get("cluster", {}).get("leader") == str(node))

    def counter(self) -> int:
        return int(self.stream(self.leader_node, "INFO")["state"]["last_seq"])

    def has_restarted(self, node: int, counter: int | None) -> bool:
        """Only the monitoring port reports the state of the node's own copy."""
        if call(self.monitoring_ports[node], "GET", "/healthz")[0] != 200:
            return False
        accounts = json.loads(call(self.monitoring_ports[node], "GET", "/jsz?streams=true")[2]).get("account_details")
        streams = [stream for account in accounts or [] for stream in account.get("stream_detail", [])]
        return any(stream["state"]["last_seq"] >= counter for stream in streams)

    def settled_cpu_seconds(self) -> float:
        seconds = super().settled_cpu_seconds()
        # Otherwise, the kernel would write NATS's data to disk while the next store is being measured.
        os.sync()
        return seconds


class Valkey(Rival):
    """A primary with two replicas, all of which sync every write. Nothing replaces the primary if it fails."""

    NAME = "Valkey"
    transport = "Valkey"
    connections = {"put": 8, "get": 2}
    files = [TOOLS / "rivals/bin/valkey-server"]
    # The append-only file makes periodic snapshots unnecessary.
    SETTINGS = ["--appendonly", "yes", "--appendfsync", "always", "--save", "", "--repl-diskless-sync-delay", "0"]

    def node_command(self, node: int) -> list[Word]:
        role = ["--replicaof", "127.0.0.1", str(self.ports[1])] if node > 1 else []
        # Valkey's administration guide recommends setting maxmemory to 80 to 90% of the available memory.
        limit = ["--maxmemory", str(self.memory_bytes * 4 // 5)] if self.memory_bytes else []
        return [
            self.files[0], "--bind", "127.0.0.1", "--port", str(self.ports[node]), "--dir", self.data(node),
            *self.SETTINGS, *role, *limit]

    def info(self, node: int) -> dict[str, str]:
        # Unlike PING, QUIT also succeeds while the node loads its data.
        found = converse(self.ports[node], "INFO all\r\nQUIT\r\n", r"(?s)^.*\+OK\r\n")
        return dict(re.findall(r"^(\w+):(.*)\r$", found[0], re.MULTILINE)) if found else {}

    def version(self) -> str:
        return f"Valkey {self.info(self.leader_node)['valkey_version']}"

    def is_ready(self, node: int) -> bool:
        return self.leads(node) or self.info(node).get("master_link_status") == "up"

    def leads(self, node: int) -> bool:
        return self.info(node).get("role") == "master"

    def counter(self) -> int:
        return int(re.findall(r"\d+", self.info(self.leader_node).get("cmdstat_set", "0"))[0])

    def settled_cpu_seconds(self) -> float:
        """A child process rewrites the append-only file, and its CPU time is counted only once it has exited."""
        def is_rewriting() -> bool:
            return any(self.info(node)["aof_rewrite_in_progress"] == "1" for node in self.running)

        wait_until("Valkey has rewritten its file", lambda: not is_rewriting(), seconds=120, every=0.25)
        return super().settled_cpu_seconds()
