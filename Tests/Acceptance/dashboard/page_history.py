# Tests the dashboard's versions, undos, reverts, previews, export and import, with grants and through a follower.
import datetime
import json
import pathlib
import re
from typing import Any

from playwright.sync_api import Locator, Page, expect

from lib.cluster import SMALL_FILES, Cluster, Secrets, wait_until
from page_access import sign_in
from page_setup import Visitor, check, choose, go, open_key
from page_tokens import with_newest_format

MARKUP = "<img src=x onerror=fail()>"


class Store:
    """Reads and writes keys as an admin, beside the page."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def post(self, path: str, body: Any) -> Any:
        return json.loads(self.cluster.ask(1, f"{path}?timeout=60s", "POST", json.dumps(body), 90))

    def put(self, values: dict[str, str], **fields: str) -> None:
        self.post("/txn", {"then": [{"put": {"key": key, "value": values[key], **fields}} for key in values]})

    def entries(self, prefix: str) -> list[Any]:
        return json.loads(self.cluster.ask(1, f"/kv?prefix={prefix}&limit=10000&timeout=60s", timeout=90))["entries"]

    def values(self, prefix: str) -> dict[str, str]:
        return {entry["key"]: entry["value"] for entry in self.entries(prefix)}


def run(visitor: Visitor, rast: pathlib.Path, folder: pathlib.Path) -> None:
    (folder / "history").mkdir()
    cluster = Cluster("history", rast, folder, *SMALL_FILES, secrets=Secrets(rast, folder / "history"))
    visitor.urls = {node: cluster.url(node) for node in cluster.ports}
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        follower, store = cluster.leader() % 3 + 1, Store(cluster)
        wait_until("the newest format", lambda: with_newest_format(cluster.status(follower)))
        grants = [{"prefix": "app/", "read": True, "write": True}, {"prefix": "shared/", "read": True},
                  {"prefix": "single", "read": True, "write": True, "exact": True}]
        token = store.post("/cluster/tokens", {"name": "app", "grants": grants})["token"]
        wait_until("the follower has the token", lambda: cluster.status(follower)["access"]["tokens"])
        refused: list[str] = []
        for name, width, height, scheme in [("desktop", 1280, 800, "light"), ("phone", 375, 667, "dark")]:
            cluster.ask(1, "/kv?prefix=app/", "DELETE")
            page = visitor.visit(follower, width, height, scheme, is_open=False)
            page.on("response", lambda each: refused.append(each.url) if each.status == 403 else None)
            sign_in(page, token)
            for step in [previews, invalid_json, transfer, versions, folders, changes, search, unseen]:
                step(page, store, f"app/{name}/{step.__name__}/", Camera(visitor, page, name))
            if name == "desktop":
                older_pages(page, store)
                large_import(page, store)
                undo_in_steps(page, store)
                import_without_prefix(page, store)
                page.context.close()
        limited_grants(page, store)
        check(not refused, f"the page sent forbidden requests: {refused}")
        without_quorum(page, cluster, follower)
        visitor.take_picture(page, "stale-phone")
    finally:
        cluster.kill()


class Camera:
    """Takes pictures of a page, and checks that no text of a user has become markup."""

    def __init__(self, visitor: Visitor, page: Page, screen: str) -> None:
        self.visitor, self.page, self.screen = visitor, page, screen

    def take(self, name: str) -> None:
        expect(self.page.locator("img")).to_have_count(0)
        self.visitor.take_picture(self.page, f"{name}-{self.screen}")


def press(control: Locator) -> None:
    expect(control).to_be_visible()
    control.press("Enter")


def open_folder(page: Page, folder: str) -> None:
    go(page, f"#/kv?prefix={folder}")
    expect(page.locator("#search")).to_have_attribute("placeholder", f"Search {folder}")


def previews(page: Page, store: Store, at: str, camera: Camera) -> None:
    """Rows in sight have short values and counts. Large values and other rows are not read."""
    store.put({f"{at}a": MARKUP, f"{at}big": "x" * 500_000, f"{at}bin": "\0\1"})
    store.put({f"{at}c/1": "", f"{at}c/d/2": ""})
    store.put({f"{at}broken": "{\n no"}, contentType="application/json")
    store.put({f"{at}row-{number:03}": "a longer value " * 9 for number in range(150)})
    read: list[str] = []
    page.on("request", lambda request: read.append(request.url) if request.method == "GET" else None)
    open_folder(page, at)
    shown = page.locator("#list .preview")
    for place, text in enumerate([f"2 keys, {2 * len(at) + 8} B", MARKUP, "488 KiB", "binary, 2 B", "{ no"]):
        expect(shown.nth(place)).to_have_text(text)
    store.put({f"{at}a": "changed"})
    expect(shown.nth(1)).to_have_text("changed")
    camera.take("previews")
    check(not any("big?" in url or "row-100" in url for url in read), "a large or distant value was read")
    shown.last.scroll_into_view_if_needed()
    page.locator("#list a").last.focus()
    expect(shown.last).to_contain_text("a longer value")


def invalid_json(page: Page, store: Store, at: str, camera: Camera) -> None:
    store.put({f"{at}a": '{"a":1}'})
    open_key(page, f"{at}a")
    page.click("#to-edit")
    page.fill("#value", '{"a":1,}')
    page.click("#save")
    expect(page.locator("#ask-text")).to_contain_text("not valid JSON")
    camera.take("invalid-json")
    page.keyboard.press("Escape")
    expect(page.locator("#value")).to_be_focused()
    check(store.values(at) == {f"{at}a": '{"a":1}'}, "invalid JSON was saved without consent")
    page.click("#save")
    page.click("#ask-yes")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    page.fill("#value", "[section]")
    page.click("#save")
    wait_until("other text is saved unasked", lambda: store.values(at) == {f"{at}a": "[section]"})


def upload(page: Page, content: bytes) -> None:
    with page.expect_file_chooser() as chooser:
        choose(page, "#import")
    chooser.value.set_files({"name": "keys.jsonl", "mimeType": "text/plain", "buffer": content})


def lines(values: dict[str, str]) -> bytes:
    return "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in values.items()).encode()


def transfer(page: Page, store: Store, at: str, camera: Camera) -> None:
    """An import gives the exported bytes and types, and writes only keys that differ."""
    store.put({f"{at}same": "ü\r\n", f"{at}{MARKUP}": "old"}, contentType="text/x-test")
    store.post("/txn", {"then": [{"put": {"key": f"{at}bytes", "base64": "/wA="}}]})
    before = store.entries(at)
    open_folder(page, at)
    with page.expect_download() as download:
        choose(page, "#export")
    exported = pathlib.Path(download.value.path()).read_bytes()
    check([json.loads(line) for line in exported.splitlines()] == before, "the export differs from the list")
    store.post("/txn", {"then": [{"delete": {"key": f"{at}bytes"}}]})
    invalid = {"line 4": exported + b"A=1", "twice": exported * 2, "outside": lines({"app/x": ""})}
    for text, content in invalid.items():
        upload(page, content)
        expect(page.locator("#done")).to_contain_text(re.compile(f"Nothing.*{text}"))
    upload(page, exported)
    expect(page.locator("#ask-more strong")).to_have_text(["1 key to add"])
    store.put({f"{at}bytes": "theirs", f"{at}{MARKUP}": "new"})
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("changed since the preview")
    upload(page, b"\xef\xbb\xbf" + exported.replace(b"\n", b"\r\n\r\n"))
    expect(page.locator("#ask-more strong")).to_have_text(["2 keys to change"])
    camera.take("import")
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("Imported 2 keys.")
    after = store.entries(at)
    contents = [[(each["key"], each["value"], each["contentType"]) for each in one]
                for one in (before, after)]
    check(contents[0] == contents[1] and before[2] == after[2], f"the import gave {after}")
    check(after[0]["revision"] == after[1]["revision"], "a small import took several revisions")
    upload(page, exported)
    expect(page.locator("#done")).to_contain_text("nothing to import")
    expiring = [{"key": f"{at}ttl", "value": "", "ttl": 900},
                {"key": f"{at}leased", "value": "", "lease": "7"}]
    upload(page, "\n".join(map(json.dumps, expiring)).encode())
    expect(page.locator("#ask-more strong")).to_have_text(
        ["1 key to add", "1 key skipped because of a lease"])
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("Imported 1 key.")
    check("ttl" in store.entries(at)[-1], "an import made a key permanent")


def large_import(page: Page, store: Store) -> None:
    values = {f"app/large/{number}": "v" for number in range(1_001)}
    open_folder(page, "app/large/")
    upload(page, lines(values))
    expect(page.locator("#ask-text")).to_contain_text("2 transactions, so not atomically")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Imported 1,001 keys.")
    check(store.values("app/large/") == values, "a large import is incomplete")
    store.put({"app/large/other": "stays"})
    undo(page, page.locator("#done button"), "0 restored, 1,001 deleted")
    check(store.values("app/large/") == {"app/large/other": "stays"}, "an undo missed a part of an import")


def undo_in_steps(page: Page, store: Store) -> None:
    """A deleted folder with more keys than one undo can take returns in two."""
    for batch in range(101):
        store.put({f"app/huge/{batch}/{number}": "v" for number in range(1_000)})
    open_folder(page, "app/huge/")
    choose(page, "#delete-folder")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Deleted 101,000 keys")
    undo(page, page.locator("#done button"), "restored, 0 deleted")
    undo(page, page.get_by_role("button", name="Undo the rest"), "restored, 0 deleted")
    usage = json.loads(store.cluster.ask(1, "/usage?prefix=app/huge/&timeout=60s", timeout=90))
    check(usage["keys"] == 101_000, f"two undos restored {usage['keys']} keys")
    for batch in range(101):
        store.cluster.ask(1, f"/kv?prefix=app/huge/{batch}/", "DELETE")


def undo(page: Page, control: Locator, result: str) -> None:
    press(control)
    expect(page.locator("#ask[open]")).to_contain_text("No other keys are affected")
    # An earlier undo may have left the same result.
    page.locator("#done").evaluate("it => it.replaceChildren()")
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text(result)


def import_without_prefix(page: Page, store: Store) -> None:
    """Its undo covers its own keys, and so needs no grant for the whole store."""
    go(page, "#/kv")
    upload(page, lines({"app/root/a": "1", "app/root/c": "1"}))
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("Imported 2 keys.")
    store.put({"billing/invoice": "paid", "app/root/b": "2"})
    undo(page, page.locator("#done button"), "0 restored, 2 deleted")
    left = store.values("billing/") | store.values("app/root/")
    check(left == {"billing/invoice": "paid", "app/root/b": "2"}, f"the undo of an import has left {left}")


def changes(page: Page, store: Store, at: str, camera: Camera) -> None:
    """Recent changes show both values, but no secret. An undo refuses after a later write."""
    store.put({f"{at}workers": "5", f"{at}password": "hunter2"})
    store.put({f"{at}workers": "eight", f"{at}password": "hunter3", f"{at}name": MARKUP})
    open_folder(page, at)
    rows = page.locator("#change-list li")
    press(rows.first.locator("summary"))
    expect(rows.first.locator("del, ins")).to_have_text([f"+ {MARKUP}", "- 5", "+ eight"])
    expect(rows.first.locator(".mask")).to_have_count(1)
    camera.take("values")
    check("hunter" not in page.content(), "the page has a secret")
    press(rows.last.get_by_role("button", name="Undo…"))
    expect(page.locator("#done")).to_contain_text(re.compile("password. has changed since: revision \\d+ by "))
    undo(page, rows.first.get_by_role("button", name="Undo…"), "2 restored, 1 deleted")
    check(store.values(at) == {f"{at}workers": "5", f"{at}password": "hunter2"}, "a change was not undone")


def search(page: Page, store: Store, at: str, camera: Camera) -> None:
    """A filter finds a change behind a busy folder, and applies until it is cleared."""
    for value in ["good", "bad"]:
        store.put({f"{at}config/limit": value})
    for number in range(110):
        store.put({f"{at}queue/{number}": ""})
    open_folder(page, at)
    rows = page.locator("#change-list li")
    expect(rows.first).to_contain_text("queue/109")
    press(page.locator("#filter-changes"))
    for field, days in [("#changes-from", -2), ("#changes-to", 2)]:
        page.fill(field, f"{datetime.date.today() + datetime.timedelta(days)}T09:00")
    expect(rows).to_have_count(2)
    expect(page.locator("#busy-folders")).to_contain_text(f"“{at}queue/” (110 writes)")
    rows.first.scroll_into_view_if_needed()
    expect(rows.first.locator("del, ins")).to_have_text(["- good", "+ bad"])
    camera.take("search")
    undo(page, rows.first.get_by_role("button", name="Undo…"), "1 restored, 0 deleted")
    page.fill("#changes-by", "app")
    page.keyboard.press("Enter")
    expect(rows).to_have_count(1)
    page.fill("#changes-by", "")
    page.keyboard.press("Enter")
    press(page.locator("#busy-folders button"))
    expect(rows.nth(1)).to_contain_text("queue/109")
    page.fill("#changes-to", f"{datetime.date.today() - datetime.timedelta(1)}T09:00")
    expect(page.locator("#changes-note")).to_contain_text("No changes match")
    press(page.locator("#filter-changes"))
    expect(rows).to_have_count(20)


def unseen(page: Page, store: Store, at: str, camera: Camera) -> None:
    """The list names a key whose versions are gone, and does not show its change as smaller than it was."""
    store.put({f"{at}color": "bad", f"{at}pool": "bad"})
    store.put({f"{at}pool": "repaired"})
    store.cluster.ask(1, f"/kv/{at}pool?history", "DELETE")
    open_folder(page, at)
    expect(page.locator("#unseen-changes")).to_contain_text(f"“{at}pool”")
    expect(page.locator("#change-list li").last).to_contain_text("up to 1 more key")
    camera.take("unseen")


def older_pages(page: Page, store: Store) -> None:
    for number in range(505):
        store.put({f"app/pages/{number}": ""})
    open_folder(page, "app/pages/")
    rows = page.locator("#change-list li")
    for count in [20, 60, 180, 500]:
        expect(rows).to_have_count(count)
        press(page.locator("#more-changes"))
    expect(rows.locator("a")).to_have_text(["4", "3", "2", "1", "0"])
    expect(page.locator("#more-changes")).to_be_hidden()
    press(page.locator("#newest-changes"))
    expect(rows.first.locator("a")).to_have_text("504")


def versions(page: Page, store: Store, at: str, camera: Camera) -> None:
    """A version shows its changes, and can be restored, also after a delete. A restore can be undone."""
    key = f"{at}config"
    values = [json.dumps({"name": MARKUP, "port": port, "tls": True}) for port in (1, 2, 3)]
    for value in values[:2]:
        store.put({key: value})
    open_key(page, key)
    rows = page.locator("#version-list > li")
    expect(rows.locator("time")).to_have_count(2)
    store.put({key: values[2]})
    expect(rows).to_have_count(3)
    expect(rows.first.get_by_role("button")).to_have_count(0)
    press(rows.nth(1).locator("summary"))
    expect(rows.nth(1).locator("del, ins")).to_have_text(['- "port": 1,', '+ "port": 2,'])
    rows.last.scroll_into_view_if_needed()
    camera.take("versions")
    press(rows.last.get_by_role("button"))
    expect(page.locator("#ask :is(del, ins)")).to_have_text(['- "port": 3,', '+ "port": 1,'])
    camera.take("restore")
    press(page.locator("#ask-yes"))
    expect(page.locator("#value")).to_have_value(values[0])
    expect(page.locator("#done button")).to_be_in_viewport()
    camera.take("restored")
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.locator("#ask-more")).to_contain_text("1 key to restore")
    press(page.locator("#ask-yes"))
    expect(page.locator("#value")).to_have_value(values[2])
    page.click("#delete")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Deleted")
    open_folder(page, at)
    press(page.locator("#change-list a").first)
    expect(rows.first).to_contain_text("deleted")
    press(rows.nth(1).get_by_role("button"))
    press(page.locator("#ask-yes"))
    expect(page.locator("#value")).to_have_value(values[2])
    check(store.values(at) == {key: values[2]}, "a deleted key was not restored")
    store.put({key: values[2]})
    expect(rows.first).to_contain_text("same value")
    expect(rows.nth(1).get_by_role("button")).to_have_count(0)


def folders(page: Page, store: Store, at: str, camera: Camera) -> None:
    """A deleted folder returns by "Undo", or from the recent changes of its parent. One too large for that stays."""
    values = {f"{at}old/a": "1", f"{at}old/b/{MARKUP}": "2"}
    store.put(values)
    open_folder(page, f"{at}old/")
    verdict = {"revision": 1, "displaced": {"fits": False, "budget": 1024}}
    page.route("**/undo/check?*", lambda route: route.fulfill(json=verdict), times=1)
    choose(page, "#delete-folder")
    expect(page.locator("#done")).to_contain_text(re.compile("could not be undone.*rast backup.*--yes"))
    choose(page, "#delete-folder")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Deleted 2 keys")
    store.put({f"{at}old/lock": ""}, ttl="1h")
    undo(page, page.locator("#done button"), "2 restored, 0 deleted")
    expect(page.locator("#change-list li").first).to_contain_text("wrote 2 keys")
    press(page.locator("#change-list li").first.get_by_role("button", name="Revert folder"))
    expect(page.locator("#ask-more bdi")).to_have_text(list(values))
    expect(page.locator("#ask-more del")).to_have_text(["- 1", "- 2"])
    check(len(store.values(at)) == 3, "a dry run changed keys")
    store.put({f"{at}old/late": ""})
    press(page.locator("#ask-yes"))
    expect(page.locator("#ask-text")).to_contain_text("changed in the meantime")
    camera.take("dry-run")
    press(page.locator("#ask-yes"))
    expect(page.locator("#done")).to_contain_text("0 restored, 3 deleted")
    undo(page, page.locator("#done button"), "3 restored, 0 deleted")
    values[f"{at}old/late"] = ""
    expect(page.locator("#list .preview")).to_contain_text(["4 keys, "])
    store.cluster.ask(1, f"/kv?prefix={at}old/", "DELETE")
    store.put({f"{at}neighbour": "stays"})
    expect(page.locator("#list .name")).to_have_text(["neighbour"])
    expect(page.locator("#change-list li").first).to_contain_text("neighbour")
    deletion = page.locator("#change-list li", has_text="deleted").first
    expect(deletion).to_be_visible()
    camera.take("changes")
    undo(page, deletion.get_by_role("button", name="Undo…"), "3 restored, 0 deleted")
    check(store.values(at) == values | {f"{at}neighbour": "stays"}, "a deleted folder was not restored alone")
    page.route("**/revert?*", lambda route: route.fulfill(status=410, json={"code": "compacted"}), times=1)
    press(deletion.get_by_role("button", name="Revert folder"))
    expect(page.locator("#done")).to_contain_text("no longer has the full history of that revision")


def limited_grants(page: Page, store: Store) -> None:
    """An exact grant is a key, and no folder. A read grant offers no change."""
    for value in ["old", "new"]:
        store.put({"single": value, "single-not": value, "shared/a": value})
    go(page, "#/kv")
    expect(page.locator("#list .folder .name")).to_have_text(["app/", "shared/"])
    expect(page.locator("#list .key .preview")).to_have_text(["new"])
    expect(page.locator("[data-key='shared/'] .preview")).to_contain_text("1 key")
    store.put({"single": "newer", "shared/b": ""})
    expect(page.locator("#list .key .preview")).to_have_text(["newer"])
    expect(page.locator("[data-key='shared/'] .preview")).to_contain_text("2 keys")
    page.fill("#search", "sing")
    expect(page.locator("#list .name")).to_have_text(["single"])
    open_key(page, "single")
    press(page.locator("#version-list button").last)
    press(page.locator("#ask-yes"))
    expect(page.locator("#value")).to_have_value("old")
    go(page, "#/kv/single-not")
    expect(page.locator("#done")).to_contain_text("and exactly “single”")
    open_folder(page, "shared/")
    expect(page.locator("#import")).to_have_attribute("hidden", "")
    page.locator("#change-list a[href$='shared/a']").first.click()
    expect(page.locator("#version-list li")).to_have_count(2)
    expect(page.locator("#version-list button, #change-list button")).to_have_count(0)


def without_quorum(page: Page, cluster: Cluster, node: int) -> None:
    expect(page.locator("#live")).to_have_text("live")
    for other in [each for each in cluster.running if each != node]:
        cluster.running.pop(other).kill()
    expect(page.locator("#health-text")).to_contain_text("Keys on this page may be stale")
    check(page.text_content("#live") == "may be stale", "a key is called live without a leader")
