# Starts the nodes and proxies for scripts/try-clients and scripts/check-page.
import contextlib
import json
import os
import pathlib
import random
import socket
import ssl
import subprocess
import time
import urllib.request

# Without options of `rast`, and without the proxy of this machine. Debian has nginx and HAProxy in /usr/sbin.
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith("RAST_") and not name.lower().endswith("_proxy")}
ENVIRONMENT["PATH"] += ":/usr/sbin"
DOCUMENTED = pathlib.Path(__file__).resolve().parent.parent / "docs/operations/proxies"
NODES = (1, 2, 3)


def free_ports(count):
    """Ports below the range from which the kernel takes those of outgoing connections."""
    found = set()
    while len(found) < count:
        port = random.randrange(12_000, 32_000)
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            found.add(port)
    return list(found)


def wait_until(what, holds, seconds=30):
    end = time.monotonic() + seconds
    while True:
        try:
            value = holds()
            if value:
                return value
        except (OSError, ValueError):
            pass
        if time.monotonic() > end:
            raise SystemExit(f"timeout after {seconds} s: {what}")
        time.sleep(0.1)


class Secrets:
    """The files of a secured cluster, made by the documented commands."""

    def __init__(self, rast, folder):
        self.rast, self.folder = rast, folder / "secrets"
        self.ca, self.tokens = self.folder / "ca.pem", self.folder / "tokens.json"
        self.run("cert", "create-ca", self.folder)
        self.run("cert", "create-node", self.folder, "--name", "node", "--host", "localhost", "--host", "127.0.0.1")
        self.admin = self.token("root", "--admin")
        certificate, key = self.folder / "node.pem", self.folder / "node-key.pem"
        self.flags = [
            "--tls-cert", certificate, "--tls-key", key, "--tokens", self.tokens,
            "--peer-tls-cert", certificate, "--peer-tls-key", key, "--peer-tls-ca", self.ca]

    def run(self, *arguments):
        done = subprocess.run([self.rast, *arguments], env=ENVIRONMENT, capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(done.stderr)
        return done.stdout.strip()

    def token(self, name, *rights):
        return self.run("token", "create", name, *rights, "--file", self.tokens)


class Process:
    """A server that is killed if it does not end by itself."""

    def __init__(self, name, command, folder):
        self.name = name
        self.log = folder / f"{name}.log"
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=ENVIRONMENT, cwd=folder)

    def check(self):
        if self.process.poll() is not None:
            last = self.log.read_text(errors="replace").strip().splitlines()[-3:]
            raise SystemExit(f"{self.name} ended: " + " / ".join(last))

    def stop(self):
        self.process.terminate()
        try:
            self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self):
        self.process.kill()
        self.process.wait()


class Cluster:
    """Three nodes; with `secrets`, they use TLS and tokens."""

    def __init__(self, name, rast, folder, *flags, secrets=None):
        self.name, self.rast, self.folder, self.secrets = name, rast, folder, secrets
        self.flags = ["--segment-size", "1048576", "--disk-reserve", "0", *flags, *(secrets.flags if secrets else [])]
        self.ports = dict(zip(NODES, free_ports(3)))
        self.running = {}

    def url(self, node):
        return f"{'https' if self.secrets else 'http'}://127.0.0.1:{self.ports[node]}"

    def ask(self, node, path, method="GET", body=None):
        """The body of a successful response."""
        request = urllib.request.Request(self.url(node) + path, body, method=method)
        handlers = [urllib.request.ProxyHandler({})]
        if self.secrets:
            request.add_header("Authorization", f"Bearer {self.secrets.admin}")
            handlers.append(urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.secrets.ca)))
        with urllib.request.build_opener(*handlers).open(request, timeout=5) as answer:
            return answer.read()

    def start(self, *nodes):
        peers = ",".join(f"{node}={self.url(node)}" for node in NODES)
        for node in nodes:
            name = f"{self.name}-{node}"
            self.running[node] = Process(name, [
                self.rast, "serve", "--id", str(node), "--listen", f"127.0.0.1:{self.ports[node]}", "--peers", peers,
                "--data", self.folder / name, *self.flags,
            ], self.folder)

    def stop(self, node):
        self.running.pop(node).stop()

    def kill(self):
        while self.running:
            self.running.popitem()[1].kill()

    def wait_until_ready(self):
        for node in self.running:
            def is_ready():
                for process in self.running.values():
                    process.check()
                return self.ask(node, "/readyz")
            wait_until(f"node {node} of {self.name} is ready", is_ready)

    def leader(self):
        def known():
            return (json.loads(self.ask(min(self.running), "/status"))["cluster"].get("leader") or {}).get("id")
        return wait_until(f"{self.name} has a leader", known)


def certificate(folder):
    """Makes a certificate for localhost, which clients trust through their environment. Returns its file."""
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
         "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost", "-keyout", "localhost.key",
         "-out", "localhost.crt"], cwd=folder, check=True, capture_output=True)
    both = (folder / "localhost.crt").read_text() + (folder / "localhost.key").read_text()
    (folder / "localhost.pem").write_text(both)
    return folder / "localhost.crt"


def adapted(file, cluster, folder, **changes):
    """A documented configuration with the addresses and files of this test."""
    text = (DOCUMENTED / file).read_text()
    changes = {f"10.0.0.{node}:8001": f"127.0.0.1:{cluster.ports[node]}" for node in NODES} | {
        "/etc/ssl/kv.example.com": f"{folder}/localhost"} | changes
    for old, new in changes.items():
        if old not in text:
            raise SystemExit(f"scripts/try-clients: {file} does not contain '{old}'")
        text = text.replace(old, new)
    return text


def start_nginx(cluster, port, default_port, folder):
    """Starts nginx with the documented configuration, and with nothing but `proxy_pass` at another port."""
    site = adapted("nginx.conf", cluster, folder, **{
        "listen 443": f"listen 127.0.0.1:{port}", "kv.example.com": "localhost"})
    (folder / "rast.conf").write_text(site)
    temporary = "".join(f"{name}_temp_path {folder}/{name};\n" for name in
                        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    (folder / "nginx.conf").write_text(f"""
{"user root;" if os.getuid() == 0 else ""}
daemon off;
pid {folder}/nginx.pid;
events {{}}
http {{
    access_log off;
    {temporary}
    include {folder}/rast.conf;
    server {{
        listen 127.0.0.1:{default_port};
        location / {{
            proxy_pass http://rast;
        }}
    }}
}}
""")
    return Process("nginx", ["nginx", "-e", "stderr", "-c", folder / "nginx.conf"], folder)


def start_haproxy(file, cluster, port, folder):
    (folder / file).write_text(adapted(file, cluster, folder, **{"bind :443": f"bind 127.0.0.1:{port}"}))
    return Process(file.removesuffix(".cfg"), ["haproxy", "-db", "-f", folder / file], folder)


def start_caddy(cluster, port, folder):
    # Caddy must neither ask for certificates nor open further ports.
    options = "{\n\tadmin off\n\tauto_https off\n}\n"
    site = adapted("Caddyfile", cluster, folder, **{"\nkv.example.com {": f"\nhttps://localhost:{port} {{"})
    (folder / "Caddyfile").write_text(options + site)
    command = ["env", f"HOME={folder}", "caddy", "run", "--adapter", "caddyfile", "--config", folder / "Caddyfile"]
    return Process("caddy", command, folder)
