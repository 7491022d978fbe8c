"""Keeps a key present through any outage, by the rules of `rast register`."""
from functools import partial

from ._arguments import call_timeout, check_not_empty, value_bytes
from ._client import Client
from ._errors import ignoring, logger
from ._leases import UPKEEP_SECONDS_MAX, Lease, lease_ttl
from ._operations import read_entry
from ._process import Deadline
from ._retries import LEASE_STEPS
from ._runtime import complete
from ._scheduler import Job


class Registration:
    """The first write replaces the value of an earlier process. Later writes only re-create an absent key, so two
    processes that register the same key do not keep overwriting each other.
    """

    def __init__(self, client: Client, key: str, value: str | bytes, ttl: float | str) -> None:
        check_not_empty("key", key)
        self._cluster = client._cluster
        self._keeper = client._keepers.get()
        self._key = key
        self._value = value_bytes(value)
        self._ttl = lease_ttl(ttl)
        self._maintenance = Job(self._maintain, slack=self._ttl / 2)
        self._lease: Lease | None = None
        self._has_problem = False
        self._is_stopped = False

    async def start(self, timeout: float | None) -> None:
        deadline = Deadline(call_timeout(timeout))
        while not self._lease:
            # The lease can expire while its write is being retried.
            with ignoring("lease_not_found"):
                self._lease = await self._take_key(deadline)
        self._keeper.registrations.add(self._maintenance, self._lease.time_left - 2 / 3 * self._ttl)

    async def _take_key(self, deadline: Deadline) -> Lease:
        """Even this write is conditional, so that a delayed copy cannot replace the value of a later process."""
        # This fails for a write-only token, which could never see that the key is missing.
        entry = await read_entry(self._cluster, self._key, deadline.left, LEASE_STEPS)
        lease = await Lease.grant(self._cluster, self._key, self._ttl, deadline.left)
        try:
            while not await lease.store(self._cluster, self._value, entry.revision if entry else 0, deadline.left):
                entry = await read_entry(self._cluster, self._key, deadline.left, LEASE_STEPS)
                if entry and lease.owns(entry, self._cluster):
                    break
        except BaseException as error:
            await lease.abandon(self._keeper, self._cluster, error)
            raise
        return lease

    async def stop(self) -> None:
        self._is_stopped = True
        if self._lease and not self._lease.is_inherited:
            self._keeper.registrations.cancel(self._maintenance)
            await self._keeper.release(self._cluster, partial(self._lease.revoke, self._keeper, self._cluster))

    def _maintain(self) -> float:
        try:
            complete(self._refresh())
        except Exception as error:
            self._report(f"cannot be renewed, and the client keeps trying: {error}")
        return self._ttl / 3

    async def _refresh(self) -> None:
        cluster = self._keeper.cluster
        if not (self._lease and await self._lease.renew(cluster, survives_restore=True)):
            if await read_entry(cluster, self._key, UPKEEP_SECONDS_MAX, LEASE_STEPS):
                self._report("was overwritten by another client, whose value is kept")
                return
            if self._is_stopped:
                return
            self._report("has expired or was deleted")
            self._lease = await Lease.grant(cluster, self._key, self._ttl, UPKEEP_SECONDS_MAX)
            # A thread cannot be cancelled. If `stop` comes after this check, it revokes the new lease.
            if self._is_stopped:
                await self._lease.revoke(self._keeper, self._cluster)
                return
            if not await self._lease.store(cluster, self._value, 0, UPKEEP_SECONDS_MAX):
                return
        if self._has_problem:
            self._has_problem = False
            logger.info("rast: the key %r is registered again", self._key)

    def _report(self, problem: str) -> None:
        if not self._has_problem and not self._is_stopped:
            self._has_problem = True
            logger.warning("rast: the key %r %s", self._key, problem)
