"""Requests that several benchmarks need: the preload of named keys, and watches."""
import socket

from parts import contenders


def fill(cluster: contenders.Rast, name: str, count: int, bytes_each: int) -> None:
    """Writes `count` keys in transactions of about 1 MB. `name` is a format string for the key's number."""
    value = "v" * bytes_each
    each = max(1, min(500, 1_000_000 // (bytes_each + 100)))
    for first in range(0, count, each):
        numbers = range(first, min(first + each, count))
        steps = [{"put": {"key": name.format(number), "value": value}} for number in numbers]
        cluster.ask("POST", "/txn", {"then": steps})


def open_request(port: int, target: str, fields: str = "") -> socket.socket:
    """Sends a GET. Returns the connection after the response has started."""
    link = socket.create_connection(("127.0.0.1", port))
    link.sendall(f"GET {target} HTTP/1.1\r\nHost: localhost\r\n{fields}\r\n".encode())
    if not link.recv(4096).startswith(b"HTTP/1.1 200"):
        raise SystemExit(f"GET {target} was refused")
    return link


def watch(port: int, key: str) -> socket.socket:
    return open_request(port, f"/watch?key={key}", "Accept: text/event-stream\r\n")
