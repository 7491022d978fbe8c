"""The suite `tls` of `compare`: GETs of one key from rast and nginx, with the same certificate and cipher."""
import argparse
import os
import pathlib

from lib.cluster import Secrets, Word
from parts import contenders
from parts import programs
from parts.compare import h2load
from parts.compare.comparisons import Target, Test
from parts.load import Result

CIPHER, GROUP = "TLS_AES_128_GCM_SHA256", "X25519"
CONNECTIONS = 64
# OpenSSL's own configuration limits the offer of handshakes.c.
CONFIGURATION = f"""
openssl_conf = start
[start]
ssl_conf = ssl
[ssl]
system_default = limits
[limits]
MinProtocol = TLSv1.3
Ciphersuites = {CIPHER}
Groups = {GROUP}
"""


class Nginx(contenders.Nginx):
    CONFIGURATION = contenders.Nginx.CONFIGURATION.replace(
        "reuseport;",
        "reuseport ssl; ssl_protocols TLSv1.3; ssl_certificate ../secrets/node.pem;"
        " ssl_certificate_key ../secrets/node-key.pem;")


class TLS:
    title = f"Requests per second over TLS 1.3, with {CIPHER} and {GROUP}"

    def __init__(self, arguments: argparse.Namespace, folder: pathlib.Path) -> None:
        self.arguments = arguments
        secrets = Secrets(os.path.abspath(arguments.rast), folder)
        flags: list[Word] = ["--peer-tls-ca", secrets.ca]
        for side in ("--tls", "--peer-tls"):
            flags += [f"{side}-cert", secrets.folder / "node.pem", f"{side}-key", secrets.folder / "node-key.pem"]
        self.rast = contenders.Rast("rast", arguments.rast, folder, *flags, tls=secrets.context)
        self.nginx = Nginx(folder, secrets.context)
        self.servers: list[contenders.Contender] = [self.rast, self.nginx]
        configuration = secrets.folder / "openssl.cnf"
        configuration.write_text(CONFIGURATION)
        os.environ["OPENSSL_CONF"] = str(configuration)

    @staticmethod
    def missing(arguments: argparse.Namespace) -> list[str | None]:
        return [contenders.Nginx.missing(), h2load.missing()]

    def start(self) -> list[Test]:
        for server in self.servers:
            server.launch()
        self.rast.send("POST", "/txn", {"then": [{"put": {"key": "k", "value": "v" * self.arguments.value}}]})
        local = "/kv/k?consistency=local"
        tests = [("linearizable GET on open connections", "/kv/k", "open"),
                 ("local GET on open connections", local, "open"),
                 ("new connections", local, "new"), ("resumed connections", local, "resumed")]
        return [
            Test(title, False, [self.target(server, path, connection) for server in self.servers])
            for title, path, connection in tests]

    def target(self, server: contenders.Contender, path: str, connection: str) -> Target:
        def load() -> Result:
            seconds = self.arguments.seconds
            if connection == "open":
                options = ["--h1", f"--tls13-ciphers={CIPHER}", f"--groups={GROUP}"]
                return h2load.load(f"https://127.0.0.1:{server.port}{path}", CONNECTIONS, seconds, options)
            result: Result = programs.run("handshakes", server.port, path, CONNECTIONS, seconds, connection, CIPHER)
            return result

        return Target(server.name, server, load)

    def further_figures(self) -> str:
        return ""

    def versions(self) -> list[str]:
        return [self.rast.version(), self.nginx.version()]
