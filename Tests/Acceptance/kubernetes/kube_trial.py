"""Runs kube-apiserver, the controller manager and kubectl on three nodes with TLS and tokens, and injects faults.

Kubernetes and etcd come from conda-forge, and go to .build-tools/kubernetes. Everything listens on loopback.
"""
import argparse
import base64
import concurrent.futures
import dataclasses
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Callable

from lib.cluster import NODES, ROOT, Process, end_all, missing, wait_until
from kube_plane import KINDS, APIServer, ControlPlane, Load, Watcher, new_object, require, version_of, versions_of
from kube_stores import Certificates, Etcd, Rast, Relay, Store, run
from lib.etcd import etcd_status
from lib.tools import install_conda

PACKAGES = ["kubernetes-server=1.34", "kubernetes-client=1.34", "etcd=3.4"]


@dataclasses.dataclass
class Trial:
    store: Store
    plane: ControlPlane
    # The number of objects of each kind.
    size: int
    loads: list[Load] = dataclasses.field(default_factory=list)

    @property
    def api(self) -> APIServer:
        return self.plane.api

    def fill(self, path: str, count: int, **members: object) -> dict[str, int]:
        def create(number: int) -> object:
            return self.api.call("POST", path, new_object(f"object-{number:05}", **members))
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            return versions_of(list(pool.map(create, range(count))))

    def begin_loads(self, name: str) -> list[Load]:
        namespace = self.api.namespace(name)
        self.loads = [Load(self.api, f"{namespace}/{kind}") for kind in KINDS]
        self.proceed(self.loads)
        return self.loads

    def proceed(self, loads: list[Load]) -> None:
        for load in loads:
            load.proceed(self.size // 10)

    def deploy(self, name: str) -> None:
        """The controllers make pods, and remove them with their namespace."""
        pods = f"{self.api.namespace(name)}/pods"
        self.plane.kubectl("create", "deployment", "web", "--image", "none", "--replicas", "20", "--namespace", name)
        wait_until("the deployment has its pods", lambda: len(self.api.items(pods)) == 20, 240, every=0.5)
        self.plane.kubectl("delete", "namespace", name, "--timeout", "240s")
        require(not self.api.items(pods), "pods outlive their namespace")


def verified(loads: list[Load], may_expire: bool = False) -> str:
    for load in loads:
        load.stop()
    return "; ".join(load.verify(may_expire) for load in loads)


def objects(trial: Trial) -> str:
    api, namespace = trial.api, trial.api.namespace("objects")
    for kind in KINDS:
        path = f"{namespace}/{kind}"
        created = trial.fill(path, trial.size, data={"a": "YWJj" * 250})
        require(created.items() <= versions_of(api.items(path)).items(), f"the list of {kind} differs")
        names = trial.plane.kubectl("get", kind, "--namespace", "objects", "--output", "name").split()
        require(sum("/object-" in name for name in names) == trial.size, f"kubectl lists {len(names)} {kind}")
        require(api.send("POST", path, new_object("object-00000"))[0] == 409, "an object is created twice")
        old = api.call("GET", f"{path}/object-00000")
        statuses = [api.send("PUT", f"{path}/object-00000", old | {"data": {"a": a}})[0] for a in ("YQ==", "Yg==")]
        require(statuses == [200, 409], f"two updates of one version get {statuses}")
    large = {"a": base64.b64encode(os.urandom(1_000_000)).decode()}
    api.call("POST", f"{namespace}/secrets", new_object("large", data=large))
    require(api.call("GET", f"{namespace}/secrets/large")["data"] == large, "a large value differs")
    roles, name = "/apis/rbac.authorization.k8s.io/v1/clusterroles", "r" * 4_000
    api.call("POST", roles, new_object(name))
    require(name in versions_of(api.items(roles)), "a role with a long name is not listed")
    trial.deploy("deployed")
    return f"{2 * trial.size} objects, a value of 1 MB, a key of 4 KB, a deployment"


def custom_resources(trial: Trial) -> str:
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    trial.api.call("POST", definitions, {"metadata": {"name": "widgets.example.com"}, "spec": {
        "group": "example.com", "scope": "Cluster", "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
    path, members = "/apis/example.com/v1/widgets", {"apiVersion": "example.com/v1", "kind": "Widget"}
    wait_until("widgets are served", lambda: trial.api.send("GET", path)[0] == 200, 120)
    created = trial.fill(path, trial.size // 2, **members)
    require(versions_of(trial.api.items(path)) == created, "the list of widgets differs")
    load = Load(trial.api, path, **members)
    trial.proceed([load])
    result = load.verify()
    trial.plane.kubectl("delete", "crd", "widgets.example.com", "--timeout", "240s")
    return f"{len(created)} widgets; {result}"


def lists(trial: Trial) -> str:
    """All pages show the state of the first one, while objects before and behind the position change."""
    api, namespace, count = trial.api, trial.api.namespace("lists"), trial.size // 2
    for kind in KINDS:
        path = f"{namespace}/{kind}"
        created, listed = trial.fill(path, count), []
        for number, page in enumerate(api.pages(path, count // 10)):
            listed += [item for item in page["items"] if item["metadata"]["name"].startswith("object-")]
            api.call("DELETE", f"{path}/object-{count - 1 - number:05}")
            api.call("POST", path, new_object(f"object-{count // 2:05}-{number}"))
        require(len(listed) == count and versions_of(listed) == created, f"the pages of {kind} differ")
        selected = [item for page in api.pages(path, 7) for item in page["items"]]
        require(versions_of(selected) == versions_of(api.call("GET", path)["items"]), f"small pages of {kind} differ")
    reads = "apiserver_watch_cache_consistent_read_total"
    cached, passed_on = api.counter(reads, 'success="true"', 'fallback="false"'), api.counter(reads, 'fallback="true"')
    require(cached or isinstance(trial.store, Etcd), "no consistent list was served from the cache")
    return f"{cached:.0f} consistent lists from the cache, {passed_on:.0f} from the store after a wait"


def watches(trial: Trial) -> str:
    loads = trial.begin_loads("watches")
    for _ in range(4):
        trial.proceed(loads)
    return verified(loads)


def compaction(trial: Trial) -> str:
    """A second kube-apiserver compacts often, and gives events a short life."""
    api, plane = trial.api, trial.plane
    namespace = api.namespace("quiet")
    quiet = [Watcher(api, f"{namespace}/{kind}") for kind in KINDS]
    loads = trial.begin_loads("compaction")
    position = next(api.pages(loads[1].path, 1))["metadata"]["continue"]
    other = APIServer(
        "compacting-apiserver", plane.tools, plane.folder, plane.certificates, plane.store,
        "--etcd-compaction-interval", "5s", "--event-ttl", "5s")
    event = {"metadata": {"name": "brief"}, "involvedObject": {"namespace": "quiet"}}
    other.call("POST", f"{namespace}/events", event)
    wait_until("the event expires", lambda: api.send("GET", f"{namespace}/events/brief")[0] == 404, 120)
    calls = ("grpc_client_handled_total", 'grpc_method="Compact"')
    wait_until("three compactions succeed", lambda: other.counter(*calls, 'grpc_code="OK"') >= 3, 120, every=2)
    count, succeeded = other.counter(*calls), other.counter(*calls, 'grpc_code="OK"')
    require(succeeded >= count, f"only {succeeded:.0f} of {count:.0f} compactions succeed")
    other.process.kill()
    status = api.send("GET", f"{loads[1].path}?limit=1&continue={urllib.parse.quote(position)}")[0]
    require(status == 410, f"a page at a compacted revision gets {status}")
    for watcher in quiet:
        api.call("POST", watcher.path, new_object("late"))
        wait_until(f"{watcher.path} reports a new object", lambda: "late" in watcher.versions)
        require(not watcher.expiries, f"the quiet watch of {watcher.path} has expired")
        watcher.is_ended = True
    return f"{count:.0f} compactions; {verified(loads)}"


def restart(trial: Trial) -> str:
    """First the store loses its processes under writes, and then Kubernetes does."""
    loads = trial.begin_loads("restart")
    trial.store.kill()
    trial.store.start(*NODES)
    trial.proceed(loads)
    # A quiet watch that resumes after an earlier compaction is told so.
    result = verified(loads, may_expire=True)
    paths = [f"/api/v1/{kind}" for kind in KINDS]
    before = [{item["metadata"]["uid"]: version_of(item) for item in trial.api.items(path)} for path in paths]
    trial.plane.kill()
    trial.api.start()
    after = [{item["metadata"]["uid"]: version_of(item) for item in trial.api.items(path)} for path in paths]
    require(all(old.items() <= new.items() for old, new in zip(before, after)), "objects differ after the restart")
    trial.plane.start_controllers()
    return f"{result}; {sum(map(len, after))} objects loaded"


def killed_leader(trial: Trial) -> str:
    loads = trial.begin_loads("killed-leader")
    for _ in range(3):
        leader = trial.store.leader()
        trial.store.running.pop(leader).kill()
        trial.proceed(loads)
        trial.store.start(leader)
        trial.proceed(loads)
    return verified(loads)


def knows_leader(store: Store, node: int) -> bool:
    return bool(etcd_status(store, node).get("leader"))


def cut_off(trial: Trial) -> str:
    """Each member in turn loses its peers, and keeps its clients. The caches become current before it returns."""
    results: list[str] = []
    for node in NODES:
        # kube-apiserver resumes its watches for 30 s after a first "no leader", and then lists anew. It starts to
        # count again after a minute without that error.
        time.sleep(61 if results else 0)
        loads = trial.begin_loads(f"cut-off-{node}")
        trial.store.isolate(node)
        trial.store.wait_for(f"member {node} has lost its leader", lambda: not knows_leader(trial.store, node))
        for load in loads:
            load.proceed(10)
        results.append(verified(loads))
        trial.store.isolate(None)
        trial.store.wait_for(f"member {node} has a leader again", lambda: knows_leader(trial.store, node))
    return " / ".join(results)


def move(options: argparse.Namespace, tools: pathlib.Path, folder: pathlib.Path) -> str:
    """Kubernetes reaches its store through relays, as through a load balancer. No component is restarted."""
    certificates = Certificates(options.rast, folder)
    etcd, rast = Etcd(tools / "etcd", folder, certificates), Rast(options.rast, folder, certificates)
    etcd.start(*NODES)
    rast.start(*NODES)
    rast.create_tokens()
    relays = {node: Relay(etcd.ports[node]) for node in NODES}
    urls = ",".join(f"https://127.0.0.1:{relay.port}" for relay in relays.values())
    trial = Trial(rast, ControlPlane(tools, folder, certificates, urls), options.size)
    path = f"{trial.api.namespace('early')}/secrets"
    created = trial.fill(path, trial.size)
    held = trial.api.call("GET", f"{path}/object-00000")
    trial.deploy("on-etcd")
    loads = trial.begin_loads("move")
    command = rast.command(
        "import", "--from-etcd", etcd.urls, *certificates.flags("admin", "--etcd-cert", "--etcd-key", "--etcd-cacert"))
    follower = Process("import", command, folder)
    wait_until("the import is up to date", lambda: follower.poll() or "Up to date" in follower.log.read_text(), 300)
    follower.check()
    trial.proceed(loads)
    began = time.monotonic()
    for relay in relays.values():
        relay.switch(None)
    run(*command, "--finish")
    for node, relay in relays.items():
        relay.switch(rast.ports[node])
    pause, last = time.monotonic() - began, int(etcd_status(etcd, etcd.leader())["header"]["revision"])
    etcd.kill()
    trial.proceed(loads)
    result = verified(loads, may_expire=True)
    require(versions_of(trial.api.items(path)) == created, "objects have other versions than in etcd")
    updated = trial.api.call("PUT", f"{path}/object-00000", held | {"data": {"a": "YQ=="}})
    require(version_of(updated) > last, f"version {version_of(updated)} follows etcd's {last}")
    trial.deploy("on-rast")
    trial.api.wait_until_ready()
    trial.plane.check()
    rast.check()
    return f"the store was away for {pause:.1f} s; {result}"


CHECKS: dict[str, Callable[[Trial], str]] = {
    "objects": objects, "custom-resources": custom_resources, "lists": lists, "watches": watches,
    "killed-leader": killed_leader, "cut-off": cut_off, "compaction": compaction, "restart": restart}


def report(name: str, check: Callable[[], str]) -> bool:
    began = time.monotonic()
    try:
        print(f"{name}: ok, {check()} ({time.monotonic() - began:.0f} s)", flush=True)
        return True
    except SystemExit as failure:
        if not isinstance(failure.code, str):
            raise
        print(f"{name}: FAILED, {failure.code}", flush=True)
        return False


def run_checks(names: list[str], options: argparse.Namespace, tools: pathlib.Path, folder: pathlib.Path) -> bool:
    certificates = Certificates(options.rast, folder)
    store = Etcd(tools / "etcd", folder, certificates) if options.baseline else Rast(options.rast, folder, certificates)
    store.start(*NODES)
    if isinstance(store, Rast):
        store.create_tokens()
    trial = Trial(store, ControlPlane(tools, folder, certificates, store.urls), options.size)
    results = []
    for name in names:
        results.append(report(name, lambda: CHECKS[name](trial)))
        # A failed check leaves its faults and its writers behind.
        store.isolate(None)
        for load in trial.loads:
            load.stop()
        store.check()
        trial.plane.check()
    end_all()
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(
        "try-kubernetes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rast", metavar="FILE", type=pathlib.Path, help="default: $RAST, or the release build",
                        default=os.environ.get("RAST", str(ROOT / ".build/release/rast")))
    parser.add_argument("--only", metavar="NAME", action="append", choices=[*CHECKS, "move"], help="one of %(choices)s")
    parser.add_argument("--small", dest="size", action="store_const", const=200, default=2_500,
                        help="200 objects of each kind instead of 2,500")
    parser.add_argument("--baseline", action="store_true", help="test etcd in place of rast, without the move")
    parser.add_argument("--logs", metavar="FOLDER", help="keep the output of all servers")
    options = parser.parse_args()
    options.rast = options.rast.absolute()
    if options.baseline and "move" in (options.only or []):
        parser.error("the move needs rast, not --baseline")
    if reason := missing(options.rast):
        raise SystemExit(reason)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    tools, wanted = install_conda("kubernetes", PACKAGES), options.only or [*CHECKS, "move"]
    with tempfile.TemporaryDirectory(prefix="try-kubernetes-") as name:
        folder, results = pathlib.Path(name), []
        try:
            if names := [check for check in CHECKS if check in wanted]:
                results.append(run_checks(names, options, tools, folder))
            if "move" in wanted and not options.baseline:
                (folder / "move").mkdir()
                results.append(report("move", lambda: move(options, tools, folder / "move")))
            return 0 if all(results) else 1
        finally:
            end_all()
            for log in folder.rglob("*.log") if options.logs else []:
                os.makedirs(options.logs, exist_ok=True)
                shutil.copy(log, pathlib.Path(options.logs, "-".join(log.relative_to(folder).parts)))


if __name__ == "__main__":
    sys.exit(main())
