# Starts the proxies of try-clients, with the configurations of the documentation.
import os
import pathlib
import subprocess

from lib.cluster import NODES, ROOT, Cluster, Process

DOCUMENTED = ROOT / "docs/operations/proxies"


def certificate(folder: pathlib.Path) -> pathlib.Path:
    """Makes a certificate for localhost, which clients trust through their environment. Returns its file."""
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
         "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost", "-keyout", "localhost.key",
         "-out", "localhost.crt"], cwd=folder, check=True, capture_output=True)
    both = (folder / "localhost.crt").read_text() + (folder / "localhost.key").read_text()
    (folder / "localhost.pem").write_text(both)
    return folder / "localhost.crt"


def adapted(file: str, cluster: Cluster, folder: pathlib.Path, **changes: str) -> str:
    """A documented configuration with the addresses and files of this test."""
    text = (DOCUMENTED / file).read_text()
    changes = {f"10.0.0.{node}:8001": f"127.0.0.1:{cluster.ports[node]}" for node in NODES} | {
        "/etc/ssl/kv.example.com": f"{folder}/localhost"} | changes
    for old, new in changes.items():
        if old not in text:
            raise SystemExit(f"try-clients: {file} does not contain '{old}'")
        text = text.replace(old, new)
    return text


def start_nginx(cluster: Cluster, port: int, default_port: int, folder: pathlib.Path) -> Process:
    """Starts nginx with the documented configuration at / and /store/, and with only `proxy_pass` at another port."""
    site = adapted("nginx.conf", cluster, folder, **{
        "listen 443": f"listen 127.0.0.1:{port}", "kv.example.com": "localhost"})
    below_path = DOCUMENTED.with_suffix(".md").read_text().split("```nginx\n")[1].split("```")[0]
    site = site.replace("    location / {", below_path + "    location / {")
    (folder / "rast.conf").write_text(site)
    temporary = "".join(f"{name}_temp_path {folder}/{name};\n" for name in
                        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    (folder / "nginx.conf").write_text(f"""
{"user root;" if os.getuid() == 0 else ""}
daemon off;
# A worker would outlive a killed master.
master_process off;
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


def start_haproxy(file: str, cluster: Cluster, port: int, folder: pathlib.Path) -> Process:
    (folder / file).write_text(adapted(file, cluster, folder, **{"bind :443": f"bind 127.0.0.1:{port}"}))
    return Process(file.removesuffix(".cfg"), ["haproxy", "-db", "-f", folder / file], folder)


def start_caddy(cluster: Cluster, port: int, folder: pathlib.Path) -> Process:
    # Caddy must neither ask for certificates nor open further ports.
    options = "{\n\tadmin off\n\tauto_https off\n}\n"
    site = adapted("Caddyfile", cluster, folder, **{"\nkv.example.com {": f"\nhttps://localhost:{port} {{"})
    (folder / "Caddyfile").write_text(options + site)
    command = ["env", f"HOME={folder}", "caddy", "run", "--adapter", "caddyfile", "--config", f"{folder}/Caddyfile"]
    return Process("caddy", command, folder)
