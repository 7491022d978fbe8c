# The clients of scripts/soak: every kind of request, fast and slow, through the leader and the followers.
import base64
import collections
import http.client
import json
import os
import random
import socket
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any

# Random, so that a backup is large although it is compressed.
TEXT = base64.b64encode(os.urandom(75_000))
BINARY = os.urandom(1 << 20)
NDJSON = {"Accept": "application/x-ndjson"}
SMALL_KEYS = 2_000
# Refusals that a node at its limits may give. A full disk is found in the node's log.
EXPECTED = {304, 404, 409, 410, 412, 429, 507}
# Kinds whose writes have responses over 64 KiB. A node that is short of memory may drop such a response, and then
# reports an unknown outcome (rule 49).
LARGE_RESPONSES = {"write of 1 MiB", "slow writing transaction", "etcd delete"}
UNKNOWN_OUTCOME = {504: b'"outcome":"unknown"', 503: b"etcdserver: request timed out"}
# The default of `timeout`. An unknown outcome after this time is a real timeout.
TIMEOUT_SECONDS = 5


def encoded(data: bytes | str) -> str:
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


class Client:
    """One thread that repeats one kind of work, each time through another node."""

    def __init__(self, clients: "Clients", name: str) -> None:
        self.clients, self.name = clients, name
        self.statuses: collections.Counter[int] = collections.Counter()
        self.problems: list[str] = []
        self.links: dict[int, http.client.HTTPConnection] = {}
        self.port = clients.ports[clients.leader]

    def note(self, status: int, request: str, body: bytes, began: float) -> None:
        self.statuses[status] += 1
        is_unknown = status in UNKNOWN_OUTCOME and UNKNOWN_OUTCOME[status] in body
        is_dropped = is_unknown and self.name in LARGE_RESPONSES and time.monotonic() < began + TIMEOUT_SECONDS
        if status >= 300 and status not in EXPECTED and not is_dropped:
            self.problems.append(f"{request}: {status} {body[:200]!r}")

    def call(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> bytes | None:
        """Sends a request, and follows a redirect. Returns the body of a success. A dictionary is sent as JSON."""
        if self.port not in self.links:
            self.links[self.port] = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        link, began = self.links[self.port], time.monotonic()
        try:
            link.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers or {})
            response = link.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException):
            # A node that is short of memory may close a connection.
            link.close()
            self.statuses[0] += 1
            return None
        if response.status == 307:
            self.port = int(response.headers["Location"].split(":")[2].split("/")[0])
            return self.call(method, path, body, headers)
        self.note(response.status, f"{method} {path}", content, began)
        return content if response.status < 300 else None

    def stream(self, method: str, path: str, body: Any = None, *, rate: int | None, seconds: float = 6) -> None:
        """Reads a response at `rate` bytes a second, or at once. Abandons it after about `seconds`.

        A list is sent as a sequence of JSON messages.
        """
        messages = body if isinstance(body, list) else [body] if body else []
        content = "".join(json.dumps(message) for message in messages).encode()
        head = f"{method} {path} HTTP/1.1\r\nHost: soak\r\nAccept: application/x-ndjson, */*;q=0.1\r\n"
        head += f"Connection: close\r\nContent-Length: {len(content)}\r\n\r\n"
        began = time.monotonic()
        end, is_first = began + seconds * random.uniform(0.5, 1.5), True
        with socket.socket() as link:
            if rate:
                link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
            try:
                link.connect(("127.0.0.1", self.port))
                link.sendall(head.encode() + content)
                link.settimeout(0.2)
                while time.monotonic() < end and not self.clients.stopping.is_set():
                    try:
                        part = link.recv(rate // 10 if rate else 1 << 20)
                    except TimeoutError:
                        continue
                    if not part:
                        return
                    if is_first:
                        self.note(int(part[9:12]), f"{method} {path}", part.partition(b"\r\n\r\n")[2], began)
                    is_first = False
                    if rate:
                        time.sleep(len(part) / rate)
            except OSError:
                self.statuses[0] += 1

    def run(self, work: Callable[["Client"], None], pause: float) -> None:
        try:
            while not self.clients.stopping.wait(pause * random.uniform(0.5, 1.5)):
                self.port = random.choice(self.clients.ports)
                work(self)
        except Exception as error:
            self.problems.append(f"the client has failed: {error!r}")
        for link in self.links.values():
            link.close()

    def large_key(self) -> str:
        return f"large/{random.randrange(self.clients.large_keys):05d}"

    def edge_key(self) -> str:
        """Only half of these keys fit into the store. Deletes and writes of them keep it at its limit."""
        return f"large/{self.clients.large_keys + random.randrange(-20, 20):05d}"


def small_key() -> str:
    return f"small/{random.randrange(SMALL_KEYS):05d}"


def lone_write(client: Client) -> None:
    client.call("PUT", f"/kv/{small_key()}?redirect={random.choice(['yes', 'no'])}", b"1234567")


def large_write(client: Client) -> None:
    for key in [client.edge_key()] + [client.large_key() for _ in range(7)]:
        client.call("PUT", f"/kv/{key}?redirect=no", TEXT)


def largest_write(client: Client) -> None:
    client.call("PUT", f"/kv/largest/{random.randrange(4)}?redirect=no&previous", BINARY)


def slow_write(client: Client) -> None:
    def parts() -> Iterator[bytes]:
        for _ in range(10):
            time.sleep(0.1)
            yield TEXT[:10_000]

    client.call("PUT", f"/kv/{client.large_key()}?redirect=no", parts())


def delete(client: Client) -> None:
    client.call("DELETE", f"/kv/{client.edge_key()}")
    client.call("DELETE", "/kv?prefix=brief/1&partial=yes")


def read(client: Client) -> None:
    guarantee = random.choice(["redirect=no", "redirect=yes", "consistency=local", "redirect=no&format=json"])
    client.call("GET", f"/kv/{random.choice([small_key(), client.large_key()])}?{guarantee}")


def read_past(client: Client) -> None:
    if page := client.call("GET", "/kv?prefix=small/&count"):
        client.call("GET", f"/kv?prefix=large/&limit=10&at={json.loads(page)['revision'] - 50}")


def lists(client: Client) -> None:
    client.call("GET", "/kv?prefix=small/&redirect=no", headers={"Accept-Encoding": "gzip"})
    client.call("GET", "/kv?keys&delimiter=/")
    client.call("GET", "/kv?prefix=large/000&redirect=no", headers=NDJSON)


def transaction(client: Client) -> None:
    key = small_key()
    steps = [{"put": {"key": key, "value": "7654321"}}, {"get": {"key": key}}, {"add": {"key": "count", "by": 1}}]
    body = {"if": [{"key": key, "exists": True}], "then": steps}
    client.call("POST", "/txn?redirect=no", body, {"Idempotency-Key": str(uuid.uuid4())})


def lease(client: Client) -> None:
    client.call("PUT", f"/kv/brief/{random.randrange(100)}?ttl=1s", b"1")
    if not (granted := client.call("POST", "/leases?redirect=no", {"ttl": "2s"})):
        return
    name = json.loads(granted)["id"]
    client.call("PUT", f"/kv/leased/{name}?lease={name}", b"1")
    client.call("POST", f"/leases/{name}/keepalive")
    client.call("GET", "/leases")
    if random.random() < 0.5:
        client.call("DELETE", f"/leases/{name}")


def long_poll(client: Client) -> None:
    if page := client.call("GET", "/kv?prefix=small/&count"):
        target = random.choice([f"/kv/{small_key()}?", "/kv?prefix=leased/&"])
        client.call("GET", f"{target}wait=1s&after={json.loads(page)['revision']}&redirect=no")


def etcd(client: Client) -> None:
    key = encoded(small_key())
    put = {"key": key, "value": encoded("1234567"), "prev_kv": True}
    client.call("POST", "/v3/kv/put", put)
    client.call("POST", "/v3/kv/range", {"key": encoded("large/"), "range_end": encoded("large0"), "limit": 5})
    client.call("POST", "/v3/kv/txn", {"success": [{"request_put": put}, {"request_range": {"key": key}}]})


def etcd_delete(client: Client) -> None:
    client.call("POST", "/v3/kv/deleterange", {"key": encoded(client.edge_key()), "prev_kv": True})


def etcd_lock(client: Client) -> None:
    if not (granted := client.call("POST", "/v3/lease/grant", {"TTL": 10})):
        return
    name = json.loads(granted)["ID"]
    client.call("POST", "/v3/lock/lock", {"name": encoded("lock"), "lease": name})
    client.call("POST", "/v3/lease/keepalive", {"ID": name})
    client.call("POST", "/v3/lease/revoke", {"ID": name})


def etcd_watch(client: Client) -> None:
    """Many watches in one request. The first one has large events, which are read slowly."""
    ranges = [("large/", "large0")] + [(small_key(), "") for _ in range(200)]
    watches = [{"key": encoded(key), "range_end": encoded(end), "prev_kv": True} for key, end in ranges]
    client.stream("POST", "/v3/watch", [{"create_request": watch} for watch in watches], rate=200_000)


def operator(client: Client) -> None:
    for path in ("/status", "/metrics", "/cluster/members", "/livez"):
        client.call("GET", path)


def stream(method: str, path: str, body: Any = None, *, rate: int | None) -> Callable[[Client], None]:
    return lambda client: client.stream(method, path, body, rate=rate)


LARGE_LIST = {"list": {"prefix": "large/", "limit": 80}}
LARGE_RANGE = {"key": encoded("large/"), "range_end": encoded("large0"), "limit": 80}
WRITE_AND_LIST = {"then": [{"put": {"key": "small/00000", "value": "1234567"}}, LARGE_LIST]}

# The name, the work, the number of clients, and the mean pause of each in seconds.
KINDS: list[tuple[str, Callable[[Client], None], int, float]] = [
    ("lone write", lone_write, 1, 0.002),
    ("write of 100 KB", large_write, 2, 0.02),
    ("write of 1 MiB", largest_write, 1, 0.5),
    ("slow write", slow_write, 3, 0.1),
    ("delete", delete, 1, 0.2),
    ("read", read, 2, 0.02),
    ("read of the past", read_past, 1, 0.3),
    ("list", lists, 1, 1),
    ("slow list", stream("GET", "/kv?redirect=no", rate=500_000), 6, 0.5),
    ("transaction", transaction, 1, 0.05),
    ("slow read-only transaction", stream("POST", "/txn?redirect=no", {"then": [LARGE_LIST]}, rate=100_000), 48, 1),
    ("slow writing transaction", stream("POST", "/txn?redirect=no", WRITE_AND_LIST, rate=100_000), 6, 1),
    ("lease", lease, 1, 0.1),
    ("long poll", long_poll, 8, 0.1),
    ("watch", stream("GET", "/watch?prefix=small/&initial", rate=None), 3, 0.1),
    ("slow watch", stream("GET", "/watch?previous", rate=100_000), 6, 0.5),
    ("slow watch of all keys", stream("GET", "/watch?initial", rate=500_000), 3, 0.5),
    ("backup", stream("GET", "/backup?redirect=no", rate=None), 1, 4),
    ("slow backup", stream("GET", "/backup?redirect=no", rate=20_000), 6, 0.5),
    ("etcd", etcd, 1, 0.1),
    ("etcd delete", etcd_delete, 1, 0.15),
    ("etcd lock", etcd_lock, 2, 0.2),
    ("slow etcd range", stream("POST", "/v3/kv/range", LARGE_RANGE, rate=100_000), 4, 1),
    ("slow etcd watch", etcd_watch, 6, 0.5),
    ("operator", operator, 1, 0.5),
]


class Clients:
    """All clients of a run."""

    def __init__(self, ports: list[int], leader: int) -> None:
        self.ports, self.leader = ports, leader
        self.stopping = threading.Event()
        self.is_warm = threading.Event()
        self.large_keys = 0
        self.all: list[Client] = []
        self.threads: list[threading.Thread] = []
        # Each client has at most one connection to a node, and one stream.
        self.connections_max = sum(count for _, _, count, _ in KINDS)

    def fill(self) -> None:
        """Writes keys until the store is full. Half of the large values are binary."""
        client = Client(self, "fill")
        for first in range(0, SMALL_KEYS, 500):
            steps = [{"put": {"key": f"small/{key:05d}", "value": "1234567"}} for key in range(first, first + 500)]
            client.call("POST", "/txn", {"then": steps})
        for number in range(4):
            client.call("PUT", f"/kv/largest/{number}", BINARY)
        while client.call("PUT", f"/kv/large/{self.large_keys:05d}", random.choice([TEXT, os.urandom(len(TEXT))])):
            self.large_keys += 1
        client.call("POST", "/cluster/snapshot")
        client.links[client.port].close()
        if client.statuses[507] != 1 or client.problems:
            raise SystemExit(f"soak: the store was not filled: {dict(client.statuses)} {client.problems}")

    def overwrite(self) -> None:
        """Overwrites large values at full speed until `is_warm` is set."""
        client = Client(self, "overwrite")
        while not self.is_warm.is_set():
            client.call("PUT", f"/kv/{client.large_key()}", TEXT)
        client.links[client.port].close()

    def start(self) -> None:
        for name, work, count, pause in KINDS:
            for _ in range(count):
                self.all.append(Client(self, name))
                self.threads.append(threading.Thread(target=self.all[-1].run, args=(work, pause), daemon=True))
                self.threads[-1].start()

    def stop(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def unreached(self) -> list[str]:
        """The goals that the load has not reached yet. It may be called while the clients run."""
        served = {client.name for client in self.all if any(200 <= status < 300 for status in list(client.statuses))}
        goals = [f"{name}: no request was served" for name, _, _, _ in KINDS if name not in served]
        if not any(client.statuses[507] for client in self.all):
            goals.append("the store has not stayed at its limit")
        return goals

    def report(self) -> list[str]:
        """Prints the responses of each kind of client, and returns their problems."""
        problems = []
        print("\n| clients | served | 429 | 507 | other refusals | cut off |\n| --- | --- | --- | --- | --- | --- |")
        for name, _, _, _ in KINDS:
            clients = [client for client in self.all if client.name == name]
            counts = sum((client.statuses for client in clients), collections.Counter[int]())
            served = sum(count for status, count in counts.items() if 200 <= status < 300)
            others = counts.total() - served - counts[429] - counts[507] - counts[0]
            print(f"| {name} | {served} | {counts[429]} | {counts[507]} | {others} | {counts[0]} |")
            problems += [f"{name}: {problem}" for client in clients for problem in client.problems][:3]
        return problems + self.unreached()
