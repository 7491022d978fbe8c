"""The runtime of `Rast`: urllib3 and threads."""
import concurrent.futures
import contextlib
import math
import socket
import ssl
import threading
import weakref
from collections.abc import Collection, Coroutine
from typing import Any
from urllib.parse import urlsplit

import urllib3
from urllib3 import connection, exceptions

from ._errors import NodeFailure, closed_error
from ._gates import Gates
from ._process import PerProcess, now
from ._runtime import HANDSHAKES_PER_POOL, Attempt, Reply, check_handshake_time, complete, gate, is_responding

IDLE_CONNECTIONS_PER_POOL = 256
# Nothing can interrupt the start of a TCP connection, so it must not take long.
CONNECT_SECONDS_MAX = 3


class Resources:
    """What a runtime has in one process."""

    def __init__(self, runtime: "BlockingRuntime") -> None:
        self.runtime = runtime
        self._waits: weakref.WeakValueDictionary[int, socket.socket | threading.Event] = weakref.WeakValueDictionary()
        self.pools: dict[tuple[str, ssl.SSLContext | None, bool], urllib3.HTTPConnectionPool] = {}
        self.responded_at: dict[str, float] = {}
        self.gates = Gates()

    def track(self, wait: socket.socket | threading.Event) -> None:
        """Remembers something that a thread may wait for, so that closing the runtime can wake the thread."""
        self._waits[id(wait)] = wait
        if self.runtime.is_closed:
            _interrupt(wait)

    def interrupt_all(self) -> None:
        for reference in self._waits.valuerefs():
            if wait := reference():
                _interrupt(wait)

    def close_pools(self, endpoint: str | None = None) -> None:
        """A connection that is in use is closed when its request has finished."""
        for key in list(self.pools):
            if endpoint in (None, key[0]) and (pool := self.pools.pop(key, None)):
                pool.close()

    def close_pool(self, pool: urllib3.HTTPConnectionPool) -> None:
        """Concurrent attempts report the same failure, which must not close the pool's successor."""
        for key, present in list(self.pools.items()):
            if present is pool and (removed := self.pools.pop(key, None)):
                removed.close()


def _interrupt(wait: Any) -> None:
    # gevent may have replaced the class since the event was created.
    if hasattr(wait, "set"):
        wait.set()
        return
    with contextlib.suppress(OSError, ValueError):
        # The method of a TLS socket would also switch it to plain text, and a reader would receive ciphertext.
        plain: Any = super(ssl.SSLSocket, wait) if isinstance(wait, ssl.SSLSocket) else wait
        plain.shutdown(socket.SHUT_RDWR)


