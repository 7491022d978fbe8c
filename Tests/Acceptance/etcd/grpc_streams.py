"""Checks the promises of streams (rules 24 and 42) on a cluster of processes."""
import json
import pathlib
import re
import struct
import subprocess

import grpc

from lib.cluster import NODES, Cluster, wait_until
from grpc_client import METHODS, TIMEOUT_SECONDS, Client, Stream, expect


def watch(cluster: Cluster, node: int, key: bytes, **fields: int) -> Stream:
    """A watch on a connection of its own, as `etcdctl watch` makes it."""
    stream = Client(cluster.ports[node], metadata=[("hasleader", "true")]).stream("Watch")
    stream.send(create_request={"key": key, **fields})
    expect(stream.receive().created, f"node {node} did not create a watch of {key!r}")
    return stream


def expect_event(stream: Stream, revision: int) -> None:
    while not (response := stream.receive()).events and not response.canceled:
        pass
    found = [event.kv.mod_revision for event in response.events]
    expect(found == [revision], f"expected an event at {revision}, got {response}")


def processor_nanoseconds(cluster: Cluster, node: int) -> int:
    threads = pathlib.Path(f"/proc/{cluster.running[node].pid}/task")
    return sum(int(path.read_text().split()[0]) for path in threads.glob("*/schedstat"))


def iterations(cluster: Cluster, node: int) -> int:
    return int(re.findall(rb"^rast_loop_seconds_count (\d+)", cluster.ask(node, "/metrics"), re.MULTILINE)[0])


def check_cost(cluster: Cluster, leader: int) -> None:
    """Writes cost a node about the same with and without many watches of other keys."""
    client = Client(cluster.ports[leader])
    stream = watch(cluster, leader, b"w/500/status")
    puts = [{"request_put": {"key": b"w/%d/status" % number}} for number in range(0, 1000, 10)]

    def cost() -> int:
        before = processor_nanoseconds(cluster, leader)
        for _ in range(50):
            expect_event(stream, client.call("Txn", success=puts).header.revision)
        return processor_nanoseconds(cluster, leader) - before
    alone = cost()
    for number in range(5000):
        stream.send(create_request={"key": b"w/%d/config" % number})
    expect(all(stream.receive().created for _ in range(5000)), "a watch was not created")
    beside = cost()
    expect(beside < 4 * alone, f"writes take {beside} ns beside 5,000 other watches, and {alone} ns alone")
    stream.cancel()


def check_keepalives(cluster: Cluster, leader: int, node: int) -> None:
    """A round to the quorum takes two iterations of the leader. Keepalives that come together share one."""
    lease = Client(cluster.ports[node]).call("LeaseGrant", TTL=600).ID
    message = METHODS["LeaseKeepAlive"].request(ID=lease).SerializeToString()
    before = iterations(cluster, leader)
    responses = subprocess.run(
        ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", "-H", "content-type: application/grpc",
         "--data-binary", "@-", cluster.url(node) + METHODS["LeaseKeepAlive"].path],
        input=(struct.pack(">BI", 0, len(message)) + message) * 1000, stdout=subprocess.PIPE, check=True,
        timeout=TIMEOUT_SECONDS).stdout
    size = 5 + struct.unpack_from(">BI", responses)[1]
    expect(len(responses) == 1000 * size, f"1,000 keepalives got {len(responses) / size} responses")
    lines = cluster.ask(node, "/v3/lease/keepalive", "POST", (json.dumps({"ID": str(lease)}) + "\n") * 1000, 60)
    expect(lines.count(b'"TTL":"600"') == 1000, f"1,000 keepalives in JSON got {lines[:200]!r}")
    spent = iterations(cluster, leader) - before
    expect(spent < 1000, f"2,000 keepalives at node {node} took {spent} iterations of the leader")


def check_purges(cluster: Cluster, leader: int) -> None:
    """Whatever shortens the history, watches on all threads of all nodes get their events first."""
    client = Client(cluster.ports[leader])
    streams = [watch(cluster, node, b"kept") for node in NODES for _ in range(2)]
    for _ in range(20):
        revision = client.call("Put", key=b"kept").header.revision
        last = client.call("Put", key=b"secret").header.revision
        client.call("Compact", revision=last)
        cluster.ask(leader, "/kv/secret?history", "DELETE")
        for stream in streams:
            expect_event(stream, revision)
    for stream in streams:
        stream.cancel()


def check_resumption(cluster: Cluster, leader: int) -> None:
    """A watch resumes before the history on all threads of all nodes, unless it has missed an event."""
    client = Client(cluster.ports[leader])
    start = client.call("Put", key=b"idle").header.revision + 1
    for key in (b"missed", b"secret", b"secret"):
        client.call("Put", key=key)
    cluster.ask(leader, "/kv/secret?history", "DELETE")
    streams = [watch(cluster, node, b"idle", start_revision=start) for node in NODES for _ in range(2)]
    revision = client.call("Put", key=b"idle").header.revision
    for stream in streams:
        expect_event(stream, revision)
        stream.send(create_request={"key": b"missed", "start_revision": start})
        expect(stream.receive().created and stream.receive().compact_revision > start, "a watch skips an event")
        stream.cancel()


def check_transfers(cluster: Cluster) -> None:
    """Streams that need a leader outlast its change, and may begin during one."""
    streams = [watch(cluster, node, b"moved") for node in NODES]
    for _ in range(3):
        transfer = subprocess.Popen(
            [cluster.rast, "transfer-leader", "--endpoints", cluster.url(1)], stdout=subprocess.DEVNULL)
        streams += [watch(cluster, node, b"moved") for node in NODES]
        expect(transfer.wait(TIMEOUT_SECONDS) == 0, "leadership was not transferred")
        revision = Client(cluster.ports[1]).call("Put", key=b"moved").header.revision
        for stream in streams:
            expect_event(stream, revision)
    for stream in streams:
        stream.cancel()


def check_removal(cluster: Cluster, leader: int, follower: int) -> None:
    """A removed node ends its streams so that Go resumes them."""
    stream = watch(cluster, follower, b"quiet")
    cluster.ask(leader, f"/cluster/members/{follower}", "DELETE", timeout=TIMEOUT_SECONDS)
    found = (stream.call.code(), stream.call.details())
    expect(found[0] == grpc.StatusCode.UNAVAILABLE and found[1] != "etcdserver: no leader", f"the end is {found}")
    stream.cancel()


def check_streams(cluster: Cluster) -> None:
    cluster.wait_until_ready()
    leader = cluster.leader()
    wait_until("the cluster takes writes", lambda: cluster.ask(leader, "/v3/kv/put", "POST", '{"key":"YQ=="}'))
    check_cost(cluster, leader)
    for node in NODES:
        check_keepalives(cluster, leader, node)
    check_purges(cluster, leader)
    check_resumption(cluster, leader)
    check_transfers(cluster)
    leader = cluster.leader()
    check_removal(cluster, leader, next(node for node in NODES if node != leader))
