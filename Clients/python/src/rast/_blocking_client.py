"""The blocking client."""
import contextlib
import functools
import threading
from collections.abc import Callable, Coroutine, Generator, Iterator
from typing import Any, Concatenate, ParamSpec, TypeVar

from ._arguments import value_bytes
from ._blocking_runtime import BlockingRuntime, complete
from ._changes import ErrorHandler, Follower, Watcher
from ._cluster import Cluster
from ._errors import warn
from ._locks import BaseLock
from ._operations import Operations
from ._registration import Registration
from ._results import Event
from ._settings import Settings

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")


def _blocking(
    operation: Callable[Concatenate[Operations, Arguments], Coroutine[Any, Any, Result]],
) -> Callable[Concatenate["Rast", Arguments], Result]:
    """Turns an operation into a method of `Rast` with the same signature and documentation."""
    def method(self: "Rast", /, *arguments: Arguments.args, **options: Arguments.kwargs) -> Result:
        return complete(operation(Operations(self._cluster), *arguments, **options))
    functools.update_wrapper(method, operation)
    return method


class Rast(Settings):
    """A client with automatic failover. Threads can share it, and it keeps working after a fork."""

    get = _blocking(Operations.get)
    entry = _blocking(Operations.entry)
    put = _blocking(Operations.put)
    add = _blocking(Operations.add)
    delete = _blocking(Operations.delete)
    delete_prefix = _blocking(Operations.delete_prefix)
    list = _blocking(Operations.list)
    transaction = _blocking(Operations.transaction)
    request = _blocking(Operations.request)
    call = _blocking(Operations.call)

    def _set_up(self) -> None:
        self._runtime = BlockingRuntime()
        self._cluster = Cluster(self, self._runtime)

    def follow(
        self, prefix: str, poll: float = 10, on_error: ErrorHandler = warn,
    ) -> Generator[dict[str, str], None, None]:
        """Yields all text values with a prefix, now and after changes. Each result is the state at one revision.

        It retries forever, and raises only if the first read is refused. After a call of `on_error`, the values may be
        stale until the next result. A frozen node delays it by little more than `poll` seconds.
        """
        follower = Follower(self._cluster, prefix, poll, on_error)
        while True:
            yield complete(follower.next())

    def watch(
        self, prefix: str, *, since: int | str | None = None, on_error: ErrorHandler = warn,
    ) -> Generator[Event, None, None]:
        """Yields every change after `since`, or after the start of the iteration, once and in order.

        It retries through any outage, which it reports to `on_error`. It raises `compacted` if events are lost.
        """
        with contextlib.closing(Watcher(self._cluster, prefix, since, on_error)) as watcher:
            while True:
                yield complete(watcher.next())

    @contextlib.contextmanager
    def lock(
        self, key: str, value: str | bytes = "", ttl: float = 10, *, timeout: float | None = None,
    ) -> Iterator["Lock"]:
        """Holds a distributed lock for a `with` block. The key `lock/NAME` is the lock of `rast lock NAME`.

        It waits through any outage, or raises `RastError` after `timeout` seconds.
        """
        lock = Lock(self, key, ttl)
        try:
            complete(lock._acquire(value, timeout))
            yield lock
        finally:
            lock.release()

    @contextlib.contextmanager
    def register(self, key: str, value: str | bytes, ttl: float = 10) -> Iterator[None]:
        """Keeps a key present for a `with` block. If the process dies, the key expires after `ttl` seconds."""
        registration = Registration(self._cluster, key, value, ttl)
        try:
            complete(registration.start())
            yield
        finally:
            complete(registration.stop())

    def close(self) -> None:
        """Closes idle connections. A later call opens new ones."""
        self._runtime.close()

    def __enter__(self) -> "Rast":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Lock(BaseLock):
    """The lock of `Rast.lock`. The event `lost` is set if the lock is lost or about to expire."""

    def __init__(self, rast: Rast, key: str, ttl: float) -> None:
        self.rast = rast
        self.lost = threading.Event()
        self.released = threading.Event()
        super().__init__(rast._cluster, key, ttl, self.lost.set)

    def acquire(self, value: str | bytes) -> bool:
        """Tries once to acquire a lock that was created directly."""
        return not self.is_held and complete(self._try_acquire(value_bytes(value)))

    def renew(self) -> None:
        """Updates `is_held` immediately. The lock also renews itself automatically."""
        complete(self._renew())

    def release(self) -> None:
        """Releases the lock before the end of its block."""
        self.released.set()
        complete(self._release())
