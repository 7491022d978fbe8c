"""Holds a distributed lock: renews it, and notices its loss."""
import contextlib
import time
from collections.abc import Callable

from ._acquisition import Acquisition
from ._arguments import check_not_empty, value_bytes
from ._client import Client
from ._cluster import Cluster
from ._errors import logger
from ._keeper import Keeper
from ._leases import Lease, lease_ttl
from ._process import now
from ._runtime import complete
from ._scheduler import Job

# The holder is notified while this part of the TTL remains, which leaves it time to stop working.
NOTICE_PART = 0.2


class Tenure:
    """The time from acquiring a lock to releasing it. The lock's key expires with the holder's lease.

    With a TTL of 10 s, the holder is told to stop 8 s after it sent its last successful renewal, at least 2 s before
    another client can acquire the lock. A paused process notices nothing, so protected resources must also check the
    fencing token.

    Renewals continue after that notice. A lease can survive an outage of any length, and a holder that cannot
    interrupt its work must not lose a lock that the cluster has kept for it.
    """

    def __init__(self, cluster: Cluster, keeper: Keeper, lease: Lease, on_loss: Callable[[], None]) -> None:
        self.lease = lease
        self.is_over = False
        self._cluster = cluster
        self._keeper = keeper
        self._on_loss = on_loss
        self._is_notified = False
        # A renewal also detects a deleted key, so even a lock with a long TTL is renewed every second.
        self._interval = min(lease.ttl / 10, 1)
        self._renewal = Job(self._keep_renewing, slack=lease.ttl / 3)
        self._expiry_check = Job(self._check_expiry)

    def start(self) -> None:
        self._keeper.renewals.add(self._renewal, self.lease.renewed_at + self._interval - now())
        self._keeper.expiry_checks.add(self._expiry_check, self._interval)

    def renew(self) -> None:
        if not complete(self.lease.renew(self._keeper.cluster)) and not self.is_over:
            self._stop()
            self._notify("its key has expired, or was deleted or replaced")
            # The lease's place in the queue would keep the next waiter from the free lock.
            self._keeper.start_revocation(lambda: self.lease.revoke(self._keeper, self._cluster))

    async def release(self) -> None:
        if not self.lease.is_inherited:
            self._stop()
            await self.lease.release(self._keeper, self._cluster)

    def _keep_renewing(self) -> float:
        # A refused token may be about to be replaced, so every error is worth a retry.
        with contextlib.suppress(Exception):
            self.renew()
        return self._interval

    def _check_expiry(self) -> float | None:
        """Runs separately, so that a renewal that hangs cannot delay the notification."""
        remaining = self.lease.time_left - NOTICE_PART * self.lease.ttl
        if remaining > 0:
            # Timers stand still while the machine is suspended.
            return min(remaining, 1)
        if not self.is_over:
            self._notify("it could not be renewed in time")
        return None

    def _notify(self, reason: str) -> None:
        if not self._is_notified:
            self._is_notified = True
            self._on_loss()
            logger.warning("rast: the lock %r is lost: %s", self.lease.key, reason)

    def _stop(self) -> None:
        self.is_over = True
        self._keeper.renewals.cancel(self._renewal)
        self._keeper.expiry_checks.cancel(self._expiry_check)


class BaseLock:
    """What the locks of both clients have in common."""

    def __init__(self, client: Client, key: str, ttl: float | str) -> None:
        check_not_empty("key", key)
        self._client = client
        self._tenure: Tenure | None = None
        self._is_released = False
        self.key = key
        self.ttl = lease_ttl(ttl)
        self.fence = 0
        """The fencing token. Each holder has a higher one than all earlier holders."""

    @property
    def lease(self) -> str:
        """Keys that are written with this lease are deleted when the lock is released."""
        return self._tenure.lease.id if self._tenure else ""

    @property
    def valid_until(self) -> float:
        """The value of `time.monotonic()` at which the lock may expire, unless it is renewed."""
        return time.monotonic() + self._tenure.lease.time_left if self._tenure else 0.0

    @property
    def is_held(self) -> bool:
        """Whether the lock is certainly held. It becomes true again if the lock has survived an outage."""
        tenure = self._tenure
        return tenure is not None and not (tenure.is_over or tenure.lease.is_inherited) and tenure.lease.time_left > 0

    @property
    def guard(self) -> dict[str, object]:
        """A transaction condition that fails once the lock has expired or was released."""
        return {"key": self.key, "revision": self.fence}

    async def _acquire(self, value: str | bytes, timeout: float | None, on_loss: Callable[[], None]) -> None:
        cluster = self._client._cluster
        keeper = self._client._keepers.get()
        lease, self.fence = await Acquisition(cluster, keeper, self.key, value_bytes(value), self.ttl, timeout).run()
        self._tenure = Tenure(cluster, keeper, lease, on_loss)
        self._tenure.start()

    async def _release(self) -> None:
        if self._tenure and not self._is_released:
            self._is_released = True
            await self._tenure.release()
