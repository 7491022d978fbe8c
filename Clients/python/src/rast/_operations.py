"""The calls that return a single result."""
import inspect
import json
import random
import re
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, TypeVar
from urllib.parse import parse_qsl, quote

from ._arguments import (call_timeout, check_callable, check_not_empty, check_seconds, check_type, condition_fields,
                         expiry_query, header_fields, key_path, query_text, value_bytes)
from ._cluster import Cluster
from ._errors import RastError, ignoring
from ._process import Deadline, now
from ._results import Entries, Entry, Response, entries_from, entry_from
from ._retries import CALLS, CONTENDED_UPDATES, Lane, Request
from ._runtime import Reply, gate
from ._transactions import check_transaction, is_read_only

Value = TypeVar("Value", bound=str | bytes)
WAIT_MAX = 600
# In seconds, as in the JavaScript client. A client that paused longer after a conflict would lose to the others.
UPDATE_BACKOFF_MAX = 0.05


class Operations:
    """Each `timeout` limits the whole call in seconds, including its retries, and replaces the client's timeout."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    async def _send(self, request: Request, timeout: float | str | None) -> Reply:
        request.timeout = call_timeout(timeout)
        return await self._cluster.send(request)

    async def _json(self, request: Request, timeout: float | str | None) -> Any:
        return json.loads((await self._send(request, timeout)).body)

    async def get(self, key: str, *, timeout: float | None = None) -> str | None:
        """Returns the value as text, or None if the key is absent. Use `entry` for a value that is not UTF-8."""
        with ignoring("key_not_found"):
            return _text(key, (await self._send(Request("GET", key_path(key)), timeout)).body)
        return None

    async def entry(self, key: str, *, timeout: float | None = None) -> Entry | None:
        """Returns the value with its bytes and revision, or None if the key is absent."""
        return await read_entry(self._cluster, key, call_timeout(timeout))

    async def put(
        self, /, key: str, value: str | bytes, headers: Mapping[str, str] = {}, *, ttl: str | float | None = None,
        lease: str | int | None = None, if_revision: int | None = None, if_absent: bool = False,
        timeout: float | str | None = None,
    ) -> int:
        """Stores a value and returns the key's new revision. A failed condition raises `condition_failed`.

        `ttl` is a duration such as "30s", a number of seconds, or "keep".
        """
        fields = header_fields(headers) | condition_fields(if_revision, if_absent)
        request = Request("PUT", key_path(key), expiry_query(ttl, lease), fields, value_bytes(value))
        return int((await self._json(request, timeout))["revision"])

    async def add(
        self, key: str, amount: int = 1, *, ttl: str | float | None = None, timeout: float | None = None,
    ) -> int:
        """Adds to a 64-bit counter atomically, and returns the sum. `ttl` applies only if the key has no expiry."""
        check_type("amount", amount, int)
        query = {"add": str(amount)} | expiry_query(ttl, None)
        return int((await self._json(Request("POST", key_path(key), query), timeout))["value"])

    async def expire(
        self, key: str, ttl: str | float, *, if_revision: int | None = None, timeout: float | None = None,
    ) -> int:
        """Gives a key a new TTL, keeps its value, and returns its revision. An absent key raises `key_not_found`."""
        check_type("ttl", ttl, str, int, float)
        request = Request("POST", key_path(key), expiry_query(ttl, None), condition_fields(if_revision))
        return int((await self._json(request, timeout))["revision"])

    async def update(
        self, key: str, function: Callable[[str | None], Value | Awaitable[Value]], *, timeout: float | None = None,
    ) -> Value:
        """Replaces the value with `function(value)` atomically, and returns the new value. See `Rast.update`."""
        check_callable("function", function)
        deadline = Deadline(call_timeout(self._cluster.settings.timeout if timeout is None else timeout))
        return await _update(self._cluster, key, function, deadline)

    async def delete(self, key: str, *, if_revision: int | None = None, timeout: float | None = None) -> bool:
        """Deletes a key, and returns whether it existed."""
        request = Request("DELETE", key_path(key), headers=condition_fields(if_revision))
        return bool((await self._json(request, timeout))["deleted"])

    async def delete_prefix(self, prefix: str, *, partial: bool = False, timeout: float | None = None) -> int:
        """Atomically deletes all keys with a prefix, at most 10,000, and returns their number.

        The prefix must be a name followed by a separator such as `/`, unless `partial` is true.
        """
        check_not_empty("prefix", prefix)
        check_type("partial", partial, bool)
        query = {"prefix": prefix, "partial": "yes"} if partial else {"prefix": prefix}
        return int((await self._json(Request("DELETE", "/kv", query), timeout))["deleted"])

    async def list(self, prefix: str, *, timeout: float | None = None) -> Entries:
        """Returns all entries with a prefix, at one revision."""
        reply = await self._send(list_request(prefix), timeout)
        return entries_from(reply.body, reply.revision)

    async def transaction(self, transaction: Mapping[str, Any], *, timeout: float | None = None) -> dict[str, Any]:
        """Runs {"if": […], "then": […], "else": […]} atomically. Returns `succeeded`, `revision` and `results`."""
        check_transaction(transaction)
        request = Request("POST", "/txn", body=_json_bytes(dict(transaction)), is_read_only=is_read_only(transaction))
        return dict(await self._json(request, timeout))

    async def request(
        self, /, method: str, path: str, body: str | bytes | None = None, headers: Mapping[str, str] = {},
        wait: float = 0, *, timeout: float | str | None = None, **query: str | float,
    ) -> Response:
        """Sends any request of the HTTP API, with failover. Additional keywords become query parameters.

        Do not escape the path: everything after `/kv/` is the key, including a question mark. The timeout of a long
        poll starts after `wait` seconds.
        """
        check_type("method", method, str)
        check_type("path", path, str)
        check_seconds("wait", wait, maximum=WAIT_MAX)
        if not re.fullmatch("[A-Za-z]+", method) or not path.startswith("/"):
            raise ValueError("expected a method such as GET, and a path that starts with a slash")
        parameters = {name: query_text(name, value) for name, value in query.items()}
        if not path.startswith("/kv/"):
            path, _, inline_query = path.partition("?")
            parameters = dict(parse_qsl(inline_query, keep_blank_values=True, errors="strict")) | parameters
        content = None if body is None else value_bytes(body)
        request = Request(method.upper(), quote(path), parameters, header_fields(headers), content, wait)
        request.lane = None if wait else CALLS
        reply = await self._send(request, timeout)
        return Response(reply.body, reply.revision)

    async def call(
        self, /, method: str, path: str, body: object = None, *, timeout: float | str | None = None, **query: Any,
    ) -> Any:
        """Like `request`, but encodes the body as JSON and decodes the response."""
        content = None if body is None else _json_bytes(body)
        response = await self.request(method, path, content, timeout=timeout, **query)
        return json.loads(response.body) if response.body else None


def _text(key: str, data: bytes) -> str:
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        error.reason = f"the value of {key!r} is not UTF-8: use entry()"
        raise


def _json_bytes(document: object) -> bytes:
    return json.dumps(document, ensure_ascii=False, allow_nan=False).encode()


async def _update(
    cluster: Cluster, key: str, function: Callable[[str | None], Value | Awaitable[Value]], deadline: Deadline,
) -> Value:
    """Repeats compare-and-swap until it succeeds.

    If n callers all repeated their swap after each conflict, they would need about n² writes. So after a conflict, the
    updates of that key in this process take turns, and compete only with other processes.
    """
    runtime, turns, conflicts = cluster.runtime, ("update", key), 0

    def timed_out() -> RastError:
        return RastError("unreachable", f"the update of {key!r} timed out")

    try:
        # A timeout of 0 asks for one attempt, and leaves no time to wait for a turn.
        if deadline.left == 0 or not runtime.gates.is_in_use(turns):
            if (value := await _try_update(cluster, key, function, deadline, CALLS)) is not None:
                return value
            conflicts += 1
        async with gate(runtime, turns, 1, deadline.time, timed_out):
            attempt_seconds = 0.0
            # An attempt that the deadline interrupts would leave its write in doubt.
            while now() + 3 * attempt_seconds < deadline.time:
                start = now()
                if (value := await _try_update(cluster, key, function, deadline, CONTENDED_UPDATES)) is not None:
                    return value
                conflicts += 1
                # An attempt that a failover has delayed says nothing about the next one.
                attempt_seconds = min(now() - start, 0.5)
                await runtime.sleep(random.uniform(0, min(attempt_seconds, UPDATE_BACKOFF_MAX)))
        raise timed_out()
    except RastError as error:
        if not conflicts or error.code != "unreachable" or error.may_be_applied:
            raise
        count = "once" if conflicts == 1 else f"{conflicts} times"
        detail = f"other writes interfered {count} until the timeout ({error.detail})"
    raise RastError("condition_failed", detail)


async def _try_update(
    cluster: Cluster, key: str, function: Callable[[str | None], Value | Awaitable[Value]], deadline: Deadline,
    lane: Lane,
) -> Value | None:
    """Returns the new value, or None if another client has changed the key in the meantime."""
    entry = await read_entry(cluster, key, deadline.left, lane)
    result: Any = function(_text(key, entry.data) if entry else None)
    value: Value = await result if inspect.isawaitable(result) and not cluster.runtime.is_blocking else result
    check_type("the function's result", value, str, bytes)
    headers = condition_fields(entry.revision if entry else 0)
    if entry:
        headers["content-type"] = entry.content_type
    # `ttl=keep` refuses a key that was deleted in the meantime.
    with ignoring("condition_failed", "key_not_found"):
        await cluster.send(Request(
            "PUT", key_path(key), {"ttl": "keep"}, headers, value_bytes(value), timeout=deadline.left, lane=lane))
        return value
    return None


async def read_entry(cluster: Cluster, key: str, timeout: float | None, lane: Lane | None = CALLS) -> Entry | None:
    with ignoring("key_not_found"):
        reply = await cluster.send(Request("GET", key_path(key), {"format": "json"}, timeout=timeout, lane=lane))
        return entry_from(json.loads(reply.body))
    return None


def list_request(prefix: str) -> Request:
    check_type("prefix", prefix, str)
    # JSON lines are not split into pages, which could have different revisions.
    return Request("GET", "/kv", {"prefix": prefix}, {"accept": "application/x-ndjson"})
