# The large requests that `growth` sends beside small ones.
#
# Each kind is a function that prepares the cluster and returns steps. Each step runs in a thread of its own, again and
# again, with a client of its own.
import collections
import itertools
import json
import os
import select
import socket
import threading
import time

from parts.growth.probes import fill, watch

MIB = 1 << 20


def request(method, path, body=b"", fields="Connection: close\r\n"):
    """A request, which is the last one on its connection unless `fields` says otherwise."""
    head = f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{fields}"
    if method != "GET" and "chunked" not in fields:
        head += f"Content-Length: {len(body)}\r\n"
    return head.encode() + b"\r\n" + body


def transaction(**members):
    return request("POST", "/txn", json.dumps(members).encode())


class Client:
    """Sends requests to the leader, and keeps the statuses of the responses."""

    def __init__(self, cluster):
        self.ports, self.port = cluster.ports, cluster.port
        self.statuses = []
        self.buffer = bytearray(MIB)

    def send(self, content):
        status = self.exchange(content)
        if status in ("307", "503"):
            self.port = self.ports[(self.ports.index(self.port) + 1) % len(self.ports)]
            time.sleep(0.001)
        if status != "307":
            self.statuses.append(status)

    def exchange(self, content):
        """Returns the status after the end of the response."""
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=30) as link:
                try:
                    link.sendall(content)
                except ConnectionError:
                    pass  # The server can refuse a request before it has all of it.
                status = link.recv(MIB)[9:12].decode()
                while link.recv_into(self.buffer):
                    pass
                return status or "closed"
        except OSError as error:
            return type(error).__name__

    def send_pipelined(self, contents, connections=50):
        """Sends requests over several connections at once, without waiting for responses in between."""
        links = [socket.create_connection(("127.0.0.1", self.port), timeout=30) for _ in range(connections)]
        for index, link in enumerate(links):
            link.sendall(b"".join(contents[index::connections]))
        for index, link in enumerate(links):
            text = b""
            while text.count(b"HTTP/1.1 ") < len(contents[index::connections]) and (more := link.recv(MIB)):
                text += more
            self.statuses += [response[:3].decode() for response in text.split(b"HTTP/1.1 ")[1:]]
            link.close()


def sends(*contents):
    """A step that sends these requests."""

    def step(client):
        for content in contents:
            client.send(content)

    return step


def nothing(cluster, seconds):
    return []


def refused_transactions(cluster, seconds):
    return 8 * [sends(transaction(**{"if": 130_000 * [{"key": "a", "version": 0}]}))]


def listing_transactions(cluster, seconds):
    fill(cluster, "listed/{}", 10_000, 60)
    return 4 * [sends(transaction(then=7 * [{"list": {"prefix": "listed/", "limit": 10_000}}]))]


class Watchers:
    """Watchers of the key `large`. Those that the server disconnects connect again."""

    def __init__(self, cluster, count, events):
        self.port, self.count, self.events = cluster.port, count, events
        self.links = {}
        self.poll = select.epoll()
        self.received = time.monotonic()
        self.connect()

    def connect(self):
        while len(self.links) < self.count:
            link = watch(self.port, "large")
            self.links[link.fileno()] = link
            self.poll.register(link, self.events | select.EPOLLRDHUP)

    def step(self, client):
        """Receives available data, if this is among the events."""
        for number, events in self.poll.poll(0.1):
            try:
                is_open = self.receive(self.links[number], events, client.buffer)
            except OSError:
                is_open = False
            if not is_open:
                self.links.pop(number).close()
                client.statuses.append("disconnected")
        try:
            self.connect()
        except (OSError, SystemExit):
            client.statuses.append("watch refused")
            time.sleep(0.1)

    def receive(self, link, events, buffer):
        """Returns whether the connection is still open."""
        if not events & select.EPOLLIN:
            return False
        self.received = time.monotonic()
        return link.recv_into(buffer) > 0


def large_events(cluster, seconds):
    watchers = Watchers(cluster, 100, select.EPOLLIN)
    puts = itertools.cycle([request("PUT", "/kv/large", MIB * character) for character in (b"x", b"\0")])

    def write(client):
        client.send(next(puts))
        time.sleep(0.1)
        while time.monotonic() < watchers.received + 0.1:
            time.sleep(0.01)

    return [watchers.step, write]


def stalled_watchers(cluster, seconds):
    watchers = Watchers(cluster, 900, 0)
    return [watchers.step, sends(request("PUT", "/kv/large", MIB * b"x"))]


