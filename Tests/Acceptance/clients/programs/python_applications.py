"""Tests the Python package in the surroundings of real applications: short timeouts, balancers, forks and cancellation.

Each test that applies to both clients runs with both. Most tests only wait, so they run concurrently.
"""
import asyncio
import base64
import inspect
import os
import pathlib
import random
import signal
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from python_stand_ins import FakeNode, Relay
from rast import AsyncRast, Rast, RastError
from rast._snapshots import Snapshot

ENDPOINTS = Rast().endpoints
WRITTEN = (200, {"revision": 2, "value": 1})
CLOCK_BOOTTIME = 7
check = unittest.TestCase()


class Threaded:
    """Gives `Rast` the interface of `AsyncRast`, by running its calls on threads."""

    def __init__(self, *arguments, **options):
        self.client = Rast(*arguments, **options)
        self.threads = ThreadPoolExecutor(200)

    def __getattr__(self, name):
        return lambda *arguments, **options: self.run(lambda: getattr(self.client, name)(*arguments, **options))

    async def run(self, function, *arguments):
        return await asyncio.get_running_loop().run_in_executor(self.threads, function, *arguments)

    async def iterate(self, items):
        while (item := await self.run(next, items, None)) is not None:
            yield item

    def follow(self, *arguments, **options):
        return self.iterate(self.client.follow(*arguments, **options))

    def watch(self, *arguments, **options):
        return self.iterate(self.client.watch(*arguments, **options))

    def lock(self, *arguments, **options):
        block = self.client.lock(*arguments, **options)
        entered = mock.MagicMock()
        entered.__aenter__ = lambda _: self.run(block.__enter__)
        entered.__aexit__ = lambda _, *exception: self.run(block.__exit__, *exception)
        return entered


async def until(condition, seconds=20):
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, inspect.getsource(condition)
        await asyncio.sleep(0.02)


async def failure(call, code, seconds=20):
    with check.assertRaises(RastError) as raised:
        await asyncio.wait_for(call, seconds)
    check.assertEqual(raised.exception.code, code, raised.exception)
    return raised.exception


async def take_lock(client, key, **options):
    async with client.lock(key, **options):
        pass


def waiter_count(client, key):
    return len(client.call("GET", f"/{key}")["waiters"])


async def drain(items):
    async for _ in items:
        pass


def in_child(work):
    child = os.fork()
    if not child:
        status = 1
        try:
            status = 0 if work() else 2
        finally:
            os._exit(status)
    check.assertEqual(os.waitpid(child, 0)[1], 0)


async def a_short_timeout_leaves_time_for_another_node(kind, name):
    with socket.create_server(("127.0.0.1", 0)) as silent, FakeNode(lambda _: WRITTEN) as node:
        client = kind([f"http://127.0.0.1:{silent.getsockname()[1]}", node.url], timeout=1)
        check.assertEqual(await client.put("k", "v"), 2)


async def a_timeout_limits_every_call(kind, name):
    with FakeNode(lambda _: (200, [b" "] * 300)) as trickling, socket.create_server(("127.0.0.1", 0)) as silent:
        for url in (trickling.url, f"http://127.0.0.1:{silent.getsockname()[1]}"):
            client = kind(url)
            calls = [("get", "k"), ("entry", "k"), ("put", "k", "v"), ("add", "k"), ("update", "k", str), ("list", ""),
                     ("delete", "k"), ("delete_prefix", "k"), ("transaction", {}), ("view", ""), ("call", "GET", "/kv")]
            await asyncio.gather(failure(take_lock(client, "lock/a", timeout=0.3), "unreachable", 5), *(
                failure(getattr(client, method)(*rest, timeout=0.3), "unreachable", 5) for method, *rest in calls))


async def a_write_in_doubt_keeps_its_token(kind, name):
    file = pathlib.Path(f"{name}.token")

    def respond(_):
        file.write_text("new")
        return (None, None) if len(node.requests) == 1 else WRITTEN

    file.write_text("old")
    with FakeNode(respond) as node:
        client = kind(node.url, token_file=file)
        await client.add("k")
        await client.add("k")
        check.assertEqual(node.header_values("Authorization"), ["Bearer old", "Bearer old", "Bearer new"])


