"""The asyncio client."""
import asyncio
import contextlib
from collections.abc import AsyncGenerator, AsyncIterator

from ._changes import ErrorHandler, Follower, Watcher
from ._cluster import Cluster
from ._errors import warn
from ._locks import BaseLock
from ._operations import Operations
from ._registration import Registration
from ._results import Event
from ._settings import Settings


class AsyncRast(Settings, Operations):
    """The API of `Rast` for asyncio. A cancelled write may still be applied."""

    def _set_up(self) -> None:
        # aiohttp is slow to import, and users of the blocking client should not pay for that.
        from ._async_runtime import AsyncRuntime
        self._runtime = AsyncRuntime()
        Operations.__init__(self, Cluster(self, self._runtime))

    async def follow(
        self, prefix: str, poll: float = 10, on_error: ErrorHandler = warn,
    ) -> AsyncGenerator[dict[str, str], None]:
        """Yields all text values with a prefix, now and after changes. See `Rast.follow`."""
        follower = Follower(self._cluster, prefix, poll, on_error)
        while True:
            yield await follower.next()

    async def watch(
        self, prefix: str, *, since: int | str | None = None, on_error: ErrorHandler = warn,
    ) -> AsyncGenerator[Event, None]:
        """Yields every change once and in order. See `Rast.watch`."""
        with contextlib.closing(Watcher(self._cluster, prefix, since, on_error)) as watcher:
            while True:
                yield await watcher.next()

    @contextlib.asynccontextmanager
    async def lock(
        self, key: str, value: str | bytes = "", ttl: float = 10, *, timeout: float | None = None,
    ) -> AsyncIterator["AsyncLock"]:
        """Holds a distributed lock for an `async with` block. See `Rast.lock`."""
        lock = AsyncLock(self, key, ttl)
        try:
            await lock._acquire(value, timeout)
            yield lock
        finally:
            await lock.release()

    @contextlib.asynccontextmanager
    async def register(self, key: str, value: str | bytes, ttl: float = 10) -> AsyncIterator[None]:
        """Keeps a key present for an `async with` block. See `Rast.register`."""
        registration = Registration(self._cluster, key, value, ttl)
        try:
            await registration.start()
            yield
        finally:
            await registration.stop()

    async def close(self) -> None:
        """Closes the connections of the running event loop. A later call opens new ones."""
        await self._runtime.close()

    async def __aenter__(self) -> "AsyncRast":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class AsyncLock(BaseLock):
    """The lock of `AsyncRast.lock`. The event `lost` is set if the lock is lost or about to expire."""

    def __init__(self, rast: AsyncRast, key: str, ttl: float) -> None:
        self.lost = asyncio.Event()
        super().__init__(rast._cluster, key, ttl, self.lost.set)

    async def release(self) -> None:
        """Releases the lock before the end of its block."""
        await self._release()
