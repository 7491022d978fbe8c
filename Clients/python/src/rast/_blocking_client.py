"""The blocking client."""
import contextlib
import functools
import inspect
import threading
from collections.abc import Callable, Coroutine, Generator, Iterator
from typing import Any, Concatenate, ParamSpec, TypeVar

from ._blocking_runtime import BlockingRuntime
from ._changes import ErrorHandler, Watcher
from ._client import Client
from ._errors import ignoring, warn
from ._locks import BaseLock
from ._mirror import Follower
from ._operations import Operations, Value
from ._registration import Registration
from ._results import Event
from ._runtime import Runtime, complete
from ._views import View

Arguments = ParamSpec("Arguments")
Result = TypeVar("Result")


def _blocking(
    operation: Callable[Concatenate[Operations, Arguments], Coroutine[Any, Any, Result]],
) -> Callable[Concatenate["Rast", Arguments], Result]:
    """Turns an operation into a method of `Rast` with the same signature and documentation."""
    def method(self: "Rast", /, *arguments: Arguments.args, **options: Arguments.kwargs) -> Result:
        return complete(operation(Operations(self._cluster), *arguments, **options))
    functools.update_wrapper(method, operation)
    # `unittest.mock` would follow `__wrapped__`, and take the method for a coroutine function.
    del vars(method)["__wrapped__"]
    vars(method)["__signature__"] = inspect.signature(operation)
    return method


def _iterate(
    source: Callable[[], Coroutine[Any, Any, Result]], close: Callable[[], None],
) -> Generator[Result, None, None]:
    try:
        with ignoring("closed"):
            while True:
                yield complete(source())
    finally:
        close()


class Rast(Client):
    """A client with automatic failover. Threads can share it, and it keeps working after a fork."""

    get = _blocking(Operations.get)
    entry = _blocking(Operations.entry)
    put = _blocking(Operations.put)
    add = _blocking(Operations.add)
    expire = _blocking(Operations.expire)
    delete = _blocking(Operations.delete)
    delete_prefix = _blocking(Operations.delete_prefix)
    list = _blocking(Operations.list)
    transaction = _blocking(Operations.transaction)
    request = _blocking(Operations.request)
    call = _blocking(Operations.call)

    def _new_runtime(self) -> Runtime:
        return BlockingRuntime()

    def update(self, key: str, function: Callable[[str | None], Value], *, timeout: float | None = None) -> Value:
        """Replaces the value with `function(value)` atomically, and returns the new value.

        The function receives None if the key is absent, and is called again if another client changes the key in the
        meantime. The key keeps its TTL or lease.
        """
        return complete(Operations(self._cluster).update(key, function, timeout=timeout))

    def view(self, prefix: str, *, on_error: ErrorHandler = warn, timeout: float | None = None) -> View:
        """Loads all text values with a prefix into a read-only mapping, which keeps itself current until it is closed.

        `timeout` limits the first load. Later outages are reported to `on_error`, on another thread.
        """
        view = View(self._cluster, prefix, on_error)
        complete(view._load(timeout))
        return view

    def follow(self, prefix: str, *, on_error: ErrorHandler = warn) -> Generator[dict[str, str], None, None]:
        """Yields all text values with a prefix, now and after changes. Each result is the state at one revision.

        It retries forever, and raises only if the first read is refused. After a call of `on_error`, the values may be
        stale until the next result.
        """
        follower = Follower(self._cluster, prefix, on_error)
        return _iterate(follower.next, follower.close)

    def watch(
        self, prefix: str, *, since: int | str | None = None, on_error: ErrorHandler = warn,
    ) -> Generator[Event, None, None]:
        """Yields every change after `since`, or after the start of the iteration, once and in order.

        It retries through any outage, which it reports to `on_error`. It raises `compacted` if events are lost.
        """
        watcher = Watcher(self._cluster, prefix, since, on_error)
        return _iterate(watcher.next, watcher.close)

    @contextlib.contextmanager
    def lock(
        self, key: str, value: str | bytes = "", ttl: float | str = 10, *, timeout: float | None = None,
    ) -> Iterator["Lock"]:
        """Holds a distributed lock for a `with` block. The key `lock/NAME` is the lock of `rast lock NAME`.

        It waits through any outage, or raises `RastError` after `timeout` seconds. If the lock is lost, the
        block is not interrupted, but raises `lock_lost` at its end.
        """
        lock = Lock(self, key, ttl)
        try:
            complete(lock._acquire(value, timeout, lock.lost.set))
            yield lock
        finally:
            lock.release()
        lock._raise_if_lost()

    @contextlib.contextmanager
    def register(
        self, key: str, value: str | bytes, ttl: float | str = 10, *, timeout: float | None = None,
    ) -> Iterator[None]:
        """Keeps a key present for a `with` block. If the process dies, the key expires after `ttl` seconds."""
        registration = Registration(self, key, value, ttl)
        try:
            complete(registration.start(timeout))
            yield
        finally:
            complete(registration.stop())

    def close(self) -> None:
        """Ends every call, watch, view and lock wait, and closes their connections. Any thread may call it.

        Held locks and registrations last until their blocks exit. A later call opens new connections.
        """
        complete(self._close())

    def __enter__(self) -> "Rast":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class Lock(BaseLock):
    """The lock of `Rast.lock`. The event `lost` is set if the lock is lost or about to expire."""

    def __init__(self, rast: Rast, key: str, ttl: float | str) -> None:
        super().__init__(rast, key, ttl)
        self.lost = threading.Event()

    def release(self) -> None:
        """Releases the lock before the end of its block."""
        complete(self._release())