async def writes_reuse_a_slot_until_it_is_superseded(kind, name):
    responses = iter([WRITTEN, (524, {}), (409, {"code": "idempotency_superseded"}), WRITTEN])
    with FakeNode(lambda _: next(responses)) as node:
        client = kind(node.url)
        await client.add("k")
        await failure(client.add("k"), "524")
        check.assertTrue((await failure(client.add("k"), "idempotency_superseded")).may_be_applied)
        await client.add("k")
    keys = node.header_values("Idempotency-Key")
    for key in keys:
        check.assertRegex(key, r"^rast-slot:[\w-]{16,32}:\d+:[\w-]{8,32}$")
    _, slots, sequences, uniques = zip(*(key.split(":") for key in keys))
    check.assertEqual(sequences, ("1", "2", "3", "1"))
    check.assertEqual([slot == slots[0] for slot in slots], [True, True, True, False])
    check.assertEqual(len(set(uniques)), 4)


async def a_write_is_never_repeated_without_its_key(kind, name):
    responses = iter([(400, {"code": "answer_too_large"}), (409, {"code": "already_applied"})])
    with FakeNode(lambda _: next(responses)) as node:
        client = kind(node.url)
        drain = {"then": [{"list": {"prefix": "inbox/"}}, {"delete": {"prefix": "inbox/"}}]}
        check.assertFalse((await failure(client.transaction(drain), "answer_too_large")).may_be_applied)
        check.assertTrue((await failure(client.transaction(drain), "already_applied")).may_be_applied)
    check.assertEqual([key.split(":")[2] for key in node.header_values("Idempotency-Key")], ["1", "2"])


async def a_full_table_is_reported_and_blocks_no_lock(kind, name):
    def respond(request):
        if "Idempotency-Key" in request.headers:
            return 429, {"code": "idempotency_full"}
        if request.command == "GET":
            return 404, {"code": "key_not_found"}
        return 200, {"id": "7", "revision": 2, "keys": ["lock/a"], "deleted": 1}

    with FakeNode(respond) as node:
        client = kind(node.url)
        check.assertFalse((await failure(client.add("k", timeout=2), "idempotency_full")).may_be_applied)
        await take_lock(client, "lock/a", ttl=600, timeout=10)
        with Rast(node.url).register("service", "here", ttl=600, timeout=10):
            pass


async def failing_calls_do_not_move_renewals_to_another_node(kind, name):
    def respond(request):
        if request.path.startswith("/kv/"):
            return (503, {}) if request.server is first else WRITTEN
        if "/keepalive" in request.path:
            renewing_nodes.append(request.server)
        return 200, {"id": "7", "revision": 2, "keys": ["lock/a"], "deleted": 1}

    renewing_nodes = []
    with FakeNode(respond) as first, FakeNode(respond) as second:
        client = kind([first.url, second.url])
        async with client.lock("lock/a"):
            await until(lambda: renewing_nodes)
            await client.add("k")
            renewing_nodes.clear()
            await until(lambda: renewing_nodes)
    check.assertIs(renewing_nodes[0], first)


async def distant_nodes_can_object_to_a_foreign_cluster(kind, name):
    with FakeNode(lambda _: (200, 1)) as near, FakeNode(lambda _: (200, 2), latency=0.5) as distant:
        client = kind([near.url, distant.url])
        await client.get("k")
        near.cluster_id = "foreign"
        near.respond = lambda _: (503, {}) if len(near.requests) == 2 else (200, "foreign")
        distant.respond = lambda _: (503, {}) if len(distant.requests) == 1 else (200, 2)
        check.assertEqual(await client.get("k"), "2")


async def a_view_reloads_when_its_cluster_is_replaced(kind, name):
    def respond(request):
        if request.path.startswith("/watch"):
            node.cluster_id = "b"
            return None, None
        return 200, {"key": "k", "value": node.cluster_id, "encoding": "utf-8"}

    reports = []
    with FakeNode(respond) as node, await kind(node.url).view("", on_error=reports.append) as view:
        await until(lambda: view["k"] == "b")
        check.assertEqual(reports, [])


