# Which requests the documented Caddyfile retries, for Tests/Acceptance/api/try-clients.
# Stand-ins replace the nodes, because a real election is too short to coincide with a health check.
import contextlib
import http.server
import pathlib
import ssl
import threading
from collections.abc import Iterator

from loading_node import QuietServer
from lib.cluster import Cluster, call, free_ports, wait_until
from lib.proxies import start_caddy


class StandIn(http.server.BaseHTTPRequestHandler):
    """Breaks the connection at the first request for each path below /break/, and answers all others with 200."""
    is_ready = True
    requests: list[str] = []

    def respond(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_first = self.path not in StandIn.requests
        StandIn.requests.append(self.path)
        if is_first and self.path.startswith("/break/"):
            return
        self.send_response(503 if self.path == "/readyz" and not StandIn.is_ready else 200)
        self.end_headers()

    do_GET = do_PUT = respond

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def stand_in(port: int) -> Iterator[None]:
    with QuietServer(("127.0.0.1", port), StandIn) as server:
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        try:
            yield
        finally:
            server.shutdown()


def check_retries(rast: pathlib.Path, folder: pathlib.Path, certificate: str) -> list[str]:
    """Returns a line for each request with an unexpected response or number of attempts."""
    cluster, port = Cluster("stand-ins", rast, folder), free_ports(1)[0]
    tls = ssl.create_default_context(cafile=certificate)
    errors = []

    def send(method: str, path: str) -> int:
        return call(port, method, path, b"x" if method == "PUT" else None, timeout=30, tls=tls, host="localhost")[0]

    def expect(method: str, path: str, status: int, attempts: int) -> None:
        found = (send(method, path), StandIn.requests.count(path))
        if found != (status, attempts):
            errors.append(f"caddy: {method} {path} returned {found[0]} after {found[1]} attempts")

    with contextlib.ExitStack() as stack:
        for node_port in cluster.ports.values():
            stack.enter_context(stand_in(node_port))
        stack.callback(start_caddy(cluster, port, folder).stop)
        wait_until("caddy has a stand-in", lambda: send("GET", "/") == 200)
        expect("GET", "/break/read", 200, attempts=2)
        expect("PUT", "/break/write", 502, attempts=1)

        # Two rounds of health checks ensure that Caddy has processed the first one.
        StandIn.is_ready = False
        StandIn.requests.clear()
        wait_until("caddy checks all stand-ins", lambda: len(StandIn.requests) >= 2 * len(cluster.ports), every=0.02)
        StandIn.is_ready = True
        expect("PUT", "/election", 200, attempts=1)
    return errors
