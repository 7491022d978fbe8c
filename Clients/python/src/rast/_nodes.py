"""Chooses the node for the next attempt, and keeps a client from using two clusters."""
import contextlib

from ._errors import NodeFailure, RastError, logger
from ._process import now
from ._response_times import ResponseTimes
from ._runtime import Attempt, Reply, Runtime
from ._settings import Settings

# An idle client does not notice that a node was restarted with other data, so checks expire after these seconds.
CHECK_LIFETIME = 10
# The seconds that each other endpoint has to object, before a running client leaves its cluster for another one.
OBJECTION_SECONDS = 2


async def probe(settings: Settings, runtime: Runtime, endpoint: str, path: str, timeout: float) -> Reply:
    credentials = settings.credentials
    try:
        return await runtime.send(
            Attempt(endpoint, "GET", path, credentials.headers, credentials.tls, timeout, deadline=now() + timeout))
    except NodeFailure as failure:
        failure.may_be_applied = False
        raise


class Nodes:
    """Chooses an endpoint. A node is asked for its cluster id before it is used, and again after a failover.

    Threads share this state without a lock, which a fork could leave locked. A race costs only an additional check.
    """

    def __init__(self, settings: Settings, origin: "Nodes | None" = None) -> None:
        """With `origin`, it uses the same cluster and starts at the same node, but then fails over independently."""
        self._settings = settings
        self._origin = origin
        self._identity: Identity = origin._identity if origin else Identity(settings)
        self.response_times: ResponseTimes = origin.response_times if origin else ResponseTimes(settings.endpoints)
        self._preferred: int | None = None
        self._checked_until: dict[tuple[str, str | None], float] = {}

    @property
    def cluster_id(self) -> str | None:
        return self._identity.cluster_id

    @property
    def _position(self) -> int:
        if self._preferred is None:
            self._preferred = self._origin._position if self._origin else 0
        return self._preferred

    @property
    def preferred(self) -> str:
        return self._settings.endpoints[self._position % len(self._settings.endpoints)]

    def leave(self, endpoint: str) -> None:
        # Concurrent calls report the same failure, and only the first one moves on.
        if endpoint == self.preferred:
            self._checked_until = {}
            self._preferred = self._position + 1

    async def check(self, runtime: Runtime, endpoint: str, timeout: float) -> None:
        """Raises unless the node may be used. A node whose status is hidden, as by a proxy, is trusted."""
        start = now()
        if start < self._checked_until.get((endpoint, self.cluster_id), 0):
            return
        reply = await probe(self._settings, runtime, endpoint, "/status", timeout)
        if reply.status < 300:
            self.response_times.note(endpoint, now() - start)
        found = _cluster_id(reply)
        is_starting = not found and ("cluster" in reply.fields() or reply.status == 429 or reply.status >= 500)
        if is_starting and self.cluster_id:
            raise NodeFailure(f"it does not report a cluster id yet (status {reply.status})")
        if found and not self.cluster_id:
            await self._identity.join(runtime, found, endpoint, now() - start, start + timeout)
        if found and found != self.cluster_id:
            await self._identity.switch(runtime, found, endpoint, start + timeout)
        if not is_starting and reply.status != 401:
            self._checked_until[endpoint, self.cluster_id] = start + CHECK_LIFETIME


class Identity:
    """The cluster that a client uses.

    An id that the client has not adopted yet is compared with those of the other endpoints. If all that respond agree,
    the client adopts it, which is how it follows a restore. Otherwise a new client refuses to guess, and a running
    client skips that node.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._comparing_until = 0.0
        self._disputed_ids: set[str] = set()
        self._dispute: str | None = None
        self.cluster_id: str | None = None

    async def join(self, runtime: Runtime, found: str, endpoint: str, latency: float, deadline: float) -> None:
        # Otherwise each call of a new client's first batch would connect to every node.
        await self._await_comparison(runtime, deadline)
        if not self.cluster_id:
            # Silent endpoints must leave most of the time to the call itself.
            share = max(deadline - now(), 0.01) / len(self._settings.endpoints)
            if dispute := await self._compare(runtime, found, endpoint, min(0.2 + 2 * latency, share)):
                raise RastError("mixed_clusters", dispute)

    async def switch(self, runtime: Runtime, found: str, endpoint: str, deadline: float) -> None:
        """Compares in the background, because a call's short timeout must not shorten the time for objections."""
        async def compare() -> None:
            with contextlib.suppress(RastError):
                self._dispute = await self._compare(runtime, found, endpoint, OBJECTION_SECONDS)

        if now() >= self._comparing_until:
            self._comparing_until = now() + OBJECTION_SECONDS
            runtime.background().start(compare())
        await self._await_comparison(runtime, deadline)
        if found != self.cluster_id:
            raise NodeFailure(self._dispute or "it belongs to another cluster, and the other endpoints are silent")

    async def _await_comparison(self, runtime: Runtime, deadline: float) -> None:
        while (remaining := min(self._comparing_until, deadline) - now()) > 0:
            await runtime.sleep(min(remaining, 0.01))

    async def _compare(self, runtime: Runtime, found: str, endpoint: str, timeout: float) -> str | None:
        """Adopts the id, or returns the reason against it."""
        ids = {endpoint: found}
        try:
            for other in self._settings.endpoints:
                if other != endpoint and len(set(ids.values())) == 1:
                    self._comparing_until = now() + 2 * timeout
                    with contextlib.suppress(NodeFailure):
                        if reported := _cluster_id(await probe(self._settings, runtime, other, "/status", timeout)):
                            ids[other] = reported
            # An interrupted probe is no consent.
            await runtime.sleep(0)
            return self._adopt(found, ids)
        finally:
            self._comparing_until = 0

    def _adopt(self, found: str, ids: dict[str, str]) -> str | None:
        is_disputed = len(set(ids.values())) > 1
        if is_disputed:
            self._disputed_ids.update(ids.values())
        # An outage of one cluster must not settle a known dispute in favor of the other.
        if is_disputed or (found in self._disputed_ids and len(ids) < len(self._settings.endpoints)):
            listed = ", ".join(f"{url} is in {each}" for url, each in ids.items())
            return f"the endpoints belong to different clusters ({listed}): correct them and restart the client"
        if self.cluster_id not in (None, found):
            logger.warning("rast: the cluster was restored or replaced, and its id is now %s", found)
        self.cluster_id = found
        return None


def _cluster_id(status: Reply) -> str | None:
    cluster = status.fields().get("cluster")
    return cluster.get("id") if isinstance(cluster, dict) else None