async def a_view_reports_a_watch_that_delivers_nothing(kind, name):
    def respond(request):
        return 200, [b""] if request.path.startswith("/watch") else {"key": "k", "value": value, "encoding": "utf-8"}

    value, reports = "old", []
    with FakeNode(respond) as node, await kind(node.url).view("", on_error=reports.append) as view:
        value = "new"
        await until(lambda: view["k"] == "new")
        check.assertIn("a proxy may buffer it", str(reports[0]))


async def a_view_keeps_a_key_whose_text_equals_that_of_a_deleted_one(kind, name):
    def encoded(data):
        return base64.b64encode(data).decode()

    client = kind()
    kept, deleted = (encoded(f"{name}/".encode() + suffix) for suffix in (b"\xfe", b"\xff"))
    for key in (kept, deleted):
        await client.call("POST", "/v3/kv/put", {"key": key, "value": encoded(b"x")})
    with await client.view(f"{name}/") as view:
        await client.call("POST", "/v3/kv/deleterange", {"key": deleted})
        revision = await client.put(f"{name}/last", "y")
        await until(lambda: view.revision >= revision)
        check.assertEqual(dict(view.items()), {f"{name}/last": "y", f"{name}/\ufffd": "x"})
    await client.delete_prefix(f"{name}/")
    await client.close()


async def a_quiet_view_stays_current_and_a_slow_follower_skips_to_the_latest_state(kind, name):
    client = kind()
    with await client.view(name) as view:
        states = client.follow(name)
        check.assertEqual(await anext(states), {})
        for number in range(50):
            revision = await client.put(name, str(number))
        await until(lambda: view.revision >= revision)
        # Only the progress events confirm the view in this time.
        deadline = time.monotonic() + 7
        await until(lambda: view.is_stale or time.monotonic() > deadline)
        check.assertFalse(view.is_stale)
        check.assertEqual(await anext(states), {name: "49"})
    await client.close()


async def an_outage_is_reported_and_closing_ends_every_wait(kind, name):
    reports = set()
    with Relay(ENDPOINTS[0]) as relay, Rast().lock(f"lock/{name}", ttl=60):
        client = kind(relay.url)
        view = await client.view(name, on_error=lambda _: reports.add("view"))
        loops = asyncio.gather(drain(client.follow(name, on_error=lambda _: reports.add("follow"))),
                               drain(client.watch(name, on_error=lambda _: reports.add("watch"))))
        waiter = asyncio.create_task(take_lock(client, f"lock/{name}"))
        await client.put(name, "1")
        await until(lambda: view.get(name) == "1" and not view.is_stale)
        relay.is_frozen = True
        write = asyncio.create_task(client.put(name, "2"))
        await until(lambda: len(reports) == 3 and view.is_stale, 12)
        await client.close()
        await asyncio.wait_for(loops, 3)
        await failure(waiter, "closed", 3)
        await failure(write, "closed", 3)
        relay.is_frozen = False
        check.assertEqual(await client.get(name), "1")


async def a_balancer_that_forgets_its_connections_costs_one_timeout(kind, name):
    with Relay(ENDPOINTS[0]) as relay:
        client = kind(relay.url)
        async with client.lock(f"lock/{name}") as lock:
            await asyncio.gather(*(client.get(name) for _ in range(100)))
            relay.forget()
            # Waiting for each of the idle connections would take minutes.
            await client.get(name, timeout=10)
            valid_until = lock.valid_until
            await until(lambda: lock.valid_until > valid_until + 0.5)
            check.assertFalse(lock.lost.is_set())


async def watches_and_long_polls_leave_the_connections_of_calls_alone(kind, name):
    connections = {"/kv/call": set(), "/kv/poll": set(), "/watch": set()}

    def respond(request):
        # Each connection has its own handler.
        connections[request.path.partition("?")[0]].add(request)
        return 200, [b'{"event": "delete", "key": "a", "revision": 3, "id": "3"}\n']

    with FakeNode(respond) as node:
        client = kind(node.url)
        await client.get("call")
        await client.request("GET", "/kv/poll", wait=1)
        await client.get("call")
        check.assertEqual((await anext(client.watch(name))).key, "a")
        await client.close()
    check.assertTrue(all(connections.values()))
    check.assertFalse(connections["/kv/call"] & connections["/kv/poll"])
    check.assertFalse(connections["/kv/call"] & connections["/watch"])


