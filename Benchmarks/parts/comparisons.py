# The tests of `compare`: their requests, their targets, and the measurement of one round.
import argparse
from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from parts import contenders
from parts import h2load
from parts import tls
from lib.cluster import call
from parts.wrk import wrk

IN_FLIGHT = 256
# h2load sends the same body with each call of gRPC, so all its tests use one of the preloaded keys.
KEY_NUMBER = "0"

# h2load sends the first three, wrk sends `open`, and handshakes.c the last two.
Transport = Literal["gRPC", "HTTP/2", "HTTP/1.1", "open", "new", "resumed"]
Figures = dict[str, Any]


class Target(NamedTuple):
    """A contender's node, and the transport to it."""

    contender: str
    transport: Transport
    is_follower: bool = False

    @property
    def name(self) -> str:
        return f"{self.contender} through a follower" if self.is_follower else self.contender


class Test(NamedTuple):
    title: str
    operation: Literal["put", "get", "local"]
    connections: int
    # The first is rast's leader, which the others are compared with.
    targets: tuple[Target, ...]


def against_nginx(transport: Transport) -> tuple[Target, ...]:
    return Target("rast", transport), Target("nginx", transport)


GRPC = Target("rast", "gRPC"), Target("rast", "gRPC", is_follower=True), Target("etcd", "gRPC")
HTTP2 = Target("rast", "HTTP/2"), Target("etcd", "gRPC"), Target("nginx", "HTTP/2")
TESTS = {
    "grpc-put": Test("gRPC Put, 32 connections", "put", 32, GRPC),
    "grpc-range": Test("gRPC Range, 32 connections", "get", 32, GRPC),
    "http2-put": Test("HTTP/2 PUT, 1 connection", "put", 1, HTTP2),
    "http2-get": Test("HTTP/2 GET, 1 connection", "get", 1, HTTP2),
    "http1-put": Test("HTTP/1.1 PUT, 256 connections", "put", IN_FLIGHT, against_nginx("HTTP/1.1")),
    "http1-get": Test("HTTP/1.1 GET, 256 connections", "get", IN_FLIGHT, against_nginx("HTTP/1.1")),
}
TLS_TESTS = {
    "get": Test("linearizable GET, 64 connections", "get", 64, against_nginx("open")),
    "local": Test("local GET, 64 connections", "local", 64, against_nginx("open")),
    "new": Test("new connections, 64 at once", "local", 64, against_nginx("new")),
    "resumed": Test("resumed connections, 64 at once", "local", 64, against_nginx("resumed")),
}
LONE_PUT = Test("PUT, one at a time", "put", 1, (Target("rast", "open"),))


def http_request(contender: contenders.Contender, test: Test, value: str) -> Any:
    return {"put": contender.write(value), "get": contender.read(), "local": contender.local()}[test.operation]


def repeat_with_h2load(
    contender: contenders.Contender, test: Test, transport: Transport, arguments: argparse.Namespace
) -> dict[str, int]:
    value, key = "v" * arguments.value, f"k{KEY_NUMBER}".encode()
    if transport != "gRPC":
        method, path, body, headers = http_request(contender, test, value)
        request = method, path.replace("%d", KEY_NUMBER), body.encode() if body else None, headers
    elif test.operation == "put":
        request = h2load.grpc_call("Put", key, value.encode())
    else:
        request = h2load.grpc_call("Range", key)
    is_http1, is_read = transport == "HTTP/1.1", test.operation != "put"
    port = contender.port if is_http1 else contender.http2_port()
    size = h2load.response_bytes(port, request, is_http1)
    # nginx stores nothing, and returns a short constant.
    if size < (arguments.value if is_read and contender.name != "nginx" else 1):
        raise SystemExit(f"compare: {contender.name} fails the first request of the test {test.title}")
    result = h2load.load(port, request, is_http1, test.connections, IN_FLIGHT, arguments.seconds, arguments.threads)
    if is_read:
        result["without the value"] = max(0, result["requests"] - result["bytes"] // size)
    return result


def check(contender: contenders.Contender, request: Any) -> None:
    """Checks that the node responds with 2xx, because wrk counts redirects as successful responses."""
    method, path, body, headers = request
    status, _, text = call(contender.port, method, path.replace("%d", KEY_NUMBER), body, headers, tls=contender.tls)
    if not 200 <= status < 300:
        raise SystemExit(f"compare: {contender.name} responds to {method} with {status}: {text[:200]!r}")


def send_load(
    contender: contenders.Contender, test: Test, transport: Transport, arguments: argparse.Namespace
) -> dict[str, int]:
    if transport in ("gRPC", "HTTP/2", "HTTP/1.1"):
        return repeat_with_h2load(contender, test, transport, arguments)
    request = http_request(contender, test, "v" * arguments.value)
    check(contender, request)
    if transport == "open":
        result = wrk(contender, request, test.connections, arguments.seconds, arguments)
    else:
        result = tls.handshakes(contender, request, transport, test.connections, arguments.seconds)
    check(contender, request)
    return result


def measure(contender: contenders.Contender, test: Test, target: Target, arguments: argparse.Namespace) -> Figures:
    def load() -> dict[str, int]:
        if target.is_follower:
            contender.select_follower()
        return send_load(contender, test, target.transport, arguments)
    return measure_load(contender, load, is_write=test.operation == "put")


def measure_load(contender: contenders.Contender, load: Callable[[], dict[str, int]], is_write: bool) -> Figures:
    """Returns the rate, latencies in ms, the CPU time of all nodes in µs per request, and any `problems`."""
    contender.find_leader()
    leader = contender.leader
    before = contender.counter() if is_write else None
    cpu = contender.cpu_seconds()
    result = load()
    cpu = contender.cpu_seconds() - cpu
    requests = result["requests"]
    errors = ("refused", "broken", "late", "without the value", "unexpected handshakes")
    problems = [f"{result[name]} {name}" for name in errors if result.get(name)]
    if not requests:
        problems.append("no request succeeded")
    contender.find_leader()
    if contender.leader != leader:
        problems.append("the leader changed")
    if before is not None and (applied := contender.counter() - before) < requests:
        problems.append(f"{requests} responses, but only {applied} writes applied")
    return {
        "rate": requests / (result["microseconds"] / 1e6),
        **{key: result[key] / 1e3 for key in ("p50", "p99", "max")},
        "cpu": cpu / max(1, requests) * 1e6,
        "requests": requests,
        "problems": problems,
    }
