# Tests the dashboard in a browser. Run by Tests/Acceptance/dashboard/check-page.
import argparse
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from playwright.sync_api import expect, sync_playwright

import page_access
import page_history
import page_keys
import page_members
import page_secrets
import page_teams
import page_tokens
import page_walk
from lib.cluster import Process, serve_command, wait_until
from page_setup import Visitor, ask, check, go, open_key

root = pathlib.Path(sys.argv[1])
options = argparse.ArgumentParser(prog="Tests/Acceptance/dashboard/check-page")
options.add_argument("--rast", type=pathlib.Path, default=root / ".build/release/rast")
options.add_argument("--pictures", type=pathlib.Path)
options.add_argument("--files", action="store_true")
options.add_argument("--port", type=int, default=18431)
options.add_argument(
    "--only", choices=["walk", "teams", "cluster", "access", "members", "tokens", "history", "secrets"])
options = options.parse_args(sys.argv[2:])

urls = {node: f"http://127.0.0.1:{options.port + node - 1}" for node in (1, 2, 3)}
data = tempfile.TemporaryDirectory(prefix="rast-page-")


def status(node):
    return json.loads(ask(f"{urls[node]}/status")[2])


def present_leader():
    return wait_until("a leader", lambda: status(1)["cluster"].get("leader"))["id"]


def kill(node):
    """Kills a node. Its process id is in the lock file of the data directory."""
    os.kill(int(pathlib.Path(data.name, str(node), "lock").read_text().split()[0]), signal.SIGKILL)


def start(node, *flags):
    """Starts a killed node again. Returns its process."""
    command = serve_command(options.rast.resolve(), node, urls, f"{data.name}/{node}")
    command += ["--peer-secret-file", f"{data.name}/peer-secret", "--segment-size", str(1 << 20)]
    return Process(f"restarted-{node}", [*command, *flags], data.name)


def members(visitor, leader, follower):
    """All pages show the leader's view of the members."""
    pages = [visitor.visit(leader, address="#/cluster"), visitor.visit(follower, 375, 667, "dark", "#/cluster")]
    for page in pages:
        expect(page.locator("#members li")).to_have_count(3)
        expect(page.locator("#members .pill.leads")).to_have_count(1)
        expect(page.locator("#members .pill", has_text="follower")).to_have_count(2)
        expect(page.locator("#health")).to_have_text("Healthy")
        expect(page.locator("#members")).not_to_contain_text("unknown")
    expect(pages[1].locator("#members")).to_contain_text("round trip to the leader")
    open_key(pages[1], "page/two")
    pages[1].fill("#value", "from a follower")
    pages[1].click("#save")
    expect(pages[1].locator("#outcome")).to_contain_text("Saved at revision")
    visitor.take_picture(pages[1], "key-phone-dark")
    return pages


def answers(visitor, node):
    """The banner explains a start, warnings, a proxy without a node, and members whose progress is unknown."""
    page = visitor.visit(node, address="#/cluster")
    state = status(node)
    slow = {"code": "slow_disk", "severity": "warning", "member": node, "message": "A sync takes <b>400 ms."}
    full = {"code": "store_full", "severity": "critical", "member": node, "message": "The store is full."}
    even = {"code": "even_voters", "severity": "notice", "message": "Add one."}
    behind = {"code": "behind", "member": node, "message": "It is behind its leader."}
    leaderless = {key: value for key, value in state["cluster"].items() if key != "leader"} | {"id": "another"}
    cases = [
        (503, {"status": 503, "code": "not_ready", "detail": "41 % of the data is read."}, "Starting", "41 %"),
        (403, {"code": "client_certificate_required", "detail": "No certificate."}, "No access", "No certificate."),
        (200, state | {"warnings": [slow]}, "Degraded", "A sync takes <b>400 ms."),
        (200, state | {"warnings": [slow, full]}, "Degraded", "The store is full. The Cluster tab has 1 more"),
        (200, state | {"warnings": [even]}, "Healthy", "All 3 members are up."),
        (200, state | {"warnings": [slow, behind]}, "Behind", "It is behind its leader."),
        (502, None, "Unreachable", "The proxy in front of this node gets no response"),
        (200, state | {"cluster": leaderless}, "No leader", "A leader is being elected"),
    ]
    for code, body, head, text in cases:
        answer = {"json": body} if body else {"body": "<html>", "content_type": "text/html"}
        page.route("**/status", lambda route: route.fulfill(status=code, **answer))
        expect(page.locator("#health")).to_have_text(head)
        expect(page.locator("#health-text")).to_contain_text(text)
        page.unroute("**/status")
    # Released leaders report 0 for a member that has not answered them, and newer ones report nothing.
    for progress in [{"matchIndex": 0, "lag": 88211}, {}]:
        members = [{key: value for key, value in member.items() if member["self"] or key not in ("matchIndex", "lag")}
                   | ({} if member["self"] else progress | {"healthy": False}) for member in state["members"]]
        page.route("**/status", lambda route: route.fulfill(json=state | {"members": members}))
        expect(page.locator("#members .says.bad")).to_have_text([re.compile("^progress unknown")] * 2)
        page.unroute("**/status")
    expect(page.locator("#health")).to_have_text("Healthy")
    page.context.close()


