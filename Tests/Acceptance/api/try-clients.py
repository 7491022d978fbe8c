# Runs each client of Tests/Acceptance/api/clients through each way to a node. Run by Tests/Acceptance/api/try-clients.
import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from caddy_retries import check_retries
from client_load import Load
from loading_node import answer_not_ready
from nginx_outage import lose_nodes
from lib.cluster import ENVIRONMENT, SMALL_FILES, Cluster, Secrets, free_ports, wait_until
from lib.proxies import certificate, start_caddy, start_haproxy, start_nginx

CLIENTS = ["curl", "requests", "httpx", "urllib", "grpc", "node", "java", "browser"]
WAYS = ["leader", "follower", "nginx", "nginx-default", "haproxy", "haproxy-leader", "caddy"]
STEPS = {name: ["write", "stream", "read", "list", "watch"] for name in CLIENTS}
STEPS["node"] = [*STEPS["node"], "events"]
STEPS["browser"] = ["write", "stream", "read", "list", "events", "dashboard"]
# EventSource cannot send a token, so these clients watch by fetch.
SECURE_STEPS = {name: ["write", "stream", "read", "list", "watch", "refused"] for name in CLIENTS}
SECURE_STEPS["browser"].append("dashboard")

# Results that the client or the proxy's defaults make impossible: an expected error for each, and its reason.
ONLY_HTTP2 = ("Failed to fetch", "browsers stream request bodies only over HTTP/2")
OTHER_HOST = ("403", "nginx replaces Host by default, so a page has another origin: docs/operations/proxies.md")
OWN_ERROR = ("given up", "nginx answers 502 by default if no node runs, and EventSource never reconnects after it")
REFUSED = ("not tried", "the EventSource of Node 20 and 22 stops after a refused connection; 24 works")
NO_HTTP2 = ("UNAVAILABLE", "gRPC needs `grpc_pass`")
IMPOSSIBLE = {
    ("browser", "leader", "stream"): ONLY_HTTP2,
    ("browser", "follower", "stream"): ONLY_HTTP2,
    ("browser", "nginx-default", "stream"): ONLY_HTTP2,
    ("browser", "nginx-default", "write"): OTHER_HOST,
    ("browser", "nginx-default", "dashboard"): ("Origin", OTHER_HOST[1]),
    ("browser", "nginx-default", "restart"): OWN_ERROR,
    ("node", "nginx-default", "restart"): OWN_ERROR,
} | {("grpc", "nginx-default", step): NO_HTTP2 for step in [*STEPS["grpc"], "idle"]}

# command, Debian package, clients and ways that need it
NEEDS = [
    ("curl", "curl", ["curl"]),
    ("node", "nodejs", ["node"]),
    ("javac", "default-jdk-headless", ["java"]),
    ("chromium", "chromium", ["browser"]),
    ("certutil", "libnss3-tools", ["browser"]),
    ("nginx", "nginx-light", ["nginx", "nginx-default"]),
    ("haproxy", "haproxy", ["haproxy", "haproxy-leader"]),
    ("caddy", "caddy", ["caddy"]),
    ("openssl", "openssl", ["nginx", "nginx-default", "haproxy", "haproxy-leader", "caddy"]),
]


def arguments():
    parser = argparse.ArgumentParser(prog="Tests/Acceptance/api/try-clients")
    parser.add_argument("--rast", type=pathlib.Path, default=pathlib.Path(sys.argv[1]) / ".build/release/rast")
    parser.add_argument("--secure", action="store_true")
    parser.add_argument("--only", default="", metavar="NAME,…")
    parser.add_argument("--logs", type=pathlib.Path, metavar="FOLDER")
    options = parser.parse_args(sys.argv[2:])
    selected = [name for name in options.only.split(",") if name]
    ways = ["leader", "follower"] if options.secure else WAYS
    unknown = set(selected) - {*CLIENTS, *ways}
    if unknown:
        parser.error(f"unknown names: {', '.join(sorted(unknown))}; known: {', '.join(CLIENTS + ways)}")
    options.clients = [name for name in CLIENTS if name in selected] or CLIENTS
    options.ways = [name for name in ways if name in selected] or ways
    options.rast = options.rast.resolve()
    if not options.rast.exists():
        parser.error(f"{options.rast} does not exist: run `swift build -c release`, or use --rast")
    return options


