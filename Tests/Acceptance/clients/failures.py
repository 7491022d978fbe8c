"""Scenarios in which the cluster fails. All variants go through each failure together."""
import contextlib
import itertools
import json
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from faulty_proxy import FROZEN_STREAM, LOST_RESPONSE, SLOW_RESPONSE, FaultyProxy
from lib.cluster import NODES, SMALL_FILES, Cluster, wait_until
from lib.cluster import call as http_call
from remote import equal


class Service:
    """A typical application: it watches and follows its settings, is registered, and holds a lock."""

    def __init__(self, rast, scenario, ttl, **options):
        self.rast = rast.another(**options)
        self.prefix = f"{scenario}/{rast.name}"
        self.lock_key = f"lock/{self.prefix}"
        self.setting = f"{self.prefix}/setting"
        revision = rast.put(self.setting, "first")
        self.watch = self.rast.start("watch", self.setting, since=revision - 1)
        self.follow = self.rast.start("follow", self.setting)
        self.registration = self.rast.start("register", f"{self.prefix}/address", "here", ttl=ttl)
        self.lock = self.rast.start("lock", self.lock_key, ttl=ttl)
        equal(self.watch.next()["value"], "first")
        self.await_setting("first")
        self.registration.next()
        self.fence = self.lock.next()["fence"]

    def await_setting(self, value):
        wait_until(f"{self.prefix} follows the change", lambda: self.follow.next() == {self.setting: value}, every=0)

    def await_registration(self, observer):
        wait_until(f"{self.prefix} is registered", lambda: observer.get(f"{self.prefix}/address") == "here")

    def stop(self, has_lost_lock=True):
        if has_lost_lock:
            self.lock.release_lost()
        else:
            self.lock.release()
        self.registration.release()
        self.rast.close()


def a_frozen_node_costs_no_lock(site, clients):
    """check-stress freezes nodes only briefly. Here, the clients' node stays frozen for longer than their TTL."""
    for role in ("leader", "follower"):
        leader = site.cluster.leader()
        node = leader if role == "leader" else leader % len(NODES) + 1
        endpoints = [site.cluster.url(each) for each in (node, *NODES)]
        services = [Service(rast, role, ttl=10, endpoints=endpoints) for rast in clients]
        site.cluster.running[node].send_signal(signal.SIGSTOP)
        for each in services:
            each.rast.put(each.setting, "second")
            # A watch that waited for the missing progress event would take longer.
            equal(each.watch.next(seconds=12)["value"], "second")
            each.await_setting("second")
        time.sleep(10)
        for each in services:
            equal(each.rast.entry(each.lock_key)["revision"], each.fence)
            each.stop(has_lost_lock=False)
        site.cluster.running[node].send_signal(signal.SIGCONT)
        site.cluster.wait_until_ready()


def a_frozen_stream_is_noticed_although_other_requests_succeed(site, clients) -> None:
    """As behind a load balancer, which sends each request to another node."""
    revision = clients[0].put("balanced/setting", "first")
    with contextlib.ExitStack() as stack:
        proxies = [stack.enter_context(FaultyProxy(site.cluster)) for _ in range(2 * len(clients) + 1)]
        for proxy in proxies:
            proxy.faults = iter([FROZEN_STREAM])
        urls = (proxy.url for proxy in proxies)
        others = [rast.another(endpoints=next(urls)) for rast in [*clients, *clients]]
        watches = [rast.start("watch", "balanced/", since=revision) for rast in others[:len(clients)]]
        follows = [rast.start("follow", "balanced/") for rast in others[len(clients):]]
        command = subprocess.Popen(
            [site.cluster.rast, "watch", "balanced/", "--since", str(revision), "--count", "1", "--endpoints",
             next(urls)], env=site.environment, stdout=subprocess.PIPE, text=True)
        stack.callback(command.kill)
        for follow in follows:
            equal(follow.next(), {"balanced/setting": "first"})
        wait_until("all streams are open", lambda: all(
            any(each["path"].startswith("/watch") for each in proxy.requests) for proxy in proxies))
        # A stream without the requested progress events may be silent for 20 s.
        deadline = time.monotonic() + 15
        clients[0].put("balanced/setting", "second")
        for watch in watches:
            equal(watch.next()["value"], "second")
        for follow in follows:
            equal(follow.next(), {"balanced/setting": "second"})
        assert "second" in command.communicate(timeout=60)[0]
        assert time.monotonic() < deadline
        equal([each["path"] for proxy in proxies for each in proxy.requests if "/readyz" in each["path"]], [])
        for rast in others:
            rast.close()


