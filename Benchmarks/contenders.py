# The systems that the benchmarks compare: how to start them, find the leader, write and read.
import base64
import json
import os
import shutil
import socket
import subprocess
import time

from cluster import NETWORK_ERRORS, Process, call, die_with_parent, free_port, missing, serve_command, wait_until


def wait_for(what, is_true, seconds=30.0, every=0.005):
    """Polls often, because some benchmarks measure the time until the condition holds."""
    wait_until(f"no {what}", is_true, seconds, every)


class Contender:
    """A system with one or more nodes. Requests go to `port`, the leader if there is one."""

    nodes = 3
    # The path that shows whether a node leads, and a text in its response. Without it, the first node is the leader.
    LEADS = None
    scheme = "http"
    # The context of clients, for https.
    tls = None

    def __init__(self, folder):
        self.folder = os.path.abspath(os.path.join(folder, self.name.replace("/", "")))
        self.processes = {}
        self.ports = []

    def spawn(self, index, command):
        self.processes[index] = Process(str(index), command, self.folder, os.environ)

    def start(self):
        os.makedirs(self.folder, exist_ok=True)
        for index in range(self.nodes):
            self.run(index)
        self.wait_until_ready()
        self.find_leader()

    def stop(self):
        for process in self.processes.values():
            process.kill()
        self.processes = {}
        shutil.rmtree(self.folder, ignore_errors=True)

    def pids(self):
        return [process.pid for process in self.processes.values()]

    def cpu_seconds(self):
        """CPU time of all nodes."""
        ticks = 0
        for pid in self.pids():
            with open(f"/proc/{pid}/stat") as file:
                fields = file.read().rsplit(")", 1)[1].split()
                ticks += int(fields[11]) + int(fields[12])
        return ticks / os.sysconf("SC_CLK_TCK")

    def resident_bytes(self):
        """Resident memory of each node."""
        return [process.resident_bytes() for process in self.processes.values()]

    def is_answering(self, index, path, needle=b""):
        try:
            status, _, body = call(self.ports[index], "GET", path, timeout=1.0, tls=self.tls)
            return status == 200 and needle in body
        except NETWORK_ERRORS:
            return False

    def find_leader(self):
        def leads(index):
            return self.LEADS is None or self.is_answering(index, *self.LEADS)

        wait_for(f"leader of {self.name}", lambda: any(leads(index) for index in self.processes))
        self.leader = next(index for index in self.processes if leads(index))
        self.port = self.ports[self.leader]

    def select_follower(self):
        """Sends the next requests to a follower, if there is one."""
        self.port = self.ports[(self.leader + 1) % self.nodes]

    def counter(self):
        """A counter that grows by one with each applied write; None if there is none."""
        return None

    # A request is (method, path, body, headers). In the path, %d stands for the number of the key.

    def write(self, value):
        raise NotImplementedError

    def read(self):
        raise NotImplementedError

    def local(self):
        return None

    def transaction(self, value):
        """Writes a key if it exists."""
        return None


class Rast(Contender):
    name = "rast"
    LEADS = "/status", b'"role":"leader"'

    def __init__(self, folder, binary, options=("--max-connections", "15000")):
        """With 10,000 client connections, some of the previous run are still closing, so the default is more."""
        super().__init__(folder)
        self.binary = os.path.abspath(binary)
        self.options = options
        self.ports = [free_port() for _ in range(self.nodes)]

    missing = staticmethod(missing)

    def version(self):
        return subprocess.run([self.binary, "--version"], capture_output=True, text=True).stdout.strip()

    def run(self, index):
        urls = {node: f"{self.scheme}://127.0.0.1:{port}" for node, port in enumerate(self.ports, 1)}
        data = os.path.join(self.folder, str(index + 1))
        self.spawn(index, [*serve_command(self.binary, index + 1, urls, data), *self.options])

    def wait_until_ready(self):
        for index in self.processes:
            wait_for(f"ready node {index + 1} of rast", lambda: self.is_answering(index, "/readyz"))

    def counter(self):
        status = json.loads(call(self.port, "GET", "/status", tls=self.tls)[2])
        return status["store"]["revision"]

    def write(self, value):
        return "PUT", "/kv/k%d", value, {"Content-Type": "text/plain"}

    def read(self):
        return "GET", "/kv/k%d", None, {}

    def local(self):
        return "GET", "/kv/k%d?consistency=local", None, {}

    def transaction(self, value):
        body = '{"if":[{"key":"k%d","version":{"gt":0}}],"then":[{"put":{"key":"k%d","value":"' + value + '"}}]}'
        return "POST", "/txn", body, {"Content-Type": "application/json"}


