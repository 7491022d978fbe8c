# Tests the dashboard on a cluster with TLS and tokens: signing in and out, grants, and tokens that end.
import json
import time

from playwright.sync_api import expect

from lib.cluster import SMALL_FILES, Cluster, Secrets
from page_setup import check, go, open_key


def run(visitor, rast, folder):
    secrets = Secrets(rast, folder)
    grants = [f"--grant={grant}" for grant in ["app/:rw", "app/deep/:r", "shared/flags/:r", "inbox/:w"]]
    tokens = {name: secrets.token(name, *grants) for name in ["app", "expiring", "removed"]}
    cluster = Cluster("secured", rast, folder, *SMALL_FILES, secrets=secrets)
    visitor.urls = {node: cluster.url(node) for node in cluster.ports}
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        for key in ["app/colour", "shared/flags/colour", "shared/hidden/colour"]:
            cluster.ask(1, f"/kv/{key}", "PUT", b"red")
        follower = cluster.leader() % 3 + 1
        signing_in(visitor, cluster, follower)
        with_grants(visitor, cluster, follower, tokens["app"])
        ending(visitor, cluster, follower, tokens)
    finally:
        cluster.kill()


def sign_in(page, token):
    page.fill("#token", token)
    page.keyboard.press("Enter")


def signing_in(visitor, cluster, node):
    """The token stays in the tab, and the browser gets no reason for its own dialog."""
    token, responses = cluster.secrets.admin, []
    page = visitor.visit(node, address="#/kv/app/colour", is_open=False)
    page.on("response", lambda response: responses.append(response))
    for wrong, text in [("töken", "Invalid token"), ("wrong", "unknown or has expired")]:
        sign_in(page, wrong)
        expect(page.locator("#refusal")).to_contain_text(text)
    challenges = [each.header_value("WWW-Authenticate") for each in responses if each.status == 401]
    check(challenges and "Basic" not in str(challenges), f"the challenges are {challenges}")
    visitor.take_picture(page, "sign-in")
    sign_in(page, f" {token} ")
    expect(page.locator("#value")).to_have_value("red")
    expect(page.locator("#account-text")).to_have_text("root · admin")
    expect(page.locator("#health")).to_have_text("Healthy")
    expect(page.locator("#live")).to_have_text("live")
    expect(page.locator("#raw")).to_be_hidden()
    traces = [page.context.storage_state(), page.content(), page.url, page.input_value("#token"),
              [each.url for each in responses]]
    check(token not in json.dumps(traces), "the token has left the tab")
    other = page.context.new_page()
    other.goto(page.url)
    expect(other.locator("#sign-in")).to_be_visible()
    other.close()
    page.reload()
    expect(page.locator("#value")).to_have_value("red")
    page.fill("#value", "unsaved")
    page.click("#sign-out")
    with page.expect_event("load"):
        page.click("#ask-yes")
    expect(page.locator("#sign-in")).to_be_visible()
    check("app/colour" not in page.content() + page.url, "a key is left after signing out")
    check(page.evaluate("sessionStorage.length") == 0, "the token is left after signing out")
    page.context.close()


def with_grants(visitor, cluster, node, token):
    """The page offers everything within the grants, and requests nothing outside them."""
    page, refused = visitor.visit(node, 375, 667, "dark", is_open=False), []
    page.on("response", lambda response: response.status == 403 and refused.append(response.url))
    sign_in(page, token)
    expect(page.locator("#list .name")).to_have_text(["app/", "shared/flags/"])
    expect(page.locator("#banner")).to_have_class("is-good")
    visitor.take_picture(page, "grants-phone-dark")
    page.fill("#search", "olo")
    expect(page.locator("#list .name")).to_have_text(["app/colour", "shared/flags/colour"])
    open_key(page, "shared/flags/colour")
    expect(page.locator("#value")).not_to_be_editable()
    expect(page.locator("#save:visible, #delete:visible, #to-leases:visible")).to_have_count(0)
    expect(page.locator("#live")).to_have_text("live")
    cluster.ask(1, "/kv/shared/flags/colour", "PUT", b"green")
    expect(page.locator("#value")).to_have_value("green")
    visitor.take_picture(page, "read-only-phone-dark")
    go(page, "#/kv/shared/hidden/colour")
    expect(page.locator("#done")).to_contain_text("may read only keys that begin with “app/”, “shared/flags/”")
    go(page, "#/new")
    expect(page.locator("#name")).to_have_value("app/")
    page.fill("#name", "elsewhere")
    page.fill("#value", "letter")
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("may write only")
    page.fill("#name", "inbox/1")
    page.click("#save")
    page.click("#ask-yes")
    expect(page.locator("#outcome")).to_contain_text("Saved “inbox/1”")
    check(cluster.ask(1, "/kv/inbox/1") == b"letter", "a token without a read grant did not write")
    go(page, "#/leases")
    expect(page.locator("#leases-note")).to_contain_text("needs an admin token")
    go(page, "#/cluster")
    expect(page.locator("#members li")).to_have_count(3)
    expect(page.locator("#cluster button:visible")).to_have_count(0)
    check(not refused, f"the page sent forbidden requests: {refused}")
    page.context.close()


def change_token(secrets, name, changes):
    """Changes fields of a token in its file; None removes the token."""
    tokens = json.loads(secrets.tokens.read_text())["tokens"]
    changed = [each | changes for each in tokens if each["name"] == name and changes]
    new = secrets.tokens.with_suffix(".new")
    new.write_text(json.dumps({"tokens": [each for each in tokens if each["name"] != name] + changed}))
    new.replace(secrets.tokens)


def ending(visitor, cluster, node, tokens):
    """Typed text survives a token that expires, and one that is removed."""
    page = visitor.visit(node, address="#/kv/app/colour", is_open=False)
    sign_in(page, tokens["expiring"])
    page.fill("#value", "typed")
    # The page reads its rights every ten seconds.
    end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 25))
    change_token(cluster.secrets, "expiring", {"expires": end})
    expect(page.locator("#account-text")).to_contain_text("expires in")
    expect(page.locator("#refusal")).to_have_text("Your token has expired. Your unsaved changes are kept.")
    expect(page.locator("#keys")).to_be_hidden()
    sign_in(page, tokens["removed"])
    expect(page.locator("#value")).to_have_value("typed")
    change_token(cluster.secrets, "removed", None)
    expect(page.locator("#refusal")).to_contain_text("no longer accepted")
    sign_in(page, tokens["app"])
    page.click("#save")
    expect(page.locator("#outcome")).to_contain_text("Saved at revision")
    check(cluster.ask(1, "/kv/app/colour") == b"typed", "typed text was lost with the token")
