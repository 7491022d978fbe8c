"""The interface between the client's rules and their input and output.

Retries, watches, locks and registrations are written once, as coroutines that wait only through a `Runtime`.
The asyncio runtime suspends them in the usual way. The blocking runtime blocks the calling thread instead, so its
coroutines never suspend, and `Rast` completes each one in a single step without an event loop.
"""
import contextlib
import json
import math
import ssl
from collections.abc import AsyncIterator, Callable, Collection, Coroutine, Hashable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any, Protocol, TypeVar, cast

from ._errors import NodeFailure
from ._gates import Gates, Signal
from ._process import now

Result = TypeVar("Result")
# Handshakes cost both sides CPU time. If hundreds began at once, they would all time out, and all begin again.
HANDSHAKES_PER_POOL = 4


def complete(work: Coroutine[Any, Any, Result]) -> Result:
    """Runs a coroutine that waits only through the blocking runtime."""
    try:
        work.send(None)
    except StopIteration as end:
        return cast(Result, end.value)
    raise AssertionError("a coroutine of the blocking client was suspended")


@dataclass
class Attempt:
    """One HTTP request to one node. It fails if the node is silent for `timeout` seconds, or at the deadline."""

    endpoint: str
    method: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    tls: ssl.SSLContext | None
    timeout: float
    body: bytes | None = field(default=None, repr=False)
    is_stream: bool = False
    deadline: float = math.inf
    is_lasting: bool = False
    """Whether it keeps its connection for a long time, as a stream or a long poll does."""


class Stream(Protocol):
    async def read(self, seconds: float) -> bytes:
        """Waits for more bytes. The result is empty if the stream is closed, broken, or silent for this time."""

    def interrupt(self) -> None:
        """Makes `read` return, even if another thread is waiting in it."""

    def close(self) -> None:
        """Closes the connection."""


@dataclass
class Reply:
    endpoint: str
    status: int
    headers: Mapping[str, str]
    body: bytes = field(default=b"", repr=False)
    stream: Stream | None = None
    sent_at: float = 0
    cluster_id: str | None = None
    follows_unanswered_write: bool = False

    @property
    def revision(self) -> int:
        return int(self.headers.get("Rast-Revision", 0))

    def fields(self) -> dict[str, Any]:
        """The body as a JSON object. It is empty for any other body, such as a proxy's error page."""
        try:
            document = json.loads(self.body)
        except ValueError:
            return {}
        return document if isinstance(document, dict) else {}


class Background(Protocol):
    """A thread or a task. Closing its runtime stops it."""

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs `work` concurrently."""

    async def pause(self, seconds: float) -> bool:
        """Sleeps, and returns whether the work should continue."""

    def stop(self) -> None:
        """Stops the work, at its next pause at the latest."""


class Runtime(Protocol):
    """Once a runtime is closed, `send`, `sleep` and `wait` fail, even if they have already begun."""

    is_blocking: bool
    is_closed: bool

    @property
    def gates(self) -> Gates:
        """The gates of this process or event loop."""

    async def send(self, attempt: Attempt) -> Reply:
        """Sends the request at most once. Raises `NodeFailure` if no complete response arrives.

        After a timeout, it closes the endpoint's idle connections, because a balancer may have forgotten them too.
        But if the node is responding to other requests, the connections stay, and the failure counts as overload.

        Lasting attempts have their own pool of connections, with its own queue for handshakes. Otherwise they would
        take each connection that a call has freed, and after a failover, calls would wait until every watch and poll
        had reconnected.
        """

    async def sleep(self, seconds: float) -> None:
        """Delays the caller."""

    def new_signal(self) -> Signal:
        """Creates a signal for `wait`."""

    async def wait(self, signal: Any, seconds: float) -> bool:
        """Returns whether the signal was set in time."""

    async def join(self, work: Collection[Future[None]], seconds: float | None = None) -> None:
        """Waits for work on other threads, which continues if the caller is cancelled or runs out of time."""

    def background(self) -> Background:
        """Creates a thread or task that has not started yet."""

    async def close(self) -> None:
        """Ends all waits, and closes all connections. Any thread may call it."""


@contextlib.asynccontextmanager
async def gate(
    runtime: Runtime, name: Hashable, limit: int, deadline: float, timed_out: Callable[[], Exception],
) -> AsyncIterator[None]:
    """Lets at most `limit` callers into the blocks with this name, in arrival order."""
    gates = runtime.gates
    visitor = object()
    try:
        if not gates.enter(name, limit, visitor):
            admitted = runtime.new_signal()
            if not (gates.enter(name, limit, visitor, admitted) or await runtime.wait(admitted, deadline - now())):
                raise timed_out()
        yield
    finally:
        gates.leave(name, visitor)


def check_handshake_time(queued_at: float, timeout: float) -> None:
    """Otherwise each handshake in a long queue would begin just before its timeout, and none would finish."""
    if now() - queued_at > timeout / 2:
        raise NodeFailure("timed out while connecting", is_timeout=True)


def is_responding(responded_at: float, attempt: Attempt) -> bool:
    """Whether a node has responded to another request while this attempt was timing out."""
    return now() - responded_at < 0.9 * min(attempt.timeout, 1)