def missing(selected):
    """The clients and ways whose programs are missing. Names these programs."""
    names, packages = set(), []
    for command, package, users in NEEDS:
        needed = set(users) & set(selected)
        if needed and not shutil.which(command, path=ENVIRONMENT["PATH"]):
            names |= needed
            packages.append(package)
    if "node" in selected and "node" not in names:
        probe = subprocess.run(
            ["node", "--experimental-eventsource", "-p", "new EventSource('data:').close(), process.versions.undici"],
            capture_output=True, text=True)
        if probe.returncode:
            names.add("node")
            print("try-clients: node has no EventSource: install 20.18, 22.3 or later", file=sys.stderr)
        elif int(probe.stdout.split(".")[0]) < 7:
            IMPOSSIBLE["node", "leader", "restart"] = IMPOSSIBLE["node", "follower", "restart"] = REFUSED
    if packages:
        print(f"try-clients: missing: apt-get install --no-install-recommends {' '.join(packages)}\n"
              "(Debian starts proxies after their installation: systemctl disable --now nginx haproxy caddy)",
              file=sys.stderr)
    return names


def commands(scratch):
    """The command of each client, without URL and folder."""
    here = pathlib.Path(__file__).parent / "clients"
    java = ["java", f"-Djavax.net.ssl.trustStore={scratch}/trust.p12", "-Djavax.net.ssl.trustStorePassword=changeit",
            "-cp", scratch, "JavaClient"]
    python = {name: [sys.executable, "-B", here / f"python-{name}.py"]
              for name in ["requests", "httpx", "urllib", "grpc"]}
    return python | {
        "curl": [here / "curl"],
        "node": ["node", "--no-warnings", "--experimental-eventsource", here / "node.mjs"],
        "java": java,
        "browser": [sys.executable, "-B", here / "browser.py"],
    }


def output_of(process, seconds):
    """The lines of a client as results of its steps. Ends its processes if they take longer."""
    try:
        output, errors = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        output, errors = process.communicate()
        errors += f"\nno end within {seconds} s"
    results = dict(line.partition(" ")[::2] for line in output.splitlines())
    return results, (errors.strip().splitlines() or ["no result"])[-1]


def start(command, url, folder, environment, *more):
    return subprocess.Popen(
        [*command, url, folder, *more], env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, text=True, start_new_session=True)


def restart_each(cluster, urls, certificate):
    """Restarts one node after the other while clients use the proxies. Returns their failures."""
    load = Load({way: urls[way][0] for way in ["nginx", "haproxy", "caddy"] if way in urls}, certificate)
    try:
        for node in cluster.ports:
            cluster.stop(node)
            answer_not_ready(cluster.ports[node], 3)
            cluster.start(node)
            cluster.wait_until_ready()
    finally:
        results = load.stop()
    return results


def restart_all(clusters):
    """Kills all nodes, runs two of them alone for a while, so that there is no leader, and starts all again."""
    for index in (0, 1):
        for cluster, nodes in clusters.items():
            cluster.kill()
            cluster.start(nodes[index])
        # No condition tells that the clients have reconnected: they do so after a second.
        time.sleep(4)
    for cluster in clusters:
        cluster.kill()
        cluster.start(*cluster.ports)
    for cluster in clusters:
        cluster.wait_until_ready()


