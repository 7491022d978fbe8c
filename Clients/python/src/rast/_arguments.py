"""Checks arguments before anything is sent. Messages never quote a value, because it may be a secret."""
import math
import re
from collections.abc import Collection, Iterable, Mapping
from urllib.parse import quote

# Nodes remember an idempotency key for ten minutes, so retries must stop well before that.
TIMEOUT_MAX = 300
UNIT_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86_400, None: 1}


def check_type(name: str, value: object, *types: type) -> None:
    # bool is a subclass of int, but True is never meant as a number.
    if not isinstance(value, types) or (isinstance(value, bool) and bool not in types):
        expected = " or ".join(each.__name__ for each in types)
        raise TypeError(f"{name} must be {expected}, not {type(value).__name__}")
    if isinstance(value, str) and not value.isascii() and re.search("[\ud800-\udfff]", value):
        raise ValueError(f"{name} contains a surrogate, which UTF-8 cannot encode")


def check_names(kind: str, names: Iterable[str], known: Collection[str]) -> None:
    for name in names:
        if name not in known:
            raise TypeError(f"unknown {kind} {name!r}")


def check_seconds(name: str, value: float, minimum: float = 0, maximum: float = math.inf) -> None:
    check_type(f"{name} (in seconds)", value, int, float)
    if not minimum <= value <= maximum:
        raise ValueError(f"{name} must be between {minimum} and {maximum} seconds")


def seconds_from(name: str, value: float | str) -> float:
    """Accepts a number of seconds, or a duration of the HTTP API."""
    check_type(name, value, int, float, str)
    if not isinstance(value, str):
        return value
    parts = re.fullmatch(r"([0-9]+(?:\.[0-9]+)?)(ms|s|m|h|d)?", value)
    if not parts:
        raise ValueError(f"{name} must be a number of seconds, or a duration such as '500ms' or '30s'")
    return float(parts[1]) * UNIT_SECONDS[parts[2]]


def call_timeout(timeout: float | str | None) -> float | None:
    if timeout is None:
        return None
    seconds = seconds_from("timeout", timeout)
    check_seconds("timeout", seconds)
    return min(seconds, TIMEOUT_MAX)


def check_callable(name: str, value: object) -> None:
    if not callable(value):
        raise TypeError(f"{name} must be callable")


def check_not_empty(name: str, text: str) -> None:
    check_type(name, text, str)
    if not text:
        raise ValueError(f"{name} must not be empty")


def key_path(key: str, route: str = "kv") -> str:
    check_not_empty("key", key)
    # Proxies resolve `a/../b` and merge `a//b`, unless the slashes are escaped.
    is_plain = {"", ".", ".."}.isdisjoint(key.split("/"))
    return f"/{route}/" + quote(key, safe="/" if is_plain else "")


def lock_path(key: str) -> str:
    """Other spellings are refused: the same word would name different locks here and in `rast lock`."""
    check_type("key", key, str)
    route, _, name = key.partition("/")
    if route not in ("lock", "election") or name in ("", ".", ".."):
        raise ValueError("the key of a lock must be 'lock/NAME', where NAME is as in `rast lock NAME`, "
                         "or 'election/NAME'")
    if name.startswith(("lock/", "election/")):
        raise ValueError(f"the key of a lock must start with 'lock/' or 'election/' only once, as in {name!r}")
    return key_path(name, route)


def value_bytes(value: str | bytes) -> bytes:
    check_type("value", value, str, bytes)
    return value.encode() if isinstance(value, str) else value


def query_text(name: str, value: object) -> str:
    check_type(name, value, str, int, float, bool)
    return str(value).lower() if isinstance(value, bool) else str(value)


def header_fields(headers: Mapping[str, str]) -> dict[str, str]:
    """Returns a copy with lowercase names."""
    check_type("headers", headers, Mapping)
    for name, value in headers.items():
        check_type("a header value", value, str, int)
        if not re.fullmatch(r"[\w-]+", name, re.ASCII) or not re.fullmatch(r"[\t -~]*", str(value)):
            raise ValueError("a header contains an invalid character")
    return {name.lower(): str(value) for name, value in headers.items()}


def condition_fields(if_revision: int | None, if_absent: bool = False) -> dict[str, str]:
    check_type("if_absent", if_absent, bool)
    if if_revision is not None:
        check_type("if_revision", if_revision, int)
        if if_absent:
            raise ValueError("if_revision and if_absent cannot be combined")
    # As in a transaction, an absent key has the revision 0.
    if if_absent or if_revision == 0:
        return {"if-none-match": "*"}
    return {} if if_revision is None else {"if-match": f'"{if_revision}"'}


def duration(seconds: float) -> str:
    return f"{max(round(seconds * 1000), 1)}ms"


def expiry_query(ttl: str | float | None, lease: str | int | None) -> dict[str, str]:
    query = {}
    if ttl is not None:
        check_type("ttl", ttl, str, int, float)
        # Nodes of 0.10.0 accept at most nine digits before the point, which in milliseconds is less than 12 days.
        query["ttl"] = ttl if isinstance(ttl, str) else f"{ttl:.3f}s"
    if lease is not None:
        check_type("lease", lease, str, int)
        query["lease"] = str(lease)
    return query
