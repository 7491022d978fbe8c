# Stands in for a node that loads a large store, for Tests/Acceptance/api/try-clients.
import http.server
import threading


class NotReady(http.server.BaseHTTPRequestHandler):
    def refuse(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if "text/event-stream" not in self.headers.get("Accept", ""):
            self.send_error(503)
            return
        # Like a node, it asks an EventSource to reconnect, which would give up after an error status.
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        self.wfile.write(b"retry: 1000\n\n")

    do_GET = do_PUT = do_HEAD = refuse

    def log_message(self, *_: object) -> None:
        pass


class QuietServer(http.server.ThreadingHTTPServer):
    def handle_error(self, *_: object) -> None:
        """Proxies reset a connection when they have seen its status."""


def answer_not_ready(port: int, seconds: float) -> None:
    with QuietServer(("127.0.0.1", port), NotReady) as server:
        threading.Timer(seconds, server.shutdown).start()
        server.serve_forever(0.05)
