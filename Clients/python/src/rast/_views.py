"""A mapping that keeps itself current."""
import asyncio
import contextlib
import itertools
import os
import threading
from abc import abstractmethod
from collections.abc import Awaitable, Generator, ItemsView, Iterator, KeysView, Mapping, ValuesView
from typing import TypeVar

from ._arguments import call_timeout, check_callable
from ._changes import ErrorHandler
from ._cluster import Cluster
from ._errors import logger
from ._mirror import Mirror
from ._process import PerProcess, now
from ._snapshots import Snapshot

Self = TypeVar("Self", bound="BaseView")
# The longest that the first read in a forked child waits for current values.
FORK_WAIT_SECONDS = 2


class BaseView(Mapping[str, str]):
    """Every read uses one snapshot, so it sees the state at one revision."""

    def __init__(self, cluster: Cluster, prefix: str, on_error: ErrorHandler) -> None:
        check_callable("on_error", on_error)
        self._runtime = cluster.runtime
        self._prefix = prefix
        self._on_error = on_error
        self._mirror = Mirror(cluster, prefix, self._report, self._note_update)
        self._process = os.getpid()
        self._final_snapshot: Snapshot | None = None

    @property
    def revision(self) -> int:
        """The view contains every change of its prefix up to this revision of the store."""
        return self._snapshot().revision

    @property
    def is_stale(self) -> bool:
        """Whether the values may be out of date, because no node has confirmed them for a few seconds."""
        if self._is_closed:
            return True
        self._resume()
        return self._mirror.needs_load or self._mirror.fresh_until < now()

    def __getitem__(self, key: str) -> str:
        value = self._snapshot().get(key)
        if value is None:
            raise KeyError(key)
        return value

    def __iter__(self) -> Iterator[str]:
        return iter(self._snapshot().values)

    def __len__(self) -> int:
        return len(self._snapshot().values)

    def keys(self) -> KeysView[str]:
        return self._snapshot().values.keys()

    def values(self) -> ValuesView[str]:
        return self._snapshot().values.values()

    def items(self) -> ItemsView[str, str]:
        return self._snapshot().values.items()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of {self._prefix!r}>"

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self._stop()

    @property
    def _is_closed(self) -> bool:
        return self._final_snapshot is not None or self._runtime.is_closed

    def _snapshot(self) -> Snapshot:
        if not self._is_closed:
            self._resume()
        return self._final_snapshot or self._mirror.snapshot

    @abstractmethod
    def _resume(self) -> None:
        """Starts the updates again if a fork, or the end of an event loop, has stopped them."""

    async def _load(self, timeout: float | None) -> None:
        await self._mirror.load(call_timeout(timeout), may_finish_late=False)
        self._start()

    def _start(self) -> None:
        self._process = os.getpid()
        self._mirror.start()

    def _stop(self) -> None:
        self._final_snapshot = self._final_snapshot or self._mirror.snapshot
        self._mirror.stop()

    def _note_update(self) -> None:
        """The mirror has a new snapshot."""

    def _report(self, error: Exception) -> None:
        try:
            if not self._is_closed:
                self._on_error(error)
        except Exception:
            logger.exception("rast: on_error has failed for the view of %r", self._prefix)


class View(BaseView):
    """The result of `Rast.view`: a read-only mapping from full keys to text values. Reads send no request."""

    def __init__(self, cluster: Cluster, prefix: str, on_error: ErrorHandler) -> None:
        super().__init__(cluster, prefix, on_error)
        self._first_reads = PerProcess(lambda: (itertools.count(), threading.Event()))
        self._creator = os.getpid()

    def close(self) -> None:
        """Stops the updates. The values remain readable."""
        self._stop()

    def _note_update(self) -> None:
        _, refreshed = self._first_reads.get()
        refreshed.set()

    def _resume(self) -> None:
        if os.getpid() == self._creator:
            return
        # A worker's first request may come hours after the fork, so it waits briefly for current values.
        reads, refreshed = self._first_reads.get()
        if next(reads) == 0:
            self._mirror.needs_load = True
            self._start()
        if not refreshed.is_set():
            refreshed.wait(FORK_WAIT_SECONDS)
            refreshed.set()


class AsyncView(BaseView):
    """The result of `AsyncRast.view`: a read-only mapping from full keys to text values. Reads send no request."""

    def close(self) -> Awaitable[None]:
        """Stops the updates. The values remain readable. Awaiting the result is optional."""
        self._stop()
        return _NextIteration()

    async def __aenter__(self) -> "AsyncView":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def _start(self) -> None:
        self._loop = asyncio.get_running_loop()
        super()._start()

    def _resume(self) -> None:
        if self._process != os.getpid() or self._loop.is_closed():
            self._mirror.needs_load = True
            # Without a running loop, the view remains stale.
            with contextlib.suppress(RuntimeError):
                self._start()


class _NextIteration:
    """Lets a cancelled task finish. Unlike a coroutine, it does not warn if nobody awaits it."""

    def __await__(self) -> Generator[object, None, None]:
        return asyncio.sleep(0).__await__()
