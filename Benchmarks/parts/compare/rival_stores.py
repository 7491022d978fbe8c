"""ZooKeeper, NATS and Valkey as three-node clusters, with the fastest ordinary settings that we have found."""
import json
import os
import pathlib
import re
import shutil
import socket

from lib.cluster import ROOT, free_ports
from parts import contenders
from parts.load import Keys, Transport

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
    transport: Transport
    # The number of connections that suits the store best, by operation. They share the requests in flight.
    connections: dict[str, int]
    # The files that `scripts/setup rivals` installs.
    files: list[pathlib.Path]

    def __init__(self, folder: str) -> None:
        super().__init__(folder)
        self.ports = free_ports(self.nodes)

    @classmethod
    def missing(cls) -> str | None:
        is_installed = all(file.exists() for file in cls.files)
        return None if is_installed else f"{cls.name} is missing: run scripts/setup rivals"

    def version(self) -> str:
        raise NotImplementedError

    def data(self, index: int) -> pathlib.Path:
        folder = pathlib.Path(self.folder, str(index))
        folder.mkdir(exist_ok=True)
        return folder

    def fill(self, keys: Keys) -> None:
        keys.require(self.port, self.transport, "fill", connections=8, streams=128)


class ZooKeeper(Rival):
    """Syncs each write on a majority. The leader answers reads from its own memory, without checking that it leads."""

    name = "ZooKeeper"
    transport = "ZooKeeper"
    connections = {"put": 32, "get": 32}
    # The first file lists its own dependencies, and the second disables logging.
    files = [pathlib.Path("/usr/share/java", name) for name in ("zookeeper.jar", "slf4j-nop.jar")]
    # By default, ZooKeeper writes all keys to a snapshot at least every 100,000 writes, which dominates a large store.
    # It draws the actual interval between snapCount / 2 and snapCount, so a run of under 10 million writes has none.
    SETTINGS = [
        "tickTime=2000", "initLimit=10", "syncLimit=5", "snapCount=20000000", "admin.enableServer=false",
        "clientPortAddress=127.0.0.1"]
    # When the nodes share few cores, handing requests to worker threads costs more than it gains.
    JAVA_OPTIONS = [
        "-Xmx2g", "-XX:+UseParallelGC", "-Dzookeeper.nio.numWorkerThreads=0",
        "-Dzookeeper.commitProcessor.numWorkerThreads=0"]
    WARM_UP_SECONDS = {"put": 20, "get": 5}

    def __init__(self, folder: str) -> None:
        super().__init__(folder)
        self.members = [
            "server.{}=127.0.0.1:{}:{}".format(index + 1, *free_ports(2)) for index in range(self.nodes)]

    @classmethod
    def missing(cls) -> str | None:
        return super().missing() or (None if shutil.which("java") else "java is missing: run scripts/setup rivals")

    def run(self, index: int) -> None:
        data = self.data(index)
        (data / "myid").write_text(str(index + 1))
        settings = [*self.SETTINGS, *self.members, f"dataDir={data}", f"clientPort={self.ports[index]}"]
        (data / "zoo.cfg").write_text("\n".join(settings))
        self.spawn(index, [
            "java", *self.JAVA_OPTIONS, "-cp", ":".join(map(str, self.files)),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain", data / "zoo.cfg"])

    def status(self, index: int, field: str) -> str | None:
        found = converse(self.ports[index], "srvr", rf"{field}: ([\w.]+)\W")
        return found[1] if found else None

    def version(self) -> str:
        return f"ZooKeeper {self.status(self.leader, 'version')}"

    def is_ready(self, index: int) -> bool:
        return self.status(index, "Mode") in ("leader", "follower")

    def leads(self, index: int) -> bool:
        return self.status(index, "Mode") == "leader"

    def fill(self, keys: Keys) -> None:
        keys.require(self.port, self.transport, "fill", connections=1, streams=16)
        # The JVM compiles the code for a request only after it has run for a while.
        for operation, seconds in self.WARM_UP_SECONDS.items():
            keys.require(self.port, self.transport, operation, connections=32, streams=8, seconds=seconds)


class Nats(Rival):
    """Replicates each write to a majority, but syncs only every two minutes. Any replica may answer a read."""

    name = "NATS"
    transport = "NATS"
    connections = {"put": 2, "get": 2}
    files = [TOOLS / "nats/usr/sbin/nats-server"]
    # The stream that the NATS clients create for a bucket with three replicas. load_nats.h has the same name.
    STREAM = {
        "name": "KV_bench", "subjects": ["$KV.bench.>"], "num_replicas": 3, "storage": "file", "discard": "new",
        "max_msgs_per_subject": 1, "allow_direct": True, "allow_rollup_hdrs": True, "deny_delete": True}

    def __init__(self, folder: str) -> None:
        super().__init__(folder)
        self.routes = [f"nats://127.0.0.1:{port}" for port in free_ports(self.nodes)]

    def run(self, index: int) -> None:
        self.spawn(index, [
            self.files[0], "--name", str(index), "--addr", "127.0.0.1", "--port", str(self.ports[index]),
            "--jetstream", "--store_dir", self.data(index), "--cluster_name", "bench", "--cluster", self.routes[index],
            "--routes", ",".join(self.routes)])

    def version(self) -> str:
        return str(contenders.version_of(self.files[0]))

    def stream(self, index: int, action: str, body: str = "") -> dict:
        """Calls the JetStream API. The response is empty until the servers have elected a leader."""
        reply = f"reply.{os.urandom(8).hex()}"
        request = [
            'CONNECT {"verbose":false,"headers":true,"no_responders":true}', f"SUB {reply} 1",
            f"PUB $JS.API.STREAM.{action}.{self.STREAM['name']} {reply} {len(body)}", body, ""]
        found = converse(self.ports[index], "\r\n".join(request), r"\nHMSG |\nMSG .*\n(.*)\n")
        return dict(json.loads(found[1])) if found and found[1] else {}

    def is_ready(self, index: int) -> bool:
        # Creating a stream again with the same settings has no effect.
        replicas = self.stream(index, "CREATE", json.dumps(self.STREAM)).get("cluster", {}).get("replicas", [])
        return sum(replica["current"] for replica in replicas) == self.nodes - 1

    def leads(self, index: int) -> bool:
        return bool(self.stream(index, "INFO").get("cluster", {}).get("leader") == str(index))

    def counter(self) -> int:
        return int(self.stream(self.leader, "INFO")["state"]["last_seq"])

    def settled_cpu_seconds(self) -> float:
        seconds = super().settled_cpu_seconds()
        # Otherwise, the kernel would write NATS's data to disk while the next store is being measured.
        os.sync()
        return seconds


class Valkey(Rival):
    """A primary with two replicas, all of which sync every write. Nothing replaces the primary if it fails."""

    name = "Valkey"
    transport = "Valkey"
    connections = {"put": 8, "get": 2}
    files = [TOOLS / "rivals/bin/valkey-server"]
    # The append-only file makes periodic snapshots unnecessary.
    SETTINGS = ["--appendonly", "yes", "--appendfsync", "always", "--save", "", "--repl-diskless-sync-delay", "0"]

    def run(self, index: int) -> None:
        role = ["--replicaof", "127.0.0.1", str(self.ports[0])] if index else []
        self.spawn(index, [
            self.files[0], "--bind", "127.0.0.1", "--port", str(self.ports[index]), "--dir", self.data(index),
            *self.SETTINGS, *role])

    def info(self, index: int) -> dict[str, str]:
        found = converse(self.ports[index], "INFO all\r\nPING\r\n", r"(?s)^.*\+PONG")
        return dict(re.findall(r"^(\w+):(.*)\r$", found[0], re.MULTILINE)) if found else {}

    def version(self) -> str:
        return f"Valkey {self.info(self.leader)['valkey_version']}"

    def is_ready(self, index: int) -> bool:
        return self.leads(index) or self.info(index).get("master_link_status") == "up"

    def leads(self, index: int) -> bool:
        return self.info(index).get("role") == "master"

    def counter(self) -> int:
        return int(re.findall(r"\d+", self.info(self.leader).get("cmdstat_set", "0"))[0])

    def settled_cpu_seconds(self) -> float:
        """A child process rewrites the append-only file, and its CPU time is counted only once it has exited."""
        def is_rewriting() -> bool:
            return any(self.info(index)["aof_rewrite_in_progress"] == "1" for index in self.processes)

        contenders.wait_for("end of Valkey's rewrite", lambda: not is_rewriting(), seconds=120, every=0.25)
        return super().settled_cpu_seconds()
