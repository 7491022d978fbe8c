"""Calls a cluster with a client that is generated from openapi.yaml.

Generators for other languages are stricter than this one. So each response must also match the file.

    .build-tools/generator/bin/python Tests/Acceptance/api/generated_client.py [--rast FILE] [--java]

The generator is openapi-python-client, which scripts/setup installs. --java takes openapi-generator instead. For that,
run `scripts/setup generator`, and use the Python of .build-tools/java-generator.
"""
import argparse
import importlib
import io
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from typing import Any, get_args

from jsonschema import Draft202012Validator
from ruamel.yaml import YAML

import contract
from lib.cluster import NODES, RAST, ROOT, SMALL_FILES, Cluster, Secrets, end_all, wait_until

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

    def __init__(self, file: pathlib.Path, document: Any, folder: pathlib.Path) -> None:
        self.name, self.document = file.stem, document
        settings = folder / f"{self.name}-settings.yaml"
        # As in the manual. Formatting the code would only take time.
        page = (ROOT / "docs/guide/writing-a-client.md").read_text()
        settings.write_text(page[page.index("content_type_overrides"):].split("```")[0] + "post_hooks: []\n")
        generate("openapi-python-client", "--path", file, "--config", settings, "--meta", "none",
                 "--output-path", folder / self.name, "--fail-on-warning")

    def connect(self, url: str, secrets: Secrets) -> None:
        self.client = self.module("client").AuthenticatedClient(url, secrets.admin, verify_ssl=str(secrets.ca))

    def module(self, name: str) -> Any:
        return importlib.import_module(f"{self.name}.{name}")

    def call(self, name: str, *arguments: Any, expected: Sequence[int] = (200, 201), **options: Any) -> Any:
        operation = contract.operations(self.document)[re.sub("_(.)", lambda letter: letter[1].upper(), name)]
        send = self.module(f"api.{operation['tags'][0]}.{name}").sync_detailed
        if isinstance(options.get("body"), dict):
            kind = send.__annotations__["body"]
            options["body"] = (get_args(kind) or [kind])[0].from_dict(options["body"])
        response = send(*arguments, client=self.client, **options)
        status, media = int(response.status_code), response.headers["Content-Type"]
        assert status in expected, (self.name, name, response)
        if media.endswith("json"):
            described = operation["responses"].get(str(status)) or operation["responses"]["default"]
            schema = contract.resolved(self.document, described)["content"][media]["schema"]
            validator = Draft202012Validator({**schema, "components": self.document["components"]})
            for error in validator.iter_errors(json.loads(response.content)):
                sys.exit(f"{name} breaks the clients of {self.name}.yaml at {error.json_path}: {error.message}")
        return response.parsed

    def put(self, key: str, value: bytes, **options: Any) -> Any:
        return self.call("put_key", key, body=self.module("types").File(io.BytesIO(value)), **options)

    def get(self, key: str) -> bytes:
        return self.call("get_key", key).payload.read()

    def list(self, **options: Any) -> Any:
        return self.call("list_keys", **options)

    def transaction(self) -> Any:
        return self.call("transaction", body=TRANSACTION)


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


def check_other_responses(client: PythonClient) -> None:
    """Follows `check`, and leaves the store empty."""
    call = client.call
    lease = call("grant_lease", body={"ttl": "10m"}).id
    client.put("leased", b"1", lease=lease)
    assert call("keep_lease", lease).keys == call("get_lease", lease).keys == ["leased"]
    call("create_token", body={"name": client.name, "admin": True})
    for name in ("list_leases", "list_keys", "status", "get_token", "get_usage", "get_client_usage", "list_members",
                 "list_tokens", "snapshot"):
        call(name)
    call("revoke_token", client.name)
    call("revoke_lease", lease)
    assert call("keep_lease", lease, expected=[404]).code == "lease_not_found"
    assert client.put("new", b"2", if_none_match="*", expected=[412]).code == "condition_failed"
    added = call("add_to_key", "new", add=1).revision
    deleted = call("delete_key", "new", previous=True).revision
    assert call("undo", body={"revisions": [added]}, expected=[409]).code == "changed_since"
    call("undo", body={"revisions": [deleted]})
    call("revert", body={"key": "new", "to": added - 1, "dryRun": True})
    assert call("check_undo", body={"keys": ["new"]}).displaced.fits
    call("list_keys", history=True)
    call("delete_keys", all_=True)


def check_incident(client: PythonClient) -> None:
    """A monitor must read the warnings and errors of a node without a quorum."""
    wait_until("a warning says that there is no leader",
               lambda: any(each.code == "no_leader" for each in client.call("status").warnings or []))
    assert client.call("readyz", expected=[503]).code == "not_ready"
    assert client.put("a", b"", expected=[503]).code == "no_leader"


def generate_client(folder: pathlib.Path) -> PythonClient:
    file = ROOT / "openapi.yaml"
    document = YAML(typ="safe").load(file)
    if closed := list(contract.closed_parts(document)):
        sys.exit("\n".join(f"openapi.yaml: {each}" for each in closed))
    return PythonClient(file, contract.tightened(document), folder)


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
        client = None if options.java else generate_client(folder)
        secrets = Secrets(options.rast, folder)
        cluster = Cluster("node", options.rast, folder, *SMALL_FILES, "--election-timeout", "2s", secrets=secrets)
        try:
            cluster.start(*NODES)
            cluster.wait_until_ready()
            follower = cluster.leader() % len(NODES) + 1
            if not client:
                return check(JavaGeneratorClient(folder, cluster.url(follower), secrets), cluster)
            client.connect(cluster.url(follower), secrets)
            check(client, cluster)
            check_other_responses(client)
            for node in set(NODES) - {follower}:
                cluster.running.pop(node).kill()
            check_incident(client)
            print("ok: the generated client reads all responses")
        finally:
            end_all()


main()