def try_restart(clients, urls, clusters, environment):
    """Lets each EventSource watch while all nodes restart, first one by one, and then together.

    Returns the results by client and way, and the failed requests through the proxies meanwhile.
    """
    watching, results, failures = {}, {}, {}
    for name in {"node", "browser"} & set(clients):
        for way, (url, _) in urls.items():
            if IMPOSSIBLE.get((name, way, "restart")) == REFUSED:
                results[name, way] = "not tried"
            else:
                watching[name, way] = start(clients[name], url, f"restart/{name}/{way}/", environment, "stay")
    opened = {each: process.stdout.readline() for each, process in watching.items()}
    for cluster in clusters:
        if cluster.name == "forwarding":
            failures = restart_each(cluster, urls, environment["SSL_CERT_FILE"])
    if watching:
        restart_all(clusters)
    for (name, way), (_, cluster) in ((each, urls[each[1]]) for each in watching):
        key = f"restart/{name}/{way}/after"
        wait_until(f"{key} is written", lambda: cluster.ask(1, f"/kv/{key}?redirect=no", "PUT", b"new"))
    for each, process in watching.items():
        result, error = output_of(process, 60)
        first = opened[each].strip()
        results[each] = result.get("restart", error if first == "opened" else first.partition(" ")[2] or error)
    return results, failures


