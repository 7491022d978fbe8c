# Tests the dashboard's view of tokens, from the first token of an open cluster to the revocation of its last admin.
import json
import pathlib
import re
from typing import Any

from playwright.sync_api import Locator, Page, Route, expect

from lib.cluster import SMALL_FILES, Cluster, call, peer_secret, wait_until
from page_access import sign_in
from page_setup import Visitor, check

ODD_NAME, ODD_PREFIX = "<b>ci</b>/ü ?#%", "<img alt=x>/"


def run(visitor: Visitor, rast: str, folder: pathlib.Path) -> None:
    cluster = Cluster("tokens", rast, folder, *SMALL_FILES, *peer_secret(rast, folder))
    visitor.urls = {node: cluster.url(node) for node in cluster.ports}
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        follower = cluster.leader() % 3 + 1
        status: Any = wait_until("the newest format", lambda: with_newest_format(cluster.status(follower)))
        page = visitor.visit(follower, address="#/cluster")
        page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        other_nodes(page, status)
        page.click("#to-tokens")
        admin = first_token(page)
        phone = visitor.visit(follower, 375, 667, "dark", "#/tokens", is_open=False)
        sign_in(phone, admin)
        secret = creating(visitor, phone, cluster.ports[follower], admin)
        editing(visitor, phone)
        phone.context.close()
        lost_response(page)
        visitor.take_picture(page, "tokens")
        revoking(page, visitor.visit(follower, address="#/tokens", is_open=False), secret)
    finally:
        cluster.kill()


def with_newest_format(status: Any) -> Any:
    formats = status["cluster"]["format"]
    return status if formats["active"] == formats["supported"] else None


def row(page: Page, name: str) -> Locator:
    return page.locator("#token-list tr", has=page.get_by_text(name, exact=True))


def begin(page: Page, name: str) -> None:
    page.click("#new-token")
    expect(page.locator("#token-name")).to_be_focused()
    page.keyboard.type(name)


def take_secret(page: Page) -> str:
    secret = page.text_content("#pinned pre")
    page.click("#pinned >> text=Dismiss")
    check(secret not in page.content(), "a dismissed secret is still in the page")
    return secret


def other_nodes(page: Page, status: Any) -> None:
    """Warnings about access are shown."""
    codes = ["less_protected", "tokens_differ", "tokens_reload_failed"]
    warnings = [{"code": code, "message": f"About {code}."} for code in codes]
    page.route("**/status", lambda route: route.fulfill(json=status | {"warnings": warnings}))
    expect(page.locator("#warnings li")).to_have_text([each["message"] for each in warnings])
    page.unroute_all()


def first_token(page: Page) -> str:
    """The page stays signed in and shows the secret, even if a refusal arrives before the secret."""
    expect(page.locator("#tokens-open")).to_be_visible()
    begin(page, "root")
    expect(page.locator("#token-first")).to_be_visible()
    held: list[tuple[Route, Any]] = []
    page.route("**/cluster/tokens?*10s", lambda route: held.append((route, route.fetch())), times=1)
    page.keyboard.press("Enter")
    expect(page.locator("#sign-in")).to_be_visible()
    route, response = held[0]
    route.fulfill(response=response)
    expect(page.locator("#account-text")).to_have_text("root · admin")
    expect(row(page, "root").locator("td")).to_have_text(["admin", "never", "Edit…Revoke…"])
    expect(page.locator("#tokens-open")).to_be_hidden()
    expect(page.get_by_role("button", name="Copy")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.locator("#pinned")).to_contain_text("Copied.")
    page.click("#to-keys")
    secret = take_secret(page)
    check(page.evaluate("navigator.clipboard.readText()") == secret, "the secret was not copied")
    page.click("#to-tokens")
    return secret


