"""Checks the field names and types of a transaction. The server checks its values, limits and required fields."""
from collections.abc import Mapping
from typing import Any

from ._arguments import check_names, check_type

# A shape lists what a value may be: types, and at most one dictionary with the shapes of its fields.
Shape = list[Any]
Fields = dict[str, Shape]

RELATIONS = ("eq", "ne", "gt", "ge", "lt", "le")
BYTES: Shape = [str, {"base64": [str]}]
BOUNDS: Shape = [int, dict.fromkeys(RELATIONS, [int])]
RANGE: Fields = {"prefix": BYTES, "start": BYTES, "end": BYTES}
EXPIRY: Fields = {"ttl": [str, int, float], "lease": [str]}

CONDITION: Fields = {
    "key": [str],
    **RANGE,
    "exists": [bool],
    "revision": BOUNDS,
    "createdRevision": BOUNDS,
    "version": BOUNDS,
    "value": [str, int, {"base64": [str], **dict.fromkeys(RELATIONS, [int, *BYTES])}],
    "lease": [str, {"eq": [str], "ne": [str]}],
}
READS: Fields = {
    "get": [{"key": [str]}],
    "list": [{"prefix": BYTES, "limit": [int]}],
    "count": [RANGE],
}
WRITES: Fields = {
    "put": [{
        **dict.fromkeys(("key", "keyBase64", "value", "base64", "encoding", "contentType"), [str]),
        **dict.fromkeys(("revision", "createdRevision", "version"), [int]),
        **EXPIRY,
        "previous": [bool],
    }],
    "add": [{"key": [str], "by": [int], **EXPIRY}],
    "expire": [{"key": [str], **EXPIRY}],
    "delete": [{"key": [str], "keyBase64": [str], "prefix": BYTES, "partial": [bool], "previous": [bool]}],
}
PARTS = {"if": CONDITION, "then": READS | WRITES, "else": READS | WRITES}


def check_transaction(transaction: Mapping[str, Any]) -> None:
    check_type("transaction", transaction, Mapping)
    check_names("part of a transaction", transaction, PARTS)
    for part, items in transaction.items():
        check_type(f"/{part}", items, list, tuple)
        for index, item in enumerate(items):
            _check_shape(f"/{part}/{index}", item, [PARTS[part]])


def is_read_only(transaction: Mapping[str, Any]) -> bool:
    return all(step.keys() <= READS.keys() for part in ("then", "else") for step in transaction.get(part, ()))


def _check_shape(path: str, value: object, shape: Shape) -> None:
    check_type(path, value, *(dict if isinstance(each, dict) else each for each in shape))
    if isinstance(value, dict):
        fields = next(each for each in shape if isinstance(each, dict))
        for name, member in value.items():
            if name not in fields:
                raise TypeError(f"unknown field {path}/{name}: expected {', '.join(fields)}")
            _check_shape(f"{path}/{name}", member, fields[name])
