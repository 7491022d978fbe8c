"""The calls that consist of a single request."""
import json
import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qsl, quote

from ._arguments import (check_names, check_not_empty, check_seconds, check_type, condition_fields, expiry_query,
                         header_fields, key_path, query_text, value_bytes)
from ._cluster import Cluster
from ._errors import ignoring
from ._results import Entries, Entry, Response, entry_from
from ._retries import Request
from ._transactions import check_transaction, is_read_only

WAIT_MAX = 600


class Operations:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    async def _json(self, request: Request) -> Any:
        return json.loads((await self._cluster.send(request)).body)

    async def get(self, key: str) -> str | None:
        """Returns the value as text, or None if the key is absent. Use `entry` for a value that is not UTF-8."""
        with ignoring("key_not_found"):
            reply = await self._cluster.send(Request("GET", key_path(key)))
            try:
                return reply.body.decode()
            except UnicodeDecodeError as error:
                error.reason = f"the value of {key!r} is not UTF-8: use entry()"
                raise
        return None

    async def entry(self, key: str) -> Entry | None:
        """Returns the value with its bytes and revision, or None if the key is absent."""
        with ignoring("key_not_found"):
            return entry_from(await self._json(Request("GET", key_path(key), {"format": "json"})))
        return None

    async def put(
        self, /, key: str, value: str | bytes, headers: Mapping[str, str] = {}, *, ttl: str | float | None = None,
        lease: str | int | None = None, if_revision: int | None = None, if_absent: bool = False, **query: str | float,
    ) -> int:
        """Stores a value and returns the key's new revision. A failed condition raises `condition_failed`.

        `ttl` is a duration such as "30s", a number of seconds, or "keep".
        """
        check_names("option", query, ("previous", "redirect", "timeout"))
        fields = header_fields(headers) | condition_fields(if_revision, if_absent)
        parameters = expiry_query(ttl, lease) | {name: query_text(name, each) for name, each in query.items()}
        written = await self._json(Request("PUT", key_path(key), parameters, fields, value_bytes(value)))
        return int(written["revision"])

    async def add(self, key: str, amount: int = 1, *, ttl: str | float | None = None) -> int:
        """Adds to a 64-bit counter atomically, and returns the sum. `ttl` applies only if the key is new."""
        check_type("amount", amount, int)
        query = {"add": str(amount)} | expiry_query(ttl, None)
        return int((await self._json(Request("POST", key_path(key), query)))["value"])

    async def delete(self, key: str, *, if_revision: int | None = None) -> bool:
        """Deletes a key, and returns whether it existed."""
        request = Request("DELETE", key_path(key), headers=condition_fields(if_revision))
        return bool((await self._json(request))["deleted"])

    async def delete_prefix(self, prefix: str) -> int:
        """Atomically deletes all keys with a prefix, at most 10,000, and returns their number."""
        check_not_empty("prefix", prefix)
        return int((await self._json(Request("DELETE", "/kv", {"prefix": prefix})))["deleted"])

    async def list(self, prefix: str) -> Entries:
        """Returns all entries with a prefix, at one revision."""
        check_type("prefix", prefix, str)
        return await read_entries(self._cluster, {"prefix": prefix})

    async def transaction(self, transaction: Mapping[str, Any]) -> dict[str, Any]:
        """Runs {"if": […], "then": […], "else": […]} atomically. Returns `succeeded`, `revision` and `results`."""
        check_transaction(transaction)
        request = Request("POST", "/txn", body=_json_bytes(dict(transaction)), is_read_only=is_read_only(transaction))
        return dict(await self._json(request))

    async def request(
        self, /, method: str, path: str, body: str | bytes | None = None, headers: Mapping[str, str] = {},
        wait: float = 0, **query: str | float,
    ) -> Response:
        """Sends any request of the HTTP API, with failover. Additional keywords become query parameters.

        Do not escape the path: everything after `/kv/` is the key, including a question mark.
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
        reply = await self._cluster.send(
            Request(method.upper(), quote(path), parameters, header_fields(headers), content, wait))
        return Response(reply.body, reply.revision)

    async def call(self, /, method: str, path: str, body: object = None, **query: Any) -> Any:
        """Like `request`, but encodes the body as JSON and decodes the response."""
        content = None if body is None else _json_bytes(body)
        response = await self.request(method, path, content, **query)
        return json.loads(response.body) if response.body else None


def _json_bytes(document: object) -> bytes:
    return json.dumps(document, ensure_ascii=False, allow_nan=False).encode()


async def read_entries(cluster: Cluster, query: dict[str, str], wait: float = 0) -> Entries:
    # JSON lines are not split into pages, which could have different revisions.
    reply = await cluster.send(Request("GET", "/kv", query, {"accept": "application/x-ndjson"}, wait=wait))
    entries = Entries(entry_from(json.loads(line)) for line in reply.body.splitlines())
    entries.revision = reply.revision
    return entries
