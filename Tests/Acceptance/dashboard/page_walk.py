# Walks the dashboard's main paths, for CI: sign in, edit, search, move, undo, tokens and the cluster's summary.
# A single node has no elections.
import contextlib
import json
import pathlib
import re
from typing import Any

from playwright.sync_api import Page, expect

from lib.cluster import SMALL_FILES, Cluster, Secrets, wait_until
from page_access import sign_in
from page_history import MARKUP, Store, open_folder, press, undo
from page_setup import Visitor, check, choose, go, open_key
from page_tokens import begin, row, take_secret, with_newest_format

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
        grants = [{"prefix": prefix, "read": True, "write": True}
                  for prefix in ["shop/", "lock/shop/", "lock-queue/shop/"]]
        token = store.post("/cluster/tokens", {"name": "shop-team", "grants": grants})["token"]
        store.post("/txn", {"then": [{"put": {"key": "shop/app/logo", "base64": "/wA=", "contentType": "image/png"}}]})
        store.put(VALUES)
        page = visitor.visit(1, is_open=False, is_patient=True)
        sign_in(page, token)
        for step in [first_page, recent_changes, edit, search, refused_moves, move, keyboard, masks, yaml_colours,
                     expiry, locks, lock_queue, clients, new_token, file_token, summary]:
            step(page, store)
            expect(page.locator("img")).to_have_count(0)
            check("hunter2" not in page.content(), f"{step.__name__}: the page shows a secret")
            for width in [390, 1280]:
                page.set_viewport_size({"width": width, "height": 800})
                visitor.take_picture(page, f"walk-{step.__name__}-{width}")
    finally:
        cluster.kill()


def first_page(page: Page, _: Store) -> None:
    """The two grants of a lock are no folders of the team."""
    expect(page.locator("#list .name")).to_have_text(["shop/"])
    expect(page.locator("#grants")).to_have_text(
        "Your token may read and write only keys that begin with “shop/”. Its locks: shop/")
    expect(page.locator("#grants a")).to_have_attribute("href", "#/kv?prefix=lock/shop/")
    press(page.locator("#new"))
    expect(page.locator("#name")).to_have_value("shop/")
    press(page.locator("#discard"))


def locks(page: Page, store: Store) -> None:
    """Both forms of a holder's name are shown, and the recent changes say why they lack locks."""
    store.put({"lock/shop/cli": "41"}, ttl="1h", contentType="text/plain; host=cron-1")
    store.put({"lock/shop/package": "report"}, ttl="1h", contentType="text/plain; process=42; host=web-1")
    open_folder(page, "lock/shop/")
    expect(page.locator("#list .preview")).to_have_text(["process 41 on cron-1", "process 42 on web-1: report"])
    expect(page.locator("#changes-note")).to_contain_text("such as locks, are not listed")
    open_key(page, "lock/shop/package")
    expect(page.locator("#about")).to_contain_text("process 42 on web-1")


def lock_queue(page: Page, store: Store) -> None:
    """A lock shows its remaining time and its waiters. It cannot be edited, and a release lets the next waiter in."""
    store.cluster.ask(1, "/lock/shop/deploy?ttl=30m", "POST", "job-77")
    lease = store.post("/leases", {"ttl": "1h"})["id"]
    with contextlib.suppress(OSError):
        store.cluster.ask(1, f"/lock/shop/deploy?lease={lease}&wait=1ms", "POST", "job-78")
    open_key(page, "lock/shop/deploy")
    expect(page.locator("#lock-state")).to_contain_text(re.compile(r"expires in (29|30) min.* 1 client waiting"))
    expect(page.locator("#lock-waiters li")).to_have_text([f"job-78 · lease {lease}"])
    expect(page.locator("#save")).to_be_hidden()
    expect(page.locator("#ttl")).not_to_be_editable()
    press(page.get_by_role("button", name="Release…"))
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("Released “lock/shop/deploy”.")
    store.cluster.ask(1, f"/lock/shop/deploy?lease={lease}", "POST", "job-78")


