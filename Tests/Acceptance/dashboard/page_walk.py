# Walks the dashboard's main paths, for CI: sign in, edit, search, move and undo. A single node has no elections.
import json
import pathlib
import re

from playwright.sync_api import Page, expect

from lib.cluster import SMALL_FILES, Cluster, Secrets, wait_until
from page_access import sign_in
from page_history import MARKUP, Store, open_folder, press, undo
from page_setup import Visitor, check, choose, go, open_key
from page_tokens import with_newest_format

CONFIG = '{"host":"db7","pool":5}'
VALUES = {"shop/app/config": CONFIG, "shop/app/env": "- name: DB_PASSWORD\n  value: hunter2-db7",
          "shop/app/motd": f"{'Welcome! ' * 900}DB7 {MARKUP}", "other/host": "db7"}


def run(visitor: Visitor, rast: pathlib.Path, folder: pathlib.Path) -> None:
    (folder / "walk").mkdir()
    cluster = Cluster("walk", rast, folder, *SMALL_FILES, secrets=Secrets(rast, folder / "walk"))
    visitor.urls, store = {1: cluster.url(1)}, Store(cluster)
    try:
        cluster.spawn(1, [rast, "serve", "--listen", f"127.0.0.1:{cluster.ports[1]}", "--data", cluster.data(1)])
        wait_until("a ready node", lambda: cluster.is_ready(1) and with_newest_format(cluster.status(1)), 120)
        grants = [{"prefix": "shop/", "read": True, "write": True}]
        token = store.post("/cluster/tokens", {"name": "shop-team", "grants": grants})["token"]
        store.post("/txn", {"then": [{"put": {"key": "shop/app/logo", "base64": "/wA=", "contentType": "image/png"}}]})
        store.put(VALUES)
        page = visitor.visit(1, is_open=False, is_patient=True)
        sign_in(page, token)
        for step in [recent_changes, edit, search, refused_moves, move, keyboard, clients]:
            step(page, store)
            expect(page.locator("img")).to_have_count(0)
            check("hunter2" not in page.content(), f"{step.__name__}: the page shows a secret")
            for width in [390, 1280]:
                page.set_viewport_size({"width": width, "height": 800})
                visitor.take_picture(page, f"walk-{step.__name__}-{width}")
    finally:
        cluster.kill()


def recent_changes(page: Page, store: Store) -> None:
    latest = page.locator("#change-list > li").first
    expect(latest).to_contain_text("root wrote 3 keys")
    expect(latest.locator(".mask")).to_be_visible()
    store.put({"shop/app/config": CONFIG.replace("5", "50")})
    expect(latest.locator("del, ins")).to_have_text(['- "pool": 5', '+ "pool": 50'])
    undo(page, latest.get_by_role("button", name="Undo…"), "1 restored, 0 deleted")
    expect(latest.locator(".author")).to_have_text("shop-team")
    check(store.values("shop/")["shop/app/config"] == CONFIG, "a change was not undone")
    store.put({"shop/app/motd": VALUES["shop/app/motd"].replace("Welcome! DB7", "Goodbye! DB7")})
    expect(latest.locator(".diff b")).to_have_text(["Welcome", "Goodbye"])
    check(len(latest.locator(".diff").inner_text()) < 300, "a long line hides its change")


def edit(page: Page, store: Store) -> None:
    store.put({"shop/app/config": CONFIG}, contentType="application/json")
    open_key(page, "shop/app/config")
    expect(page.locator("#byline")).to_have_text(re.compile("Changed .+ by root"))
    press(page.locator("#to-edit"))
    page.fill("#value", '{\n  "host": "db7",\n  "pool" 6\n}')
    expect(page.locator("#code .is-invalid")).to_have_text('"pool" 6')
    press(page.locator("#save"))
    expect(page.locator("#ask-text")).to_contain_text("Line 3, column 10: expected a colon")
    press(page.locator("#ask-no"))
    expect(page.locator("#value")).to_be_focused()
    expect(page.locator("#value")).to_be_editable()
    page.keyboard.type(":")
    page.keyboard.press("Control+s")
    expect(page.locator("#byline")).to_contain_text("by shop-team")
    check(json.loads(store.values("shop/")["shop/app/config"])["pool"] == 6, "the corrected value was not stored")


def search(page: Page, _: Store) -> None:
    go(page, "#/kv")
    expect(page.locator("#list .name")).to_have_text(["shop/"])
    # The search waits for its stream until it is cancelled.
    page.evaluate("""() => {
        window.realFetch = fetch;
        window.fetch = (path, options) => !options.headers.Accept || options.signal.aborted ? realFetch(path, options)
            : new Promise((_, fail) => options.signal.addEventListener('abort', fail));
    }""")
    page.fill("#search", "db")
    press(page.locator("#search-stop"))
    expect(page.locator("#list-note")).to_contain_text("stopped after 0 keys")
    page.evaluate("() => { window.fetch = realFetch }")
    page.fill("#search", "db7")
    expect(page.locator("#list-note")).to_have_text("2 keys with “db7”. 1 masked value was not searched.")
    expect(page.locator("#list mark")).to_have_text(["db7", "DB7"])
    press(page.locator("#search-masked"))
    expect(page.locator("[data-key='shop/app/env'] .is-mask")).to_be_visible()