@contextlib.contextmanager
def slow_proxy(site) -> Iterator[FaultyProxy]:
    with FaultyProxy(site.cluster) as proxy:
        proxy.faults, proxy.faulty_methods = itertools.repeat(SLOW_RESPONSE), {"GET"}
        yield proxy


def a_client_stays_with_its_node_if_all_nodes_are_slow(site, clients) -> None:
    def check(rast) -> None:
        with slow_proxy(site) as first, slow_proxy(site) as second:
            rast = rast.another(endpoints=[first.url, second.url])

            def uses_one_node() -> bool:
                first.requests, second.requests = [], []
                rast.start("get", "absent", timeout=0.5).fails("unreachable")
                equal(rast.get("absent"), None)
                return not (first.requests and second.requests)
            wait_until(f"{rast.name} has learned that both nodes are slow", uses_one_node, seconds=60, every=0)
            rast.close()
    with ThreadPoolExecutor(len(clients)) as threads:
        list(threads.map(check, clients))


def a_client_leaves_a_slow_node_for_a_fast_one(site, clients) -> None:
    """The first call stays at the second node, because it has doubled its patience by then."""
    def check(rast) -> None:
        with slow_proxy(site) as first, slow_proxy(site) as second, FaultyProxy(site.cluster) as fast:
            rast = rast.another(endpoints=[first.url, second.url, fast.url])
            equal([rast.get("absent"), rast.get("absent")], [None, None])
            assert any(request["path"].startswith("/kv") for request in fast.requests), rast.name
            rast.close()
    with ThreadPoolExecutor(len(clients)) as threads:
        list(threads.map(check, clients))


def a_revoked_token_is_reported_and_can_be_replaced(site, clients):
    file = site.folder / "rotated.token"
    grants = ["--grant", "revoked/:rw", "--grant", "lock/revoked/:rw"]
    file.write_text(site.run("token", "create", "old", *grants))
    services = [Service(rast, "revoked", ttl=3, token_file=str(file)) for rast in clients]
    site.run("token", "revoke", "old")
    for each in services:
        each.watch.fails("unauthorized")
        each.rast.start("put", each.setting, "refused").fails("unauthorized")
        equal(each.lock.next(), "lost")
        wait_until("the lock is no longer held", lambda: not each.lock.is_held())
        wait_until("the registration expires", lambda: clients[0].get(f"{each.prefix}/address") is None)
        wait_until("the lock expires", lambda: clients[0].get(each.lock_key) is None)
        clients[0].put(each.setting, "second")
    file.write_text(site.run("token", "create", "new", *grants))
    for each in services:
        each.await_setting("second")
        each.await_registration(clients[0])
        each.stop()


def a_lock_that_survives_an_outage_stays_with_its_holder(site, clients):
    """Only the responses to renewals are lost, so the leases survive, as they do while a cluster has no leader."""
    with FaultyProxy(site.cluster) as proxy:
        locks = [rast.another(endpoints=proxy.url).start("lock", f"lock/kept/{rast.name}", ttl=6) for rast in clients]
        guards = [lock.next()["guard"] for lock in locks]
        proxy.faults = itertools.repeat(LOST_RESPONSE)
        for lock in locks:
            equal(lock.next(), "lost")
            wait_until("the lock may have expired", lambda: not lock.is_held())
        proxy.faults = iter(())
        for lock, guard in zip(locks, guards):
            wait_until("the lock is held again", lock.is_held)
            equal(clients[0].transaction({"if": [guard]})["succeeded"], True)
            lock.release()