async def count_attempts_on_dead_connections(kind, is_silent, wait):
    """A balancer forgets eight idle connections of one pool, while the other pool keeps getting responses."""
    old_connections, dead_attempts, all_arrived, finished = set(), [], threading.Event(), threading.Event()

    def respond(request):
        if request.path.startswith("/kv/together"):
            old_connections.add(request)
            if len(old_connections) >= 8:
                all_arrived.set()
            all_arrived.wait(30)
        elif request in old_connections:
            dead_attempts.append(request)
            finished.wait(60 if is_silent else 0)
            return None, None
        return WRITTEN

    async def use_other_pool():
        while not finished.is_set():
            await client.request("GET", "/kv/other", wait=0 if wait else 0.1)
            await asyncio.sleep(0.05)

    with FakeNode(respond) as node:
        client = kind(node.url)
        await asyncio.gather(*(client.request("GET", "/kv/together", wait=wait) for _ in range(8)))
        others = asyncio.create_task(use_other_pool())
        try:
            await client.request("GET", "/kv/retried", wait=wait)
        finally:
            finished.set()
            await others
            await client.close()
    return len(dead_attempts)


async def a_retry_does_not_take_another_idle_connection(kind, name):
    cases = [(is_silent, wait) for is_silent in (False, True) for wait in (0, 0.1)]
    counts = await asyncio.gather(*(count_attempts_on_dead_connections(kind, *case) for case in cases))
    # On a slow machine, an earlier timeout may have closed all of these connections.
    check.assertLessEqual(max(counts), 1, dict(zip(cases, counts)))


async def updates_lose_nothing_and_keep_the_lease_and_type(kind, name):
    client = kind()
    check.assertEqual(await client.update(name, repr), "None")
    async with client.lock(f"lock/{name}", ttl="1m") as lock:
        await client.put(name, "0", {"Content-Type": "text/x-count"}, lease=lock.lease)
        results = await asyncio.gather(*(client.update(name, lambda text: str(int(text) + 1)) for _ in range(20)))
        check.assertEqual(sorted(map(int, results)), list(range(1, 21)))
        entry = await client.entry(name)
        check.assertEqual((entry.lease, entry.content_type), (lock.lease, "text/x-count"))
        with check.assertRaises(TypeError):
            await client.update(name, lambda _: None)
        await client.update(lock.key, lambda _: "ready")
        check.assertTrue((await client.transaction({"if": [lock.guard]}))["succeeded"])

    def delete_first(value):
        Rast().delete(name)
        return repr(value)

    await client.put(name, "deleted during the update")
    check.assertEqual(await client.update(name, delete_first), "None")


async def waiters_acquire_a_lock_in_order_and_name_their_process(kind, name):
    client = kind()
    observer = Rast()
    key = f"lock/{name}"
    order = []

    async def wait(number):
        # Another client has no part in the queues of the first one.
        async with (client if number % 2 else kind()).lock(key, ttl=60):
            order.append(number)

    async with client.lock(key, "the application's", ttl=60):
        entry = await client.entry(key)
        check.assertEqual(entry.value, "the application's")
        check.assertRegex(entry.content_type, rf"^text/plain; process={os.getpid()}; host=[\w.-]+$")
        waiters = []
        for number in range(6):
            waiters.append(asyncio.create_task(wait(number)))
            await until(lambda: waiter_count(observer, key) == number + 1)
        await failure(take_lock(client, key, timeout=0.3), "lock_timeout")
    await asyncio.gather(*waiters)
    check.assertEqual(order, list(range(6)))
    await until(lambda: not waiter_count(observer, key))


