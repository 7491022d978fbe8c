"""Keeps a key present through any outage, by the rules of `rast register`."""
from ._arguments import value_bytes
from ._cluster import Cluster
from ._errors import logger
from ._leases import LeasedKey


class Registration:
    """The first write replaces the value of an earlier process. Later writes only re-create an absent key, so two
    processes that register the same key do not keep overwriting each other.
    """

    def __init__(self, cluster: Cluster, key: str, value: str | bytes, ttl: float) -> None:
        self._leased = LeasedKey(cluster, key, ttl)
        self._key = key
        self._value = value_bytes(value)
        self._interval = ttl / 3
        self._background = cluster.runtime.background()
        self._has_problem = False
        self._is_stopped = False

    async def start(self) -> None:
        # This fails for a write-only token, which could never see that the key is missing.
        await self._leased.exists()
        await self._leased.grant()
        await self._leased.store(self._value, if_absent=False)
        self._background.start(self._maintain())

    async def stop(self) -> None:
        if not self._leased.is_inherited:
            self._is_stopped = True
            self._background.stop()
            await self._leased.revoke()

    async def _maintain(self) -> None:
        while await self._background.pause(self._interval):
            try:
                await self._refresh()
            except Exception as error:
                self._report(f"cannot be renewed, and the client keeps trying: {error}")

    async def _refresh(self) -> None:
        if not self._leased.lease or not await self._leased.renew(survives_restore=True):
            self._leased.lease = ""
            if await self._leased.exists():
                self._report("was overwritten by another client, whose value is kept")
                return
            self._report("has expired or was deleted")
            await self._leased.grant()
            # A thread cannot be cancelled. If `stop` comes after this check, it revokes the new lease.
            if self._is_stopped:
                return
            await self._leased.store(self._value, if_absent=True)
        if self._has_problem:
            self._has_problem = False
            logger.info("rast: the key %r is registered again", self._key)

    def _report(self, problem: str) -> None:
        if not self._has_problem and not self._is_stopped:
            self._has_problem = True
            logger.warning("rast: the key %r %s", self._key, problem)