def json_zeros(cluster, seconds):
    Client(cluster).send(request("PUT", "/kv/large", bytes(MIB)))
    return 4 * [sends(request("GET", "/kv/large?format=json"))]


def range_deletes(cluster, seconds):
    """Two deletes a second, of keys that are written before."""
    count = max(1, round(2 * seconds))
    for index in range(count):
        fill(cluster, f"range{index}/{{}}", 10_000, 60)
    deletes = iter([request("DELETE", f"/kv?prefix=range{index}/") for index in range(count)])

    def delete(client):
        if content := next(deletes, None):
            client.send(content)
        time.sleep(0.5)

    return [delete]


def put_transactions(cluster, seconds):
    def puts(client):
        return [{"put": {"key": f"put{client}/{index}", "value": 60 * "v"}} for index in range(1_000)]

    return [sends(transaction(then=puts(client))) for client in range(10)]


def long_polls(cluster, seconds):
    links = []
    poll = b"GET /kv/polled?wait=30s HTTP/1.1\r\nHost: localhost\r\n\r\n"

    def step(client):
        try:
            while len(links) < 1_000:
                links.append(socket.create_connection(("127.0.0.1", client.port), timeout=30))
            for link in links:
                link.sendall(poll)
            time.sleep(0.2)
            client.send(request("PUT", "/kv/polled", b"x"))
            statuses = [link.recv(4096)[9:12].decode() for link in links]
        except OSError as error:
            statuses = [type(error).__name__]
        client.statuses += statuses
        # After a change of leader, all of them connect to another node.
        if set(statuses) != {"200"}:
            while links:
                links.pop().close()

    Client(cluster).send(request("PUT", "/kv/polled", b"x"))
    return [step]


def leases(cluster, seconds):
    """Grants 2,000 leases of 2 s with a key each, and extends all of them at once, so that they expire together."""
    ids = [str(1 + index) for index in range(2_000)]
    grants = [request("POST", "/leases", json.dumps({"ttl": "2s", "id": id}).encode(), "") for id in ids]
    keepalives = [request("POST", f"/leases/{id}/keepalive", fields="") for id in ids]
    puts = [{"put": {"key": f"leased/{id}", "value": "v", "lease": id}} for id in ids]

    def step(client):
        client.send_pipelined(grants)
        client.send(transaction(then=puts[:1_000]))
        client.send(transaction(then=puts[1_000:]))
        client.send_pipelined(keepalives)
        time.sleep(2.2)

    return [step]


def lists(cluster, seconds):
    fill(cluster, "listed/{}", 100_000, 60)
    fields = "Accept: application/x-ndjson\r\nConnection: close\r\n"
    return 4 * [sends(request("GET", "/kv?prefix=listed/", fields=fields))]


def chunks(cluster, seconds):
    lines = [b"%05d,42\n" % index for index in range(17_000)]
    body = b"".join(b"%x\r\n%s\r\n" % (len(line), line) for line in lines) + b"0\r\n\r\n"
    return 4 * [sends(request("PUT", "/kv/report.csv", body, "Transfer-Encoding: chunked\r\nConnection: close\r\n"))]


KINDS = {
    "nothing": nothing,
    "refused transactions with 130,000 conditions": refused_transactions,
    "transactions with seven lists of 10,000 keys": listing_transactions,
    "a value of 1 MiB to 100 watchers": large_events,
    "1 MiB of zero bytes as JSON": json_zeros,
    "range deletes of 10,000 keys": range_deletes,
    "10,000 puts by transactions": put_transactions,
    "1,000 long polls that end together": long_polls,
    "2,000 leases that expire together": leases,
    "lists of 100,000 keys": lists,
    "PUTs of 1 MiB, and 900 watchers that read nothing": stalled_watchers,
    "values in 17,000 chunks": chunks,
}


def run(send, prepare, cluster, seconds, over):
    """Sends None when the load begins, and after its end the number of responses with each status."""
    steps = prepare(cluster, seconds)
    clients = [Client(cluster) for _ in steps]
    # Leave the processors to the cluster and the small requests.
    os.nice(10)

    def repeat(step, client):
        while not over.is_set():
            step(client)

    for step, client in zip(steps, clients):
        threading.Thread(target=repeat, args=(step, client), daemon=True).start()
    send(None)
    over.wait()
    send(collections.Counter(status for client in clients for status in client.statuses))