def fill_inbox(rast, prefix: str) -> dict:
    """Stores 100 kB under a prefix, and returns the transaction that takes it."""
    rast.transaction({"then": [{"put": {"key": f"{prefix}{n}", "value": "x" * 1000}} for n in range(100)]})
    return {"then": [{"list": {"prefix": prefix}}, {"delete": {"prefix": prefix}}]}


def a_stall_loses_no_large_response(site, clients) -> None:
    """The leader cannot commit while its followers are frozen, so every client sends its write more than once."""
    leader = site.cluster.leader()
    endpoints = [site.cluster.url(leader)]
    clients = [rast.another(endpoints=endpoints, timeout=30) for rast in clients]
    drains = [fill_inbox(rast, f"stall/{rast.name}/") for rast in clients]
    (site.folder / "drain.json").write_text(json.dumps(fill_inbox(clients[0], "stall/command/")))
    followers = [site.cluster.running[node] for node in NODES if node != leader]
    for follower in followers:
        follower.send_signal(signal.SIGSTOP)
    command = subprocess.Popen(
        [site.cluster.rast, "txn", "drain.json", "--output", "json", "--timeout", "30s", "--endpoints", *endpoints],
        cwd=site.folder, env=site.environment, stdout=subprocess.PIPE)
    calls = [rast.start("transaction", drain) for rast, drain in zip(clients, drains)]
    time.sleep(2.5)
    for follower in followers:
        follower.send_signal(signal.SIGCONT)
    output, _ = command.communicate(timeout=60)
    equal(command.returncode, 0)
    for response in [json.loads(output), *(each.next() for each in calls)]:
        equal(response["results"][0]["list"]["count"], 100)
    site.cluster.wait_until_ready()


def a_large_response_is_repeated_after_a_failover_and_a_restart(site, clients) -> None:
    """A plain HTTP client with its own idempotency key, whose write each follower forwards."""
    cluster = site.cluster
    drain = json.dumps(fill_inbox(clients[0], "repeated/"))
    headers = {"Authorization": f"Bearer {site.token}", "Idempotency-Key": "drain"}

    def take(node: int) -> bytes:
        def attempt() -> bytes | None:
            status, _, body = http_call(
                cluster.ports[node], "POST", "/txn?redirect=no", drain, headers, 30, site.secrets.context)
            return None if status in (503, 504) else body
        return wait_until(f"node {node} responds", attempt)

    leader = cluster.leader()
    first = take(leader)
    equal(json.loads(first)["results"][0]["list"]["count"], 100)
    cluster.running.pop(leader).kill()
    for node in cluster.running:
        equal(take(node), first)
        cluster.ask(node, "/cluster/snapshot", "POST", timeout=30)
    cluster.kill()
    cluster.start(*NODES)
    cluster.wait_until_ready()
    for node in NODES:
        equal(take(node), first)


def services_recover_from_an_outage_longer_than_their_leases(site, clients):
    """The services know only node 3, so the other nodes let their leases expire while it is frozen."""
    services = [Service(rast, "outage", ttl=5, endpoints=site.cluster.url(3), timeout=2) for rast in clients]
    standbys = [each.rast.start("lock", each.lock_key) for each in services]
    site.cluster.running[3].send_signal(signal.SIGSTOP)
    for each in services:
        wait_until("the lock expires", lambda: clients[0].get(each.lock_key) is None, every=0.02)
        equal(each.lock.next(seconds=0), "lost")
        equal(each.lock.is_held(), False)
    for each in services:
        wait_until("the registration expires", lambda: clients[0].get(f"{each.prefix}/address") is None)
        clients[0].put(each.setting, "second")
    site.cluster.kill()
    for call in [rast.start("lock", "lock/bounded", timeout=3) for rast in clients]:
        call.fails("unreachable")
    site.cluster.start(*NODES)
    for each, standby in zip(services, standbys):
        equal(each.watch.next()["value"], "second")
        each.await_setting("second")
        each.await_registration(clients[0])
        assert standby.next()["fence"] > each.fence
        standby.release()
        each.stop()


