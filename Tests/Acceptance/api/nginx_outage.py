# Requests through nginx while one node is down, and then two. For Tests/Acceptance/api/try-clients.
import collections
import ssl
import urllib.parse

from lib.cluster import call, wait_until

# A proxy that decodes the path or merges slashes would turn this into another key.
KEY = "/kv/outage//a%2Fb%3F"


def lose_nodes(url, cluster, certificate):
    """Kills both followers in turn. Returns a line for each kind of unexpected response."""
    port, tls = urllib.parse.urlsplit(url).port, ssl.create_default_context(cafile=certificate)
    failures = collections.Counter()

    def send(method, path, *expected):
        status = call(port, method, path, b"x" if method == "PUT" else None, timeout=30, tls=tls, host="localhost")[0]
        if status not in expected:
            failures[f"nginx with {len(cluster.running)} of 3 nodes: {method} {path} returned {status}"] += 1

    cluster.ask(1, KEY, "PUT", b"x")
    survivor = cluster.leader()
    first, second = (node for node in cluster.ports if node != survivor)
    cluster.running.pop(first).kill()
    for base in ["/store", ""] * 10:
        send("GET", base + KEY, 200)
        send("PUT", base + KEY, 200)
    send("POST", "/store/raft/hello", 403)

    cluster.running.pop(second).kill()
    wait_until("the leader steps down", lambda: call(cluster.ports[survivor], "GET", "/readyz")[0] == 503)
    for base in ["/store", ""] * 10:
        # The survivor's 503 makes nginx mark it as failed, like the two dead nodes.
        send("PUT", f"{base}{KEY}?timeout=100ms", 502, 503)
        send("GET", f"{base}{KEY}?consistency=local", 200)
        send("GET", f"{base}/status", 200)
    return [f"{failure}, {count} times" for failure, count in failures.items()]
