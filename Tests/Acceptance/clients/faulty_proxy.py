"""A TLS proxy for one node, below the path /store, that injects faults into writes and watches."""
import contextlib
import http.client
import http.server
import json
import ssl
import threading
import time

from lib.cluster import call

# A fault is one of these constants, a status with a JSON body, or the bytes of a stream that then breaks.
LOST_RESPONSE = "the node applies the request, but the client gets no response"
FROZEN_STREAM = "the node's stream stays open, but is silent after its first line"
SLOW_RESPONSE = "the response takes 1.5 s"


class FaultyProxy(http.server.ThreadingHTTPServer):
    def __init__(self, cluster):
        super().__init__(("127.0.0.1", 0), Handler)
        self.cluster = cluster
        self.url = f"https://127.0.0.1:{self.server_port}/store"
        self.faults = iter(())
        self.faulty_methods = {"PUT", "POST", "DELETE"}
        self.requests = []
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cluster.secrets.folder / "node.pem", cluster.secrets.folder / "node-key.pem")
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError):
            super().handle()

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        assert self.path.startswith("/store/"), self.path
        path = self.path.removeprefix("/store")
        self.server.requests.append(
            {"path": path, "headers": self.headers, "body": body, "port": self.client_address[1]})
        may_fail = self.command in self.server.faulty_methods or path.startswith("/watch")
        fault = next(self.server.faults, None) if may_fail else None
        self.close_connection = fault == LOST_RESPONSE or isinstance(fault, bytes)
        if isinstance(fault, bytes):
            self.wfile.write(b"HTTP/1.1 200 OK\r\nRast-Revision: 4\r\nConnection: close\r\n\r\n" + fault)
        elif fault == FROZEN_STREAM or (not fault and path.startswith("/watch")):
            self.relay_stream(path, is_frozen=bool(fault))
        elif isinstance(fault, tuple):
            self.respond(fault[0], json.dumps(fault[1]).encode())
        else:
            cluster = self.server.cluster
            status, fields, content = call(
                cluster.ports[1], self.command, path, body, dict(self.headers), 30, cluster.secrets.context)
            if fault == SLOW_RESPONSE:
                time.sleep(1.5)
            if fault != LOST_RESPONSE:
                self.respond(status, content, fields.get("Rast-Revision", 0))

    do_GET = do_PUT = do_POST = do_DELETE = relay

    def relay_stream(self, path: str, is_frozen: bool) -> None:
        cluster = self.server.cluster
        node = http.client.HTTPSConnection("127.0.0.1", cluster.ports[1], timeout=30, context=cluster.secrets.context)
        self.close_connection = True
        with contextlib.closing(node), contextlib.suppress(http.client.HTTPException):
            node.request("GET", path, headers=dict(self.headers))
            response = node.getresponse()
            revision = response.getheader("Rast-Revision", 0)
            head = f"HTTP/1.1 {response.status} Status\r\nRast-Revision: {revision}\r\nConnection: close\r\n\r\n"
            self.wfile.write(head.encode() + response.readline())
            if is_frozen:
                # Returns when the client gives up.
                self.rfile.read(1)
            else:
                self.wfile.writelines(response)

    def respond(self, status, content, revision=0):
        head = f"HTTP/1.1 {status} Status\r\nRast-Revision: {revision}\r\nContent-Length: {len(content)}\r\n\r\n"
        self.wfile.write(head.encode() + content)
