"""The values that calls return."""
import base64
import json
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple


class Response(NamedTuple):
    """A successful HTTP response. `revision` is the revision of the whole store."""

    body: bytes
    revision: int


@dataclass(frozen=True)
class Entry:
    """A key with its value and metadata."""

    key: str
    value: str | None
    """The value as text, or None if it is not UTF-8."""
    data: bytes = field(repr=False)
    revision: int
    """The revision of this key's last write, as `if_revision` expects it."""
    created_revision: int
    version: int
    content_type: str
    lease: str | None
    ttl: float | None
    """The remaining seconds until the key expires."""
    key_data: bytes = field(repr=False)
    """The exact key. Clients of etcd's API can write keys that are not UTF-8."""


class Entries(list[Entry]):
    """Entries in key order. Pass `revision` to `watch` as `since` to receive every later change."""

    revision: int


@dataclass(frozen=True)
class Event:
    """A change of one key. `entry` is None unless it is a put. Pass `id` to `watch` as `since` to resume after it."""

    type: Literal["put", "delete", "expire"]
    key: str
    revision: int
    id: str
    value: str | None
    """The new text after a put."""
    entry: Entry | None
    by: str | None = None
    """The name of the token that made the change. None without a token, and for an expiry."""


def entry_from(document: Any) -> Entry:
    is_text = document["encoding"] == "utf-8"
    return Entry(
        key=document["key"],
        value=document["value"] if is_text else None,
        data=document["value"].encode() if is_text else base64.b64decode(document["value"]),
        revision=document["revision"],
        created_revision=document["createdRevision"],
        version=document["version"],
        content_type=document["contentType"],
        lease=document.get("lease"),
        ttl=document.get("ttl"),
        key_data=base64.b64decode(document["keyBase64"]) if "keyBase64" in document else document["key"].encode(),
    )


def documents_from(lines: bytes) -> list[Any]:
    """Parses JSON lines as one array, which takes half the time of parsing each line."""
    return list(json.loads(b"[" + lines.rstrip().replace(b"\n", b",") + b"]"))


def entries_from(lines: bytes, revision: int) -> Entries:
    entries = Entries(map(entry_from, documents_from(lines)))
    entries.revision = revision
    return entries