def report(clients, ways, results):
    """Prints a table of clients and ways, and the errors below. Returns whether there are any."""
    errors, notes, rows = [], {}, []
    for name in clients:
        row = [name]
        for way in ways:
            failed, reasons = [], set()
            for step, result in results[name, way].items():
                expected, reason = IMPOSSIBLE.get((name, way, step), ("", ""))
                if expected and expected in result:
                    reasons.add(notes.setdefault(reason, len(notes) + 1))
                elif result != "ok":
                    failed.append(step)
                    errors.append(f"{name}, {way}, {step}: {result}")
            marks = "".join(f" ({number})" for number in sorted(reasons))
            row.append((f"FAILED: {', '.join(failed)}" if failed else "ok") + marks)
        rows.append(row)
    rows.insert(0, ["", *ways])
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    for row in rows:
        print("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip())
    for reason, number in notes.items():
        print(f"({number}) {reason}")
    if errors:
        print("", *errors, sep="\n")
    return bool(errors)


def serve(options, ways, folder, stack, secrets):
    """Starts the clusters and proxies. Returns the URL and the cluster of each way, and two nodes of each cluster."""
    ports = dict(zip(["nginx", "haproxy", "haproxy-leader", "caddy", "nginx-default"], free_ports(5)))

    def cluster(name, *flags):
        made = Cluster(name, options.rast, folder, *SMALL_FILES, *flags, *([] if secrets else ["--insecure"]),
                       secrets=secrets)
        stack.callback(made.kill)
        made.start(*made.ports)
        made.wait_until_ready()
        leader = made.leader()
        return made, (leader, next(node for node in made.ports if node != leader))

    urls, clusters = {}, {}
    if {"leader", "follower", "haproxy-leader"} & set(ways):
        redirecting, nodes = cluster("redirecting")
        clusters[redirecting] = nodes
        urls = {way: (redirecting.url(node), redirecting) for way, node in zip(["leader", "follower"], nodes)}
    if {"nginx", "nginx-default", "haproxy", "caddy"} & set(ways):
        forwarding, nodes = cluster("forwarding", "--redirect", "no", "--drain-time", "5s")
        clusters[forwarding] = nodes
    starts = {
        "nginx": lambda port: start_nginx(forwarding, port, ports["nginx-default"], folder),
        "haproxy": lambda port: start_haproxy("haproxy.cfg", forwarding, port, folder),
        "haproxy-leader": lambda port: start_haproxy("haproxy-leader.cfg", redirecting, port, folder),
        "caddy": lambda port: start_caddy(forwarding, port, folder),
    }
    for way, start_proxy in starts.items():
        if way in ways or way == "nginx" and "nginx-default" in ways:
            proxy = start_proxy(ports[way])
            stack.callback(proxy.stop)
            urls[way] = (f"https://localhost:{ports[way]}", redirecting if way == "haproxy-leader" else forwarding)
            wait_until(f"{way} has a node", lambda: proxy.check() or answers(urls[way][0], folder))
    if "nginx-default" in ways:
        urls["nginx-default"] = (f"http://localhost:{ports['nginx-default']}", forwarding)
    return {way: urls[way] for way in ways}, clusters


def answers(url, folder):
    command = ["curl", "--silent", "--fail", "--max-time", "2", "--cacert", folder / "localhost.crt", f"{url}/readyz"]
    return subprocess.run(command, env=ENVIRONMENT, capture_output=True).returncode == 0


def trusting(file, folder, clients):
    """The environment in which clients trust this certificate."""
    if "browser" in clients:
        # Chromium reads certificates from this database in the home folder.
        database = folder / ".pki/nssdb"
        database.mkdir(parents=True)
        for action in [["-N", "--empty-password"], ["-A", "-n", "test", "-t", "C,,", "-i", file]]:
            subprocess.run(["certutil", "-d", f"sql:{database}", *action], check=True)
    if "java" in clients:
        subprocess.run(["keytool", "-importcert", "-noprompt", "-alias", "localhost", "-file", file, "-keystore",
                        folder / "trust.p12", "-storepass", "changeit"], check=True, capture_output=True)
        subprocess.run(["javac", "-d", folder, pathlib.Path(__file__).parent / "clients/JavaClient.java"], check=True)
    names = ["CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "SSL_CERT_FILE", "NODE_EXTRA_CA_CERTS"]
    return ENVIRONMENT | dict.fromkeys(names, str(file)) | {"BROWSER_HOME": str(folder)}


def main():
    options = arguments()
    lacking = missing(options.clients + options.ways)
    names = [name for name in options.clients if name not in lacking]
    ways = [way for way in options.ways if way not in lacking]
    results = {(name, way): {"all": "missing"} for name in options.clients for way in options.ways}
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rast-clients-")))
        if options.logs:
            options.logs.mkdir(parents=True, exist_ok=True)
            stack.callback(lambda: [shutil.copy(log, options.logs) for log in folder.glob("*.log")])
        secrets = Secrets(options.rast, folder) if options.secure else None
        tokens = {name: secrets.token(name, "--grant", f"{name}/:rw") if secrets else "" for name in names}
        steps = SECURE_STEPS if secrets else STEPS
        environment = trusting(secrets.ca if secrets else certificate(folder), folder, names)
        urls, clusters = serve(options, ways, folder, stack, secrets)
        clients = {name: command for name, command in commands(folder).items() if name in names}

        def attempt(name, way):
            process = start(clients[name], urls[way][0], f"{name}/{way}/", environment | {"RAST_TOKEN": tokens[name]})
            found, error = output_of(process, 120)
            results[name, way] = {step: found.get(step, error) for step in steps[name]}
            print(".", end="", file=sys.stderr, flush=True)

        idle = {way: start(clients["grpc"], urls[way][0], f"idle/{way}/", environment, "idle")
                for way in ways if "grpc" in clients and not secrets}
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda each: attempt(*each), [(name, way) for name in names for way in ways]))
        for way, process in idle.items():
            found, error = output_of(process, 120)
            results["grpc", way]["idle"] = found.get("idle", error)
        print("" if secrets else " restarting the nodes …", file=sys.stderr)
        restarts, failures = ({}, {}) if secrets else try_restart(clients, urls, clusters, environment)
        for each, result in restarts.items():
            results[each]["restart"] = result
        outage_errors = lose_nodes(*urls["nginx"], environment["SSL_CERT_FILE"]) if "nginx" in urls else []
        if "caddy" in urls:
            outage_errors += check_retries(options.rast, folder, environment["SSL_CERT_FILE"])
    has_failed = report(options.clients, options.ways, results) or bool(outage_errors)
    for error in outage_errors:
        print(error)
    for way, (failed, count) in failures.items():
        print(f"{way}, while one node after the other restarted: {failed or 'no failures'} in {count:,} requests")
        has_failed = has_failed or bool(failed)
    if has_failed:
        raise SystemExit("try-clients: FAILED")
    print("try-clients: passed")


signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
main()
