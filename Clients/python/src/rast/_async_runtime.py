"""The runtime of `AsyncRast`: aiohttp and tasks."""
import asyncio
import contextlib
import sys
from collections.abc import AsyncGenerator, AsyncIterator, Coroutine
from typing import Any, NamedTuple

import aiohttp
import yarl

from ._errors import NodeFailure
from ._runtime import STREAM_SILENCE, Attempt, Reply

if sys.version_info >= (3, 11):
    from asyncio import timeout
else:
    from async_timeout import timeout

# Each concurrent call needs a connection, and a large batch must not time out on its own TLS handshakes.
CONCURRENT_CALLS = 32
NETWORK_ERRORS = (aiohttp.ClientError, aiohttp.http.HttpProcessingError, asyncio.TimeoutError, OSError)


class Tasks:
    def __init__(self) -> None:
        self._tasks: list[asyncio.Task[None]] = []
        self._is_stopped = False

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.append(asyncio.create_task(work, name="rast"))

    async def pause(self, seconds: float) -> bool:
        await asyncio.sleep(seconds)
        return not self._is_stopped

    def stop(self) -> None:
        self._is_stopped = True
        for task in self._tasks:
            task.cancel()


class AsyncStream:
    def __init__(self, response: aiohttp.ClientResponse) -> None:
        self._response = response

    async def read(self) -> bytes:
        try:
            return await self._response.content.readany()
        except NETWORK_ERRORS:
            return b""

    def interrupt(self) -> None:
        self.close()

    def close(self) -> None:
        self._response.close()


class LoopResources(NamedTuple):
    session: aiohttp.ClientSession
    slots: asyncio.Semaphore
    lifetime: AsyncGenerator[None, None]


class AsyncRuntime:
    def __init__(self) -> None:
        # Connections belong to one event loop, but a global client may be used by several threads or forked workers.
        self._loops: dict[asyncio.AbstractEventLoop, LoopResources] = {}

    async def _resources(self) -> LoopResources:
        loop = asyncio.get_running_loop()
        if loop not in self._loops:
            session = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(limit=0), cookie_jar=aiohttp.DummyCookieJar(), auto_decompress=False,
                skip_auto_headers=["Content-Type", "Accept-Encoding"], middlewares=[_send_once])
            self._loops[loop] = LoopResources(session, asyncio.Semaphore(CONCURRENT_CALLS), self._lifetime(loop))
            await anext(self._loops[loop].lifetime)
        return self._loops[loop]

    async def _lifetime(self, loop: asyncio.AbstractEventLoop) -> AsyncGenerator[None, None]:
        """asyncio closes suspended generators when a loop shuts down, so this one closes a forgotten session."""
        try:
            yield
        finally:
            await self._loops.pop(loop).session.close()

    async def send(self, attempt: Attempt) -> Reply:
        session = (await self._resources()).session
        silence = STREAM_SILENCE if attempt.is_stream else attempt.timeout
        try:
            # aiohttp's own timeouts either exclude the upload, or include the whole response body.
            async with timeout(attempt.timeout):
                response = await session.request(
                    attempt.method, yarl.URL(attempt.endpoint + attempt.target, encoded=True), data=attempt.body,
                    headers=attempt.headers, ssl=attempt.tls, allow_redirects=False,
                    timeout=aiohttp.ClientTimeout(sock_read=silence))
            if attempt.is_stream and response.status == 200:
                return Reply(attempt.endpoint, response.status, response.headers, stream=AsyncStream(response))
            return Reply(attempt.endpoint, response.status, response.headers, await response.read())
        except NETWORK_ERRORS as error:
            raise _failure(error) from None

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    @contextlib.asynccontextmanager
    async def slot(self) -> AsyncIterator[None]:
        async with (await self._resources()).slots:
            yield

    def background(self) -> Tasks:
        return Tasks()

    async def close(self) -> None:
        if resources := self._loops.get(asyncio.get_running_loop()):
            await resources.lifetime.aclose()


async def _send_once(request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
    """Keeps aiohttp from repeating a PUT or DELETE on its own, which would hide that the first one was sent."""
    try:
        return await send(request)
    except NETWORK_ERRORS as error:
        raise _failure(error) from None


def _failure(error: Exception) -> NodeFailure:
    is_timeout = isinstance(error, asyncio.TimeoutError)
    return NodeFailure(
        "timed out" if is_timeout else str(error), may_be_applied=not isinstance(error, aiohttp.ClientConnectorError),
        is_timeout=is_timeout, is_tls_mismatch=isinstance(error, aiohttp.ClientConnectorCertificateError))