async def deleting_a_lock_admits_the_next_waiter(kind, name):
    async def hold():
        async with client.lock(f"lock/{name}", ttl=600) as lock:
            waiter = asyncio.create_task(take_lock(client, f"lock/{name}", timeout=20))
            await client.delete(f"lock/{name}")
            await waiter
            await until(lock.lost.is_set)

    client = kind()
    await failure(hold(), "lock_lost", 60)
    with check.assertRaisesRegex(InterruptedError, "the block's own error"):
        async with client.lock(f"lock/{name}"):
            await client.delete(f"lock/{name}")
            raise InterruptedError("the block's own error")


async def a_release_detects_a_loss_at_the_last_moment(kind, name):
    client, other, key = kind(), Rast(), f"lock/{name}"
    for lose in [lambda: other.delete(key), lambda: other.call("DELETE", f"/leases/{other.entry(key).lease}"),
                 lambda: (other.delete(key), other.put(key, "another holder"))]:
        with check.assertRaisesRegex(RastError, "lock_lost"):
            async with client.lock(key, ttl=600):
                lose()


async def a_token_without_grants_for_the_queue_can_lock(kind, name):
    client = kind(token=os.environ["LOCK_ONLY_TOKEN"])
    await asyncio.gather(*(take_lock(client, f"lock/{name}", timeout=20) for _ in range(10)))


BOTH_CLIENTS = [
    a_short_timeout_leaves_time_for_another_node, a_timeout_limits_every_call, a_write_in_doubt_keeps_its_token,
    writes_reuse_a_slot_until_it_is_superseded, a_full_table_is_reported_and_blocks_no_lock,
    distant_nodes_can_object_to_a_foreign_cluster, a_view_reloads_when_its_cluster_is_replaced,
    an_outage_is_reported_and_closing_ends_every_wait, a_balancer_that_forgets_its_connections_costs_one_timeout,
    updates_lose_nothing_and_keep_the_lease_and_type, waiters_acquire_a_lock_in_order_and_name_their_process,
    deleting_a_lock_admits_the_next_waiter, a_token_without_grants_for_the_queue_can_lock,
    a_release_detects_a_loss_at_the_last_moment,
    failing_calls_do_not_move_renewals_to_another_node, a_write_is_never_repeated_without_its_key,
    a_quiet_view_stays_current_and_a_slow_follower_skips_to_the_latest_state,
    a_view_keeps_a_key_whose_text_equals_that_of_a_deleted_one, a_view_reports_a_watch_that_delivers_nothing,
    watches_and_long_polls_leave_the_connections_of_calls_alone, a_retry_does_not_take_another_idle_connection,
]


