"""Reads endpoints and credentials from arguments, or from the environment variables of the `rast` command."""
import codecs
import contextlib
import errno
import os
import re
import ssl
from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass, field

from ._arguments import TIMEOUT_MAX, check_seconds, check_type

FilePath = str | os.PathLike[str]
TOKEN_BYTES_MAX = 4096
PEM_MARKER = re.compile(rb"-----(BEGIN|END) [A-Z0-9 ]+-----")
# A secret is sometimes given in place of its file, so no message quotes a path that does not exist.
MISSING_FILE = "does not exist: specify its path, not its content"
ENDPOINT = re.compile(
    r"(?P<scheme>https?://)?(?P<host>[\w-]+(\.[\w-]+)*\.?|\[[0-9a-fA-F:.]+\])(:(?P<port>\d{1,5}))?"
    r"(?P<path>/[\w.~%:/-]*)?", re.ASCII)


@dataclass(frozen=True)
class Credentials:
    token: str | None = field(repr=False)
    tls: ssl.SSLContext | None

    @property
    def headers(self) -> dict[str, str]:
        return {"authorization": f"Bearer {self.token}"} if self.token else {}


class Settings(ABC):
    """The constructor and the attributes that both clients share."""

    def __init__(
        self, endpoints: str | Sequence[str] | None = (), token: str | None = "", cacert: FilePath | None = "",
        timeout: float = 30, *, token_file: FilePath | None = None, cert: FilePath | None = None,
        key: FilePath | None = None,
    ) -> None:
        """Opens no connection yet. Each argument but `timeout` defaults to its variable, such as RAST_TOKEN_FILE.

        `timeout` is the number of seconds after which a call fails, including its retries. 0 means a single attempt.
        """
        check_seconds("timeout", timeout)
        self.timeout = min(timeout, TIMEOUT_MAX)

        if not token and not token_file:
            token = os.environ.get("RAST_TOKEN")
        self._token_file = None if token else _path(token_file, "RAST_TOKEN_FILE")
        self.token = _read_token(self._token_file) if self._token_file else token

        cacert = _path(cacert, "RAST_CACERT")
        cert = _path(cert, "RAST_CERT")
        key = _path(key, "RAST_KEY")
        if key and not cert:
            raise ValueError("a private key needs its certificate: set `cert` or RAST_CERT, or unset `key` or RAST_KEY")
        self._tls_files = (cacert, cert, key)
        self.endpoints = _urls(endpoints or _default_endpoints(), bool(cacert or cert), bool(self.token))

        self._tls_versions = self._current_tls_versions()
        # Loading the system's CAs takes about 25 ms.
        uses_tls = cacert or cert or any(url.startswith("https:") for url in self.endpoints)
        self._tls = _tls_context(*self._tls_files) if uses_tls else None
        self._set_up()

    @abstractmethod
    def _set_up(self) -> None:
        """Completes the client once its settings are known."""

    @property
    def token(self) -> str | None:
        return self._token

    @token.setter
    def token(self, text: str | None) -> None:
        self._token: str | None = _checked_token(text, "the token") if text else None

    @property
    def tls(self) -> ssl.SSLContext:
        self._tls = self._tls or _tls_context(*self._tls_files)
        return self._tls

    @tls.setter
    def tls(self, context: ssl.SSLContext) -> None:
        self._tls = context

    def _current_tls_versions(self) -> list[object]:
        # gevent replaces the class, perhaps after the client was created. A context of the old class then fails.
        versions: list[object] = [ssl.SSLContext]
        return versions + [os.stat(path).st_ctime_ns for path in self._tls_files if path and os.path.isfile(path)]

    @property
    def credentials(self) -> Credentials:
        return Credentials(self.token, self._tls)

    def reload_credentials(self) -> Credentials:
        """Picks up rotated files. It runs before each attempt, and ignores a missing or half-written file."""
        with contextlib.suppress(ValueError):
            # A pipe can be read only once.
            if self._token_file and os.path.isfile(self._token_file):
                self.token = _read_token(self._token_file)
        with contextlib.suppress(OSError):
            versions = self._current_tls_versions()
            if self._tls and versions != self._tls_versions:
                self.tls = _tls_context(*self._tls_files)
                self._tls_versions = versions
        return self.credentials


