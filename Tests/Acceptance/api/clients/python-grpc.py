# Python's grpcio on etcd's API: python-grpc.py URL FOLDER [idle]
# Unlike Go's client, it neither repeats a call nor resumes a watch, so a broken stream shows.
import os
import pathlib
import queue
import sys
import time
import urllib.parse

import grpc

from steps import SMALL, STREAMED, TOKEN, check, run

# Longer than every time limit of the proxies for plain HTTP, and than the nodes' --idle-time.
IDLE_SECONDS = 80
METADATA = [("token", TOKEN)] if TOKEN else []

url, folder = urllib.parse.urlsplit(sys.argv[1]), sys.argv[2].encode()
trust = grpc.ssl_channel_credentials(pathlib.Path(os.environ["SSL_CERT_FILE"]).read_bytes())
channel = grpc.secure_channel(url.netloc, trust) if url.scheme == "https" else grpc.insecure_channel(url.netloc)


def message(*fields: bytes, first: int = 1) -> bytes:
    """A Protocol Buffer whose consecutive fields are bytes or messages."""
    def varint(number: int) -> bytes:
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)
    return b"".join(varint(tag << 3 | 2) + varint(len(field)) + field for tag, field in enumerate(fields, first))


def call(method: str, *fields: bytes, metadata: list[tuple[str, str]] = METADATA) -> bytes:
    return channel.unary_unary(f"/etcdserverpb.KV/{method}")(message(*fields), timeout=20, metadata=metadata)


def write() -> None:
    call("Put", folder + b"small", SMALL)


def stream() -> None:
    """A stream's requests add up to more than a proxy's limit for one body."""
    call("Put", folder + b"streamed", b"".join(STREAMED))
    check(b"".join(STREAMED) in call("Range", folder + b"streamed"), "another value")
    unknown_field = message(bytes(500_000), first=15)
    requests = [message(message(folder + b"x")) + unknown_field] * 10
    responses = channel.stream_stream("/etcdserverpb.Watch/Watch")(iter(requests), timeout=60, metadata=METADATA)
    check(sum(1 for _ in zip(requests, responses)) == len(requests), "responses are missing")
    responses.cancel()


def read() -> None:
    check(SMALL in call("Range", folder + b"small"), "another value")


def list_keys() -> None:
    check(folder + b"small" in call("Range", folder, folder[:-1] + b"0"), "a key is missing")


def watch(silence: float = 0) -> None:
    requests: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
    requests.put(message(message(folder + b"watched")))
    responses = channel.stream_stream("/etcdserverpb.Watch/Watch")(
        iter(requests.get, None), timeout=silence + 20, metadata=METADATA)
    try:
        next(responses)
        time.sleep(silence)
        call("Put", folder + b"watched", b"new")
        check(b"new" in next(responses), "no event")
        requests.put(message(message(folder + b"other")))
        next(responses)
    finally:
        requests.put(None)
        responses.cancel()


def refused() -> None:
    for metadata, code in [([], grpc.StatusCode.INVALID_ARGUMENT), (METADATA, grpc.StatusCode.PERMISSION_DENIED)]:
        try:
            call("Range", b"outside", metadata=metadata)
            check(False, "a key outside the folder was read")
        except grpc.RpcError as error:
            check(error.code() == code, error.code())


if sys.argv[3:] == ["idle"]:
    run(idle=lambda: watch(IDLE_SECONDS))
else:
    run(write=write, stream=stream, read=read, list=list_keys, watch=watch, **({"refused": refused} if TOKEN else {}))
