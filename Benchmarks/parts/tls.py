# rast and nginx with the same TLS settings, and the load of new connections, for `compare --tls`.
import json
import os
import ssl
import subprocess

from parts import contenders
from lib.cluster import die_with_parent

HERE = os.path.dirname(os.path.abspath(__file__))
CIPHER, GROUP = "TLS_AES_128_GCM_SHA256", "X25519"
DESCRIPTION = f"TLS 1.3, {CIPHER}, {GROUP}, one ECDSA P-256 certificate. nginx has one worker."
# wrk has no options for TLS, so OpenSSL's own configuration limits the offer of all clients.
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


def prepare(folder, rast):
    """Makes the certificate and the load generator in the folder of a run."""
    for command in [
        [rast, "cert", "create-ca", folder],
        [rast, "cert", "create-node", folder, "--name", "node", "--host", "127.0.0.1"],
        ["clang", "-O2", "-o", f"{folder}/handshakes", f"{HERE}/handshakes.c", "-lssl", "-lcrypto", "-lpthread"],
    ]:
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"compare: {' '.join(command[:3])} failed: {done.stderr}")
    with open(f"{folder}/openssl.cnf", "w") as file:
        file.write(CONFIGURATION)
    os.environ["OPENSSL_CONF"] = os.path.abspath(f"{folder}/openssl.cnf")


class Rast(contenders.Rast):
    scheme = "https"

    def __init__(self, folder, binary):
        super().__init__(folder, binary)
        folder = os.path.abspath(folder)
        self.tls = ssl.create_default_context(cafile=f"{folder}/ca.pem")
        self.options += ("--peer-tls-ca", f"{folder}/ca.pem")
        for side in ("--tls", "--peer-tls"):
            self.options += (f"{side}-cert", f"{folder}/node.pem", f"{side}-key", f"{folder}/node-key.pem")


class Nginx(contenders.Nginx):
    scheme = "https"
    CONFIGURATION = contenders.Nginx.CONFIGURATION.replace(
        "reuseport;",
        "reuseport ssl; ssl_protocols TLSv1.3; ssl_certificate ../node.pem; ssl_certificate_key ../node-key.pem;",
    )

    def __init__(self, folder):
        super().__init__(folder)
        self.tls = ssl.create_default_context(cafile=f"{folder}/ca.pem")


def handshakes(contender, request, test, connections, seconds):
    """Sends each GET on a new connection. Returns results like those of wrk."""
    program = os.path.join(os.path.dirname(contender.folder), "handshakes")
    command = [program, contender.port, request[1].replace("%d", "1"), connections, seconds, test, CIPHER]
    done = subprocess.run(
        [str(word) for word in command], capture_output=True, text=True, preexec_fn=die_with_parent
    )
    if done.returncode:
        raise SystemExit(f"compare: handshakes with {contender.name} failed: {done.stderr}")
    return json.loads(done.stdout)