def name_destination(page: Page, name: str) -> None:
    page.fill("#move-to", name)
    page.press("#move-to", "Enter")


def refused_moves(page: Page, store: Store) -> None:
    store.put({"shop/taken/config": "theirs"})
    store.put({"shop/held/config": ""}, ttl="1h")
    open_folder(page, "shop/app/")
    choose(page, "#move-folder")
    for name, reason in [("shop/", "overlap"), ("other/", "may write only"), ("shop/held", "TTL or lease"),
                         ("shop/taken/", "would overwrite")]:
        name_destination(page, name)
        expect(page.locator("#move-error")).to_contain_text(reason)
    press(page.locator("#move-no"))
    for write in [{"put": {"key": "shop/app/late", "value": ""}}, {"delete": {"key": "shop/app/late"}},
                  {"put": {"key": "shop/taken/config", "value": "newer"}}]:
        page.locator("#done").evaluate("it => it.replaceChildren()")
        choose(page, "#move-folder")
        page.check("#move-force")
        name_destination(page, "shop/taken/")
        expect(page.locator("#ask[open]")).to_contain_text("1 key to overwrite")
        store.post("/txn", {"then": [write]})
        before = store.values("shop/")
        press(page.locator("#ask-yes"))
        expect(page.locator("#done")).to_contain_text("changed these keys in the meantime")
        check(store.values("shop/") == before, f"a move has lost {write}")


def move(page: Page, store: Store) -> None:
    def contents(prefix: str) -> list[tuple[str, ...]]:
        return [(each["key"].removeprefix(prefix), each["value"], each["encoding"], each["contentType"])
                for each in store.entries(prefix)]
    before = contents("shop/app/")
    choose(page, "#move-folder")
    name_destination(page, "shop/web")
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("Moved 4 keys to “shop/web/”")
    check((contents("shop/app/"), contents("shop/web/")) == ([], before), "the move is not exact")
    undo(page, page.locator("#done button"), "4 restored, 4 deleted")
    check((contents("shop/app/"), contents("shop/web/")) == (before, []), "the move was not undone")
    open_key(page, "shop/app/logo")
    choose(page, "#copy-key")
    name_destination(page, "shop/web/")
    press(page.locator("#ask-yes"))
    expect(page.locator("#title")).to_have_text("shop/web/logo")
    check((contents("shop/app/"), contents("shop/web/")) == (before, [before[2]]), "the copy is not exact")


def keyboard(page: Page, _: Store) -> None:
    """The focus follows into a folder, to a key and back, although each step removes or hides its element."""
    page.set_viewport_size({"width": 390, "height": 800})
    open_folder(page, "shop/")
    expect(page.locator("[data-key='shop/app/']")).to_be_visible()
    config, env = "[data-key='shop/app/config']", "[data-key='shop/app/env']"
    for key, focused in [
        ("/", "#search"), ("ArrowDown", "[data-key='shop/app/']"), ("Enter", config), ("ArrowDown", env),
        ("Tab", "#pause-changes"), ("Shift+Tab", env), ("Enter", "#title"), ("Shift+Tab", "#back"), ("Enter", env),
        ("End", "[data-key='shop/app/motd']"), ("Enter", "#title"), ("Tab", "#value"),
        ("Tab", "#type"), ("Tab", "#save"),
    ]:
        page.keyboard.press(key)
        expect(page.locator(focused)).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    expect(page.locator("#save")).to_be_focused()


def clients(page: Page, store: Store) -> None:
    """The response is mocked, because writes queue only under load."""
    idle = {"token": "shop-team", "address": "10.0.0.7", "requestsPerSecond": 2, "connections": 3, "watches": 1}
    busy = idle | {"token": MARKUP, "requestsPerSecond": 90, "waitingWrites": 170, "delayedWrites": 1200}
    usage = json.loads(store.cluster.ask(1, "/usage/clients", timeout=90))
    usage |= {"clients": [busy, idle], "clientCount": 2, "requestsPerSecond": 92}
    page.route("**/usage/clients", lambda route: route.fulfill(json=usage))
    with page.expect_event("load"):
        press(page.locator("#sign-out"))
    sign_in(page, store.post("/cluster/tokens", {"name": "operator", "admin": True})["token"])
    press(page.locator("#to-clients"))
    expect(page.locator("#client-list td")).to_have_text("90 3 1 170 1,200 2 3 1 0 0".split())
    expect(page.locator("#client-list tr:has(.waiting) .author")).to_have_text([MARKUP])
