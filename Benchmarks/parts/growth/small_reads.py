# Requests a small key every 10 ms, and measures how long the responses take. Runs in a process of its own.
import contextlib
import gc
import select
import socket
import time

SECONDS_BETWEEN = 0.01
REQUEST = b"GET /kv/small HTTP/1.1\r\nHost: localhost\r\n\r\n"


class Client:
    """Sends each request on a connection that waits for no other response, so that requests do not delay others."""

    def __init__(self, ports, port):
        self.ports, self.port = ports, port
        # Connections to the current port.
        self.idle = {}
        # The connections that wait for a response, with their ports and the times of their requests.
        self.waiting = {}
        # The times of requests to send again.
        self.failed = []
        self.poll = select.epoll()
        self.times = []
        # The times of requests that got an error at least once.
        self.refused = set()

    def send(self, began):
        if self.idle:
            _, link = self.idle.popitem()
        else:
            link = socket.create_connection(("127.0.0.1", self.port))
            self.poll.register(link, select.EPOLLIN)
        self.waiting[link.fileno()] = link, self.port, began
        with contextlib.suppress(ConnectionError):  # Then the connection is also readable.
            link.sendall(REQUEST)

    def receive(self, timeout):
        for number, _ in self.poll.poll(max(0, timeout)):
            if number in self.idle:
                self.idle.pop(number).close()
            if number not in self.waiting:
                continue
            link, port, began = self.waiting.pop(number)
            try:
                status = link.recv(4096)[9:12]
            except ConnectionError:
                status = b""
            if status == b"200":
                self.times.append(time.monotonic() - began)
            else:
                self.failed.append(began)
                # A redirect leads to the leader, and is no error.
                if status != b"307":
                    self.refused.add(began)
                self.select_port_after(port)
            if status == b"200" and port == self.port:
                self.idle[number] = link
            else:
                link.close()

    def select_port_after(self, port):
        self.port = self.ports[(self.ports.index(port) + 1) % len(self.ports)]
        while self.idle:
            self.idle.popitem()[1].close()


def measure(send, ports, port, seconds):
    """Sends the response times in seconds, and the number of requests that got an error. These are sent again."""
    gc.disable()
    client = Client(ports, port)
    due = time.monotonic()
    end = due + seconds
    while due < end or client.waiting or client.failed:
        if time.monotonic() < due:
            client.receive(due - time.monotonic())
            continue
        if due > end + 30:
            raise SystemExit("small_reads: no response for 30 s")
        failed, client.failed = client.failed, []
        for began in failed:
            client.send(began)
        if due < end:
            client.send(time.monotonic())
        due += SECONDS_BETWEEN
    send((client.times, len(client.refused)))