class Etcd(Contender):
    name = "etcd v2"
    LEADS = "/v2/stats/self", b'"StateLeader"'

    def __init__(self, folder):
        super().__init__(folder)
        self.ports = [free_port() for _ in range(self.nodes)]
        self.peer_ports = [free_port() for _ in range(self.nodes)]

    @staticmethod
    def missing():
        return None if shutil.which("etcd") else "etcd is missing: apt-get install etcd-server"

    def version(self):
        return subprocess.run(["etcd", "--version"], capture_output=True, text=True).stdout.split("\n")[0]

    def run(self, index):
        cluster = ",".join(f"n{i}=http://127.0.0.1:{port}" for i, port in enumerate(self.peer_ports))
        own, peer = f"http://127.0.0.1:{self.ports[index]}", f"http://127.0.0.1:{self.peer_ports[index]}"
        self.spawn(
            index,
            ["etcd", "--name", f"n{index}", "--data-dir", os.path.join(self.folder, str(index))]
            + ["--listen-client-urls", own, "--advertise-client-urls", own, "--listen-peer-urls", peer]
            + ["--initial-advertise-peer-urls", peer, "--initial-cluster", cluster]
            + ["--enable-v2=true", "--logger=zap", "--log-level=error"],
        )

    def wait_until_ready(self):
        for index in self.processes:
            wait_for(f"healthy node {index} of etcd", lambda: self.is_answering(index, "/health", b'"true"'))

    def counter(self):
        return int(call(self.port, "GET", "/v2/keys/k0")[1]["X-Etcd-Index"])

    def write(self, value):
        form = {"Content-Type": "application/x-www-form-urlencoded"}
        return "PUT", "/v2/keys/k%d", "value=" + value, form

    def read(self):
        return "GET", "/v2/keys/k%d?quorum=true", None, {}

    def local(self):
        return "GET", "/v2/keys/k%d", None, {}


class EtcdGateway(Etcd):
    name = "etcd v3 JSON"

    def counter(self):
        body = json.dumps({"key": base64.b64encode(b"k0").decode()})
        header = json.loads(call(self.port, "POST", "/v3/kv/range", body)[2])["header"]
        return int(header["revision"])

    # Keys are base64-encoded, because the gateway requires it.
    def write(self, value):
        encoded = base64.b64encode(value.encode()).decode()
        return "POST", "/v3/kv/put", '{"key":"%s","value":"' + encoded + '"}', {"Content-Type": "application/json"}

    def read(self):
        return "POST", "/v3/kv/range", '{"key":"%s"}', {"Content-Type": "application/json"}

    def local(self):
        return "POST", "/v3/kv/range", '{"key":"%s","serializable":true}', {"Content-Type": "application/json"}

    def transaction(self, value):
        put = {"key": "%s", "value": base64.b64encode(value.encode()).decode()}
        exists = {"key": "%s", "target": "VERSION", "result": "GREATER", "version": 0}
        body = json.dumps({"compare": [exists], "success": [{"request_put": put}]}, separators=(",", ":"))
        return "POST", "/v3/kv/txn", body, {"Content-Type": "application/json"}


class RastGateway(Rast):
    """rast, with the same requests as etcd."""

    name = "rast /v3"
    write, read, local, transaction = EtcdGateway.write, EtcdGateway.read, EtcdGateway.local, EtcdGateway.transaction


class GoRaft(Contender):
    """The server in Benchmarks/go. It is built into the results folder."""

    name = "Go raft"
    LEADS = "/status", b'"leads":true'
    SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "go", "main.go")
    LIBRARIES = "/usr/share/gocode"
    PACKAGES = {
        "golang-github-hashicorp-raft-dev": "hashicorp/raft",
        "golang-github-hashicorp-raft-boltdb-dev": "hashicorp/raft-boltdb",
        "golang-github-boltdb-bolt-dev": "boltdb/bolt",
    }

    def __init__(self, folder, output):
        super().__init__(folder)
        self.ports = [free_port() for _ in range(self.nodes)]
        self.peers = [f"127.0.0.1:{free_port()}" for _ in range(self.nodes)]
        self.binary = os.path.abspath(os.path.join(output, "go-raft"))
        self.build(os.path.join(output, "go-cache"))

    @staticmethod
    def missing():
        wanted = [] if shutil.which("go") else ["golang-go"]
        for package, path in GoRaft.PACKAGES.items():
            if not os.path.isdir(os.path.join(GoRaft.LIBRARIES, "src/github.com", path)):
                wanted.append(package)
        return f"build packages are missing: apt-get install {' '.join(wanted)}" if wanted else None

    def build(self, cache):
        """Builds the server. Go skips this if nothing has changed."""
        version = subprocess.run(
            ["dpkg-query", "-W", "-f", "${Version}", next(iter(self.PACKAGES))], capture_output=True, text=True
        ).stdout
        stamp = f"-X 'main.libraries=hashicorp/raft {version}'"
        done = subprocess.run(
            ["go", "build", "-ldflags", stamp, "-o", self.binary, self.SOURCE],
            # Without cgo, so that no C compiler is needed.
            env=os.environ
            | {"GO111MODULE": "off", "GOPATH": self.LIBRARIES, "GOCACHE": cache, "GOFLAGS": "", "CGO_ENABLED": "0"},
            capture_output=True,
            text=True,
        )
        if done.returncode != 0:
            raise SystemExit(f"compare: {self.SOURCE} does not build:\n{done.stderr}")

    def version(self):
        return subprocess.run([self.binary, "-version"], capture_output=True, text=True).stdout.strip()

    def run(self, index):
        self.spawn(
            index,
            [self.binary, "-listen", f"127.0.0.1:{self.ports[index]}", "-raft", self.peers[index]]
            + ["-peers", ",".join(self.peers), "-data", os.path.join(self.folder, str(index))],
        )

    def wait_until_ready(self):
        for index in self.processes:
            wait_for(f"leader for node {index} of Go", lambda: self.is_answering(index, "/status", b'"leader":"1'))

    def counter(self):
        return json.loads(call(self.port, "GET", "/status")[2])["applied"]

    # It has the same API as rast.
    write, read, local = Rast.write, Rast.read, Rast.local


