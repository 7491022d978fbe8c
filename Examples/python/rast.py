"""A client for rast to copy into your program. It needs Python 3.10, and only the standard library."""
import contextlib
import http.client
import json
import logging
import os
import ssl
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode, urlsplit

# These say "try again". After a 504 the write may have been applied, so only its idempotency key makes that safe.
RETRIED = {408, 429, 500, 502, 503, 504}


class RastError(Exception):
    """A refusal, with the `code` of the HTTP API. With `unreachable`, a write may or may not have been applied."""

    def __init__(self, code: str, detail: str) -> None:
        super().__init__(f"{code}: {detail}")
        self.code = code


class Response(NamedTuple):
    body: bytes
    revision: int


def warn(error: Exception) -> None:
    logging.getLogger("rast").warning("rast: retrying after %s", error)


class Rast:
    """Threads can share one client. The defaults are RAST_ENDPOINTS, RAST_TOKEN and RAST_CACERT."""

    def __init__(self, endpoints: Sequence[str] = (), token: str = "", cacert: str = "", timeout: float = 30) -> None:
        self.endpoints = list(endpoints or os.environ.get("RAST_ENDPOINTS", "http://127.0.0.1:8001").split(","))
        if not all(url.startswith(("http://", "https://")) for url in self.endpoints):
            raise ValueError(f"Each endpoint must begin with http:// or https://: {self.endpoints}")
        self.token = token or os.environ.get("RAST_TOKEN")
        self.tls = ssl.create_default_context(cafile=cacert or os.environ.get("RAST_CACERT"))
        # Nodes remember an idempotency key for ten minutes, so retries must end before that.
        self.timeout = min(timeout, 300)
        self.preferred = 0

    def request(
        self, method: str, path: str, body: str | None = None, headers: Mapping[str, str] = {}, wait: float = 0,
        **query: str | int,
    ) -> Response:
        """Tries the nodes in turn until one answers. A write takes effect once, however often it is sent."""
        headers = dict(headers) | ({"Authorization": f"Bearer {self.token}"} if self.token else {})
        if method != "GET" and not path.endswith("/keepalive"):
            headers["Idempotency-Key"] = str(uuid.uuid4())
        wait_until, patience, node = time.monotonic() + wait, 1.0, self.preferred
        while True:
            # A repeated long poll waits only for the rest of its time.
            wait = wait and max(wait_until - time.monotonic(), 0.001)
            query |= {"redirect": "no"} | ({"wait": f"{round(wait * 1000)}ms"} if wait else {})
            target = f"{quote(path)}?{urlencode(query, quote_via=quote)}"
            url = urlsplit(self.endpoints[node])
            link = (http.client.HTTPSConnection(url.netloc, timeout=wait + patience, context=self.tls)
                    if url.scheme == "https" else http.client.HTTPConnection(url.netloc, timeout=wait + patience))
            try:
                link.request(method, url.path.rstrip("/") + target, None if body is None else body.encode(), headers)
                response = link.getresponse()
                content = response.read()
                if response.status not in RETRIED:
                    break
                failure = content.decode(errors="replace")
            except (OSError, http.client.HTTPException) as error:
                failure = repr(error)
                # The node may be frozen, or the cluster slow.
                patience = min(2 * patience, 8) if isinstance(error, TimeoutError) else patience
            finally:
                link.close()
            if time.monotonic() > wait_until + self.timeout:
                raise RastError("unreachable", failure)
            node = (node + 1) % len(self.endpoints)
            time.sleep(0.1)
        self.preferred = node
        if response.status >= 300:
            problem = json.loads(content) if "json" in response.headers.get("Content-Type", "") else {}
            raise RastError(problem.get("code", str(response.status)), problem.get("detail", response.reason))
        return Response(content, int(response.headers.get("Rast-Revision", 0)))

    def call(self, method: str, path: str, body: object = None, **query: Any) -> Any:
        """A request and a response in JSON."""
        return json.loads(self.request(method, path, None if body is None else json.dumps(body), **query).body)

    def get(self, key: str) -> str | None:
        with ignoring("key_not_found"):
            return self.request("GET", f"/kv/{key}").body.decode()
        return None

    def put(self, key: str, value: str, headers: Mapping[str, str] = {}, **query: Any) -> int:
        """Returns the key's new revision. For a compare-and-swap, pass the header `If-Match`."""
        return int(json.loads(self.request("PUT", f"/kv/{key}", value, headers, **query).body)["revision"])

    def add(self, key: str, amount: int = 1) -> int:
        return int(self.call("POST", f"/kv/{key}", add=amount)["value"])

    def follow(
        self, prefix: str, poll: float = 10, on_error: Callable[[Exception], None] = warn
    ) -> Iterator[dict[str, str]]:
        """Yields all text values below a prefix, now and after changes. Each result is the state at one revision.

        It retries forever, and raises only if the first read is refused. After a call of `on_error`, the values may be
        stale until the next result. A frozen node delays it by little more than `poll` seconds.
        """
        known: dict[str, str] | None = None
        waiting: dict[str, Any] = {}
        has_begun = False
        while True:
            try:
                # JSON lines have no pages, which could have different revisions.
                found = self.request("GET", "/kv", None, {"Accept": "application/x-ndjson"}, prefix=prefix, **waiting)
                entries = map(json.loads, found.body.splitlines())
                values = {entry["key"]: entry["value"] for entry in entries if entry["encoding"] == "utf-8"}
            except Exception as error:
                if not has_begun and getattr(error, "code", None) != "unreachable":
                    raise
                on_error(error)
                known, waiting, self.preferred = None, {}, (self.preferred + 1) % len(self.endpoints)
                time.sleep(1)
                continue
            has_begun = True
            waiting = {"wait": poll, "after": found.revision}
            if values != known:
                known = values
                yield dict(values)

    @contextlib.contextmanager
    def lock(self, key: str, value: str = "", ttl: int = 10) -> Iterator["Lock"]:
        """Waits for a lock, also during an outage, and releases it at the end.

        The key `lock/NAME` is the lock of `rast lock NAME`. In an election, `value` is the leader's address.
        """
        while True:
            with contextlib.ExitStack() as cleanup:
                try:
                    with ignoring("key_not_found"):
                        held = self.request("GET", f"/kv/{key}")
                        while True:
                            held = self.request("GET", f"/kv/{key}", wait=2, after=held.revision)
                    lock = Lock(self, key, ttl)
                    cleanup.callback(lock.release)
                    if not lock.acquire(value):
                        continue
                except RastError as error:
                    if error.code != "unreachable":
                        raise
                    warn(error)
                    continue
                yield lock
                return


