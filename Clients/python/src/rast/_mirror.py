"""Keeps a copy of a prefix current: the basis of `view` and `follow`."""
import collections
import math
import os
from collections.abc import Callable
from typing import NoReturn

from ._arguments import check_callable, check_type
from ._changes import STALE_SECONDS, ErrorHandler, Watcher, outage_timeout
from ._cluster import Cluster
from ._errors import RastError, closed_error
from ._gates import Signal
from ._operations import list_request
from ._process import PerProcess, now
from ._results import documents_from
from ._runtime import Background
from ._snapshots import Snapshot


class Mirror:
    """Lists the prefix once, and then applies the events of a watch that starts at the list's revision.

    Events are collected until their revision is complete, so no snapshot contains half of a transaction. The watch
    resumes across a failover. The prefix is listed again if events are missing, as after a restore, and after a
    reported outage, because only a list proves that the copy has caught up.
    """

    def __init__(self, cluster: Cluster, prefix: str, on_error: ErrorHandler, on_update: Callable[[], None]) -> None:
        check_type("prefix", prefix, str)
        self._cluster = cluster
        self._prefix = prefix
        self._on_error = on_error
        self._on_update = on_update
        self._cluster_id: str | None = None
        self._loaded_at = -math.inf
        self._is_stopped = False
        self._backgrounds: PerProcess[list[Background]] = PerProcess(list)
        self._watchers: PerProcess[set[Watcher]] = PerProcess(set)
        self.snapshot = Snapshot(0, {})
        self.needs_load = True

    @property
    def fresh_until(self) -> float:
        """When the copy becomes stale, unless a node confirms it again."""
        return max([self._loaded_at + STALE_SECONDS, *(watcher.fresh_until for watcher in list(self._watchers.get()))])

    async def load(self, timeout: float | None, may_finish_late: bool = True) -> None:
        request = list_request(self._prefix)
        request.timeout = timeout
        request.may_finish_late = may_finish_late
        reply = await self._cluster.send(request)
        values = {each["key"]: each["value"] for each in documents_from(reply.body) if each["encoding"] == "utf-8"}
        self.snapshot = Snapshot(reply.revision, values)
        self._cluster_id = reply.cluster_id
        self._loaded_at = now()
        self.needs_load = False

    def start(self) -> None:
        """Starts the updates on a thread or task. Call it again after a fork, or in a new event loop."""
        background = self._cluster.runtime.background()
        self._backgrounds.get()[:] = [background]
        background.start(self._run(background))

    def stop(self) -> None:
        self._is_stopped = True
        for background in self._backgrounds.get():
            background.stop()
        # A task is cancelled, but a thread would keep waiting for the next event.
        if self._cluster.runtime.is_blocking:
            for watcher in list(self._watchers.get()):
                watcher.interrupt()

    async def _run(self, background: Background) -> None:
        has_reported = False
        while not self._is_stopped:
            try:
                if self.needs_load:
                    await self.load(outage_timeout(self._cluster, has_reported))
                    has_reported = False
                    self._on_update()
                await self._apply_events()
            except Exception as error:
                if self._is_stopped or self._cluster.runtime.is_closed:
                    return
                self.needs_load = True
                code = error.code if isinstance(error, RastError) else None
                if code not in ("compacted", "unreachable"):
                    self._cluster.nodes.leave(self._cluster.nodes.preferred)
                if code != "compacted":
                    has_reported = True
                    self._on_error(error)
                if not await background.pause(1):
                    return

    async def _apply_events(self) -> None:
        watcher = Watcher(self._cluster, self._prefix, self.snapshot.revision, _raise, self._cluster_id)
        watchers = self._watchers.get()
        watchers.add(watcher)
        changes: dict[str, str | None] = {}
        try:
            while not self._is_stopped:
                event = await watcher.next_document()
                # Keys that are not UTF-8 can have the same text, so an event does not determine its value.
                if "keyBase64" in event:
                    await self.load(None)
                    self._on_update()
                    return
                if event["event"] != "progress":
                    is_text = event["event"] == "put" and event["encoding"] == "utf-8"
                    changes[event["key"]] = event["value"] if is_text else None
                # Only the last id of a revision has no suffix.
                if "." not in event["id"]:
                    self.snapshot = self.snapshot.after(int(event["id"]), changes)
                    changes = {}
                    self._on_update()
        finally:
            watchers.discard(watcher)
            watcher.close()


def _raise(error: Exception) -> NoReturn:
    raise error


class Follower:
    """Returns the states of a mirror. The mirror does not wait for a slow caller, who skips to the latest state."""

    def __init__(self, cluster: Cluster, prefix: str, on_error: ErrorHandler) -> None:
        check_callable("on_error", on_error)
        self._cluster = cluster
        self._on_error = on_error
        self._mirror = Mirror(cluster, prefix, self._note_error, self._wake)
        self._process: int | None = None
        self._errors: collections.deque[Exception] = collections.deque(maxlen=1)
        self._updated: Signal | None = None
        self._delivered: dict[str, str] | None = None

    async def next(self) -> dict[str, str]:
        """Returns the values once they differ from the last result, or have been confirmed after an error."""
        runtime = self._cluster.runtime
        # A forked child has no thread that updates the mirror.
        if self._process != os.getpid():
            await self._start()
        while not runtime.is_closed:
            self._updated = updated = runtime.new_signal()
            if self._errors:
                self._delivered = None
                self._on_error(self._errors.pop())
            if not self._mirror.needs_load:
                values = self._mirror.snapshot.values
                if values is not self._delivered and values != self._delivered:
                    self._delivered = values
                    return values.copy()
            await runtime.wait(updated, math.inf)
        raise closed_error()

    def close(self) -> None:
        self._mirror.stop()

    async def _start(self) -> None:
        """Waits through an outage, but raises if the first read is refused."""
        has_reported = False
        self._mirror.needs_load = True
        while self._mirror.needs_load:
            try:
                await self._mirror.load(outage_timeout(self._cluster, has_reported))
            except RastError as error:
                if error.code != "unreachable":
                    raise
                has_reported = True
                self._on_error(error)
                await self._cluster.runtime.sleep(1)
        self._mirror.start()
        self._process = os.getpid()

    def _note_error(self, error: Exception) -> None:
        self._errors.append(error)
        self._wake()

    def _wake(self) -> None:
        if updated := self._updated:
            updated.set()
