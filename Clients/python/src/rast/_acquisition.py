"""Waits for a lock, and takes it."""
import contextlib
import functools
import json
import math
import os
import re
import socket

from ._arguments import check_seconds, lock_path
from ._cluster import Cluster
from ._errors import RastError, ignoring, warn
from ._keeper import Keeper
from ._leases import Lease
from ._process import now
from ._retries import LEASE_STEPS, ONE_ATTEMPT_SECONDS, Lane, Request
from ._runtime import complete, gate
from ._scheduler import Job

# Each place in the cluster's queue costs a connection and a lease, so additional waiters queue in the process.
PLACES_PER_KEY = 64
# A frozen node holds up the queue for one poll and one attempt's patience.
POLL_SECONDS = 2
# A poll may be this late because of a failover.
STALL_SECONDS_MIN = 5


class Acquisition:
    """One caller's wait for a lock.

    A node waits in the lock's queue on the caller's behalf. The place belongs to the caller's lease, so the request can
    be repeated on any node.
    """

    def __init__(
        self, cluster: Cluster, keeper: Keeper, key: str, value: bytes, ttl: float, timeout: float | None,
    ) -> None:
        if timeout is not None:
            check_seconds("timeout", timeout)
        self._cluster = cluster
        self._keeper = keeper
        self._key = key
        self._path = lock_path(key)
        self._value = value
        self._ttl = ttl
        self._timeout = timeout
        self._wait_until = now() + (math.inf if timeout is None else timeout)
        # Even a caller that hardly waits needs enough time to take a free lock.
        self._deadline = max(self._wait_until, now() + (ONE_ATTEMPT_SECONDS if timeout == 0 else 1))
        self._seen_held_at = -math.inf
        self._granted_at = -math.inf
        self._lease: Lease | None = None
        self._renewal = Job(self._renew, slack=ttl / 2)

    async def run(self) -> tuple[Lease, int]:
        """Returns the lease that holds the key, and the fencing token."""
        try:
            async with gate(self._cluster.runtime, self._path, PLACES_PER_KEY, self._wait_until, self._timed_out):
                return await self._persist()
        except BaseException as error:
            # The lease may have a place in the queue, or even the lock.
            if self._lease:
                await self._lease.abandon(self._keeper, self._cluster, error)
            raise
        finally:
            self._keeper.renewals.cancel(self._renewal)

    async def _persist(self) -> tuple[Lease, int]:
        """Continues through outages, and starts again with a new lease if the old one is lost."""
        while True:
            try:
                with ignoring("lease_not_found", "cluster_changed"):
                    lease, fence = await self._wait_in_queue()
                    # After slow writes, as during an election, too little of the TTL is certain.
                    if lease.time_left > self._ttl / 2 or await lease.renew(self._cluster, timeout=self._time_left()):
                        return lease, fence
                if self._lease:
                    self._keeper.start_revocation(functools.partial(self._lease.revoke, self._keeper, self._cluster))
                    self._lease = None
            except RastError as error:
                if error.code != "unreachable":
                    raise
                if now() + 0.2 >= self._wait_until:
                    # The last poll has little time, so its failure is no sign of an outage.
                    if now() < self._seen_held_at + POLL_SECONDS + 1:
                        raise self._timed_out() from None
                    raise
                warn(error)
                await self._cluster.runtime.sleep(0.2)

    async def _wait_in_queue(self) -> tuple[Lease, int]:
        lease = await self._own_lease()
        # Most locks are free. The first request only joins the queue, so a burst of them can share a few connections.
        wait = 0.001 if self._timeout != 0 else 0
        lane: Lane | None = LEASE_STEPS
        while True:
            with ignoring("lock_held"):
                return lease, await self._ask(lease, wait, lane)
            wait = self._next_poll()
            lane = None

    async def _ask(self, lease: Lease, wait: float, lane: Lane | None) -> int:
        """Returns the fencing token, or raises `lock_held`."""
        try:
            reply = await self._cluster.send(Request(
                "POST", self._path, {"lease": lease.id}, _holder_type(), self._value, wait, self._time_left(wait),
                lane=lane, cluster_id=lease.cluster_id, is_idempotent=True))
        except RastError as error:
            lease.has_unanswered_write |= error.may_be_applied
            raise
        lease.has_unanswered_write |= reply.follows_unanswered_write
        return int(json.loads(reply.body)["revision"])

    async def _own_lease(self) -> Lease:
        if not self._lease:
            self._lease = await Lease.grant(self._cluster, self._key, self._ttl, self._time_left())
            self._granted_at = now()
            self._keeper.renewals.add(self._renewal, self._ttl / 3)
        return self._lease

    def _renew(self) -> float:
        # A waiter whose event loop has stopped would never take its turn, so it must not keep its place.
        if now() > max(self._granted_at, self._seen_held_at) + POLL_SECONDS + max(self._ttl, STALL_SECONDS_MIN):
            return self._ttl / 10
        # If the lease is lost, the next request that uses it says so.
        with contextlib.suppress(Exception):
            if lease := self._lease:
                complete(lease.renew(self._keeper.cluster))
            return self._ttl / 3
        return self._ttl / 10

    def _next_poll(self) -> float:
        """Returns the length of the next long poll, now that another client has been seen to hold the lock."""
        self._seen_held_at = now()
        if self._seen_held_at >= self._wait_until:
            raise self._timed_out()
        return min(POLL_SECONDS, self._wait_until - self._seen_held_at)

    def _time_left(self, wait: float = 0) -> float:
        """The timeout of the next request, which begins after its long poll."""
        return min(max(self._deadline - now() - wait, 0.25), 30)

    def _timed_out(self) -> RastError:
        return RastError("lock_timeout", f"the lock {self._key!r} was not acquired within {self._timeout} s")


def _holder_type() -> dict[str, str]:
    """The dashboard and `rast lock` read the holder from the content type, because the value is the application's."""
    host = re.sub(r"[^\w.-]", "-", socket.gethostname(), flags=re.ASCII)[:200]
    return {"content-type": f"text/plain; process={os.getpid()}; host={host}"}