class Connection(connection.HTTPConnection):
    """Makes its socket known, even during the TLS handshake, and reports that a failure to connect sent nothing."""

    def __init__(self, *arguments: Any, resources: Resources, is_lasting: bool, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._resources = resources
        self._handshakes = ("handshakes", self.host, self.port, is_lasting)
        self._deadline = math.inf
        self._duplicates = contextlib.ExitStack()
        self.socket: socket.socket | None = None
        """Unlike `sock`, this remains set while the last response of the connection is read."""

    def _new_conn(self) -> socket.socket:
        self.timeout = min(self._time_left(), CONNECT_SECONDS_MAX)
        plain: socket.socket = super()._new_conn()
        plain.settimeout(self._time_left())
        # The handshake takes the descriptor away from this object.
        self._resources.track(self._duplicates.enter_context(plain.dup()))
        return plain

    def _time_left(self) -> float:
        return max(self._deadline - now(), 0.001)

    def connect(self) -> None:
        timeout: Any = self.timeout
        self._deadline = now() + timeout
        complete(self._connect_in_turn(timeout))
        self.timeout = self._time_left()

    async def _connect_in_turn(self, timeout: float) -> None:
        turn = gate(self._resources.runtime, self._handshakes, HANDSHAKES_PER_POOL, self._deadline, TimeoutError)
        try:
            async with turn:
                check_handshake_time(self._deadline - timeout, timeout)
                with self._duplicates:
                    super().connect()
                    self.socket = self.sock
                    self._resources.track(self.sock)
        except exceptions.NewConnectionError as error:
            raise NodeFailure(str(error.__cause__ or error)) from None
        except (exceptions.ConnectTimeoutError, TimeoutError):
            raise NodeFailure("timed out while connecting", is_timeout=True) from None
        except OSError as error:
            raise NodeFailure(str(error), is_tls_mismatch=isinstance(error, ssl.SSLCertVerificationError)) from None


class TLSConnection(Connection, connection.HTTPSConnection):
    pass


class Pool(urllib3.HTTPConnectionPool):
    ConnectionCls: Any = Connection


class TLSPool(urllib3.HTTPSConnectionPool):
    ConnectionCls: Any = TLSConnection


class Thread:
    def __init__(self, resources: Resources) -> None:
        self._stopped = threading.Event()
        resources.track(self._stopped)

    def start(self, work: Coroutine[Any, Any, None]) -> None:
        threading.Thread(target=complete, args=[work], name="rast", daemon=True).start()

    async def pause(self, seconds: float) -> bool:
        return not self._stopped.wait(seconds)

    def stop(self) -> None:
        self._stopped.set()


class BlockingStream:
    def __init__(self, response: Any) -> None:
        self._response = response
        self._socket = response.connection.socket

    async def read(self, seconds: float) -> bytes:
        try:
            # A stream that has ended has returned its connection to the pool.
            if self._response.connection:
                self._socket.settimeout(seconds)
            return bytes(self._response.read1(1 << 16))
        except (exceptions.HTTPError, OSError):
            return b""

    def interrupt(self) -> None:
        # A stream that has ended has returned its connection to the pool.
        if self._response.connection:
            _interrupt(self._socket)

    def close(self) -> None:
        self._response.close()
        self._response.release_conn()


class BlockingRuntime:
    is_blocking = True

    def __init__(self) -> None:
        self.is_closed = False
        self._resources = PerProcess(lambda: Resources(self))

    @property
    def gates(self) -> Gates:
        return self._resources.get().gates

    def _pool(self, attempt: Attempt) -> urllib3.HTTPConnectionPool:
        resources = self._resources.get()
        key = (attempt.endpoint, attempt.tls, attempt.is_lasting)
        if pool := resources.pools.get(key):
            return pool
        # The certificates may have been replaced.
        if any(endpoint == attempt.endpoint and tls is not attempt.tls for endpoint, tls, _ in list(resources.pools)):
            resources.close_pools(attempt.endpoint)
        url = urlsplit(attempt.endpoint)
        options: dict[str, Any] = {
            "maxsize": IDLE_CONNECTIONS_PER_POOL, "resources": resources, "is_lasting": attempt.is_lasting}
        if url.scheme == "https":
            return resources.pools.setdefault(
                key, TLSPool(url.hostname or "", url.port or 443, ssl_context=attempt.tls, **options))
        return resources.pools.setdefault(key, Pool(url.hostname or "", url.port or 80, **options))

    async def send(self, attempt: Attempt) -> Reply:
        if self.is_closed:
            raise closed_error()
        resources = self._resources.get()
        pool = self._pool(attempt)
        try:
            reply = self._exchange(pool, attempt)
        except NodeFailure as failure:
            if failure.is_timeout:
                failure.is_overload = is_responding(resources.responded_at.get(attempt.endpoint, -math.inf), attempt)
                if not failure.is_overload and pool in list(resources.pools.values()):
                    resources.close_pools(attempt.endpoint)
            elif failure.may_be_applied:
                # A load balancer that has restarted would reset the other idle connections too, one for each retry.
                resources.close_pool(pool)
            raise
        resources.responded_at[attempt.endpoint] = now()
        return reply

    def _exchange(self, pool: urllib3.HTTPConnectionPool, attempt: Attempt) -> Reply:
        try:
            response = pool.urlopen(
                attempt.method, urlsplit(attempt.endpoint).path + attempt.target, attempt.body, attempt.headers,
                retries=False, redirect=False, assert_same_host=False, timeout=urllib3.Timeout(total=attempt.timeout),
                preload_content=False, decode_content=False)
            if attempt.is_stream and response.status == 200:
                return Reply(attempt.endpoint, response.status, response.headers, stream=BlockingStream(response))
            return Reply(attempt.endpoint, response.status, response.headers, _read_body(response, attempt))
        except exceptions.ClosedPoolError:
            raise NodeFailure("its connections were closed") from None
        except (exceptions.HTTPError, OSError) as error:
            # A timeout while sending is wrapped in another error.
            is_timeout = any(isinstance(each, (exceptions.TimeoutError, TimeoutError)) for each in (error, *error.args))
            reason = "timed out" if is_timeout else str(error)
            raise NodeFailure(reason, may_be_applied=True, is_timeout=is_timeout) from None

    async def sleep(self, seconds: float) -> None:
        await self.wait(threading.Event(), seconds)

    def new_signal(self) -> threading.Event:
        return threading.Event()

    async def wait(self, signal: threading.Event, seconds: float) -> bool:
        self._resources.get().track(signal)
        is_set = signal.wait(None if seconds > threading.TIMEOUT_MAX else max(seconds, 0))
        if self.is_closed:
            raise closed_error()
        return is_set

    async def join(self, work: Collection[concurrent.futures.Future[None]], seconds: float | None = None) -> None:
        concurrent.futures.wait(work, seconds)

    def background(self) -> Thread:
        return Thread(self._resources.get())

    def close_idle_connections(self) -> None:
        self._resources.get().close_pools()

    async def close(self) -> None:
        self.is_closed = True
        self._resources.get().interrupt_all()
        self.close_idle_connections()


def _read_body(response: Any, attempt: Attempt) -> bytes:
    """Reads in parts, because a socket's timeout does not limit a response that keeps trickling in."""
    parts = []
    try:
        while response.length_remaining != 0:
            time_left = attempt.deadline - now()
            if time_left < attempt.timeout and response.connection:
                if time_left <= 0:
                    raise TimeoutError()
                response.connection.socket.settimeout(time_left)
            part = response.read1(1 << 18)
            if not part:
                break
            parts.append(part)
        # An empty response must be read too, before its connection can be reused.
        if response.connection:
            response.read()
    except BaseException:
        response.close()
        raise
    finally:
        response.release_conn()
    return b"".join(parts)
