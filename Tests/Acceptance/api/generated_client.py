"""Generates a client from openapi.yaml, and lets it put, get, list and run a transaction at a follower.

    .build-tools/generator/bin/python Tests/Acceptance/api/generated_client.py [--rast FILE] [--java]

The generator is openapi-python-client, which scripts/setup installs. --java takes openapi-generator instead. For that,
install openapi-generator-cli, urllib3 and python-dateutil with pip.
"""
import argparse
import importlib
import io
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import Any

from lib.cluster import NODES, RAST, ROOT, SMALL_FILES, Cluster, Secrets, end_all

VALUES = {"app/json": b'{"a": 1}', "app/text": b"hello", "app/é ?#%": b"\xff\x00\xff"}
TRANSACTION = {
    "if": [{"key": "app/text", "value": "hello"}, {"key": "new", "exists": False}],
    "then": [{"put": {"key": "new", "value": "1"}}, {"delete": {"key": "app/json"}}, {"get": {"key": "app/text"}}],
    "else": [{"get": {"key": "absent"}}],
}


def generate(program: str, *arguments: Any) -> None:
    # The generators call further programs of their environment.
    path = f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}"
    done = subprocess.run([program, "generate", *arguments], env={**os.environ, "PATH": path}, capture_output=True)
    if done.returncode:
        sys.exit((done.stdout + done.stderr).decode())


class PythonClient:
    """The client of openapi-python-client."""

    def __init__(self, folder: pathlib.Path, url: str, secrets: Secrets) -> None:
        settings = folder / "settings.yaml"
        # As in the manual. Formatting the code would only take time.
        page = (ROOT / "docs/guide/http-api.md").read_text()
        settings.write_text(page[page.index("content_type_overrides"):].split("```")[0] + "post_hooks: []\n")
        generate("openapi-python-client", "--path", ROOT / "openapi.yaml", "--config", settings, "--meta", "none",
                 "--output-path", folder / "client", "--fail-on-warning")
        self.client = self.module("client").AuthenticatedClient(url, secrets.admin, verify_ssl=str(secrets.ca))

    def module(self, name: str) -> Any:
        return importlib.import_module(f"client.{name}")

    def call(self, operation: str, *arguments: str, **options: Any) -> Any:
        return self.module(f"api.keys.{operation}").sync(*arguments, client=self.client, **options)

    def put(self, key: str, value: bytes, **options: Any) -> Any:
        return self.call("put_key", key, body=self.module("types").File(io.BytesIO(value)), **options)

    def get(self, key: str) -> bytes:
        return self.call("get_key", key).payload.read()

    def list(self, **options: Any) -> Any:
        return self.call("list_keys", **options)

    def transaction(self) -> Any:
        return self.call("transaction", body=self.module("models").Transaction.from_dict(TRANSACTION))


class JavaGeneratorClient:
    """The client in Python of openapi-generator."""

    def __init__(self, folder: pathlib.Path, url: str, secrets: Secrets) -> None:
        generate("openapi-generator-cli", "-i", ROOT / "openapi.yaml", "-g", "python", "-o", folder)
        self.package = importlib.import_module("openapi_client")
        settings = self.package.Configuration(url, access_token=secrets.admin, ssl_ca_cert=str(secrets.ca))
        self.keys = self.package.KeysApi(self.package.ApiClient(settings))

    def put(self, key: str, value: bytes, **options: Any) -> Any:
        return self.keys.put_key(key, value, **options)

    def get(self, key: str) -> bytes:
        return self.keys.get_key(key)

    def list(self, **options: Any) -> Any:
        return self.keys.list_keys(**options).actual_instance

    def transaction(self) -> Any:
        return self.keys.transaction(self.package.Transaction.from_dict(TRANSACTION))


def check(client: PythonClient | JavaGeneratorClient, cluster: Cluster) -> None:
    for key, value in VALUES.items():
        written = client.put(key, value, if_none_match="*", timeout="30s")
        assert (written.key, written.version) == (key, 1), written
        assert client.get(key) == value, key
    assert cluster.ask(1, "/kv/app/text") == b"hello"
    page = client.list(prefix="app/", limit=2)
    assert [(entry.key, entry.value) for entry in page.entries] == [("app/json", '{"a": 1}'), ("app/text", "hello")]
    page = client.list(prefix="app/", limit=2, cursor=page.to_dict()["next"])
    assert [entry.value for entry in page.entries] == ["/wD/"]
    assert client.list(prefix="app/", count=True).count == 3
    done = client.transaction()
    put, delete, get = done.results
    assert done.succeeded and (put.put.key, delete.delete.deleted, get.get.value) == ("new", 1, "hello"), done
    assert client.get("new") == b"1"
    repeated = client.transaction()
    assert not repeated.succeeded and repeated.results[0].get is None, repeated


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rast", default=RAST)
    parser.add_argument("--java", action="store_true")
    options = parser.parse_args()
    aliases = re.findall(r"[:-] \*[a-z]\w+", (ROOT / "openapi.yaml").read_text())
    assert len(aliases) <= 50, "openapi-generator refuses more than 50 aliases: replace some by $ref"
    with tempfile.TemporaryDirectory() as scratch:
        folder = pathlib.Path(scratch)
        sys.path.insert(0, scratch)
        secrets = Secrets(options.rast, folder)
        cluster = Cluster("node", options.rast, folder, *SMALL_FILES, "--election-timeout", "2s", secrets=secrets)
        try:
            cluster.start(*NODES)
            cluster.wait_until_ready()
            url = cluster.url(cluster.leader() % len(NODES) + 1)
            place = (folder, url, secrets)
            check(JavaGeneratorClient(*place) if options.java else PythonClient(*place), cluster)
        finally:
            end_all()


main()
