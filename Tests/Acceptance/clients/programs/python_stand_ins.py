"""Servers on loopback that fail in ways that the tests of the Python package choose."""
import contextlib
import http.server
import json
import socket
import threading
import time
from urllib.parse import urlsplit


class Relay:
    """Passes TCP connections on to a node, like a load balancer."""

    def __init__(self, url):
        self.node = urlsplit(url)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"https://127.0.0.1:{self.listener.getsockname()[1]}"
        self.sockets = []
        self.forgotten = set()
        self.is_frozen = False
        threading.Thread(target=self.accept, daemon=True).start()

    def forget(self):
        """The existing connections fall silent, but new ones work."""
        self.forgotten = set(self.sockets)

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                pair = [self.listener.accept()[0], socket.create_connection((self.node.hostname, self.node.port))]
                self.sockets += pair
                for ends in (pair, pair[::-1]):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not self.is_frozen and source not in self.forgotten:
                    target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        for each in [self.listener, *self.sockets]:
            with contextlib.suppress(OSError), each:
                each.shutdown(socket.SHUT_RDWR)


class FakeNode(http.server.ThreadingHTTPServer):
    """Reports a cluster id, and answers other requests with the status and body that `respond(request)` returns.

    A body that is a list is sent slowly, part by part. The status None closes the connection without a response.
    """

    request_queue_size = 128

    def __init__(self, respond, cluster_id="a", latency=0):
        super().__init__(("127.0.0.1", 0), FakeHandler)
        self.respond = respond
        self.cluster_id = cluster_id
        self.latency = latency
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.requests = []
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def header_values(self, name):
        return [request[name] for request in self.requests]

    def handle_error(self, *_):
        """Clients that give up are part of the tests."""

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()


class FakeHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        time.sleep(self.server.latency)
        if self.path == "/status":
            status, body = 200, {"cluster": {"id": self.server.cluster_id}}
        else:
            self.server.requests.append(self.headers)
            status, body = self.server.respond(self)
        if status is None:
            self.close_connection = True
            return
        parts = body if isinstance(body, list) else [json.dumps(body).encode()]
        self.wfile.write(f"HTTP/1.1 {status} Status\r\nContent-Length: {sum(map(len, parts))}\r\n"
                         "Retry-After: 1\r\nRast-Revision: 2\r\n\r\n".encode() + parts[0])
        for part in parts[1:]:
            time.sleep(0.1)
            self.wfile.write(part)

    do_GET = do_PUT = do_POST = do_DELETE = answer
