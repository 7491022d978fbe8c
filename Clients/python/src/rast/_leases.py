"""A key that is attached to its own lease: the basis of locks and registrations."""
import json
import os

from ._arguments import check_seconds, condition_fields, duration, key_path
from ._cluster import Cluster
from ._errors import RastError, ignoring, logger
from ._retries import Request


class LeasedKey:
    def __init__(self, cluster: Cluster, key: str, ttl: float) -> None:
        check_seconds("ttl", ttl, 1, 86_400)
        self._cluster = cluster
        self._path = key_path(key)
        self._key = key
        self._ttl = ttl
        self._process = os.getpid()
        # After a restore, the same lease id may be granted to another client.
        self._cluster_id: str | None = None
        self.lease = ""

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child. The key remains its parent's."""
        return os.getpid() != self._process

    async def exists(self) -> bool:
        with ignoring("key_not_found"):
            await self._cluster.send(Request("GET", self._path))
            return True
        return False

    async def grant(self, timeout: float | None = None) -> None:
        body = json.dumps({"ttl": duration(self._ttl)}).encode()
        reply = await self._cluster.send(Request("POST", "/leases", body=body, timeout=timeout))
        self._cluster_id = self._cluster.nodes.cluster_id
        self.lease = json.loads(reply.body)["id"]

    async def store(self, value: bytes, if_absent: bool, timeout: float | None = None) -> int:
        """Returns the key's revision."""
        reply = await self._cluster.send(Request(
            "PUT", self._path, {"lease": self.lease}, condition_fields(None, if_absent), value, timeout=timeout,
            cluster_id=self._cluster_id))
        return int(json.loads(reply.body)["revision"])

    async def renew(self, survives_restore: bool) -> bool:
        """Returns whether the lease still has the key. A lease outlives a key that was deleted or overwritten."""
        with ignoring("lease_not_found", "cluster_changed"):
            reply = await self._cluster.send(Request(
                "POST", f"/leases/{self.lease}/keepalive", timeout=self._ttl / 3, patience=min(self._ttl / 5, 1),
                cluster_id=None if survives_restore else self._cluster_id))
            if self._key in json.loads(reply.body)["keys"]:
                self._cluster_id = self._cluster.nodes.cluster_id
                return True
        return False

    async def revoke(self) -> None:
        """Deletes the key, unless another client has written it since. If that fails, the key expires."""
        if not self.lease:
            return
        try:
            with ignoring("lease_not_found", "cluster_changed"):
                await self._cluster.send(
                    Request("DELETE", f"/leases/{self.lease}", timeout=self._ttl / 2, cluster_id=self._cluster_id))
        except RastError as error:
            logger.warning("rast: cannot delete %r, so it will expire with its lease: %s", self._key, error)
