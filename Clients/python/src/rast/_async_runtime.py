"""The runtime of `AsyncRast`: aiohttp and tasks."""
import asyncio
import contextlib
import math
import socket
import sys
from collections.abc import AsyncGenerator, AsyncIterator, Collection, Coroutine
from concurrent.futures import Future
from typing import Any

import aiohttp
import yarl

from ._errors import NodeFailure, closed_error
from ._gates import Gates
from ._process import PerProcess, now
from ._runtime import HANDSHAKES_PER_POOL, Attempt, Reply, check_handshake_time, complete, is_responding

if sys.version_info >= (3, 11):
    from asyncio import Timeout, timeout
else:
    from async_timeout import Timeout, timeout

NETWORK_ERRORS = (aiohttp.ClientError, aiohttp.http.HttpProcessingError, asyncio.TimeoutError, OSError)


class Connector(aiohttp.TCPConnector):
    """Opens a few connections at a time, and remembers their sockets."""

    def __init__(self) -> None:
        super().__init__(limit=0, socket_factory=self._new_socket)
        self._handshakes = asyncio.Semaphore(HANDSHAKES_PER_POOL)
        self._sockets: list[socket.socket] = []

    async def _create_connection(self, request: Any, traces: Any, timeout: Any) -> Any:
        queued_at = now()
        async with self._handshakes:
            check_handshake_time(queued_at, timeout.sock_connect)
            return await super()._create_connection(request, traces, timeout)

    def _new_socket(self, address: Any) -> socket.socket:
        """Also sees the connections that are abandoned before aiohttp returns them."""
        created = socket.socket(*address[:3])
        self._sockets = [each for each in self._sockets if each.fileno() >= 0] + [created]
        return created

    def shut_down_sockets(self) -> None:
        """After an abandoned request, asyncio would wait 30 s for a silent node to confirm the end of TLS."""
        for each in self._sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


class Pool:
    """The connections to one endpoint, either for lasting attempts or for all others.

    aiohttp cannot close only the idle connections of a session. A pool is therefore retired instead: it gets no more
    requests, and is closed when its last user has finished.
    """

    def __init__(self) -> None:
        self._connector = Connector()
        self.session = aiohttp.ClientSession(
            connector=self._connector, cookie_jar=aiohttp.DummyCookieJar(), auto_decompress=False,
            skip_auto_headers=["Content-Type", "Accept-Encoding"], middlewares=[_send_once])
        self.users = 0
        self.responded_at = -math.inf

    async def close(self) -> None:
        self._connector.shut_down_sockets()
        await self.session.close()


class Resources:
    """What a runtime has in one event loop."""

    def __init__(self, loops: dict[asyncio.AbstractEventLoop, "Resources"]) -> None:
        self.gates = Gates()
        self._loop = asyncio.get_running_loop()
        self.responded_at: dict[str, float] = {}
        self._pools: dict[tuple[str, bool], Pool] = {}
        self._retired_pools: set[Pool] = set()
        self._limits: dict[Timeout, Any] = {}
        self._is_closed = False
        self._tasks: set[asyncio.Task[None]] = set()
        self._closing_tasks: set[asyncio.Task[None]] = set()
        self._lifetime = self._live(loops)
        first_step: Any = anext(self._lifetime)
        complete(first_step)

    async def _live(self, loops: dict[asyncio.AbstractEventLoop, "Resources"]) -> AsyncGenerator[None, None]:
        """asyncio closes suspended generators when a loop shuts down, so this one closes a forgotten client."""
        try:
            yield
        finally:
            del loops[self._loop]
            self._is_closed = True
            for limit, waiter in self._limits.items():
                _expire(limit, waiter)
            for task in self._tasks:
                task.cancel()
            # The callers whose limits have expired leave their requests first.
            for _ in range(3):
                await asyncio.sleep(0)
            pools = [*self._pools.values(), *self._retired_pools]
            await asyncio.gather(*(pool.close() for pool in pools), *self._closing_tasks)

    async def close(self) -> None:
        await self._lifetime.aclose()

    @contextlib.asynccontextmanager
    async def limit(self, seconds: float) -> AsyncIterator[None]:
        """A timeout that also expires when the runtime is closed."""
        async with timeout(None if seconds == math.inf else seconds) as limit:
            self._limits[limit] = asyncio.current_task()
            try:
                yield
            except asyncio.CancelledError:
                if self._is_closed and sys.version_info < (3, 11):
                    raise asyncio.TimeoutError() from None
                raise
            finally:
                del self._limits[limit]

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work, name="rast")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def take_pool(self, attempt: Attempt) -> Pool:
        key = (attempt.endpoint, attempt.is_lasting)
        if key not in self._pools:
            self._pools[key] = Pool()
        self._pools[key].users += 1
        return self._pools[key]

    def retire_pool(self, attempt: Attempt, pool: Pool, includes_sibling: bool) -> None:
        """The sibling is the endpoint's other pool. Concurrent attempts report the same failure, which counts once."""
        if self._pools.get((attempt.endpoint, attempt.is_lasting)) is not pool:
            return
        for is_lasting in (False, True) if includes_sibling else (attempt.is_lasting,):
            if retired := self._pools.pop((attempt.endpoint, is_lasting), None):
                self._retired_pools.add(retired)
                self._close_if_unused(retired)

    def return_pool(self, pool: Pool) -> None:
        pool.users -= 1
        self._close_if_unused(pool)

    def _close_if_unused(self, pool: Pool) -> None:
        if not pool.users and pool in self._retired_pools and not pool.session.closed:
            self._retired_pools.remove(pool)
            task = self._loop.create_task(pool.close(), name="rast")
            self._closing_tasks.add(task)
            task.add_done_callback(self._closing_tasks.discard)


