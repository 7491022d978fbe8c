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
from ._errors import RastError, closed_error
from ._process import now
from ._results import Event, entry_from
from ._retries import WATCHES, Request
from ._runtime import Stream

ErrorHandler = Callable[[Exception], object]
# The seconds of failed attempts after which the application learns of an outage. An election takes less.
REPORT_SECONDS = 3
# A view is stale once no node has confirmed it for this many seconds.
STALE_SECONDS = 5
PROGRESS_INTERVAL = "2s"
# The seconds of silence after which a stream is broken. A node that has not confirmed the interval may send progress
# events only every 15 s.
CONFIRMED_SILENCE = 4
UNCONFIRMED_SILENCE = 20


def outage_timeout(cluster: Cluster, has_reported: bool) -> float:
    """After the first report, a slow cluster gets more time, and the application gets fewer reports."""
    return max(cluster.settings.timeout, REPORT_SECONDS) if has_reported else REPORT_SECONDS


class WatchConnection:
    """Splits one node's stream into events, and abandons the stream if that node freezes or loses its leader.

    Only the stream itself shows that it works, because a load balancer may send any other request to another node.
    So a watch asks for frequent progress events, which a node sends only while it is current.
    """

    def __init__(self, cluster: Cluster, endpoint: str, stream: Stream) -> None:
        self._cluster = cluster
        self._endpoint = endpoint
        self._stream = stream
        self._lines: collections.deque[bytes] = collections.deque()
        self._incomplete = b""
        self._is_interrupted = False
        self._silence = UNCONFIRMED_SILENCE
        self._received_at = -math.inf

    @property
    def has_delivered(self) -> bool:
        """A proxy that buffers the stream never delivers its first event."""
        return self._received_at > -math.inf

    @property
    def fresh_until(self) -> float:
        return self._received_at + max(self._silence, STALE_SECONDS)

    async def next_document(self) -> Any:
        """Returns None at the end of the stream."""
        while not self._lines:
            received = await self._stream.read(self._silence)
            if not received:
                if not (self._cluster.runtime.is_closed or self._is_interrupted):
                    self._cluster.nodes.leave(self._endpoint)
                return None
            self._received_at = now()
            *lines, self._incomplete = (self._incomplete + received).split(b"\n")
            self._lines.extend(lines)
        document = json.loads(self._lines.popleft())
        if "intervalMs" in document:
            self._silence = CONFIRMED_SILENCE
        return document

    def interrupt(self) -> None:
        """Ends the stream without blaming its node."""
        self._is_interrupted = True
        self._stream.interrupt()

    def close(self) -> None:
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
        self._is_interrupted = False
        self._fresh_until = -math.inf
        headers = {"accept": "application/x-ndjson", "rast-progress": PROGRESS_INTERVAL}
        self._request = Request("GET", "/watch", {"prefix": prefix}, headers, lane=WATCHES, is_stream=True)
        self._request.cluster_id = cluster_id
        if since is not None:
            check_type("since", since, int, str)
            if not re.fullmatch(r"[0-9]+(\.[0-9]+)?", str(since)):
                raise ValueError("since must be a revision or the id of an event")
            self._request.headers["last-event-id"] = str(since)

    @property
    def fresh_until(self) -> float:
        connection = self._connection
        return connection.fresh_until if connection and connection.has_delivered else self._fresh_until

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
            elif (document := await connection.next_document()) is None:
                was_empty = not connection.has_delivered
                self.close()
                # Nodes begin each stream with an event.
                if was_empty and not (self._cluster.runtime.is_closed or self._is_interrupted):
                    self._on_error(RastError("unreachable", "the watch has delivered nothing: a proxy may buffer it"))
                await self._cluster.runtime.sleep(random.uniform(0.1, 0.3))
            # After `lagging`, the stream is closed, and the next node reports whether it still has the events.
            elif document["event"] in ("put", "delete", "expire", "progress"):
                self._request.headers["last-event-id"] = document["id"]
                return document

    async def _connect(self) -> WatchConnection:
        has_reported = False
        while True:
            self._request.timeout = outage_timeout(self._cluster, has_reported)
            try:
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
            self._fresh_until = min(self.fresh_until, now() + STALE_SECONDS)
            self._connection.close()
            self._connection = None
