"""Tests what only the Python package has: threads, forks, event loops and TLS files."""
import asyncio
import base64
import contextlib
import enum
import os
import pathlib
import pickle
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from rast import AsyncRast, Rast, RastError
from rast._process import PerProcess, now
from rast._response_times import ResponseTimes
from rast._retries import Request, RetryPlan
from rast._slots import Slots


class PythonTests(unittest.TestCase):
    def test_threads_and_forked_workers_share_a_client(self):
        rast = Rast()

        def work(_):
            return [rast.add("forked/count") for _ in range(5)]

        with contextlib.ExitStack() as held:
            held.enter_context(rast.register("forked/address", "parent", ttl=60))
            lock = held.enter_context(rast.lock("lock/forked", ttl=60))
            child = os.fork()
            if not child:
                status = 1
                try:
                    # A retry would hide that two processes have corrupted a shared TLS connection.
                    with self.assertLogs("urllib3.connectionpool", "DEBUG") as logs:
                        work(0)
                    is_separate = "Starting new" in logs.output[0] and not lock.is_held
                    held.close()
                    status = 0 if is_separate else 2
                finally:
                    os._exit(status)
            with ThreadPoolExecutor(8) as threads:
                sums = sum(threads.map(work, range(8)), [])
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            self.assertEqual(len(set(sums)), 40)
            self.assertEqual([entry.value for entry in rast.list("forked/")], ["parent", "45"])
            self.assertEqual(rast.entry("lock/forked").lease, lock.lease)

    def test_the_tolerance_requires_two_nodes_that_were_recently_slow(self):
        times = ResponseTimes(["a", "b", "c"])
        times.note("a", 3)
        self.assertEqual(times.tolerance, 0)
        times.note("b", 2)
        times.note("b", 0.001)
        times.note("c", 0.001)
        self.assertEqual(times.tolerance, 4)
        with mock.patch("rast._response_times.now", return_value=now() + 11):
            self.assertEqual(times.tolerance, 0)

    def test_slow_nodes_do_not_extend_the_patience_of_a_renewal(self):
        request = Request("POST", "/leases/1/keepalive", patience=0.5, timeout=7)
        plan = RetryPlan(request, 30, 3, PerProcess(Slots))
        self.assertTrue(plan.extend_patience(8))
        self.assertEqual(plan.patience, 0.5)

    def test_a_client_serves_a_large_batch_in_each_of_several_loops(self):
        rast = AsyncRast()

        async def batch():
            sums = await asyncio.gather(*(rast.add("python/batch") for _ in range(200)))
            return len(set(sums))

        files = len(os.listdir("/proc/self/fd"))
        self.assertEqual(asyncio.run(batch()), 200)
        self.assertEqual(asyncio.run(rast.get("python/batch")), "200")
        self.assertLessEqual(len(os.listdir("/proc/self/fd")), files)

    def test_cancellation_releases_everything(self):
        async def serve(rast, started):
            since = (await rast.list("cancelled/")).revision
            async with rast.lock("lock/cancelled"), rast.register("cancelled/address", "here"):
                async for _ in rast.watch("cancelled/", since=since):
                    started.set()

        async def main():
            async with AsyncRast() as rast:
                started = asyncio.Event()
                task = asyncio.create_task(serve(rast, started))
                await started.wait()
                task.cancel()
                await asyncio.wait([task])
                self.assertEqual(await rast.list("cancelled/"), [])
                self.assertIsNone(await rast.get("lock/cancelled"))
                self.assertEqual(asyncio.all_tasks(), {asyncio.current_task()})

        asyncio.run(main())

    def test_an_untrusted_node_is_refused_until_the_ca_file_is_replaced(self):
        for kind, run in [(Rast, lambda result: result), (AsyncRast, asyncio.run)]:
            rast = kind(cacert=shutil.copy("other-ca/ca.pem", "rotated.pem"), timeout=300)
            with self.assertRaisesRegex(RastError, "certificate verify failed"):
                run(rast.get("absent"))
            shutil.copy(os.environ["RAST_CACERT"], "rotated.pem")
            self.assertIsNone(run(rast.get("absent")))

    def test_a_client_certificate_is_presented(self):
        endpoint = os.environ["MUTUAL_TLS_ENDPOINT"]
        with self.assertRaisesRegex(RastError, "client_certificate_required"):
            Rast(endpoint).get("absent")
        with mock.patch.dict(os.environ, RAST_CERT="secrets/alice.pem", RAST_KEY="secrets/alice-key.pem"):
            self.assertIsNone(Rast(endpoint).get("absent"))
            self.assertIsNone(asyncio.run(AsyncRast(endpoint).get("absent")))

    def test_a_secret_in_place_of_a_path_is_in_no_exception(self):
        key = pathlib.Path("secrets/alice-key.pem").read_text()
        for secret in (key, key.replace("\n", "\\n"), base64.b64encode(key.encode()).decode(), f"/{Rast().token}"):
            for options in ({"token_file": secret}, {"cacert": secret}, {"cert": secret},
                            {"cert": "secrets/alice.pem", "key": secret}):
                with self.assertRaisesRegex((OSError, ValueError), "does not exist") as raised:
                    Rast(**options)
                self.assertNotIn(secret[-44:-30], str(raised.exception))
                self.assertIsNone(raised.exception.__context__)

    def test_variables_that_would_have_no_effect_are_refused(self):
        for name in ("RAST_CONTEXT", "RAST_KEY"):
            with mock.patch.dict(os.environ, {name: "prod"}), self.assertRaisesRegex(ValueError, name):
                Rast()
        with mock.patch.dict(os.environ, RAST_CONTEXT="prod"):
            self.assertIsNone(Rast(os.environ["RAST_ENDPOINTS"]).get("absent"))

    def test_a_token_goes_to_another_host_only_with_tls(self):
        with mock.patch.dict(os.environ, RAST_CACERT=""):
            self.assertEqual(Rast("localhost,kv.invalid").endpoints,
                             ["http://localhost:8001", "https://kv.invalid:8001"])

    def test_a_ca_file_does_not_change_the_default_endpoint(self):
        with mock.patch.dict(os.environ, RAST_ENDPOINTS=""):
            self.assertEqual(Rast().endpoints, ["http://127.0.0.1:8001"])

    def test_a_ttl_in_seconds_can_be_as_long_as_ten_years(self):
        rast = Rast()
        for seconds in (600.5, 30 * 86_400, 3650 * 86_400):
            rast.put("python/session", "x", ttl=seconds)
            self.assertAlmostEqual(rast.entry("python/session").ttl, seconds, delta=60)

    def test_a_string_enumeration_is_a_prefix(self):
        class Prefix(str, enum.Enum):
            JOBS = "python/jobs/"

        rast = Rast()
        rast.put("python/jobs/1", "x")
        self.assertEqual(rast.delete_prefix(Prefix.JOBS), 1)

    def test_errors_can_cross_processes(self):
        self.assertTrue(pickle.loads(pickle.dumps(RastError("unreachable", "silent", True))).may_be_applied)

    def test_a_question_mark_in_a_raw_request_belongs_to_the_key(self):
        rast = Rast()
        revision = rast.put("python/a?b", "1")
        self.assertEqual(rast.request("GET", "/kv/python/a?b", wait=1, after=revision - 1).body, b"1")
        self.assertEqual(rast.call("GET", "/kv", prefix="python/a?")["count"], 1)


unittest.main()
