"""The asyncio client."""
import asyncio
import contextlib
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from typing import TypeVar

from ._changes import ErrorHandler, Watcher
from ._client import Client
from ._errors import ignoring, warn
from ._locks import BaseLock
from ._mirror import Follower
from ._operations import Operations
from ._registration import Registration
from ._results import Event
from ._runtime import Runtime
from ._views import AsyncView

Result = TypeVar("Result")


async def _iterate(
    source: Callable[[], Awaitable[Result]], close: Callable[[], None],
) -> AsyncGenerator[Result, None]:
    try:
        with ignoring("closed"):
            while True:
                yield await source()
    finally:
        close()


class AsyncRast(Client, Operations):
    """The API of `Rast` for asyncio. A cancelled write may still be applied."""

    def _new_runtime(self) -> Runtime:
        # aiohttp is slow to import, and users of the blocking client should not pay for that.
        from ._async_runtime import AsyncRuntime
        return AsyncRuntime()

    async def view(self, prefix: str, *, on_error: ErrorHandler = warn, timeout: float | None = None) -> AsyncView:
        """Loads all text values with a prefix into a mapping that keeps itself current. See `Rast.view`."""
        view = AsyncView(self._cluster, prefix, on_error)
        await view._load(timeout)
        return view

    def follow(self, prefix: str, *, on_error: ErrorHandler = warn) -> AsyncGenerator[dict[str, str], None]:
        """Yields all text values with a prefix, now and after changes. See `Rast.follow`."""
        follower = Follower(self._cluster, prefix, on_error)
        return _iterate(follower.next, follower.close)

    def watch(
        self, prefix: str, *, since: int | str | None = None, on_error: ErrorHandler = warn,
    ) -> AsyncGenerator[Event, None]:
        """Yields every change once and in order. See `Rast.watch`."""
        watcher = Watcher(self._cluster, prefix, since, on_error)
        return _iterate(watcher.next, watcher.close)

    @contextlib.asynccontextmanager
    async def lock(
        self, key: str, value: str | bytes = "", ttl: float | str = 10, *, timeout: float | None = None,
    ) -> AsyncIterator["AsyncLock"]:
        """Holds a distributed lock for an `async with` block. See `Rast.lock`."""
        lock = AsyncLock(self, key, ttl)
        loop = asyncio.get_running_loop()

        def report_loss() -> None:
            # The keeper's thread calls this, perhaps after the loop has been closed.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(lock.lost.set)

        try:
            await lock._acquire(value, timeout, report_loss)
            yield lock
        finally:
            await lock.release()
        lock._raise_if_lost()

    @contextlib.asynccontextmanager
    async def register(
        self, key: str, value: str | bytes, ttl: float | str = 10, *, timeout: float | None = None,
    ) -> AsyncIterator[None]:
        """Keeps a key present for an `async with` block. See `Rast.register`."""
        registration = Registration(self, key, value, ttl)
        try:
            await registration.start(timeout)
            yield
        finally:
            await registration.stop()

    async def close(self) -> None:
        """Ends every call, watch, view and lock wait, in any event loop. See `Rast.close`."""
        await self._close()

    async def __aenter__(self) -> "AsyncRast":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class AsyncLock(BaseLock):
    """The lock of `AsyncRast.lock`. The event `lost` is set if the lock is lost or about to expire."""

    def __init__(self, rast: AsyncRast, key: str, ttl: float | str) -> None:
        super().__init__(rast, key, ttl)
        self.lost = asyncio.Event()

    async def release(self) -> None:
        """Releases the lock before the end of its block."""
        await self._release()
