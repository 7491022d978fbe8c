"""Reads openapi.yaml as a contract: open to additions for clients, and exact for the tests."""
import copy
from collections.abc import Iterator
from typing import Any

OPEN_ENUM = "x-extensible-enum"
# No client could read a value in another encoding.
FINAL_ENUMS = [["utf-8", "base64"]]


def resolved(document: Any, node: Any) -> Any:
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return document["components"][kind][name]


def operations(document: Any) -> dict[str, Any]:
    return {operation["operationId"]: operation
            for item in document["paths"].values() for operation in item.values() if "operationId" in operation}


def response_parts(document: Any) -> Iterator[tuple[str, Any]]:
    """Each mapping that describes a response or a part of one, with its path."""
    pending = [(name, operation["responses"]) for name, operation in operations(document).items()]
    seen = set()
    while pending:
        path, node = pending.pop()
        if isinstance(node, list):
            pending += [(path, child) for child in node]
        elif isinstance(node, dict) and id(node) not in seen:
            seen.add(id(node))
            yield path, node
            pending += [(child, resolved(document, node)) if name == "$ref" else (f"{path}/{name}", child)
                        for name, child in node.items() if name not in ("example", "examples")]


def closed_parts(document: Any) -> Iterator[str]:
    """The places where a new field or code would break a generated client."""
    for path, node in response_parts(document):
        if "properties" in node and node.get("additionalProperties") is not True:
            yield f"{path} needs `additionalProperties: true`"
        if "enum" in node and node["enum"] not in FINAL_ENUMS:
            yield f"{path} needs `{OPEN_ENUM}` instead of `enum`"


def tightened(document: Any) -> Any:
    """A copy whose responses allow only the listed fields and codes."""
    document = copy.deepcopy(document)
    for _, node in response_parts(document):
        if "properties" in node:
            node["additionalProperties"] = False
        if OPEN_ENUM in node:
            node["enum"] = node.pop(OPEN_ENUM)
    return document
