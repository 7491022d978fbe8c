"""The interface between the client's rules and their input and output.

Retries, watches, locks and registrations are written once, as coroutines that wait only through a `Runtime`.
The asyncio runtime suspends them in the usual way. The blocking runtime blocks the calling thread instead, so its
coroutines never suspend, and `Rast` completes each one in a single step without an event loop.
"""
import json
import ssl
from collections.abc import Coroutine, Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field
from typing import Any, Protocol

# Nodes send a progress event every 15 s, so a stream that is silent for longer is broken.
STREAM_SILENCE = 20


@dataclass
class Attempt:
    """One HTTP request to one node. It fails if the node is silent for `timeout` seconds."""

    endpoint: str
    method: str
    target: str
    headers: Mapping[str, str] = field(repr=False)
    tls: ssl.SSLContext
    timeout: float
    body: bytes | None = field(default=None, repr=False)
    is_stream: bool = False


class Stream(Protocol):
    async def read(self) -> bytes:
        """Waits for more bytes. The result is empty once the stream is closed or broken."""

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
    """A group of threads or tasks that stop together."""

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs `work` concurrently."""

    async def pause(self, seconds: float) -> bool:
        """Sleeps, and returns whether the work should continue."""

    def stop(self) -> None:
        """Stops all work, at its next pause at the latest."""


class Runtime(Protocol):
    async def send(self, attempt: Attempt) -> Reply:
        """Sends the request at most once. Raises `NodeFailure` if no complete response arrives."""

    async def sleep(self, seconds: float) -> None:
        """Delays the caller."""

    def slot(self) -> AbstractAsyncContextManager[None]:
        """Limits the number of concurrent calls."""

    def background(self) -> Background:
        """Creates an empty group."""
