"""Follows a prefix through outages, as a series of states or of events."""
import collections
import json
import random
import re
import time
from collections.abc import Callable

from ._arguments import check_seconds, check_type
from ._cluster import Cluster
from ._errors import NodeFailure, RastError
from ._operations import WAIT_MAX, read_entries
from ._results import Event, entry_from
from ._retries import Request
from ._runtime import Stream

ErrorHandler = Callable[[Exception], object]
# The seconds between checks that the node of a silent watch still responds, and the timeout of each check.
PROBE_INTERVAL = 2


def _check_arguments(prefix: str, on_error: ErrorHandler) -> None:
    check_type("prefix", prefix, str)
    if not callable(on_error):
        raise TypeError("on_error must be callable")


class Follower:
    """Reads the whole prefix with long polls, so it needs no event history and survives a restore."""

    def __init__(self, cluster: Cluster, prefix: str, poll: float, on_error: ErrorHandler) -> None:
        _check_arguments(prefix, on_error)
        check_seconds("poll", poll, 0.001, WAIT_MAX)
        self._cluster = cluster
        self._query = {"prefix": prefix}
        self._poll = poll
        self._on_error = on_error
        self._known: dict[str, str] | None = None
        self._revision = 0

    async def next(self) -> dict[str, str]:
        while True:
            position = {} if self._known is None else {"after": str(self._revision)}
            try:
                entries = await read_entries(self._cluster, self._query | position, self._poll if position else 0)
            except Exception as error:
                is_outage = isinstance(error, RastError) and error.code == "unreachable"
                if not is_outage:
                    if not self._revision:
                        raise
                    self._cluster.nodes.leave(self._cluster.nodes.preferred)
                self._on_error(error)
                self._known = None
                await self._cluster.runtime.sleep(1)
                continue
            self._revision = entries.revision
            values = {entry.key: entry.value for entry in entries if entry.value is not None}
            if values != self._known:
                self._known = values
                return dict(values)


class WatchConnection:
    """Splits one node's stream into lines, and abandons the stream if that node freezes."""

    def __init__(self, cluster: Cluster, endpoint: str, stream: Stream) -> None:
        self._nodes = cluster.nodes
        self._endpoint = endpoint
        self._stream = stream
        self._lines: collections.deque[bytes] = collections.deque()
        self._incomplete = b""
        self._active_at = time.monotonic()
        self._background = cluster.runtime.background()
        self._background.start(self._monitor())

    async def next_line(self) -> bytes | None:
        while not self._lines:
            received = await self._stream.read()
            if not received:
                self._nodes.leave(self._endpoint)
                return None
            self._active_at = time.monotonic()
            *lines, self._incomplete = (self._incomplete + received).split(b"\n")
            self._lines.extend(lines)
        return self._lines.popleft()

    async def _monitor(self) -> None:
        try:
            while await self._background.pause(PROBE_INTERVAL):
                if time.monotonic() - self._active_at > PROBE_INTERVAL / 2:
                    await self._nodes.probe(self._endpoint, "/livez", PROBE_INTERVAL)
        except NodeFailure:
            self._stream.interrupt()

    def close(self) -> None:
        self._background.stop()
        self._stream.close()


class Watcher:
    """Reads events, and resumes on another node exactly after the last complete one."""

    def __init__(self, cluster: Cluster, prefix: str, since: int | str | None, on_error: ErrorHandler) -> None:
        _check_arguments(prefix, on_error)
        self._cluster = cluster
        self._on_error = on_error
        self._connection: WatchConnection | None = None
        self._request = Request("GET", "/watch", {"prefix": prefix}, {"accept": "application/x-ndjson"}, is_stream=True)
        if since is not None:
            check_type("since", since, int, str)
            if not re.fullmatch(r"[0-9]+(\.[0-9]+)?", str(since)):
                raise ValueError("since must be a revision or the id of an event")
            self._request.headers["last-event-id"] = str(since)

    async def next(self) -> Event:
        while True:
            self._connection = self._connection or await self._connect()
            line = await self._connection.next_line()
            if line is None:
                self.close()
                await self._cluster.runtime.sleep(random.uniform(0.1, 0.3))
                continue
            document = json.loads(line)
            kind = document["event"]
            # After `lagging`, the stream is closed, and the next node reports whether it still has the events.
            if kind not in ("put", "delete", "expire", "progress"):
                continue
            self._request.headers["last-event-id"] = document["id"]
            if kind != "progress":
                entry = entry_from(document) if kind == "put" else None
                value = entry.value if entry else None
                return Event(kind, document["key"], document["revision"], document["id"], value, entry)

    async def _connect(self) -> WatchConnection:
        while True:
            try:
                reply = await self._cluster.send(self._request)
                break
            except RastError as error:
                if error.code == "cluster_changed":
                    raise RastError("compacted", f"the watch cannot resume, because {error.detail}") from None
                if error.code != "unreachable":
                    raise
                self._on_error(error)
            await self._cluster.runtime.sleep(1)
        if not reply.stream:
            raise RastError(str(reply.status), "the response is not a stream of events")
        self._request.cluster_id = self._cluster.nodes.cluster_id
        self._request.headers.setdefault("last-event-id", str(reply.revision))
        return WatchConnection(self._cluster, reply.endpoint, reply.stream)

    def close(self) -> None:
        if self._connection:
            self._connection.close()
            self._connection = None