class ApplicationTests(unittest.TestCase):
    def test_both_clients(self):
        with ThreadPoolExecutor(4) as threads:
            runs = {(test, kind): threads.submit(asyncio.run, test(kind, f"{test.__name__}-{kind.__name__}"))
                    for test in BOTH_CLIENTS for kind in (Threaded, AsyncRast)}
        for (test, kind), run in runs.items():
            with self.subTest(test.__name__, kind=kind.__name__):
                run.result()

    def test_a_blocked_event_loop_keeps_its_lock_and_repeated_cancellation_releases_it(self):
        async def hold(client, number, locks):
            async with client.lock(f"lock/cancelled/{number}", ttl=60) as lock:
                locks.append(lock)
                await asyncio.sleep(60)

        async def main():
            locks = []
            async with AsyncRast() as client:
                tasks = [asyncio.create_task(hold(client, number, locks)) for number in range(20)]
                await until(lambda: len(locks) == 20)
                deadline = time.monotonic() + 20
                valid_until = locks[0].valid_until
                while locks[0].valid_until < valid_until + 0.5:
                    self.assertLess(time.monotonic(), deadline)
                    time.sleep(0.05)
                # anyio cancels a task again at each `await`.
                while any([task.cancel() for task in tasks]):
                    await asyncio.sleep(0)
                await until(lambda: not Rast().list("lock/cancelled/"))

        asyncio.run(main())

    def test_waiting_for_a_lock_takes_a_few_writes_per_acquisition(self):
        def log_index():
            return max(Rast(url).call("GET", "/status")["raft"]["appliedIndex"] for url in ENDPOINTS)

        async def compete(key):
            async with AsyncRast() as client:
                await asyncio.gather(*(take_lock(client, key, ttl=60) for _ in range(100)))

        before = log_index()
        asyncio.run(compete("lock/busy"))
        self.assertLessEqual(log_index() - before, 5 * 100)

    def test_a_release_takes_one_request_and_a_lost_response_is_no_loss(self):
        def respond(request):
            requests.append(f"{request.command} {request.path.partition('?')[0]}")
            if request.command == "DELETE":
                return next(revocations)
            return 200, {"id": "7", "revision": 2, "keys": ["lock/a"]}

        requests = []
        revocations = iter([(200, {"deleted": 1}), (None, {}), (404, {"code": "lease_not_found"})])
        # Periodic renewals would appear among the requests.
        with FakeNode(respond) as node, mock.patch("rast._locks.Tenure.start"):
            for _ in range(2):
                with Rast(node.url).lock("lock/a", ttl=600):
                    pass
        acquisition = ["POST /leases", "POST /lock/a", "DELETE /leases/7"]
        self.assertEqual(requests, [*acquisition, *acquisition, "DELETE /leases/7"])

    def test_a_lock_is_not_held_after_a_long_suspend(self):
        with Rast().lock("lock/suspended", ttl=600) as lock, mock.patch("rast._leases.Lease.renew"):
            clock = time.clock_gettime
            with mock.patch("time.clock_gettime", lambda which: clock(which) + 700 * (which == CLOCK_BOOTTIME)):
                self.assertFalse(lock.is_held)
                self.assertTrue(lock.lost.wait(20))

    def test_a_waiter_whose_event_loop_has_stopped_loses_its_place(self):
        client, stalled, loop = Rast(), AsyncRast(), asyncio.new_event_loop()
        with client.lock("lock/stalled", ttl=60):
            waiter = loop.create_task(take_lock(stalled, "lock/stalled", ttl=2))
            loop.run_until_complete(until(lambda: waiter_count(client, "lock/stalled") == 1))
            asyncio.run(until(lambda: waiter_count(client, "lock/stalled") == 0, seconds=60))
        loop.run_until_complete(waiter)
        loop.run_until_complete(stalled.close())
        loop.close()

    def test_an_update_continues_after_a_slow_attempt(self):
        client, delays = Rast(), [0, 3]

        def change(_):
            if delays:
                time.sleep(delays.pop(0))
                client.put("slow-update", "interfering")
            return "updated"

        self.assertEqual(client.update("slow-update", change, timeout=11.9), "updated")

    def test_an_update_that_times_out_during_a_retry_reports_the_conflict(self):
        client = Rast()

        def change(value):
            if value is None:
                client.put("late-update", "interfering")
            else:
                time.sleep(5)
            return "updated"

        with self.assertRaises(RastError) as caught:
            client.update("late-update", change, timeout=5)
        self.assertEqual((caught.exception.code, caught.exception.may_be_applied), ("condition_failed", False))

    def test_a_new_update_waits_behind_one_that_has_had_a_conflict(self):
        client, newcomer = Rast(), mock.Mock(return_value="overtaking")

        def change(value):
            if value is None:
                client.put("queued-update", "interfering")
            else:
                with self.assertRaisesRegex(RastError, "unreachable"):
                    client.update("queued-update", newcomer, timeout=1)
                with self.assertRaisesRegex(InterruptedError, "attempted"):
                    client.update("queued-update", mock.Mock(side_effect=InterruptedError("attempted")), timeout=0)
            return "updated"

        self.assertEqual(client.update("queued-update", change), "updated")
        newcomer.assert_not_called()

    def test_a_repeated_update_does_not_wait_behind_other_calls(self):
        writes, backlog, is_over = [(412, {"code": "condition_failed"}), WRITTEN], [], threading.Event()

        def respond(request):
            if request.path.startswith("/kv/backlog"):
                is_over.wait()
            return writes.pop(0) if request.command == "PUT" else (404, {"code": "key_not_found"})

        async def update(client):
            async def change(_):
                if len(writes) == 1:
                    backlog.extend(asyncio.create_task(client.get("backlog", timeout=60)) for _ in range(1000))
                    await asyncio.sleep(0)
                return "updated"

            try:
                return await client.update("contended", change, timeout=20)
            finally:
                is_over.set()
                for task in backlog:
                    task.cancel()
                await asyncio.gather(*backlog, return_exceptions=True)
                await client.close()

        with FakeNode(respond) as node:
            self.assertEqual(asyncio.run(update(AsyncRast(node.url))), "updated")

    def test_a_forked_child_has_its_own_slots(self):
        with FakeNode(lambda _: WRITTEN) as node:
            client = Rast(node.url)
            client.add("k")
            in_child(lambda: client.add("k"))
            client.add("k")
        first, child, second = (key.split(":")[1] for key in node.header_values("Idempotency-Key"))
        self.assertEqual((child == first, second == first), (False, True))

    def test_views_keep_working_in_a_forked_child(self):
        async def read_later(view):
            await until(lambda: view["forked-view"] == "2" and not view.is_stale)
            return True

        def write_and_read():
            client.put("forked-view", "2")
            return asyncio.run(read_later(view)) and asyncio.run(read_later(async_view))

        with Rast() as client:
            client.put("forked-view", "1")
            view = client.view("forked-view")
            async_view = asyncio.run(AsyncRast().view("forked-view"))
            in_child(write_and_read)
            asyncio.run(read_later(view))

    def test_follow_keeps_working_in_a_forked_child(self):
        def write_and_read():
            signal.alarm(60)
            client.put("forked-follow", "2")
            return next(states) == {"forked-follow": "2"}

        with Rast() as client:
            client.put("forked-follow", "1")
            states = client.follow("forked-follow")
            next(states)
            in_child(write_and_read)
            self.assertEqual(next(states), {"forked-follow": "2"})

    def test_a_copy_of_a_view_has_one_revision(self):
        def write(value):
            client.transaction({"then": [{"put": {"key": f"copied/{key}", "value": value}} for key in "abc"]})

        with Rast() as client:
            write("1")
            view = client.view("copied/")
            items = iter(view.items())
            copy = dict([next(items)])
            write("2")
            asyncio.run(until(lambda: view["copied/c"] == "2"))
            copy.update(items)
            self.assertEqual(copy, {f"copied/{key}": "1" for key in "abc"})

    def test_snapshots_match_a_plain_dictionary_and_never_change(self):
        chance, snapshot, values, kept = random.Random(1), Snapshot(0, {}), {}, []
        for revision in range(3000):
            changes = {str(chance.randrange(3000)): chance.choice([None, "", str(revision)]) for _ in range(5)}
            snapshot = snapshot.after(revision, changes)
            values = {key: value for key, value in (values | changes).items() if value is not None}
            self.assertEqual([snapshot.get(key) for key in changes], list(changes.values()))
            if chance.random() < 0.01:
                kept.append((snapshot, values))
            if chance.random() < 0.002:
                self.assertEqual(snapshot.values, values)
        for snapshot, values in kept:
            self.assertEqual(list(snapshot.values.items()), sorted(values.items()))

    def test_the_tls_context_is_rebuilt_when_gevent_replaces_its_class(self):
        client = Rast()
        original = client.tls
        with mock.patch("ssl.SSLContext", mock.Mock()), mock.patch("ssl.create_default_context", mock.MagicMock()):
            client.reload_credentials()
        self.assertIsNot(client.tls, original)

    def test_certificates_are_loaded_only_for_tls(self):
        with mock.patch.dict(os.environ, RAST_CACERT=""), mock.patch("ssl.create_default_context") as create:
            Rast("http://127.0.0.1:1")
            create.assert_not_called()

    def test_mocks_of_the_blocking_client_block(self):
        for client in (mock.Mock(spec=Rast), mock.create_autospec(Rast, instance=True)):
            client.get.return_value = "mocked"
            self.assertEqual(client.get("k"), "mocked")
        self.assertFalse(inspect.iscoroutinefunction(inspect.unwrap(Rast.get)))


unittest.main()