def recent_changes(page: Page, store: Store) -> None:
    latest = page.locator("#change-list > li").first
    expect(latest).to_contain_text("root wrote 3 keys")
    expect(latest.locator(".mask")).to_be_visible()
    store.put({"shop/app/config": CONFIG.replace("5", "50")})
    expect(latest.locator("del, ins")).to_have_text(['- "pool": 5', '+ "pool": 50'])
    press(latest.get_by_role("button", name="Undo…"))
    expect(page.locator("#ask :is(del, ins)")).to_have_text(['- "pool": 50', '+ "pool": 5'])
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("1 restored, 0 deleted")
    expect(latest.locator(".author")).to_have_text("shop-team")
    check(store.values("shop/")["shop/app/config"] == CONFIG, "a change was not undone")
    store.put({"shop/app/motd": VALUES["shop/app/motd"].replace("Welcome! DB7", "Goodbye! DB7")})
    expect(latest.locator(".diff b")).to_have_text(["Welcome", "Goodbye"])
    check(len(latest.locator(".diff").inner_text()) < 300, "a long line hides its change")
    for number in range(24):
        store.put({f"shop/services/web-{number}": "10.0.3.1:8080"}, ttl="1h")
    store.put({"shop/flag": "on"})
    expect(page.locator("#change-list .changed-key > a").nth(0)).to_have_text("shop/flag")
    expect(page.locator("#change-list .changed-key > a").nth(1)).to_have_text("shop/app/motd")
    # Two busy keys fill a page of changes, but take one row each until the user expands them.
    for value in [*range(9), "on"]:
        store.put({"shop/counter": str(value)})
        store.put({"shop/flag": str(value)})
    expect(page.locator("#change-list .repeats")).to_have_text(
        ["Show 10 earlier changes to this key", "Show 9 earlier changes to this key"])
    expect(page.locator("#change-list .changed-key > a").nth(2)).to_have_text("shop/app/motd")
    press(latest.locator(".repeats"))
    expect(page.locator("#change-list .changed-key > a", has_text="shop/flag")).to_have_count(11)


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
    expect(page.locator("#list-note")).to_have_text("3 keys with “db7”.")
    expect(page.locator("#list mark")).to_have_text(["db7", "DB7"])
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
        ("Tab", "#grants a"), ("Shift+Tab", env), ("Enter", "#title"), ("Shift+Tab", "#back"), ("Enter", env),
        ("End", "[data-key='shop/app/motd']"), ("Enter", "#title"), ("Tab", "#value"),
        ("Tab", "#type"), ("Tab", "#ttl"), ("Tab", "#save"),
    ]:
        page.keyboard.press(key)
        expect(page.locator(focused)).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    expect(page.locator("#save")).to_be_focused()


def masks(page: Page, store: Store) -> None:
    """Harmless labels get no mask, but they uncover no secret that looks like them or stands beside them."""
    plain = {"nginx.conf": "location / {\n  proxy_pass http://web;\n}", "token_ttl_seconds": "900",
             "login.json": '{"tokenTTL":"15m","passwordRequired":true}', "limits": "TOKEN_TTL=900\nWORKERS=4"}
    secret = {"a": "PROXY_PASS=hunter2;", "b": "proxy_pass: hunter2;", "c": "proxy_pass http://u:hunter2@web;",
              "d": "TOKEN_TTL=900\nTOKEN=hunter2", "e": "token_ttl=1 hunter2", "f": "password=123456",
              "pin_password": "123456", "token_ttl": "hunter2", "token_message": "123456"}
    store.put({f"shop/masks/{name}": value for name, value in (plain | secret).items()})
    open_folder(page, "shop/masks/")
    for names, kind in [(plain, ".is-value"), (secret, ".is-mask")]:
        for name in names:
            link = page.locator(f"[data-key='shop/masks/{name}']")
            link.scroll_into_view_if_needed()
            expect(link.locator(kind)).to_be_visible()
    press(page.locator("#change-list > li").first.get_by_role("button", name="Undo…"))
    expect(page.locator("#ask .changed-key .mask")).to_have_count(5)
    expect(page.locator("#ask .named > pre")).to_contain_text("shop/masks/token_ttl_seconds")
    press(page.locator("#ask-no"))


def yaml_colours(page: Page, store: Store) -> None:
    lines = ["# Shop", "db:", "  url: http://db7/#a  # primary", "  pool: 5", "hosts:", "  - name: 'a # b'",
             "    motd: |", "      no: name", "", "    tls: true", f"  - {MARKUP}"]
    store.put({"shop/app.yaml": "\n".join(lines)})
    open_key(page, "shop/app.yaml")
    expect(page.locator("#code .j-name")).to_have_text(["db", "url", "pool", "hosts", "name", "motd", "tls"])
    expect(page.locator("#code .j-word")).to_have_text(["5", "true"])
    expect(page.locator("#code .quiet")).to_have_text(["# Shop", "# primary"])
    check(page.locator("#code-lines > div").all_text_contents() == lines, "the colours have changed the text")


def save(page: Page, value: str | None = None, ttl: str = "") -> Any:
    """Returns the first step of the transaction that the page sends."""
    if value is not None:
        page.fill("#value", value)
    page.fill("#ttl", ttl)
    with page.expect_request("**/txn?*") as sent:
        press(page.locator("#save"))
    expect(page.locator("#save")).to_be_enabled()
    expect(page.locator("#outcome")).to_contain_text("Saved")
    return json.loads(sent.value.post_data or "")["then"][0]