class Lock:
    """A key with a lease. Its holder can be paused at any time, so resources must check `fence` or `guard`."""

    def __init__(self, rast: Rast, key: str, ttl: int) -> None:
        self.rast, self.key, self.ttl = rast, key, ttl
        self.lease = rast.call("POST", "/leases", {"ttl": f"{ttl}s"})["id"]
        # The fencing token: each holder has a higher one than all before it.
        self.fence = 0
        self.valid_until = 0.0
        self.released = threading.Event()

    @property
    def is_held(self) -> bool:
        return not self.released.is_set() and time.monotonic() < self.valid_until

    @property
    def guard(self) -> dict[str, object]:
        """A condition for a transaction, which fails once the lock is lost."""
        return {"key": self.key, "revision": self.fence}

    def acquire(self, value: str) -> bool:
        with ignoring("condition_failed", "lease_not_found"):
            self.fence = self.rast.put(self.key, value, {"If-None-Match": "*"}, lease=self.lease)
            self.renew()
            threading.Thread(target=self.keep_alive, daemon=True).start()
        return self.is_held

    def renew(self) -> None:
        sent, keys = time.monotonic(), []
        with ignoring("lease_not_found"):
            keys = self.rast.call("POST", f"/leases/{self.lease}/keepalive")["keys"]
        # A lease outlives a key that someone has deleted.
        self.valid_until = sent + self.ttl if self.key in keys else 0

    def keep_alive(self) -> None:
        while self.valid_until and not self.released.wait(self.ttl / 3):
            with ignoring("unreachable"):
                self.renew()

    def release(self) -> None:
        self.released.set()
        with ignoring("lease_not_found", "unreachable"):
            self.rast.call("DELETE", f"/leases/{self.lease}")


@contextlib.contextmanager
def ignoring(*codes: str) -> Iterator[None]:
    try:
        yield
    except RastError as error:
        if error.code not in codes:
            raise