def dead_leader(visitor, page, follower, leader):
    """The progress of a dead leader is unknown to the new one, and never 0."""
    kill(leader)
    wait_until("a new leader", lambda: status(follower)["cluster"].get("leader", {}).get("id") not in (None, leader))
    expect(page.locator("#health")).to_have_text("Degraded", timeout=20000)
    expect(page.locator("#health-text")).to_contain_text(f"Node {leader} is unreachable.")
    go(page, "#/cluster")
    row = page.locator("#members li", has_text=f"Node {leader}").first
    expect(row).to_contain_text("progress unknown", timeout=10000)
    check("index 0" not in row.text_content() and "behind" not in row.text_content(), "a dead leader has 0 entries")
    visitor.take_picture(page, "dead-leader")


def lost_data(visitor, pages, node, leader_url):
    """All pages show that a node has lost its data and has a full disk."""
    # More than fits into the first log file. The node catches up only as far as its snapshots free the log.
    for number in range(12):
        check(ask(f"{leader_url}/kv/large/{number}", "PUT", bytes(300_000))[0] == 201, "a write was refused")
    shutil.rmtree(pathlib.Path(data.name, str(node)))
    process = start(node, "--disk-reserve", str(1 << 40))
    try:
        for page in pages:
            go(page, "#/cluster")
            row = page.locator("#members li", has_text=f"Node {node}").first
            expect(row.locator(".pill.trouble")).to_have_text("disk full", timeout=20000)
            expect(row).to_contain_text("no vote until it has caught up")
            expect(page.locator("#health-text")).to_contain_text(f"The disk of node {node} is full.")
        own = visitor.visit(node, address="#/cluster")
        expect(own.locator("#role")).to_have_text("learner")
        expect(own.locator("#health-text")).to_contain_text(re.compile("lost|full|is lagging behind"))
        visitor.take_picture(own, "lost-data")
        own.context.close()
    finally:
        process.kill()


def unreachable(visitor, page, phone, leader, follower):
    """Without a majority, pages say so. A page whose node restarts goes on by itself."""
    open_key(page, "page/one")
    page.fill("#value", "typed before the restart")
    expect(page.locator("#health-text")).to_contain_text("is unreachable", timeout=20000)
    kill(leader)
    expect(page.locator("#health")).to_have_text("Unreachable", timeout=20000)
    expect(page.locator("#health-text a")).to_have_count(1)
    expect(page.locator("#age")).to_contain_text("ago", timeout=10000)
    visitor.take_picture(page, "unreachable")
    expect(phone.locator("#health")).to_have_text("No leader", timeout=30000)
    expect(phone.locator("#health-text")).to_contain_text("the quorum is lost", timeout=15000)
    open_key(phone, "page/two")
    phone.click("#save")
    expect(phone.locator("#outcome")).to_contain_text("Nothing was changed", timeout=20000)
    visitor.take_picture(phone, "no-leader-phone-dark")
    process = start(leader)
    try:
        expect(page.locator("#health")).to_have_text("Degraded", timeout=30000)
        expect(page.locator("#live")).to_have_text("live", timeout=30000)
        expect(page.locator("#value")).to_have_value("typed before the restart")
        page.click("#save")
        expect(page.locator("#outcome")).to_contain_text("Saved at revision", timeout=20000)
    finally:
        process.kill()


def run(visitor):
    wait_until("three nodes with a leader", lambda: all(ask(f"{url}/readyz")[0] == 200 for url in urls.values()))
    page_keys.run(visitor, present_leader())
    # On a busy machine, the large writes above can cause an election.
    first = present_leader()
    answers(visitor, first)
    others = [node for node in urls if node != first]
    pages = members(visitor, first, others[0])
    pages[0].context.close()
    dead_leader(visitor, pages[1], others[0], first)
    leader = status(others[0])["cluster"]["leader"]["id"]
    follower = next(node for node in others if node != leader)
    page, phone = visitor.visit(leader), visitor.visit(follower, 375, 667, "dark")
    pages[1].context.close()
    if shutil.disk_usage(data.name).free < 1 << 40:
        lost_data(visitor, [page, phone], first, urls[leader])
    else:
        print("skipped: the page with a full disk: this disk is too large")
    unreachable(visitor, page, phone, leader, follower)


def with_dev_cluster(visitor, rast, folder):
    visitor.urls = urls
    cluster = subprocess.Popen(
        [rast, "dev", "--port", str(options.port), "--data", folder],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        run(visitor)
    finally:
        cluster.send_signal(signal.SIGINT)
        try:
            cluster.wait(15)
        except subprocess.TimeoutExpired:
            cluster.kill()


PARTS = {
    "walk": page_walk.run, "teams": page_teams.run,
    "cluster": with_dev_cluster, "access": page_access.run, "members": page_members.run,
    "tokens": page_tokens.run, "history": page_history.run, "secrets": page_secrets.run}
with data, sync_playwright() as play:
    browser = play.chromium.launch(
        executable_path=shutil.which("chromium"),
        # The sandbox works neither as root, nor without user namespaces. The browser reaches only the test's nodes.
        args=["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
        # Chromium needs a home that it can write to.
        env=os.environ | dict.fromkeys(["HOME", "XDG_CONFIG_HOME", "XDG_CACHE_HOME"], data.name))
    visitor = Visitor(browser, options.files, options.pictures)
    try:
        for name in [options.only] if options.only else PARTS:
            PARTS[name](visitor, options.rast.resolve(), pathlib.Path(data.name))
            for context in browser.contexts:
                context.close()
    finally:
        print(*visitor.errors, sep="\n", file=sys.stderr)
        browser.close()
check(not visitor.errors, "the browser reported these errors")
print("check-page: passed")
