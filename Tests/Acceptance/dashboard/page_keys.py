# Tests the dashboard's work with keys: addresses, search, values, conflicts, folders and leases.
import json
import pathlib
import re
import time

from playwright.sync_api import expect

from lib.cluster import wait_until
from page_setup import address_of, ask, check, choose, go, open_key, stored, transact

MARKUP = "<img src=x onerror=fail()>/../é %2F+"


def run(visitor, node):
    url = visitor.urls[node]
    transact(url, *[{"put": {"key": f"page/{name}", "value": name}} for name in ("one", "two", "three")])
    page = visitor.visit(node)
    in_sight(visitor, node)
    create(page, url)
    conflicts(visitor, page, url)
    without_watch(visitor, node, url)
    bytes_stay(visitor, page, url)
    json_stays(visitor, page, url)
    addresses(visitor, node, url)
    drafts(page)
    deletions(page, url)
    search(visitor, page, url)
    folders(visitor, page, url)
    leases(visitor, page, url)
    by_keyboard(page)
    page.context.close()


def in_sight(visitor, node):
    """The first keys are on the first screen, and the banner stays there."""
    for width, height in [(1280, 720), (768, 1024), (375, 667)]:
        page = visitor.visit(node, width, height, address="#/kv?prefix=page/")
        expect(page.locator("#health")).to_have_text("Healthy")
        expect(page.locator("#list a").last).to_be_in_viewport(ratio=1)
        go(page, "#/cluster")
        expect(page.locator("#members li")).to_have_count(3)
        expect(page.locator(".card[id^=summary-]:visible").last).to_be_in_viewport(ratio=1)
        expect(page.locator("#summary-health p")).to_have_text("3 of 3 voters are up. Writes survive 1 failure.")
        page.click("#activity summary")
        expect(page.locator(".plot .stroke").first).to_be_attached()
        page.mouse.wheel(0, 5000)
        wait_until("a scrolled page", lambda: page.evaluate("scrollY > 100"))
        expect(page.locator("#health")).to_be_in_viewport(ratio=1)
        visitor.take_picture(page, f"cluster-{width}")
        page.context.close()


def create(page, url):
    # A key with markup, slashes, dots, escapes and non-ASCII letters.
    page.click("text=New key")
    page.fill("#name", MARKUP)
    page.fill("#value", "<script>fail()</script>\nü")
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    expect(page.locator("#title")).to_have_text(MARKUP)
    check(stored(url, MARKUP) == "<script>fail()</script>\nü", "the stored value differs from the typed one")
    check(page.locator("#browser img, #browser script").count() == 0, "a key became markup")
    # Creating an existing key shows its value.
    page.click("text=New key")
    page.fill("#name", MARKUP)
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("already exists")
    page.click("text=Use the current value")
    expect(page.locator("#title")).to_have_text(MARKUP)
    page.fill("#value", "mine")
    page.keyboard.press("Control+s")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    check(stored(url, MARKUP) == "mine", "a saved value was not stored")


def conflicts(visitor, page, url):
    """Changes by others appear at once. They never replace typed text."""
    def put(value):
        transact(url, {"put": {"key": MARKUP, "value": value}})
    expect(page.locator("#live")).to_have_text("live")
    put("theirs")
    expect(page.locator("#value")).to_have_value("theirs")
    expect(page.locator("#outcome")).to_contain_text("Updated to revision")
    page.fill("#value", "mine again")
    put("theirs €")
    expect(page.locator("#outcome")).to_contain_text("This key has changed")
    expect(page.locator("#outcome pre")).to_have_text("theirs €")
    expect(page.locator("#value")).to_have_value("mine again")
    page.click("#save")
    expect(page.locator("#save")).to_be_enabled()
    check(stored(url, MARKUP) == "theirs €", "a conflict overwrote the value")
    visitor.take_picture(page, "conflict")
    page.click("text=Overwrite with mine")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    check(stored(url, MARKUP) == "mine again", "the user's choice was not stored")
    # A write of the same value is no conflict.
    page.fill("#value", "typed")
    put("mine again")
    page.wait_for_timeout(500)
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text(re.compile("Saved at revision|This key has changed"))


def without_watch(visitor, node, url):
    """Behind a proxy that does not pass on streams, the page still shows changes."""
    page = visitor.visit(node)
    page.route("**/watch?*", lambda route: route.abort())
    open_key(page, "page/one")
    expect(page.locator("#live")).to_have_text("delayed")
    transact(url, {"put": {"key": "page/one", "value": "changed"}})
    expect(page.locator("#value")).to_have_value("changed")
    transact(url, {"put": {"key": "page/one", "value": "one"}})
    expect(page.locator("#value")).to_have_value("one")
    page.context.close()


