"""Follows a prefix through outages, as a series of events."""
import collections
import json
import math
import random
import re
from collections.abc import Callable
from typing import Any

from ._arguments import check_callable, check_type
from ._cluster import Cluster
from ._errors import RastError, closed_error, ignoring
from ._process import now
from ._results import Event, entry_from
from ._retries import WATCHES, Request
from ._runtime import Stream

ErrorHandler = Callable[[Exception], object]
# The seconds of failed attempts after which the application learns of an outage. An election takes less.
REPORT_SECONDS = 3
# The seconds of silence after which a watch checks that its node is still ready.
PROBE_INTERVAL = 1


def outage_timeout(cluster: Cluster, has_reported: bool) -> float:
    """After the first report, a slow cluster gets more time, and the application gets fewer reports."""
    return max(cluster.settings.timeout, REPORT_SECONDS) if has_reported else REPORT_SECONDS


class WatchConnection:
    """Splits one node's stream into lines, and abandons the stream if that node freezes or loses its leader."""

    def __init__(self, cluster: Cluster, endpoint: str, stream: Stream) -> None:
        self._cluster = cluster
        self._endpoint = endpoint
        self._stream = stream
        self._lines: collections.deque[bytes] = collections.deque()
        self._incomplete = b""
        self._is_interrupted = False
        self._active_at = now()
        self.confirmed_at = -math.inf
        """When the stream was last known to work. A proxy that buffers it never delivers its first event."""
        self._background = cluster.runtime.background()
        self._background.start(self._monitor())

    async def next_line(self) -> bytes | None:
        while not self._lines:
            received = await self._stream.read()
            if not received:
                if not (self._cluster.runtime.is_closed or self._is_interrupted):
                    self._cluster.nodes.leave(self._endpoint)
                return None
            self._active_at = self.confirmed_at = now()
            *lines, self._incomplete = (self._incomplete + received).split(b"\n")
            self._lines.extend(lines)
        return self._lines.popleft()

    async def _monitor(self) -> None:
        with ignoring("closed"):
            while await self._background.pause(PROBE_INTERVAL):
                if now() - self._active_at <= PROBE_INTERVAL / 2:
                    continue
                if not await self._cluster.is_ready(self._endpoint):
                    self._stream.interrupt()
                    return
                if self.confirmed_at > -math.inf:
                    self.confirmed_at = now()

    def interrupt(self) -> None:
        """Ends the stream without blaming its node."""
        self._is_interrupted = True
        self._stream.interrupt()

    def close(self) -> None:
        self._background.stop()
        self._stream.close()


class Watcher:
    """Reads events, and resumes on another node exactly after the last complete one."""

    def __init__(
        self, cluster: Cluster, prefix: str, since: int | str | None, on_error: ErrorHandler,
        cluster_id: str | None = None,
    ) -> None:
        check_type("prefix", prefix, str)
        check_callable("on_error", on_error)
        self._cluster = cluster
        self._on_error = on_error
        self._connection: WatchConnection | None = None
        self._has_connected = False
        self._is_interrupted = False
        self._confirmed_at = -math.inf
        self._request = Request(
            "GET", "/watch", {"prefix": prefix}, {"accept": "application/x-ndjson"}, lane=WATCHES, is_stream=True)
        self._request.cluster_id = cluster_id
        if since is not None:
            check_type("since", since, int, str)
            if not re.fullmatch(r"[0-9]+(\.[0-9]+)?", str(since)):
                raise ValueError("since must be a revision or the id of an event")
            self._request.headers["last-event-id"] = str(since)

    @property
    def confirmed_at(self) -> float:
        connection = self._connection
        return max(self._confirmed_at, connection.confirmed_at if connection else -math.inf)

    async def next(self) -> Event:
        while (document := await self.next_document())["event"] == "progress":
            pass
        entry = entry_from(document) if document["event"] == "put" else None
        value = entry.value if entry else None
        return Event(
            document["event"], document["key"], document["revision"], document["id"], value, entry, document.get("by"))

    async def next_document(self) -> Any:
        """Returns the JSON of the next change or progress event."""
        while True:
            if self._cluster.runtime.is_closed or self._is_interrupted:
                raise closed_error()
            if not (connection := self._connection):
                self._connection = await self._connect()
            elif (line := await connection.next_line()) is None:
                was_empty = connection.confirmed_at == -math.inf
                self.close()
                # Nodes begin each stream with an event.
                if was_empty and not (self._cluster.runtime.is_closed or self._is_interrupted):
                    self._on_error(RastError("unreachable", "the watch has delivered nothing: a proxy may buffer it"))
                await self._cluster.runtime.sleep(random.uniform(0.1, 0.3))
            # After `lagging`, the stream is closed, and the next node reports whether it still has the events.
            elif (document := json.loads(line))["event"] in ("put", "delete", "expire", "progress"):
                self._request.headers["last-event-id"] = document["id"]
                return document

    async def _connect(self) -> WatchConnection:
        has_reported = False
        while True:
            self._request.timeout = outage_timeout(self._cluster, has_reported)
            try:
                # A node without a leader accepts a watch, but only a node that is current completes a read.
                if self._has_connected:
                    await self._cluster.send(Request(
                        "GET", "/kv", self._request.query | {"keys": "true", "limit": "1"},
                        timeout=self._request.timeout, lane=WATCHES))
                reply = await self._cluster.send(self._request)
                break
            except RastError as error:
                if error.code == "cluster_changed":
                    raise RastError("compacted", f"the watch cannot resume, because {error.detail}") from None
                if error.code != "unreachable":
                    raise
                has_reported = True
                self._on_error(error)
            await self._cluster.runtime.sleep(1)
        if not reply.stream:
            raise RastError(str(reply.status), "the response is not a stream of events")
        self._has_connected = True
        self._request.cluster_id = reply.cluster_id
        self._request.headers.setdefault("last-event-id", str(reply.revision))
        return WatchConnection(self._cluster, reply.endpoint, reply.stream)

    def interrupt(self) -> None:
        """Makes a thread that waits for an event raise `closed`."""
        self._is_interrupted = True
        if connection := self._connection:
            connection.interrupt()

    def close(self) -> None:
        if self._connection:
            self._confirmed_at = self.confirmed_at
            self._connection.close()
            self._connection = None
