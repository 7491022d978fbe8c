"""A key that is attached to its own lease: the basis of locks and registrations."""
import json
import os

from ._arguments import check_seconds, condition_fields, duration, key_path, seconds_from
from ._cluster import Cluster
from ._errors import RastError, ignoring, logger
from ._keeper import Keeper
from ._process import now
from ._results import Entry
from ._retries import GRANTS, LEASE_STEPS, REVOCATIONS, Lane, Request

# The longest that a thread of the keeper spends on one request.
UPKEEP_SECONDS_MAX = 10


def lease_ttl(ttl: float | str) -> float:
    seconds = seconds_from("ttl", ttl)
    check_seconds("ttl", seconds, 1, 86_400)
    return seconds


class Lease:
    """A lease for one key.

    No request has an idempotency key, so leases work while the cluster's table of those keys is full. A repeated grant
    leaves an empty lease that expires, a revocation can be repeated, and `store` is conditional.
    """

    def __init__(self, lease_id: str, key: str, ttl: float, granted_at: float, cluster_id: str | None) -> None:
        self.id = lease_id
        self.key = key
        self.ttl = ttl
        self.renewed_at = granted_at
        """When the last successful grant or renewal was sent. The lease is certain to last for its TTL from then."""
        self.cluster_id = cluster_id
        """After a restore, the same lease id may be granted to another client."""
        self.has_unanswered_write = False
        """Whether a delayed request could create the key with this lease again, after it has been deleted."""
        self._process = os.getpid()

    @classmethod
    async def grant(cls, cluster: Cluster, key: str, ttl: float, timeout: float | None) -> "Lease":
        body = json.dumps({"ttl": duration(ttl)}).encode()
        reply = await cluster.send(
            Request("POST", "/leases", body=body, timeout=timeout, lane=GRANTS, is_idempotent=True))
        return cls(json.loads(reply.body)["id"], key, ttl, reply.sent_at, reply.cluster_id)

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child. The lease remains its parent's."""
        return os.getpid() != self._process

    @property
    def time_left(self) -> float:
        return self.renewed_at + self.ttl - now()

    def owns(self, entry: Entry, cluster: Cluster) -> bool:
        return entry.lease == self.id and cluster.nodes.cluster_id == self.cluster_id

    async def store(self, cluster: Cluster, value: bytes, if_revision: int, timeout: float | None) -> int | None:
        """Returns the key's revision, or None if the key has changed, perhaps by an earlier attempt of this write."""
        with ignoring("condition_failed"):
            reply = await cluster.send(Request(
                "PUT", key_path(self.key), {"lease": self.id}, condition_fields(if_revision), value,
                timeout=timeout, lane=LEASE_STEPS, cluster_id=self.cluster_id, is_idempotent=True))
            return int(json.loads(reply.body)["revision"])
        return None

    async def renew(
        self, cluster: Cluster, survives_restore: bool = False, timeout: float = UPKEEP_SECONDS_MAX,
        lane: Lane | None = None,
    ) -> bool:
        """Returns whether the lease has the key. A lease outlives a key that was deleted or overwritten."""
        with ignoring("lease_not_found", "cluster_changed"):
            reply = await cluster.send(Request(
                "POST", f"/leases/{self.id}/keepalive", timeout=min(0.6 * self.ttl, timeout), lane=lane,
                patience=min(self.ttl / 5, 1), cluster_id=None if survives_restore else self.cluster_id))
            self.renewed_at = max(self.renewed_at, reply.sent_at)
            if self.key in json.loads(reply.body)["keys"]:
                self.cluster_id = reply.cluster_id
                return True
        return False

    async def revoke(self, keeper: Keeper, client: Cluster, timeout: float = UPKEEP_SECONDS_MAX) -> int | None:
        """Deletes the key, unless another client has written it since. If that fails, the key expires.

        It blocks the calling thread, and works even if `client` has been closed. Returns the number of deleted keys,
        or None if that is unknown.
        """
        try:
            reply = await keeper.cluster.send(Request(
                "DELETE", f"/leases/{self.id}", timeout=min(max(self.ttl / 2, 2), timeout), lane=REVOCATIONS,
                cluster_id=self.cluster_id, is_idempotent=True))
            return int(json.loads(reply.body)["deleted"])
        except RastError as error:
            if error.code in ("lease_not_found", "cluster_changed"):
                return None if error.may_be_applied else 0
            logger.warning("rast: cannot revoke the lease of %r, so it will expire: %s", self.key, error)
            return None
        finally:
            if client.runtime.is_closed:
                keeper.close_idle_connections()

    async def abandon(self, keeper: Keeper, client: Cluster, error: BaseException) -> None:
        """Revokes the lease of a failed call. An outage must not keep the caller for longer than its timeout."""
        revocation = keeper.start_revocation(lambda: self.revoke(keeper, client, timeout=3))
        if not (isinstance(error, RastError) and error.code == "unreachable"):
            await client.runtime.join([revocation], 0.5)