def queued_calls_time_out_together(site, clients):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        for rast in clients:
            rast = rast.another(endpoints=f"http://127.0.0.1:{silent.getsockname()[1]}", timeout=1)
            start = time.monotonic()
            for call in [rast.start("put", "k", "v") for _ in range(500)]:
                call.fails("unreachable")
            # With a limit of 32 concurrent calls, one attempt for each would take 16 s.
            assert time.monotonic() - start < 12, rast.name


def clients_never_mix_two_clusters(site, clients):
    other = Cluster("other", site.cluster.rast, site.folder, *SMALL_FILES, secrets=site.secrets)
    endpoints = [site.cluster.url(1), other.url(1), site.cluster.url(2)]
    running = [rast.another(endpoints=endpoints, timeout=5) for rast in clients]
    for rast in running:
        rast.put("home", "here")
    other.start(*NODES)
    other.wait_until_ready()
    for rast in clients:
        rast.another(endpoints=endpoints).start("get", "home").fails("mixed_clusters")
    site.cluster.stop(1)
    for rast in running:
        equal(rast.get("home"), "here")
    site.cluster.stop(2)
    for call in [rast.start("get", "home") for rast in running]:
        assert "different clusters" in call.fails("unreachable")
    other.kill()
    site.cluster.start(1, 2)
    site.cluster.wait_until_ready()


def services_follow_a_restore_although_hosts_stay_lost(site, clients):
    cluster = site.cluster
    with FaultyProxy(cluster) as proxy:
        proxy.faults = itertools.repeat(LOST_RESPONSE)
        doubtful = [rast.another(endpoints=proxy.url, timeout=120).start("add", "doubtful") for rast in clients]
        wait_until("the writes are applied", lambda: clients[0].get("doubtful") == str(len(clients)))
        services = [Service(rast, "in-backup", ttl=30) for rast in clients]
        site.run("backup", "backup.gz")
        services += [Service(rast, "after-backup", ttl=30) for rast in clients]
        cluster.kill()
        shutil.rmtree(cluster.data(1))
        site.run("restore", "backup.gz", "--data", cluster.data(1))
        listen = f"127.0.0.1:{cluster.ports[1]}"
        cluster.spawn(1, [cluster.rast, "serve", "--listen", listen, "--data", cluster.data(1)])
        cluster.wait_until_ready()
        for call in doubtful:
            call.fails("cluster_changed", may_be_applied=True)
    equal(clients[0].get("doubtful"), str(len(clients)))
    for each in services:
        each.watch.fails("compacted")
        equal(each.lock.next(), "lost")
        wait_until("the lock is no longer held", lambda: not each.lock.is_held())
        assert each.rast.put(each.setting, "second") > each.fence
        each.await_setting("second")
        each.await_registration(clients[0])
        each.stop()


QUICK = [
    a_revoked_token_is_reported_and_can_be_replaced, a_lock_that_survives_an_outage_stays_with_its_holder,
    a_stall_loses_no_large_response, a_large_response_is_repeated_after_a_failover_and_a_restart,
    a_frozen_stream_is_noticed_although_other_requests_succeed, a_client_stays_with_its_node_if_all_nodes_are_slow,
    a_client_leaves_a_slow_node_for_a_fast_one,
]
# The restore comes last, because it leaves a single node.
LONG = [
    a_frozen_node_costs_no_lock, services_recover_from_an_outage_longer_than_their_leases,
    queued_calls_time_out_together, clients_never_mix_two_clusters, services_follow_a_restore_although_hosts_stay_lost,
]
