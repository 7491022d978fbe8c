# Helpers of the benchmarks: preload, lists, watches, failover, and the raw speed of disk and loopback.
import base64
import contextlib
import http.client
import json
import os
import socket
import statistics
import subprocess
import threading
import time
import types

from parts import contenders
from lib.cluster import call, die_with_parent
from parts.wrk import wrk


def fill(cluster, name, count, bytes_each, say=None):
    """Writes `count` keys in transactions of about 1 MB. `name` is a format string for the key's number."""
    link = http.client.HTTPConnection("127.0.0.1", cluster.port)
    value = "v" * bytes_each
    each = max(1, min(500, 1_000_000 // (bytes_each + 100)))
    for first in range(0, count, each):
        steps = [
            {"put": {"key": name.format(number), "value": value}} for number in range(first, min(first + each, count))
        ]
        link.request("POST", "/txn", json.dumps({"then": steps}))
        answer = link.getresponse()
        text = answer.read()
        if answer.status != 200:
            raise SystemExit(f"the preload failed: {answer.status} {text[:200]}")
        if say and first // 100_000 != (first + each) // 100_000:
            say(f"{first + each:,} keys written")


def list_once(cluster, path):
    """Lists keys with curl, which is faster than Python. Returns the size in bytes and the duration in seconds."""
    command = ["curl", "-sf", "-o", "/dev/null", "-w", "%{size_download} %{time_total}"]
    command += ["-H", "Accept: application/x-ndjson", f"http://127.0.0.1:{cluster.port}{path}"]
    done = subprocess.run(command, capture_output=True, text=True, check=True, preexec_fn=die_with_parent)
    size, seconds = done.stdout.split()
    return int(size), float(seconds)


def watch(port, key):
    """Opens a watch on a key. Returns the connection after the response has started."""
    link = socket.create_connection(("127.0.0.1", port))
    link.sendall(f"GET /watch?key={key} HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n\r\n".encode())
    if not link.recv(4096).startswith(b"HTTP/1.1 200"):
        raise SystemExit("a watch was refused")
    return link


def failover(cluster, kills):
    """Kills the leader several times under load. Returns the seconds until the next successful write for each."""
    seconds = []
    method, path, body, headers = cluster.write("x")
    for _ in range(kills):
        cluster.wait_until_ready()
        cluster.find_leader()
        acknowledged, stop = [], threading.Event()

        def client(index):
            while not stop.is_set():
                port, began = cluster.ports[index], time.monotonic()
                try:
                    # The same placeholders as in load.lua.
                    target = path.replace("%d", str(index))
                    content = body.replace("%s", base64.b64encode(f"k{index}".encode()).decode())
                    status, answer, _ = call(port, method, target, content, headers, timeout=0.5)
                    if status == 307:
                        port = int(answer["Location"].split(":")[2].split("/")[0])
                        status, _, _ = call(port, method, target, content, headers, timeout=0.5)
                    if 200 <= status < 300:
                        acknowledged.append((began, time.monotonic()))
                        continue
                except (OSError, http.client.HTTPException):
                    pass
                time.sleep(0.005)

        clients = [threading.Thread(target=client, args=(index % 3,), daemon=True) for index in range(9)]
        for one in clients:
            one.start()
        contenders.wait_for("writes before a kill", lambda: len(acknowledged) > 100)
        killed = time.monotonic()
        process = cluster.processes.pop(cluster.leader)
        process.kill()
        first = []

        def is_over():
            first[:] = [end for began, end in list(acknowledged) if began > killed]
            return first

        contenders.wait_for(f"write after a kill of {cluster.name}", is_over)
        seconds.append(min(first) - killed)
        stop.set()
        for one in clients:
            one.join()
        process.wait()
        cluster.run(cluster.leader)
    return seconds


def sync_seconds(folder, count=100, bytes_each=4096):
    """The median time of a synced write over existing blocks."""
    file = os.open(os.path.join(folder, "sync"), os.O_CREAT | os.O_RDWR)
    for index in range(count):
        os.pwrite(file, bytes(bytes_each), bytes_each * index)
    os.fsync(file)
    times, content = [], bytes([1]) * bytes_each
    for index in range(count):
        began = time.monotonic()
        os.pwrite(file, content, index * bytes_each)
        os.fdatasync(file)
        times.append(time.monotonic() - began)
    os.close(file)
    return statistics.median(times)


def bare_server():
    """Starts a minimal HTTP server that handles one connection at a time. Returns its port."""
    answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
    listener = socket.create_server(("127.0.0.1", 0))

    def serve():
        while True:
            link, _ = listener.accept()
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # wrk stops with a request in flight. Requests are so small that each arrives in one read.
            with link, contextlib.suppress(ConnectionError):
                while link.recv(4096):
                    link.sendall(answer)

    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname()[1]


def round_trip_seconds(port, seconds, arguments):
    """The median time of an HTTP round trip over one connection."""
    server = types.SimpleNamespace(scheme="http", port=port)
    result = wrk(server, ("GET", "/", None, {}), 1, seconds, arguments)
    return result["p50"] / 1e6
