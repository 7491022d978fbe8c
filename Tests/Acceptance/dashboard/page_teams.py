# Visits every view of the dashboard with the data of three teams, wide and on a phone, in light and dark.
import json
import pathlib
import socket
from typing import Any

from playwright.sync_api import Page, expect

from lib.cluster import SMALL_FILES, Cluster, call, peer_secret, wait_until
from page_access import sign_in
from page_setup import Visitor, check, choose, go
from page_tokens import with_newest_format

FOLDERS = {"shop-deploy": ["shop/", "flags/", "services/"], "payments-deploy": ["payments/", "services/"],
           "data-jobs": ["data/", "lock/data/", "lock-queue/data/"]}
CHECKOUT = {"currency": "EUR", "database": "db7.internal", "timeoutMs": 800, "retries": 2, "methods": ["card", "sepa"]}
WRITES: list[tuple[str, dict[str, Any]]] = [
    ("root", {"maintenance": False, "region": "eu-central"}),
    ("data-jobs", {f"data/checkpoints/orders-{number}": "0" * 900 for number in range(640)}),
    ("data-jobs", {"data/export/schedule": "0 3 * * *", "data/export/source": "db7.internal:5432"}),
    ("payments-deploy", {"payments/prod/limit": 5000, "payments/prod/API_KEY": "example-1"}),
    ("shop-deploy", {
        "shop/prod/checkout": CHECKOUT, "shop/prod/db/host": "db7.internal", "shop/prod/db/password": "example",
        "shop/prod/search/replicas": 3, "shop/prod/log-level": "info", "shop/prod/SESSION_SECRET": "example",
        "shop/prod/banner": "Free shipping on orders over €50", "shop/staging/db/host": "db2.internal",
        "flags/new-checkout": False, "flags/dark-mode": True}),
    ("payments-deploy", {"payments/prod/API_KEY": "example-2"}),
    ("data-jobs", {"data/export/schedule": "30 1 * * *"}),
    ("payments-deploy", {"payments/prod/limit": 7500}),
    ("shop-deploy", {"shop/prod/checkout": CHECKOUT | {"timeoutMs": 1500}}),
]
# The name of the picture, the address, an element, and its text once the view is complete.
VIEWS = [
    ("first-page", "#/kv", "#list li:last-child .changed", "root"),
    ("folder", "#/kv?prefix=shop/prod/", "#list li:last-child", "shop-deploy"),
    ("search", "#/kv?search=db7", "#list-note", "3 keys"),
    ("leases", "#/leases", "#lease-list li:has-text('lock/data/export') h3", "data-jobs"),
    ("clients", "#/clients", "#client-list tr:has-text('shop-deploy') [data-label=Watches]", "12"),
    ("tokens", "#/tokens", "#token-list", "payments-deploy"),
    ("cluster", "#/cluster", "#members", "leader"),
    ("key", "#/kv/shop/prod/checkout", "#byline", "shop-deploy"),
]


def run(visitor: Visitor, rast: pathlib.Path, folder: pathlib.Path) -> None:
    cluster = Cluster(
        "teams", rast, folder, *SMALL_FILES, *peer_secret(rast, folder), "--cluster-name", "production",
        "--max-store-bytes", "64MiB")
    visitor.urls = {node: cluster.url(node) for node in cluster.ports}
    watches: list[socket.socket] = []
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        leader = cluster.leader()
        wait_until("the newest format", lambda: with_newest_format(cluster.status(leader)))
        tokens = fill(cluster.ports[leader])
        for name in ["shop-deploy"] * 12 + ["payments-deploy"] * 3:
            watches.append(socket.create_connection(("127.0.0.1", cluster.ports[leader])))
            watches[-1].sendall(f"GET /watch?prefix=services/ HTTP/1.1\r\nHost: localhost\r\n"
                                f"Authorization: Bearer {tokens[name]}\r\n\r\n".encode())
        for screen, width, height in [("wide", 1280, 800), ("phone", 390, 844)]:
            page = visitor.visit(leader, width, height, is_open=False)
            visitor.take_picture(page, f"sign-in-{screen}")
            sign_in(page, tokens["root"])
            visit_views(visitor, page, screen)
            page.context.close()
    finally:
        for watch in watches:
            watch.close()
        cluster.kill()


def fill(port: int) -> dict[str, str]:
    """Returns the tokens by name."""
    tokens: dict[str, str] = {}

    def send(name: str, path: str, body: Any, method: str = "POST") -> Any:
        headers = {"Authorization": f"Bearer {tokens[name]}"} if tokens else {}
        status, _, content = call(port, method, path, json.dumps(body), headers, 30)
        check(status < 300, f"{path}: {content!r}")
        return json.loads(content)
    tokens["root"] = send("", "/cluster/tokens", {"name": "root", "admin": True})["token"]
    held = ["services/shop/web-1", "services/payments/api-1", "lock/data/export"]
    for (name, folders), key in zip(FOLDERS.items(), held):
        grants = [{"prefix": prefix, "read": True, "write": True} for prefix in folders]
        tokens[name] = send("root", "/cluster/tokens", {"name": name, "grants": grants})["token"]
        lease = send(name, "/leases", {"ttl": "10m"})["id"]
        send(name, "/txn", {"then": [{"put": {"key": key, "value": "running", "lease": lease}}]})
    for prefix, limit in [("data/", 1 << 20), ("shop/", 16 << 10)]:
        send("root", f"/quotas?prefix={prefix}", {"bytes": limit}, "PUT")
    for name, values in WRITES:
        send(name, "/txn", {"then": [
            {"put": {"key": key, "value": value} if isinstance(value, str)
             else {"key": key, "value": json.dumps(value), "contentType": "application/json"}}
            for key, value in values.items()]})
    return tokens


def visit_views(visitor: Visitor, page: Page, screen: str) -> None:
    def take(name: str) -> None:
        for scheme in ("dark", "light"):
            page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
            visitor.take_picture(page, f"{name}-{screen}-{scheme}")
    expect(page.locator("#change-list ins").first).to_contain_text("1500")
    expect(page.locator("[data-key='data/'] .gauge")).to_contain_text("63% of 1 MiB")
    for name, address, element, text in VIEWS:
        go(page, address)
        expect(page.locator(element)).to_contain_text(text)
        take(name)
        is_cut = page.evaluate("[...document.querySelectorAll('#list .author')]"
                               ".some(it => it.scrollWidth > it.clientWidth)")
        check(not is_cut, f"{name}: the name of an author is cut")
    choose(page, "#move-key")
    take("move")
    page.click("#move-no")
    page.click("#to-edit")
    page.fill("#value", json.dumps(CHECKOUT, indent=2).replace("800", "800 ms"))
    take("editor")
    go(page, "#/tokens")
    page.get_by_label("Edit payments-deploy").click()
    page.click("#add-grant")
    take("grants")
    page.click("#token-no")
    page.click("#new-token")
    take("new-token")
    go(page, "#/kv")
    page.locator("#change-list").get_by_role("button", name="Undo…").first.click()
    expect(page.locator("#ask ins")).to_contain_text("800")
    take("undo")