def _path(argument: FilePath | None, variable: str) -> str | None:
    return os.fspath(argument) if argument else os.environ.get(variable) or None


def _check_markers(name: str, path: str) -> None:
    """Refuses a PEM file in which OpenSSL would skip a block without an error."""
    with open(path, "rb") as file:
        for number, line in enumerate(file, 1):
            text = line.removeprefix(b"\xef\xbb\xbf").rstrip()
            if PEM_MARKER.search(text) and not PEM_MARKER.fullmatch(text) and not text.lstrip().startswith(b"#"):
                raise ssl.SSLError(
                    errno.EINVAL, f"cannot load {name} {path}: line {number} is indented or joined to another")


def _tls_context(cacert: str | None, cert: str | None, key: str | None) -> ssl.SSLContext:
    for name, path in [("the CA file", cacert), ("the certificate file", cert), ("the key file", key)]:
        if path and not os.path.exists(path):
            raise FileNotFoundError(f"{name} {MISSING_FILE}")
        # A pipe can be read only once.
        if path and os.path.isfile(path):
            _check_markers(name, path)
    loading = f"the CA file {cacert}" if cacert else "the system's CAs"
    try:
        context = ssl.create_default_context(cafile=cacert)
        if cert:
            loading = f"the certificate {cert}" + (f" with the key {key}" if key else "")
            context.load_cert_chain(cert, key, password="")
    except OSError as error:
        cause = ". Most likely, a file is not PEM text in ASCII or UTF-8" if isinstance(error, ssl.SSLError) else ""
        raise type(error)(error.errno, f"cannot load {loading}: {error.strerror}{cause}") from None
    # As for the `rast` command, the CA file may contain only an intermediate CA.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context


def _checked_token(text: str, source: str) -> str:
    check_type("token", text, str)
    token = text.strip()
    if not token:
        raise ValueError(f"{source} is empty")
    if len(text) > TOKEN_BYTES_MAX or token.startswith("{") or not re.fullmatch(r"[!-~]+", token):
        raise ValueError(f"{source} must contain only the word that `rast token create` printed")
    return token


def _read_token(path: str) -> str:
    if not os.path.exists(path):
        raise ValueError(f"the token file {MISSING_FILE}")
    try:
        with open(path, "rb") as file:
            content = file.read(4 * TOKEN_BYTES_MAX)
    except OSError as error:
        raise ValueError(f"cannot read the token file {path}: {error.strerror}") from None
    # PowerShell redirects output as UTF-16.
    encoding = "utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig"
    return _checked_token(content.decode(encoding, errors="replace"), f"the token file {path}")


def _default_endpoints() -> str:
    if os.environ.get("RAST_CONTEXT"):
        raise ValueError("RAST_CONTEXT applies only to commands: unset it and set RAST_ENDPOINTS, or pass `endpoints`")
    return os.environ.get("RAST_ENDPOINTS") or "http://127.0.0.1:8001"


def _urls(endpoints: str | Sequence[str], uses_tls: bool, has_token: bool) -> list[str]:
    items = (endpoints if isinstance(endpoints, str) else ",".join(endpoints)).replace(",", " ").split()
    if not items:
        raise ValueError("the list of endpoints is empty")
    urls = []
    for number, item in enumerate(items, 1):
        parts = ENDPOINT.fullmatch(item)
        if not parts or item.isdigit() or not 0 < int(parts["port"] or 1) < 65536:
            raise ValueError(f"endpoint {number} must be a URL such as https://kv1:8001, without user and password")
        if not parts["scheme"]:
            # A token goes to another machine unencrypted only if the user writes `http://`.
            is_local = re.fullmatch(r"localhost|\[::1\]|127\.[\d.]+", parts["host"])
            scheme = "https" if uses_tls or (has_token and not is_local) else "http"
            item = f"{scheme}://{parts['host']}:{parts['port'] or 8001}{parts['path'] or ''}"
        urls.append(item.rstrip("/"))
    return list(dict.fromkeys(urls))