def change_expiry(page: Page, store: Store, key: str) -> list[Any]:
    """Creates a key with a TTL, edits it, extends the TTL, and removes it. Returns the steps of the last three."""
    def require(value: str, seconds: range | None) -> None:
        entry = store.entries(key)[0]
        is_right = int(entry.get("ttl", -1)) in seconds if seconds else "ttl" not in entry
        check(is_right and entry["value"] == value, f"expected {value} with a TTL in {seconds}: {entry}")
    go(page, "#/new")
    page.fill("#name", key)
    save(page, "1", "1h")
    require("1", range(3000, 3601))
    steps = [save(page, "2")]
    require("2", range(3000, 3601))
    steps.append(save(page, ttl="2d"))
    require("2", range(172000, 172801))
    expect(page.locator("#about")).to_contain_text(re.compile(r"expires in\s*[12] d"))
    steps.append(save(page, ttl="none"))
    require("2", None)
    expect(page.locator("#about")).not_to_contain_text("expires in")
    save(page, "3")
    require("3", None)
    return steps


def expiry(page: Page, store: Store) -> None:
    key = "shop/rate"
    edited, extended, removed = change_expiry(page, store, key)
    check(edited["put"]["ttl"] == "keep", f"an edit sends {edited}")
    check([extended, removed] == [{"expire": {"key": key, "ttl": ttl}} for ttl in ["2d", "none"]], "a value was sent")
    # A typed TTL outlasts a new value, and is no conflict with it.
    page.fill("#ttl", "1h")
    store.put({key: "4"}, lease=store.post("/leases", {"ttl": "1h"})["id"])
    expect(page.locator("#value")).to_have_value("4")
    press(page.locator("#save"))
    expect(page.locator("#ask[open]")).to_contain_text("detaches the key from lease")
    press(page.locator("#ask-no"))
    expect(page.locator("#save")).to_be_enabled()
    save(page, "5")
    check("lease" in store.entries(key)[0], "an edit has detached a key from its lease")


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


def new_token(page: Page, store: Store) -> None:
    """The dialog asks for a folder first. It gives a lock the grants of `rast token create --lock`."""
    press(page.locator("#to-tokens"))
    expect(row(page, "shop-team").locator("li")).to_have_text(["read and write shop/", "locks in shop/"])
    begin(page, "ci")
    press(page.locator("#token-yes"))
    expect(page.locator("#token-grants input")).to_be_focused()
    page.keyboard.type("ci/")
    for name in ["deploy", "ci/"]:
        press(page.locator("#add-grant"))
        page.keyboard.type(name)
        page.locator("#token-grants .kind").last.select_option("lock")
    press(page.locator("#token-yes"))
    take_secret(page)
    secrets = store.cluster.secrets
    assert secrets
    file = secrets.folder / "ci.json"
    secrets.run("token", "create", "ci", "--grant=ci/:r", "--lock=deploy", "--lock=ci/", "--file", file)
    wanted = json.loads(file.read_text())["tokens"][0]["grants"]
    press(row(page, "ci").get_by_role("button", name="Edit"))
    expect(page.locator("#token-grants li")).to_have_count(3)
    press(page.locator("#token-yes"))
    expect(page.locator("#done")).to_contain_text("Updated token “ci”")
    listed = json.loads(store.cluster.ask(1, "/cluster/tokens", timeout=90))["tokens"]
    grants = next(each["grants"] for each in listed if each["name"] == "ci")
    check(grants == wanted, f"the page has granted {grants}, and the command {wanted}")


def file_token(page: Page, store: Store) -> None:
    """A token of the nodes' file is listed, and can be revoked but not edited."""
    assert store.cluster.secrets
    store.cluster.secrets.token("leaver", "--admin")
    expect(row(page, "leaver")).to_contain_text("in the tokens file")
    expect(row(page, "leaver").locator("button:visible")).to_have_text(["Revoke…"])
    press(row(page, "leaver").get_by_role("button", name="Revoke"))
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("Revoked token “leaver”")
    expect(row(page, "leaver")).to_have_count(0)


def summary(page: Page, store: Store) -> None:
    press(page.locator("#to-cluster"))
    expect(page.locator("#summary strong:visible")).to_have_text(
        ["Healthy", "<1% full", re.compile("iB free"), re.compile(r"^[\d,]+ days left")])
    store.cluster.ask(1, "/backup", timeout=90)
    expect(page.locator("#summary-backup p:visible")).to_have_text("Sent by node 1.")
    state = store.cluster.status(1)
    state["store"] |= {"memoryBytes": 97, "maxBytes": 100, "full": True}
    state["warnings"] = [{"code": "certificate_expires", "member": 2, "message": "It expires."}]
    page.route("**/status", lambda route: route.fulfill(json=state))
    expect(page.locator("#summary [data-kind=bad] strong")).to_have_text("97% full")
    expect(page.locator("#summary-certificates[data-kind=warn]")).to_contain_text("See the warning about node 2.")
    page.route("**/metrics", lambda route: route.fulfill(body="rast_certificate_expiry_timestamp_seconds 1\n"))
    expect(page.locator("#summary-certificates strong")).to_have_text("Expired")
    expect(page.locator("#summary-backup")).to_be_hidden()
