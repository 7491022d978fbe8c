# Tests the dashboard's masks for secrets, the cluster's name, the width of values, and the hint for other files.
import pathlib
from typing import Any

from playwright.sync_api import Page, expect

from lib.cluster import SMALL_FILES, Cluster
from page_setup import check, choose, go, open_key

SECRETS = {
    "shop/DB_PASSWORD": "hunter2", "shop/STRIPE_KEY": "hunter2", "shop/apiKey": "hunter2",
    "shop/db-url": "postgres://shop:hunter2@db/shop", "shop/mail.json": '{"host":"mail","password":"hunter2"}',
    "shop/env": "- name: DB_PASSWORD\n  value: hunter2", "shop/Authorization": "hunter2"}
PLAIN = {"shop/direction": "north", "shop/motd": " ".join(["Welcome to the shop."] * 3), "shop/sort-key": "price"}


def run(visitor: Any, rast: str, folder: pathlib.Path) -> None:
    cluster = Cluster("named", rast, folder, *SMALL_FILES, "--cluster-name", "production")
    visitor.urls = {node: cluster.url(node) for node in cluster.ports}
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        cluster.ask(1, "/kv/shop/DB_PASSWORD", "PUT", "hunter1")
        for key, value in (SECRETS | PLAIN).items():
            cluster.ask(1, f"/kv/{key}", "PUT", value)
        for name, width, height, scheme in [("wide", 1280, 800, "light"), ("phone", 375, 667, "dark")]:
            page = visitor.visit(1, width, height, scheme, address="#/kv?prefix=shop/")
            expect(page.locator("#cluster-name")).to_have_text("production")
            expect(page.locator("#cluster-name")).to_have_css("background-color", "rgb(124, 14, 14)")
            check(page.title().startswith("production · "), f"the title is {page.title()}")
            masks(visitor, page, name)
            other_files(visitor, page, name)
            page.context.close()
    finally:
        cluster.kill()


def require_hidden(page: Page) -> None:
    check("hunter" not in page.inner_text("body"), "a secret is on the screen")


def masks(visitor: Any, page: Page, name: str) -> None:
    expect(page.locator("#list .is-mask")).to_have_count(len(SECRETS))
    # Only rows in sight get their values, and the fonts decide how many fit on a phone.
    page.locator("[data-key='shop/sort-key']").scroll_into_view_if_needed()
    expect(page.locator("#list .is-value")).to_have_text(list(PLAIN.values()))
    expect(page.locator("#examples")).to_be_hidden()
    require_hidden(page)
    if name == "wide":
        is_cut = page.locator("[data-key='shop/motd'] .preview").evaluate("it => it.scrollHeight > it.clientHeight")
        check(not is_cut, "a value of 60 characters is cut")
    visitor.take_picture(page, f"masks-{name}")
    for key in ["shop/mail.json", "shop/DB_PASSWORD"]:
        open_key(page, key)
        expect(page.locator("#uncover")).to_be_visible()
        expect(page.locator("#value:visible, #json:visible")).to_have_count(0)
    page.locator("#version-list summary").first.click()
    expect(page.locator("#version-list .mask")).to_be_visible()
    require_hidden(page)
    visitor.take_picture(page, f"masked-editor-{name}")
    page.click("#version-list .mask")
    expect(page.locator("#version-list ins")).to_contain_text("hunter2")
    page.click("#uncover")
    expect(page.locator("#value")).to_be_focused()
    page.click("#cover")
    expect(page.locator("#value")).to_be_hidden()
    go(page, "#/kv?prefix=shop/")
    page.click("[data-key='shop/apiKey'] .is-mask")
    expect(page.locator("[data-key='shop/apiKey'] .is-value")).to_have_text("hunter2")
    expect(page.locator("#editor")).to_be_hidden()


def other_files(visitor: Any, page: Page, name: str) -> None:
    for file, text, command in [
        ("my app.yaml", "a: 1\n", "rast import 'my app.yaml' --prefix shop/"),
        ("dump.json", '{"header":{},"kvs":[{"key":"YQ=="}]}', "rast import dump.json --select shop/"),
        ("app.toml", "[a]\n", "yq -p toml -o json app.toml | rast import - --prefix shop/"),
    ]:
        page.set_input_files("#import-file", {"name": file, "mimeType": "text/plain", "buffer": text.encode()})
        expect(page.locator("#done pre")).to_contain_text(command)
    visitor.take_picture(page, f"other-file-{name}")
    choose(page, "#delete-folder")
    expect(page.locator("#ask-cluster")).to_have_text("production")
    visitor.take_picture(page, f"named-question-{name}")
