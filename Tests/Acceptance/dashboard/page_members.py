# Tests the dashboard's changes of members. New nodes start with the command that the page shows.
import re
import shlex

from playwright.sync_api import expect

from lib.cluster import SMALL_FILES, Cluster, free_port, wait_until


def run(visitor, rast, folder):
    cluster = Cluster("changing", rast, folder, *SMALL_FILES)
    visitor.urls = {node: cluster.url(node) for node in cluster.ports}
    try:
        cluster.start(*cluster.ports)
        cluster.wait_until_ready()
        leader = cluster.leader()
        follower, other = (node for node in cluster.ports if node != leader)
        page = visitor.visit(follower, address="#/cluster")
        formats(page, cluster.status(follower))
        growing(visitor, page, cluster)
        shrinking(visitor, page, cluster)
        page.context.close()
        replacing(visitor, visitor.visit(follower, 375, 667, "dark", "#/cluster"), cluster, leader, other)
    finally:
        cluster.kill()


def choose(page, node, action, now, afterwards):
    """Opens the dialog, and checks its numbers: voters, majority, healthy voters, and those that may fail."""
    page.click(f"[aria-label='Change node {node}']" if node else "#add-member")
    page.select_option("#member-action", action)
    expect(page.locator("#quorum td")).to_have_text([str(cell) for row in zip(now, afterwards) for cell in row])


def confirm(page, text):
    page.click("#member-yes")
    expect(page.locator("#done")).to_contain_text(text)


def add(page, cluster, node):
    """Completes the open dialog with a new address. Returns a function that starts the node."""
    cluster.ports[node] = free_port()
    page.fill("#member-url", cluster.url(node))
    confirm(page, "rast serve --join")
    words = shlex.split(page.text_content("#done pre").replace("DIR", cluster.data(node).name))
    return lambda: cluster.spawn(node, [cluster.rast, *words[1:]])


def row(page, node):
    return page.locator("#members li", has=page.get_by_text(f"Node {node}", exact=True))


def formats(page, status):
    fact = page.locator("#facts div", has_text="Format").locator("dd")
    status["cluster"]["format"] = {"active": 9, "supported": 10, "heldBackBy": [{"id": 3, "reason": "old_version"}]}
    page.route("**/status", lambda route: route.fulfill(json=status))
    expect(fact).to_have_text("9 of 10, held back by node 3")
    page.unroute("**/status")
    expect(fact).to_have_text(re.compile(r"^\d+$"))


def growing(visitor, page, cluster):
    choose(page, None, "learner", [3, 2, 3, 1], [3, 2, 3, 1])
    page.fill("#member-url", cluster.url(1))
    page.click("#member-yes")
    expect(page.locator("#member-error")).to_contain_text("member_exists")
    start = add(page, cluster, 4)
    expect(row(page, 4)).to_contain_text("never started")
    visitor.take_picture(page, "member-added")
    start()
    expect(row(page, 4)).to_contain_text("up to date")
    expect(page.locator("#health")).to_have_text("Healthy")
    choose(page, 4, "promote", [3, 2, 3, 1], [4, 3, 4, 1])
    expect(page.locator("#member-effect")).to_contain_text("4 voters are no safer than 3")
    visitor.take_picture(page, "promote")
    confirm(page, "Node 4 is a voter.")
    expect(page.locator("#warnings pre")).to_contain_text("rast ")
    expect(row(page, 4)).to_contain_text("follower")


def shrinking(visitor, page, cluster):
    choose(page, 4, "demote", [4, 3, 4, 1], [3, 2, 3, 1])
    page.route("**/demote?*", lambda route: route.abort(), times=1)
    page.click("#member-yes")
    expect(page.locator("#member-error")).to_contain_text("may still happen")
    confirm(page, "Node 4 is a learner.")
    expect(row(page, 4)).to_contain_text("read replica")
    expect(page.locator("#warnings li")).to_have_count(0)
    visitor.urls[4] = cluster.url(4)
    own = visitor.visit(4, address="#/cluster")
    choose(page, 4, "remove", [3, 2, 3, 1], [3, 2, 3, 1])
    confirm(page, "Node 4 is removed.")
    expect(page.locator("#members li")).to_have_count(3)
    expect(own.locator("#health")).to_have_text("Removed")
    own.context.close()
    cluster.stop(4)


def replacing(visitor, page, cluster, healthy, dead):
    """Beside a dead voter, a healthy one cannot be removed. The dead one can be replaced."""
    cluster.running.pop(dead).kill()
    expect(page.locator("#warnings")).to_contain_text(f"rast members replace {dead}")
    visitor.take_picture(page, "warning-phone-dark")
    choose(page, healthy, "remove", [3, 2, 2, 0], [2, 2, 1, "no quorum"])
    expect(page.locator("#member-yes")).to_be_disabled()
    visitor.take_picture(page, "unsafe-phone-dark")
    page.click("#member-no")
    choose(page, dead, "replace", [3, 2, 2, 0], [3, 2, 3, 1])
    visitor.take_picture(page, "replace-phone-dark")
    start = add(page, cluster, 5)
    expect(page.locator("#members")).to_contain_text(f"replaces node {dead}")
    start()
    expect(row(page, dead)).to_have_count(0)
    expect(page.locator("#health-text")).to_have_text("All 3 members are up.")
    wait_until("the new node votes", lambda: cluster.status(5)["node"]["role"] != "learner")
