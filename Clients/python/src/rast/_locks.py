"""Acquires a distributed lock, renews it, and notices its loss."""
import contextlib
import math
import time
from collections.abc import Callable

from ._arguments import check_seconds, key_path, value_bytes
from ._cluster import Cluster
from ._errors import RastError, ignoring, logger, warn
from ._leases import LeasedKey
from ._retries import Request

# The holder is notified while this part of the TTL remains, which leaves it time to stop working.
NOTICE_PART = 0.2
POLL_SECONDS = 2


class BaseLock:
    """A lock is held by whoever creates its key, which expires with the holder's lease.

    The lease is certain to last for its TTL from the moment that a successful renewal was sent. With a TTL of 10 s,
    the holder is told to stop 8 s after that moment, at least 2 s before another client can acquire it.
    A paused process notices nothing, so protected resources must also check `fence` or `guard`.

    Renewals continue after that notice. A lease can survive an outage of any length, and a holder that cannot
    interrupt its work must not lose a lock that the cluster has kept for it.
    """

    def __init__(self, cluster: Cluster, key: str, ttl: float, on_loss: Callable[[], None]) -> None:
        self._cluster = cluster
        self._leased = LeasedKey(cluster, key, ttl)
        self._on_loss = on_loss
        self._background = cluster.runtime.background()
        self._is_over = False
        self._is_notified = False
        self.key = key
        self.ttl = ttl
        self.fence = 0
        """The fencing token. Each holder has a higher one than all earlier holders."""
        self.valid_until = 0.0
        """The value of `time.monotonic()` at which the lock may expire, unless it is renewed."""

    @property
    def lease(self) -> str:
        """Keys that are written with this lease are deleted when the lock is released."""
        return self._leased.lease

    @property
    def is_held(self) -> bool:
        """Whether the lock is certainly held. It becomes true again if the lock has survived an outage."""
        return not self._is_over and not self._leased.is_inherited and time.monotonic() < self.valid_until

    @property
    def guard(self) -> dict[str, object]:
        """A transaction condition that fails once the lock has expired or was released."""
        return {"key": self.key, "revision": self.fence}

    async def _acquire(self, value: str | bytes, timeout: float | None) -> None:
        content = value_bytes(value)
        if timeout is not None:
            check_seconds("timeout", timeout)
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            try:
                if await self._wait_until_free(deadline) and await self._try_acquire(content, deadline):
                    return
            except RastError as error:
                if error.code != "unreachable" or time.monotonic() >= deadline:
                    raise
                warn(error)
                await self._cluster.runtime.sleep(0.2)
            # A write with an unknown outcome may have created the key.
            await self._leased.revoke()
            self._leased.lease = ""
            if time.monotonic() >= deadline:
                raise RastError("lock_timeout", f"the lock {self.key!r} was not acquired within {timeout} s")

    async def _wait_until_free(self, deadline: float) -> bool:
        request = Request("GET", key_path(self.key))
        with ignoring("key_not_found"):
            while True:
                request.timeout = _request_timeout(deadline - request.wait)
                request.query = {"after": str((await self._cluster.send(request)).revision)}
                request.wait = min(POLL_SECONDS, deadline - time.monotonic())
                if request.wait <= 0:
                    return False
        return True

    async def _try_acquire(self, value: bytes, deadline: float = math.inf) -> bool:
        with ignoring("condition_failed", "lease_not_found", "cluster_changed"):
            sent = time.monotonic()
            await self._leased.grant(_request_timeout(deadline))
            self.fence = await self._leased.store(value, if_absent=True, timeout=_request_timeout(deadline))
            # After slow writes, as during an election, too little of the TTL is certain.
            if time.monotonic() > sent + self.ttl / 5:
                sent = time.monotonic()
                if not await self._leased.renew(survives_restore=False):
                    return False
            self.valid_until = sent + self.ttl
        if not self.is_held:
            return False
        self._background.start(self._keep_renewing())
        self._background.start(self._watch_expiry())
        return True

    async def _renew(self) -> None:
        sent = time.monotonic()
        if await self._leased.renew(survives_restore=False):
            self.valid_until = sent + self.ttl
        elif not self._is_over:
            self._is_over = True
            self._background.stop()
            self._notify("its key has expired, or was deleted or replaced")

    async def _keep_renewing(self) -> None:
        # A renewal also detects a deleted key, so even a lock with a long TTL is renewed every second.
        while await self._background.pause(min(self.ttl / 10, 1)):
            # A refused token may be about to be replaced, so every error is worth a retry.
            with contextlib.suppress(Exception):
                await self._renew()

    async def _watch_expiry(self) -> None:
        """Runs separately, so that a renewal that hangs cannot delay the notification."""
        while (remaining := self.valid_until - NOTICE_PART * self.ttl - time.monotonic()) > 0:
            if not await self._background.pause(remaining):
                return
        self._notify("it could not be renewed in time")

    def _notify(self, reason: str) -> None:
        if not self._is_notified:
            self._is_notified = True
            self._on_loss()
            logger.warning("rast: the lock %r is lost: %s", self.key, reason)

    async def _release(self) -> None:
        if not self._leased.is_inherited:
            self._is_over = True
            self._background.stop()
            await self._leased.revoke()


def _request_timeout(deadline: float) -> float:
    """Even a caller that does not wait for the lock needs enough time to fail over from a frozen node."""
    return max(deadline - time.monotonic(), 1.5)