def _expire(limit: Timeout, waiter: asyncio.Task[Any]) -> None:
    if sys.version_info < (3, 11):
        # Rescheduling a timeout of async-timeout would cancel the task that reschedules it.
        waiter.cancel()
    elif not limit.expired():
        limit.reschedule(0)


class Task:
    def __init__(self, resources: Resources) -> None:
        self._resources = resources
        self._task: asyncio.Task[None] | None = None

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        self._task = self._resources.start(work)

    async def pause(self, seconds: float) -> bool:
        await asyncio.sleep(seconds)
        return True

    def stop(self) -> None:
        if self._task and not self._task.done():
            # Another thread may close a view, even after its loop has been closed.
            with contextlib.suppress(RuntimeError):
                self._task.get_loop().call_soon_threadsafe(self._task.cancel)


class AsyncStream:
    def __init__(self, response: aiohttp.ClientResponse, resources: Resources, pool: Pool) -> None:
        self._response = response
        self._resources = resources
        self._pool = pool
        pool.users += 1

    async def read(self, seconds: float) -> bytes:
        try:
            async with self._resources.limit(seconds):
                return await self._response.content.readany()
        except NETWORK_ERRORS:
            return b""

    def interrupt(self) -> None:
        self._response.close()

    def close(self) -> None:
        self._response.close()
        self._resources.return_pool(self._pool)


class AsyncRuntime:
    is_blocking = False

    def __init__(self) -> None:
        self.is_closed = False
        # Connections belong to one event loop, but a global client may be used by several threads or forked workers.
        self._loops: PerProcess[dict[asyncio.AbstractEventLoop, Resources]] = PerProcess(dict)

    def _resources(self) -> Resources:
        if self.is_closed:
            raise closed_error()
        loops = self._loops.get()
        loop = asyncio.get_running_loop()
        if loop not in loops:
            loops[loop] = Resources(loops)
        return loops[loop]

    @property
    def gates(self) -> Gates:
        return self._resources().gates

    async def send(self, attempt: Attempt) -> Reply:
        resources = self._resources()
        pool = resources.take_pool(attempt)
        silence = None if attempt.is_stream else attempt.timeout
        try:
            # aiohttp's own timeouts either exclude the upload, or include the whole response body.
            async with resources.limit(attempt.timeout):
                response = await pool.session.request(
                    attempt.method, yarl.URL(attempt.endpoint + attempt.target, encoded=True), data=attempt.body,
                    headers=attempt.headers, ssl=attempt.tls or True, allow_redirects=False,
                    timeout=aiohttp.ClientTimeout(sock_connect=attempt.timeout, sock_read=silence))
            pool.responded_at = resources.responded_at[attempt.endpoint] = now()
            if attempt.is_stream and response.status == 200:
                stream = AsyncStream(response, resources, pool)
                return Reply(attempt.endpoint, response.status, response.headers, stream=stream)
            time_left = attempt.deadline - now()
            async with contextlib.nullcontext() if response.content.is_eof() else resources.limit(time_left):
                return Reply(attempt.endpoint, response.status, response.headers, await response.read())
        except (NodeFailure, *NETWORK_ERRORS) as error:
            failure = error if isinstance(error, NodeFailure) else _failure(error)
            if failure.is_timeout:
                failure.is_overload = is_responding(resources.responded_at.get(attempt.endpoint, -math.inf), attempt)
            # aiohttp reuses its oldest idle connection, so retries would go through one dead connection after another.
            is_suspect = not is_responding(pool.responded_at, attempt) if failure.is_timeout else failure.may_be_applied
            if is_suspect and not self.is_closed:
                resources.retire_pool(attempt, pool, includes_sibling=failure.is_timeout and not failure.is_overload)
            raise failure from None
        finally:
            resources.return_pool(pool)

    async def sleep(self, seconds: float) -> None:
        await self.wait(asyncio.Event(), seconds)

    def new_signal(self) -> asyncio.Event:
        return asyncio.Event()

    async def wait(self, signal: asyncio.Event, seconds: float) -> bool:
        with contextlib.suppress(asyncio.TimeoutError):
            async with self._resources().limit(seconds):
                await signal.wait()
        if self.is_closed:
            raise closed_error()
        return signal.is_set()

    async def join(self, work: Collection[Future[None]], seconds: float | None = None) -> None:
        if waits := [asyncio.wrap_future(each) for each in work]:
            try:
                await asyncio.wait(waits, timeout=seconds)
            finally:
                # Otherwise the work would report its end to a loop that may be closed by then.
                for each in waits:
                    each.cancel()

    def background(self) -> Task:
        return Task(self._resources())

    async def close(self) -> None:
        self.is_closed = True
        loops = dict(self._loops.get())
        own = loops.pop(asyncio.get_running_loop(), None)
        for loop, resources in loops.items():
            if not loop.is_closed():
                asyncio.run_coroutine_threadsafe(resources.close(), loop)
        if own:
            await asyncio.shield(own.close())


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