class Nginx(Contender):
    name = "nginx"
    nodes = 1
    CONFIGURATION = """
    daemon off; master_process off; worker_processes 1; pid %(folder)s/pid; error_log %(folder)s/error.log crit;
    events { worker_connections 2048; }
    http {
        access_log off; keepalive_requests 100000000; client_body_temp_path %(folder)s/body;
        proxy_temp_path %(folder)s/p; fastcgi_temp_path %(folder)s/f; uwsgi_temp_path %(folder)s/u;
        scgi_temp_path %(folder)s/s;
        server { listen 127.0.0.1:%(port)d reuseport; location / { return 200 "ok"; } }
    }
    """

    def __init__(self, folder):
        super().__init__(folder)
        self.ports = [free_port()]

    @staticmethod
    def binary():
        return shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin:/sbin")

    @staticmethod
    def missing():
        return None if Nginx.binary() else "nginx is missing: apt-get install nginx-light"

    def version(self):
        return subprocess.run([self.binary(), "-v"], capture_output=True, text=True).stderr.strip()

    def run(self, index):
        file = os.path.join(self.folder, "nginx.conf")
        with open(file, "w") as configuration:
            configuration.write(self.CONFIGURATION % {"folder": self.folder, "port": self.ports[0]})
        self.spawn(index, [self.binary(), "-c", file, "-p", self.folder])

    def wait_until_ready(self):
        wait_for("nginx", lambda: self.is_answering(0, "/"))

    def write(self, value):
        return "PUT", "/kv/k%d", value, {"Content-Type": "text/plain"}

    def read(self):
        return "GET", "/kv/k%d", None, {}

    def local(self):
        return self.read()


class Redis(Contender):
    """One node that syncs every write. It has no HTTP API, so redis-benchmark sends the requests."""

    name = "redis"
    nodes = 1

    def __init__(self, folder):
        super().__init__(folder)
        self.ports = [free_port()]

    @staticmethod
    def missing():
        found = shutil.which("redis-server") and shutil.which("redis-benchmark")
        return None if found else "redis is missing: apt-get install redis-server redis-tools"

    def version(self):
        said = subprocess.run(["redis-server", "--version"], capture_output=True, text=True).stdout
        return said.split(" sha=")[0]

    def run(self, index):
        self.spawn(
            index,
            ["redis-server", "--port", str(self.ports[0]), "--bind", "127.0.0.1", "--dir", self.folder]
            + ["--appendonly", "yes", "--appendfsync", "always", "--save", ""],
        )

    def wait_until_ready(self):
        def is_there():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.ports[0])) == 0

        wait_for("redis", is_there)

    def load(self, test, connections, count, keys, value):
        """Runs redis-benchmark. Returns the same fields as `wrk`, or None if there is no such test."""
        if test not in ("put", "get"):
            return None
        began = time.monotonic()
        done = subprocess.run(
            ["redis-benchmark", "-p", str(self.ports[0]), "-t", "set" if test == "put" else "get", "--csv"]
            + ["-n", str(count), "-c", str(connections), "-d", str(value), "-r", str(keys)],
            capture_output=True,
            text=True,
            check=True,
            preexec_fn=die_with_parent,
        )
        seconds = time.monotonic() - began
        names, values = (line.strip().strip('"').split('","') for line in done.stdout.strip().split("\n")[-2:])
        row = dict(zip(names, values))
        found = {"requests": count, "microseconds": count / float(row["rps"]) * 1e6, "seconds": seconds}
        found |= {key: float(row[f"{key}_latency_ms"]) * 1e3 for key in ("p50", "p99", "max")}
        return found | {"refused": 0, "broken": 0, "late": 0}
