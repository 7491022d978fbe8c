# Runs h2load over HTTP/1.1 or HTTP/2, and encodes the calls of etcd's gRPC API for it.
import os
import re
import subprocess
import tempfile

from lib.cluster import die_with_parent

# Method, path, body and headers.
Request = tuple[str, str, bytes | None, dict[str, str]]


def grpc_call(method: str, *fields: bytes) -> Request:
    """A call of etcd's KV service. `fields` are the message's fields of type `bytes`, from number 1 on."""
    message = bytearray()
    for number, field in enumerate(fields, 1):
        message.append(number << 3 | 2)
        size = len(field)
        while size >= 0x80:
            message.append(size & 0x7F | 0x80)
            size >>= 7
        message.append(size)
        message += field
    headers = {"content-type": "application/grpc", "te": "trailers"}
    return "POST", f"/etcdserverpb.KV/{method}", b"\0" + len(message).to_bytes(4, "big") + message, headers


def run(port: int, request: Request, options: list[str], seconds: float, scheme: str = "http") -> tuple[str, list[int]]:
    """Returns the report of h2load, and the sorted latencies in microseconds."""
    method, path, body, headers = request
    # The log is in memory, because a file would share the disk with the servers' syncs.
    with tempfile.NamedTemporaryFile() as data, open(os.memfd_create("latencies")) as log:
        command = ["h2load", *options, f"--log-file=/proc/self/fd/{log.fileno()}", f"--header=:method: {method}"]
        command += [f"--header={name.lower()}: {value}" for name, value in headers.items()]
        if body is not None:
            data.write(body)
            data.flush()
            command.append(f"--data={data.name}")
        try:
            done = subprocess.run(
                [*command, f"{scheme}://127.0.0.1:{port}{path}"], capture_output=True, text=True, timeout=seconds + 30,
                pass_fds=[log.fileno()], preexec_fn=die_with_parent)
        except subprocess.TimeoutExpired:
            raise SystemExit(f"h2load did not finish: {method} {path} at port {port}")
        latencies = sorted(int(line.split()[2]) for line in log)
    if done.returncode or not latencies:
        raise SystemExit(f"h2load got no response to {method} {path} at port {port}: {done.stderr or done.stdout}")
    return done.stdout, latencies


def count(report: str, pattern: str) -> int:
    found = re.search(pattern, report)
    if not found:
        raise SystemExit(f"the report of h2load lacks {pattern}: {report}")
    return int(found[1])


def response_bytes(port: int, request: Request, is_http1: bool) -> int:
    """The size of the body of one response; 0 if its status is not 2xx. A failed call of gRPC has no body."""
    report, _ = run(port, request, ["--h1"] if is_http1 else [], 0)
    return count(report, r"\((\d+)\) data") if count(report, r"(\d+) 2xx") else 0


def load(
    port: int, request: Request, is_http1: bool, connections: int, in_flight: int, seconds: float, threads: int,
    scheme: str = "http",
) -> dict[str, int]:
    """Repeats one request. Returns the same fields as `wrk`, and the `bytes` of all response bodies.

    h2load ignores `grpc-status`, so the caller must verify the effect of the calls.
    """
    milliseconds = max(1, round(seconds * 1e3))
    options = [f"--clients={connections}", f"--threads={min(threads, connections)}", f"--duration={milliseconds}ms"]
    options.append("--h1" if is_http1 else f"--max-concurrent-streams={in_flight // connections}")
    report, latencies = run(port, request, options, seconds, scheme)
    return {
        "requests": count(report, r"(\d+) succeeded"),
        "microseconds": milliseconds * 1_000,
        "p50": latencies[len(latencies) // 2],
        "p99": latencies[len(latencies) * 99 // 100],
        "max": latencies[-1],
        "refused": sum(count(report, rf"(\d+) {status}xx") for status in (3, 4, 5)),
        "broken": count(report, r"(\d+) errored"),
        "late": count(report, r"(\d+) timeout"),
        "bytes": count(report, r"\((\d+)\) data"),
    }
