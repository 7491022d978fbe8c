"""Holds a distributed lock: renews it, and notices its loss."""
import contextlib
import time
from collections.abc import Callable

from ._acquisition import Acquisition
from ._arguments import value_bytes
from ._client import Client
from ._cluster import Cluster
from ._errors import RastError, logger
from ._keeper import Keeper
from ._leases import UPKEEP_SECONDS_MAX, Lease, lease_ttl
from ._operations import read_entry
from ._process import now
from ._retries import REVOCATIONS, Lane
from ._runtime import complete
from ._scheduler import Job

# The holder is notified while this part of the TTL remains, which leaves it time to stop working.
NOTICE_PART = 0.2
# The longest that an outage delays a release, while the holder checks that it still has the lock.
LAST_CHECK_SECONDS = 2


class Tenure:
    """The time from acquiring a lock to releasing it. The lock's key expires with the holder's lease.

    With a TTL of 10 s, the holder is told to stop 8 s after it sent its last successful renewal, at least 2 s before
    another client can acquire the lock. A paused process notices nothing, so protected resources must also check the
    fencing token.

    Renewals continue after that notice. A lease can survive an outage of any length, and a holder that cannot
    interrupt its work must not lose a lock that the cluster has kept for it.
    """

    def __init__(self, cluster: Cluster, keeper: Keeper, lease: Lease, fence: int, on_loss: Callable[[], None]) -> None:
        self.lease = lease
        self.is_over = False
        self.is_lost = False
        """Whether the lock ended before its release. An outage that the lock has survived does not count."""
        self.is_lease_shared = False
        """Whether the application has asked for the lease, and so may have attached keys to it."""
        self._fence = fence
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

    async def release(self) -> None:
        if not self.lease.is_inherited:
            self._stop()
            await self._keeper.release(self._cluster, self._check_and_revoke)

    async def _check_and_revoke(self) -> None:
        """Usually the lease can have no key but the lock's, so a revocation that deletes nothing reveals a loss.

        Otherwise a renewal checks the key first. It also does if the lease may have expired, because a revocation whose
        response is lost would then leave the question open.
        """
        may_have_expired = self.lease.time_left <= 0
        if not (self.is_lost or self.is_lease_shared or self.lease.has_unanswered_write or may_have_expired):
            self.is_lost = await self.lease.revoke(self._keeper, self._cluster) == 0
            return
        try:
            self.is_lost = self.is_lost or not await self._renew(LAST_CHECK_SECONDS, REVOCATIONS)
        except RastError:
            self.is_lost = may_have_expired
        finally:
            await self.lease.revoke(self._keeper, self._cluster)

    async def _renew(self, timeout: float = UPKEEP_SECONDS_MAX, lane: Lane | None = None) -> bool:
        """Returns whether the lock has been held without interruption."""
        cluster = self._keeper.cluster
        if not await self.lease.renew(cluster, timeout=timeout, lane=lane):
            return False
        if not self.lease.has_unanswered_write:
            return True
        entry = await read_entry(cluster, self.lease.key, min(timeout, self.lease.ttl / 3), lane)
        return entry is not None and entry.created_revision == self._fence

    def _keep_renewing(self) -> float:
        # A refused token may be about to be replaced, so every error is worth a retry.
        with contextlib.suppress(Exception):
            if not complete(self._renew()) and not self.is_over:
                self.is_lost = True
                self._stop()
                self._notify("its key has expired, or was deleted or replaced")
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
        if not self._tenure:
            return ""
        self._tenure.is_lease_shared = True
        return self._tenure.lease.id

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
        return {"key": self.key, "createdRevision": self.fence}

    async def _acquire(self, value: str | bytes, timeout: float | None, on_loss: Callable[[], None]) -> None:
        cluster = self._client._cluster
        keeper = self._client._keepers.get()
        lease, self.fence = await Acquisition(cluster, keeper, self.key, value_bytes(value), self.ttl, timeout).run()
        self._tenure = Tenure(cluster, keeper, lease, self.fence, on_loss)
        self._tenure.start()

    async def _release(self) -> None:
        if self._tenure and not self._is_released:
            self._is_released = True
            await self._tenure.release()

    def _raise_if_lost(self) -> None:
        if self._tenure and self._tenure.is_lost and not self._tenure.lease.is_inherited:
            raise RastError("lock_lost", f"the lock {self.key!r} was lost before its block ended", may_be_applied=True)
