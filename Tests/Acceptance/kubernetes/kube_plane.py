"""A Kubernetes control plane on loopback, and clients that record what they write and see."""
import contextlib
import dataclasses
import http.client
import itertools
import json
import pathlib
import re
import secrets
import threading
import time
import urllib.parse
from collections.abc import Iterator
from typing import Any

from lib.cluster import NETWORK_ERRORS, Process, Word, free_port, wait_until
from kube_stores import Certificates, run

# kube-apiserver serves ConfigMaps from its cache. It is started so that it passes requests for Secrets to the store.
KINDS = ("configmaps", "secrets")


def require(condition: object, problem: str) -> None:
    if not condition:
        raise SystemExit(problem)


def step_of(item: Any) -> int:
    return int(item["metadata"]["annotations"]["step"])


def new_object(name: str, **members: Any) -> dict[str, Any]:
    return {"metadata": {"name": name, "annotations": {"step": "1"}}, **members}


def version_of(item: Any) -> int:
    return int(item["metadata"]["resourceVersion"])


def versions_of(items: list[Any]) -> dict[str, int]:
    return {item["metadata"]["name"]: version_of(item) for item in items}


class APIServer:
    """One kube-apiserver. Each thread has its own connection to it."""

    def __init__(
        self, name: str, tools: pathlib.Path, folder: pathlib.Path, certificates: Certificates, store: str, *flags: str
    ) -> None:
        self.name, self.folder, self.certificates = name, folder, certificates
        self.port, self.token, self.links = free_port(), secrets.token_hex(16), threading.local()
        (folder / f"{name}.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        self.command: list[Word] = [
            tools / "kube-apiserver", "--etcd-servers", store, "--bind-address", "127.0.0.1",
            "--advertise-address", "127.0.0.1", "--secure-port", str(self.port),
            # The usual reconciler refuses a loopback address.
            "--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "127.1.0.0/24",
            "--token-auth-file", f"{name}.csv", "--authorization-mode", "RBAC", "--watch-cache-sizes", "secrets#0",
            "--service-account-issuer", "https://127.0.0.1",
            *certificates.flags("node", "--service-account-key-file", "--service-account-signing-key-file"),
            *certificates.flags("node", "--tls-cert-file", "--tls-private-key-file"),
            *certificates.flags("kube-apiserver", "--etcd-certfile", "--etcd-keyfile", "--etcd-cafile"), *flags]
        self.start()

    def start(self) -> None:
        self.process = Process(self.name, self.command, self.folder)
        self.wait_until_ready()

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            self.process.check()
            return self.send("GET", "/readyz")[0] == 200
        wait_until(f"{self.name} is ready", is_ready, 300, every=0.5)

    def connect(self, timeout: float) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=timeout, context=self.certificates.context)

    @property
    def headers(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}

    def send(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Returns the status and the body, parsed if it is JSON. The status of a failed connection is 0."""
        if not hasattr(self.links, "own"):
            self.links.own = self.connect(90)
        try:
            self.links.own.request(method, path, None if body is None else json.dumps(body), self.headers)
            response = self.links.own.getresponse()
            content = response.read()
        except NETWORK_ERRORS as error:
            self.links.own.close()
            return 0, str(error)
        is_json = "json" in response.headers.get("Content-Type", "")
        return response.status, json.loads(content) if is_json else content.decode()

    def call(self, method: str, path: str, body: Any = None) -> Any:
        status, result = self.send(method, path, body)
        require(200 <= status < 300, f"{method} {path[:100]}: {status} {str(result)[:300]}")
        return result

    def pages(self, path: str, limit: int) -> Iterator[Any]:
        query = f"?limit={limit}"
        while True:
            page = self.call("GET", path + query)
            yield page
            if not (position := page["metadata"].get("continue")):
                return
            query = f"?limit={limit}&continue={urllib.parse.quote(position)}"

    def items(self, path: str) -> list[Any]:
        return [item for page in self.pages(path, 500) for item in page["items"]]

    def namespace(self, name: str) -> str:
        """Creates a namespace, and returns the path of its core resources."""
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        return f"/api/v1/namespaces/{name}"

    def counter(self, metric: str, *labels: str) -> float:
        """The sum of the series that have all these labels."""
        series = re.findall(rf"^{metric}\{{(.*)\}} (\S+)$", self.call("GET", "/metrics"), re.MULTILINE)
        return sum(float(value) for names, value in series if all(label in names for label in labels))


class ControlPlane:
    """kube-apiserver, the controller manager and kubectl."""

    def __init__(self, tools: pathlib.Path, folder: pathlib.Path, certificates: Certificates, store: str) -> None:
        self.tools, self.folder, self.certificates, self.store = tools, folder, certificates, store
        self.api = APIServer("kube-apiserver", tools, folder, certificates, store)
        self.config = folder / "kubeconfig"
        server = {"server": f"https://127.0.0.1:{self.api.port}", "certificate-authority": str(certificates.ca)}
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "trial",
            "clusters": [{"name": "trial", "cluster": server}],
            "users": [{"name": "trial", "user": {"token": self.api.token}}],
            "contexts": [{"name": "trial", "context": {"cluster": "trial", "user": "trial"}}]}))
        self.start_controllers()

    def start_controllers(self) -> None:
        self.controllers = Process("kube-controller-manager", [
            self.tools / "kube-controller-manager", "--kubeconfig", self.config, "--secure-port", "0",
            "--service-account-private-key-file", self.certificates.folder / "node-key.pem",
            "--flex-volume-plugin-dir", self.folder / "volume-plugins", "--kube-api-qps", "200",
            # It exits if it cannot renew its lease, by default for 10 s. A busy machine needs longer.
            "--leader-elect-lease-duration", "50s", "--leader-elect-renew-deadline", "45s"], self.folder)

    def kubectl(self, *words: str) -> str:
        return run(self.tools / "kubectl", *words, "--kubeconfig", self.config, "--cache-dir", self.folder / "cache")

    def check(self) -> None:
        self.api.process.check()
        self.controllers.check()

    def kill(self) -> None:
        self.controllers.kill()
        self.api.process.kill()


class Watcher(threading.Thread):
    """Follows a collection as an informer does: it resumes, and lists anew after a 410."""

    def __init__(self, api: APIServer, path: str) -> None:
        super().__init__(daemon=True)
        self.api, self.path, self.is_ended = api, path, False
        self.events: list[tuple[str, str, int]] = []
        self.expiries = 0
        self.load(api.call("GET", path))
        self.start()

    def load(self, listing: Any) -> None:
        self.versions, self.position = versions_of(listing["items"]), version_of(listing)

    def run(self) -> None:
        while not self.is_ended:
            with contextlib.suppress(*NETWORK_ERRORS, ValueError), contextlib.closing(self.api.connect(600)) as link:
                link.request("GET", f"{self.path}?watch=1&resourceVersion={self.position}", headers=self.api.headers)
                response = link.getresponse()
                while response.status == 200 and not self.is_ended and (line := response.readline()):
                    self.take(json.loads(line))
            time.sleep(0.2)

    def take(self, event: Any) -> None:
        kind, item = event["type"], event["object"]
        if kind == "ERROR":
            if item["code"] == 410:
                self.expiries += 1
                status, listing = self.api.send("GET", self.path)
                if status == 200:
                    self.load(listing)
            raise ValueError(item)
        name, self.position = item["metadata"]["name"], version_of(item)
        self.events.append((kind, name, self.position))
        if kind == "DELETED":
            self.versions.pop(name, None)
        else:
            self.versions[name] = self.position


@dataclasses.dataclass
class Write:
    """Step 1 creates an object, 2 updates it, and 3 deletes it."""

    name: str
    step: int
    status: int
    version: int | None

    @property
    def is_acknowledged(self) -> bool:
        return 200 <= self.status < 300


class Load:
    """Writers and a watcher of one collection. A writer leaves an object alone after a failure."""

    EVENTS = {"ADDED": 1, "MODIFIED": 2, "DELETED": 3}

    def __init__(self, api: APIServer, path: str, **members: Any) -> None:
        self.api, self.path, self.members = api, path, members
        self.writes: list[Write] = []
        self.numbers, self.is_ended = itertools.count(), False
        self.watcher = Watcher(api, path)
        self.writers = [threading.Thread(target=self.write, daemon=True) for _ in range(3)]
        for writer in self.writers:
            writer.start()

    def write(self) -> None:
        while not self.is_ended:
            number = next(self.numbers)
            name = f"load-{number}"
            item = new_object(name, **self.members)
            for step, method in enumerate(["POST", "PUT", "DELETE"][:2 + number % 2], 1):
                item["metadata"]["annotations"]["step"] = str(step)
                path = self.path if step == 1 else f"{self.path}/{name}"
                status, item = self.api.send(method, path, item if step < 3 else None)
                is_stored = status in (200, 201) and step < 3
                self.writes.append(Write(name, step, status, version_of(item) if is_stored else None))
                time.sleep(0.02 if is_stored else 0.1)
                if not is_stored:
                    break

    @property
    def acknowledged(self) -> int:
        return sum(write.is_acknowledged for write in self.writes)

    def proceed(self, count: int) -> None:
        goal = self.acknowledged + count
        wait_until(f"{count} more writes to {self.path} succeed", lambda: self.acknowledged >= goal, 60 + count)

    def stop(self) -> None:
        self.is_ended = True
        for writer in self.writers:
            writer.join()

    def wait_for_caches(self) -> list[Any]:
        """Returns the stored objects, once the watcher and the server's cache have the same."""
        def agreed() -> tuple[list[Any]] | None:
            lists = [self.api.send("GET", self.path + query) for query in ("", "?resourceVersion=0")]
            is_equal = all(status == 200 and versions_of(body["items"]) == self.watcher.versions
                           for status, body in lists)
            return (lists[0][1]["items"],) if is_equal else None
        return wait_until(f"the caches of {self.path} have the stored objects", agreed, 90, every=0.5)[0]

    def verify(self, may_expire: bool = False) -> str:
        """Ends the load. Nothing acknowledged is lost, and the watcher has each change once and in order."""
        self.stop()
        stored = {item["metadata"]["name"]: item for item in self.wait_for_caches()}
        self.watcher.is_ended = True
        refused = [write for write in self.writes if 400 <= write.status < 500 and write.status != 429]
        require(not refused, f"{self.path}: writes were refused: {refused[:3]}")
        for name, last in {write.name: write for write in self.writes}.items():
            found = step_of(stored[name]) if name in stored else 0
            allowed = {last.step % 3} if last.is_acknowledged else {last.step % 3, last.step - 1}
            require(found in allowed, f"{self.path}/{name} is at step {found} after {last}")
            require(not last.version or version_of(stored[name]) == last.version, f"{name} has another version")
        events = self.watcher.events
        require(all(one[2] < other[2] for one, other in zip(events, events[1:])), f"{self.path}: events out of order")
        seen = {(name, self.EVENTS[kind]): version for kind, name, version in events if name.startswith("load-")}
        require(len(seen) == sum(name.startswith("load-") for _, name, _ in events), f"{self.path}: repeated events")
        require(may_expire or not self.watcher.expiries, f"the watch of {self.path} has expired")
        for write in self.writes:
            if write.is_acknowledged and not self.watcher.expiries:
                version = seen.get((write.name, write.step))
                require(version and write.version in (None, version), f"{self.path}: no event for {write}")
        return f"{self.acknowledged} of {len(self.writes)} writes, {len(events)} events"