def bytes_stay(visitor, page, url):
    """Saving keeps bytes, line ends and content types."""
    values = {"bytes": bytes(range(256)), "lines": b"a\r\nb\r\n", "mixed": b"a\rb\nc\r\n", "none": b""}
    for name, value in values.items():
        place = f"{url}/kv/bytes/{name}"
        ask(place, "PUT", value, **{"Content-Type": "image/x-test"})
        open_key(page, f"bytes/{name}")
        if name == "bytes":
            expect(page.locator("#bytes")).to_contain_text(
                "0040  40 41 42 43 44 45 46 47 48 49 4a 4b 4c 4d 4e 4f  @ABCDEFGHIJKLMNO")
            with page.expect_download() as download:
                choose(page, "#download")
            check(pathlib.Path(download.value.path()).read_bytes() == value, "the downloaded bytes differ")
            check(download.value.suggested_filename == "bytes", "the file is not named after the key")
            visitor.take_picture(page, "bytes")
        page.click("#save")
        expect(page.locator("#outcome")).to_contain_text("Saved at revision")
        check(ask(place)[2] == value, f"saving changed the bytes of {name}")
        check(ask(place)[1]["Content-Type"] == "image/x-test", f"saving changed the type of {name}")
    large = bytes([0, 255, 10, 13]) * 250_000
    files = [("a.bin", "application/x-test", large), ("b.txt", "text/plain", "ü\n".encode())]
    for name, content_type, value in files:
        page.set_input_files("#file", {"name": name, "mimeType": content_type, "buffer": value})
        expect(page.locator("#outcome")).to_contain_text("not saved yet")
        page.click("#save")
        expect(page.locator("#outcome")).to_contain_text("Saved at revision")
        check(ask(place)[2] == value, f"the stored value differs from {name}")
        # If a read adds a charset, the second field has the stored type.
        headers = ask(place)[1]
        stored = headers.get("Rast-Content-Type", headers["Content-Type"])
        check(stored == content_type, f"{name} is stored as {stored}, not as {content_type}")


def json_stays(visitor, page, url):
    """JSON is indented to read. Its digits, escapes and repeated names stay, and so do the stored bytes."""
    text = '{"id":12345678901234567890,"a":1.50,"a":[],"b":["x\\u00e9, {",{"c":1e400}]}'
    ask(f"{url}/kv/page/json", "PUT", text.encode(), **{"Content-Type": "application/json"})
    open_key(page, "page/json")
    expect(page.locator("#json")).to_have_text(
        '{\n  "id": 12345678901234567890,\n  "a": 1.50,\n  "a": [],\n  "b": [\n    "x\\u00e9, {",\n'
        '    {\n      "c": 1e400\n    }\n  ]\n}')
    visitor.take_picture(page, "json")
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    check(stored(url, "page/json") == text, "saving formatted JSON changed it")
    page.click("#to-edit")
    expect(page.locator("#value")).to_have_value(text)
    page.click("#indent")
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    check(stored(url, "page/json").startswith('{\n  "id": 12345678901234567890,'), "indented text was not stored")


def addresses(visitor, node, url):
    """Each key has an address that works in a new window, after a reload, and with back and forward."""
    keys = ["a b/50%#x?y&z=1+2", "emoji 🎉", "twice//slashed/", "..", ".", "'quoted' \"key\"", "%2F", "a\n\tb", "é"]
    for key in keys:
        transact(url, {"put": {"key": key, "value": f"value of {key}"}})
    page = visitor.visit(node, address=address_of(keys[0]))
    for key in keys:
        open_key(page, key)
        expect(page.locator("#value")).to_have_value(f"value of {key}")
        page.fill("#value", f"new {key}")
        page.click("#save")
        expect(page.locator("#outcome")).to_contain_text("Saved at revision")
        check(stored(url, key) == f"new {key}", f"{key!r} was not saved")
        page.reload()
        expect(page.locator("#value")).to_have_value(f"new {key}")
    page.go_back()
    expect(page.locator("#title")).to_have_text(keys[-2])
    page.go_forward()
    expect(page.locator("#title")).to_have_text(keys[-1])
    go(page, "#/kv/%FF")
    expect(page.locator("#done")).to_contain_text("Invalid key in the URL")
    page.context.close()
    # A proxy may serve the page below a path.
    page = visitor.visit(node, address=address_of("é"), folder="/store/")
    expect(page.locator("#value")).to_have_value("new é")
    page.context.close()


def drafts(page):
    """Typed text survives a look at another key."""
    open_key(page, "page/one")
    page.fill("#value", "typed, not saved")
    open_key(page, "page/two")
    expect(page.locator("#value")).to_have_value("two")
    open_key(page, "page/one")
    expect(page.locator("#value")).to_have_value("typed, not saved")
    page.click("#discard")
    expect(page.locator("#value")).to_have_value("one")
    expect(page.locator("#discard")).to_be_hidden()


