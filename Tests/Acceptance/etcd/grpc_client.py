"""A client of etcd's gRPC API, made of Debian's grpcio, protobuf and .proto files. scripts/setup provides them."""
import pathlib
import queue
import re
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from lib.cluster import ROOT

Metadata = Sequence[tuple[str, str]]

PROTO_FOLDER = ROOT / ".build-tools/etcd-proto"
PROTO_FILES = ("mvccpb/kv.proto", "authpb/auth.proto", "etcdserverpb/rpc.proto", "v3lockpb/v3lock.proto",
               "v3electionpb/v3election.proto")
# No call of a test waits longer.
TIMEOUT_SECONDS = 60


def expect(holds: object, failure: str) -> None:
    if not holds:
        raise SystemExit(failure)


def without_extensions(source: str) -> str:
    """Removes the options for Go and for the JSON gateway, and the folders of the remaining imports."""
    source = re.sub(r'import "(gogoproto|google|protoc-gen-openapiv2)/.*|option \(gogoproto\..*', "", source)
    source = re.sub(r"option \(google\.api\.http\) = \{.*?\};", "", source, flags=re.DOTALL)
    source = re.sub(r"^option \(grpc\.gateway\..*?^\};", "", source, flags=re.DOTALL | re.MULTILINE)
    return re.sub(r'import ".*/', 'import "', source)


class Method(NamedTuple):
    path: str
    # The classes of its messages.
    request: Any
    response: Any


def compile_methods() -> dict[str, Method]:
    """All methods of etcd, by names such as `Range`."""
    with tempfile.TemporaryDirectory() as folder:
        for name in PROTO_FILES:
            source = next(PROTO_FOLDER.rglob(name), None)
            if source is None:
                raise SystemExit(f"{name} is missing in {PROTO_FOLDER}: run scripts/setup")
            pathlib.Path(folder, source.name).write_text(without_extensions(source.read_text()))
        names = [pathlib.Path(name).name for name in PROTO_FILES]
        subprocess.run(["protoc", "--descriptor_set_out=all", *names], cwd=folder, check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(folder, "all").read_bytes()).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    classes = message_factory.MessageFactory(pool).GetMessages(names)
    return {
        method.name: Method(f"/{file.package}.{service.name}/{method.name}",
                            classes[method.input_type[1:]], classes[method.output_type[1:]])
        for file in files for service in file.service for method in service.method}


METHODS = compile_methods()


class Stream:
    """A call with any number of messages in both directions."""

    def __init__(self, method: Method, start: Callable[[Iterator[bytes]], Any]) -> None:
        self.method = method
        self.requests: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        self.call = start(iter(self.requests.get, None))

    def send(self, **fields: Any) -> None:
        self.requests.put(self.method.request(**fields).SerializeToString())

    def close_half(self) -> None:
        self.requests.put(None)

    def receive(self) -> Any:
        return self.method.response.FromString(next(self.call))

    def cancel(self) -> None:
        self.call.cancel()
        self.close_half()


class Client:
    """One connection. With `ca` it uses TLS, where grpcio requires that ALPN selects HTTP/2."""

    def __init__(self, port: int, ca: pathlib.Path | None = None, metadata: Metadata = ()) -> None:
        self.metadata = metadata
        target = f"ipv4:127.0.0.1:{port}"
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1),
                   ("grpc.max_receive_message_length", -1)]
        self.channel = (grpc.secure_channel(target, grpc.ssl_channel_credentials(ca.read_bytes()), options) if ca
                        else grpc.insecure_channel(target, options))

    def start(self, name: str, /, **fields: Any) -> Any:
        """Returns a future of the response."""
        method = METHODS[name]
        send = self.channel.unary_unary(method.path, response_deserializer=method.response.FromString)
        return send.future(method.request(**fields).SerializeToString(), TIMEOUT_SECONDS, self.metadata)

    def call(self, name: str, /, **fields: Any) -> Any:
        return self.start(name, **fields).result()

    def stream(self, name: str) -> Stream:
        send = self.channel.stream_stream(METHODS[name].path)
        return Stream(METHODS[name], lambda requests: send(requests, TIMEOUT_SECONDS, self.metadata))