def creating(visitor: Visitor, page: Page, port: int, admin: str) -> str:
    """The cluster gets exactly the typed rights. A refusal keeps the form."""
    begin(page, "root")
    page.get_by_label("Remove grant").click()
    for prefix, rights in [("app/", "rw"), ("dropped/", "w"), (ODD_PREFIX, "r")]:
        page.click("#add-grant")
        page.keyboard.type(prefix)
        page.locator("#token-grants .rights").last.select_option(rights)
    page.locator("#token-grants button").nth(1).click()
    page.check("#token-backup")
    page.click("#token-more summary")
    page.fill("#token-expires", "2099-01-02T03:04")
    page.click("#token-yes")
    expect(page.locator("#token-error")).to_contain_text("token_exists")
    page.fill("#token-name", ODD_NAME)
    visitor.take_picture(page, "new-token-phone-dark")
    page.click("#token-yes")
    shown = ["read and write app/", f"read {ODD_PREFIX}", "backup"]
    expect(row(page, ODD_NAME).locator("li")).to_have_text(shown)
    expect(page.locator("#token-list b, #token-list img, #pinned b")).to_have_count(0)
    visitor.take_picture(page, "secret-phone-dark")
    secret = take_secret(page)
    begin(page, "by-certificate")
    page.locator("#token-grants .kind").select_option("all")
    page.click("#token-more summary")
    page.fill("#token-certificate", "client.example")
    page.click("#token-yes")
    expect(row(page, "by-certificate")).to_contain_text("certificate client.example")
    expect(row(page, "by-certificate").locator("li")).to_have_text(["read all keys"])
    expect(page.locator("#pinned")).to_be_empty()
    _, _, body = call(port, "GET", "/cluster/tokens?redirect=no", None, {"Authorization": f"Bearer {admin}"})
    created = next(each for each in json.loads(body)["tokens"] if each["name"] == ODD_NAME)
    is_same_time = page.evaluate("time => Date.parse(time) === Date.parse('2099-01-02T03:04')", created["expires"])
    check(is_same_time and not created["admin"], f"the cluster has {created}")
    return secret


def editing(visitor: Visitor, page: Page) -> None:
    """An edit keeps the other grants and the expiry. `revoking` signs in with the same secret."""
    row(page, ODD_NAME).get_by_role("button", name="Edit").click()
    page.click("#add-grant")
    page.keyboard.type("lock/deploy")
    page.click("#token-yes")
    expect(page.locator("#token-error")).to_contain_text("also matches longer names")
    page.locator("#token-grants .kind").last.select_option("key")
    visitor.take_picture(page, "edit-token-phone-dark")
    page.click("#token-yes")
    expect(row(page, ODD_NAME).locator("li")).to_have_count(4)
    row(page, ODD_NAME).get_by_role("button", name="Edit").click()
    page.uncheck("#token-backup")
    page.click("#token-yes")
    expect(row(page, ODD_NAME).locator("li")).to_have_text(
        ["read and write app/", f"read {ODD_PREFIX}", "read the key lock/deploy"])
    expect(row(page, ODD_NAME)).to_contain_text("2099")
    row(page, "root").get_by_role("button", name="Edit").click()
    page.uncheck("#token-admin")
    page.click("#token-yes")
    expect(page.locator("#token-error")).to_contain_text("your own token")


def lost_response(page: Page) -> None:
    def lose(route: Route) -> None:
        route.fetch()
        route.fulfill(status=504, json={"code": "timeout", "outcome": "unknown"})

    page.route("**/cluster/tokens?*10s", lose, times=1)
    begin(page, "lost")
    page.get_by_label("Remove grant").click()
    expect(page.locator("#grant-warning")).to_contain_text("only status and metrics")
    page.click("#token-yes")
    expect(page.locator("#pinned")).to_contain_text("Its secret is lost.")
    expect(row(page, "lost")).to_contain_text("no keys")


def revoking(page: Page, other: Page, secret: str) -> None:
    """`other` is signed in with a token that is no admin, until `page` revokes it."""
    sign_in(other, secret)
    expect(other.locator("#tokens-note")).to_contain_text("needs an admin token")
    expect(other.locator("#to-tokens:visible, #tokens button:visible")).to_have_count(0)
    for answer, rows in [("#ask-no", 1), ("#ask-yes", 0)]:
        row(page, ODD_NAME).get_by_role("button", name="Revoke").click()
        expect(page.locator("#ask-text")).to_have_text(f"Revoke token “{ODD_NAME}”? Its clients lose access.")
        page.click(answer)
        expect(row(page, ODD_NAME)).to_have_count(rows)
    expect(other.locator("#refusal")).to_contain_text("no longer accepted")
    row(page, "root").get_by_role("button", name="Revoke").click()
    expect(page.locator("#ask-text")).to_contain_text(re.compile("your own token.*last admin token"))
    page.click("#ask-yes")
    expect(page.locator("#refusal")).to_contain_text("no longer accepted")
    expect(page.locator("#token-list tr")).to_have_count(0)