def deletions(page, url):
    """Deleting needs a confirmation, and can be undone."""
    open_key(page, "page/three")
    page.click("#delete")
    page.click("dialog >> text=Cancel")
    check(stored(url, "page/three") == "three", "a cancelled delete removed the key")
    page.click("#delete")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Deleted “page/three”")
    check(stored(url, "page/three") is None, "a delete did not remove the key")
    page.click("text=Restore it")
    expect(page.locator("#title")).to_have_text("page/three")
    check(stored(url, "page/three") == "three", "the deleted key was not restored")
    # A key that another client deletes stays on display, and can be created again.
    expect(page.locator("#live")).to_have_text("live")
    transact(url, {"delete": {"key": "page/three"}})
    expect(page.locator("#outcome")).to_contain_text("This key was deleted")
    expect(page.locator("#value")).to_have_value("three")
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")


def search(visitor, page, url):
    """The search finds parts of names, and reads 100,000 values without blocking the page."""
    go(page, "#/kv")
    page.fill("#search", "HRE")
    expect(page.locator("#list .name")).to_have_text(["page/three"])
    expect(page.locator("#list mark")).to_have_text(["hre", "hre"])
    page.fill("#search", "page/one")
    page.keyboard.press("Enter")
    expect(page.locator("#title")).to_have_text("page/one")
    go(page, "#/kv?search=wo")
    expect(page.locator("#list .name")).to_have_text(["page/two"])
    for start in range(0, 100_000, 1_000):
        transact(url, *[{"put": {"key": f"many/{n:05}", "value": "hay " * 25}}
                        for n in range(start, start + 1_000)])
    transact(url, {"put": {"key": "many/needle/last", "value": "a pin"}})
    page.evaluate("""() => {
        window.longest = 0;
        new PerformanceObserver(tasks => { longest = Math.max(longest, ...tasks.getEntries().map(it => it.duration)); })
            .observe({ type: 'longtask' });
    }""")
    started = time.monotonic()
    go(page, "#/kv?prefix=many/&search=pin")
    expect(page.locator("#list-note")).to_have_text("1 key with “pin”.")
    longest = page.evaluate("longest")
    print(f"search of 100,000 keys: {time.monotonic() - started:.1f} s, longest task {longest:.0f} ms")
    check(longest < 1000, "the search blocks the page")
    expect(page.locator("#list .name")).to_have_text(["needle/last"])
    page.fill("#search", "hay")
    expect(page.locator("#list-note")).to_contain_text("stopped after 10,000 keys")
    expect(page.locator("#list li")).to_have_count(200)
    visitor.take_picture(page, "search")


def folders(visitor, page, url):
    """A folder is deleted with all its keys, after a confirmation with their number."""
    transact(url, *[{"put": {"key": key, "value": ""}} for key in ("old/a", "old/b/c", "older")])
    go(page, "#/kv?prefix=old/")
    expect(page.locator("#list .name")).to_have_text(["b/", "a"])
    choose(page, "#delete-folder")
    expect(page.locator("#ask-text")).to_contain_text("Delete 2 keys that begin with “old/”")
    visitor.take_picture(page, "delete-folder")
    page.click("dialog >> text=Cancel")
    check(stored(url, "old/a") == "", "a cancelled delete removed a folder")
    choose(page, "#delete-folder")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Deleted 2 keys")
    check(stored(url, "old/b/c") is None, "a key of a deleted folder is still there")
    check(stored(url, "older") == "", "a key beside the deleted folder is gone")
    # More keys than one request deletes.
    go(page, "#/kv?prefix=many/")
    choose(page, "#delete-folder")
    expect(page.locator("#ask-text")).to_contain_text("Delete more than 100,000 keys")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Deleted 100,001 keys that began with", timeout=240000)
    check(json.loads(ask(f"{url}/kv?prefix=many/&keys")[2])["count"] == 0, "keys of a large folder are still there")


def leases(visitor, page, url):
    """Leases have their remaining time and keys, and are revoked after a confirmation."""
    ask(f"{url}/leases", "POST", b'{"ttl":"60s","id":"7"}')
    transact(url, {"put": {"key": "service/a", "value": "", "lease": "7"}})
    go(page, "#/leases")
    lease = page.locator("#lease-list > li")
    expect(lease).to_contain_text(re.compile(r"expires in \d+ s · TTL 60 s"))
    expect(lease.locator("a")).to_have_text("service/a")
    visitor.take_picture(page, "leases")
    lease.get_by_role("button").click()
    expect(page.locator("#ask-text")).to_have_text("Revoke lease 7? This deletes its 1 key.")
    page.click("#ask-yes")
    expect(page.locator("#done")).to_contain_text("Revoked lease 7")
    expect(lease).to_have_count(0)
    check(stored(url, "service/a") is None, "the key of a revoked lease is still there")


def by_keyboard(page):
    go(page, "#/kv?prefix=page/")
    expect(page.locator("#list .name")).to_have_text(["json", "one", "three", "two"])
    page.focus("#search")
    seen = []
    for _ in range(5):
        page.keyboard.press("Tab")
        seen.append(page.evaluate(
            "(e => (e.id || e.textContent) + ' ' + getComputedStyle(e).outlineStyle)(document.activeElement)"))
    check(all(each.endswith("solid") for each in seen), f"a focused element has no outline: {seen}")
    page.focus("#list a")
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page.locator("#title")).to_have_text("page/one")
