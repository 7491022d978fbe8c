"""Scenarios on a healthy cluster. Each runs once per variant."""
import itertools
import json
import random
import ssl
import threading

from faulty_proxy import LOST_RESPONSE, SLOW_RESPONSE, FaultyProxy
from lib.cluster import Process, call, free_port, wait_until
from remote import equal, integer


def keys_and_values_round_trip(site, rast):
    chance = random.Random(1)
    pieces = [*"/.%+?#&= \\\"'\n\r\t\0é\u2028\ufeff😀", "..", "%2F", "e\u0301", "9007199254740993"]
    generated = ["odd" + "".join(chance.choices(pieces, k=6)) for _ in range(12)]
    for key in [".", "..", "/", "a/../b", "a//b/", "%", "%2e", "\ufeff", "\ufeffa", "__proto__", "é" * 512, *generated]:
        revision = rast.put(key, key, if_absent=True)
        equal(rast.get(key), key)
        equal([(each["key"], each["value"], each["revision"]) for each in rast.list(key)], [(key, key, revision)])
        equal(rast.delete(key), True)
    for data, text in [(b"", ""), (bytes(range(256)) * 4096, None)]:
        rast.put("bytes", data)
        entry = rast.entry("bytes")
        equal((entry["data"], entry["value"]), (data, text))
    rast.put("bytes", b"caf\xe9")
    assert "use entry()" in rast.start("get", "bytes").fails("argument")
    equal((rast.get("absent"), rast.entry("absent"), rast.delete("absent")), (None, None, False))


def counters_have_64_bits(site, rast):
    for key in ["counter", "."]:
        equal(rast.add(key, integer(2**63 - 2), ttl="1h"), 2**63 - 2)
        equal(rast.add(key), 2**63 - 1)
        assert rast.entry(key)["ttl"] > 3000
        rast.start("add", key).fails("counter_overflow")
        result = rast.transaction({"if": [{"key": key, "value": integer(2**63 - 1)}],
                                   "then": [{"add": {"key": key, "by": integer(-2**53 - 1)}}]})
        equal(result["results"][0]["add"]["value"], 2**63 - 2**53 - 2)
        rast.delete(key)
        equal(rast.add(key, integer(-2**63)), -2**63)
        rast.delete(key)


def expire_renews_the_ttl_and_keeps_the_value(site, rast):
    for key in ["session", "."]:
        first = rast.put(key, "ada", ttl="1m")
        revision = rast.expire(key, 3600)
        entry = rast.entry(key)
        equal((entry["value"], entry["revision"], entry["ttl"] > 3000), ("ada", revision, True))
        rast.start("expire", key, "1m", if_revision=first).fails("condition_failed")
        rast.expire(key, "none")
        equal(rast.entry(key).get("ttl"), None)
        rast.delete(key)
        rast.start("expire", key, "1m").fails("key_not_found")


def conditions_use_the_revision_of_the_key(site, rast):
    for key in ["swap", ".."]:
        revision = rast.put(key, "1", ttl="1h", if_revision=0)
        rast.put("other", "x")
        equal(rast.entry(key)["revision"], revision)
        assert rast.entry(key)["ttl"] > 3000
        rast.start("put", key, "2", if_absent=True).fails("condition_failed")
        latest = rast.put(key, "2", if_revision=revision)
        rast.start("put", key, "3", if_revision=revision).fails("condition_failed")
        rast.start("delete", key, if_revision=revision).fails("condition_failed")
        equal(rast.delete(key, if_revision=latest), True)


def large_results_are_complete(site, rast):
    keys = [f"many/{number:04}" for number in range(1800)]
    # Each response exceeds the size that nodes store for an idempotency key.
    for part in (keys[:900], keys[900:]):
        rast.transaction({"then": [{"put": {"key": key, "value": "x", "previous": True}} for key in part]})
    equal([entry["key"] for entry in rast.list("many/")], keys)
    equal(rast.call("GET", "/kv?prefix=many/&count")["count"], 1800)
    equal(rast.delete_prefix("many/"), 1800)


def a_repeat_of_a_write_with_a_large_response_is_not_applied(site, rast):
    drains = f"drains/{rast.name}"
    rast.put("inbox/large", "x" * 100_000)
    drain = {"then": [
        {"add": {"key": drains, "by": 1}}, {"list": {"prefix": "inbox/"}}, {"delete": {"prefix": "inbox/"}}]}
    with FaultyProxy(site.cluster) as proxy:
        client = rast.another(endpoints=proxy.url)
        equal(client.transaction(drain)["results"][1]["list"]["count"], 1)
        # A late copy of the first attempt would have a small response, because the inbox is empty now.
        late = next(each for each in proxy.requests if each["path"].startswith("/txn"))
        call(site.cluster.ports[1], "POST", late["path"], late["body"], dict(late["headers"]), 30, site.secrets.context)
        equal(rast.get(drains), "1")

        rast.put("inbox/large", "x" * 100_000)
        proxy.faults = iter([LOST_RESPONSE])
        equal(client.transaction(drain)["results"][1]["list"]["count"], 1)
        equal(rast.get(drains), "2")


def a_prefix_that_ends_within_a_name_deletes_only_on_request(site, rast):
    for key in ["tenants/1/a", "tenants/10/a", "tenants/2/a", "tenants/20/a"]:
        rast.put(key, "x")
    rast.start("delete_prefix", "tenants/1").fails("partial_prefix")
    rast.start("transaction", {"then": [{"delete": {"prefix": "tenants/1"}}]}).fails("partial_prefix")
    equal(rast.delete_prefix("tenants/1", partial=True), 2)
    rast.transaction({"then": [{"delete": {"prefix": "tenants/2", "partial": True}}]})
    equal(rast.list("tenants/"), [])


def call_reaches_the_administration_routes(site, rast):
    admin = rast.another(token=site.secrets.admin)
    for path in ["/status", "/token", "/usage", "/usage/clients", "/quotas", "/leases", "/cluster/members"]:
        assert admin.call("GET", path), path
    admin.call("POST", "/cluster/tokens", {"name": rast.name, "admin": True})
    rast.start("call", "GET", "/cluster/tokens").fails("forbidden")


def wrong_arguments_send_nothing(site, rast):
    with FaultyProxy(site.cluster) as proxy:
        start = rast.another(endpoints=proxy.url).start
        calls = [
            *(start("put", "k", value) for value in ({"workers": 4}, 4, None, ["x"], "\ud800")),
            *(start("get", key) for key in ("", None, 4, "\ud800")),
            *(start("add", "k", amount) for amount in (1.5, "1", True, 1e18)),
            *(start("delete_prefix", prefix) for prefix in ("", None)),
            *(start("transaction", each) for each in ({"than": []}, {"then": {}}, {"if": ["k"]}, [])),
            start("transaction", {"then": [{"put": {"key": "k", "value": b"x"}}]}),
            start("put", "k", "v", tll="30s"), start("put", "k", "v", ttl=True),
            start("put", "k", "v", if_absent="no"), start("put", "k", "v", if_revision="4"),
            start("put", "k", "v", if_revision=4, if_absent=True), start("put", "k", "v", headers={"A": "b\r\nC: d"}),
            start("list", None), start("list", "\ud800"), start("watch", "k", since="soon"),
            start("lock", "lock/k", ttl=0.01), start("lock", "lock/k", timeout="5s"),
            *(start("lock", key) for key in ("", "report", "jobs/report", "lock", "lock/", "lock/..")),
            *(start("lock", f"{a}/{b}/k") for a in ("lock", "election") for b in ("lock", "election")),
            start("follow", None), start("delete_prefix", "k", partial="no"),
            start("register", "k", 8080), start("call", "GET", "status")]
        for each in calls:
            each.fails("argument")
        equal(proxy.requests, [])


def wrong_transaction_fields_send_nothing(site, rast):
    with FaultyProxy(site.cluster) as proxy:
        rast = rast.another(endpoints=proxy.url)
        for part, item, path in [
            ("then", {"set": {"key": "k"}}, "set"), ("then", {"delete": "k"}, "delete"),
            ("then", {"put": {"key": "k", "value": "v", "tll": "30s"}}, "put/tll"),
            ("then", {"put": {"key": "k", "value": {"workers": 4}}}, "put/value"),
            ("else", {"add": {"key": "k", "by": 1.5}}, "add/by"), ("else", {"get": {"key": None}}, "get/key"),
            ("if", {"key": "k", "exists": "no"}, "exists"), ("if", {"key": "k", "revision": True}, "revision"),
            ("if", {"key": "k", "value": {"gte": 5}}, "value/gte"), ("if", {"constructor": 1}, "constructor"),
        ]:
            assert f"/{part}/0/{path}" in rast.start("transaction", {part: [item]}).fails("argument")
        equal(proxy.requests, [])


def transactions_accept_every_field(site, rast):
    lease = rast.call("POST", "/leases", {"ttl": "1h"})["id"]
    revision = rast.put("tx/a", "5", lease=lease)
    prefix = {"base64": "dHgv"}
    comparisons = [
        {"revision": revision}, {"createdRevision": {"gt": 0, "le": revision}}, {"version": {"eq": 1, "ne": 2}},
        {"value": "5"}, {"value": {"base64": "NQ=="}}, {"value": {"ge": 5, "lt": 6}}, {"value": {"ne": prefix}},
        {"lease": lease}, {"lease": {"eq": lease, "ne": "0"}}]
    conditions = [{"key": "tx/a", **each} for each in comparisons]
    conditions.append({"prefix": prefix, "start": "t", "end": "u", "exists": True})
    listed = {"value": "x", "encoding": "utf-8", "contentType": "a/b",
              "revision": 2, "createdRevision": 2, "version": 1}
    operations = [
        {"put": {"keyBase64": "dHgvYg==", "base64": "/w==", "ttl": 600.5, "previous": True}},
        {"put": listed | {"key": "tx/c"}},
        {"add": {"key": "tx/d", "by": 2, "lease": lease}}, {"expire": {"key": "tx/a", "ttl": "1h"}},
        {"delete": {"key": "tx/e", "previous": True}}, {"delete": {"keyBase64": "dHgvZg=="}},
        {"get": {"key": "tx/a"}}, {"list": {"prefix": prefix, "limit": 1}}, {"count": {"start": "t", "end": "u"}}]
    rast.transaction({"if": conditions, "then": operations, "else": [{"delete": {"prefix": prefix}}]})
    equal(rast.delete_prefix("tx/"), 4)


def endpoints_are_completed_or_refused(site, rast):
    equal(rast.another(endpoints=" localhost:1, [::1],http://localhost/a/,localhost:1").endpoints,
          ["https://localhost:1", "https://[::1]:8001", "http://localhost/a"])
    for text in [",", "8001", "ftp://localhost", "localhost:65536", "https://me:secret@localhost", "localhost/?secret"]:
        assert "secret" not in rast.start("connect", endpoints=text).fails("argument")
    chance = random.Random(2)
    pieces = ["http://", "localhost", "[::1]", ":1", ":", "/", "/a", ".", ",", " ", "é", "["]
    for _ in range(100):
        result = rast.start("connect", endpoints="".join(chance.choices(pieces, k=3))).result()
        if result.get("code") != "argument":
            equal(rast.another(endpoints=result["value"]).endpoints, result["value"])


def token_files_are_read_as_editors_save_them(site, rast):
    file = site.folder / "edited.token"
    for encoding in ["utf-8-sig", "utf-16"]:
        file.write_bytes(f" {site.token}\r\n".encode(encoding))
        equal(rast.another(token_file=str(file)).get("absent"), None)
    for text in ["", f"token: {site.token}", json.dumps({"secret": site.token}), site.token * 1000]:
        file.write_text(text)
        assert site.token not in rast.start("connect", token_file=str(file)).fails("argument")
    for options in [{"token_file": site.token}, {"token": f"{site.token}\nx"}, {"tokn": site.token}]:
        assert site.token not in rast.start("connect", **options).fails("argument")


def credential_files_are_pem_and_a_missing_one_is_not_named(site, rast):
    text, file = site.secrets.ca.read_text(), site.folder / "edited.pem"
    file.write_bytes(text.replace("\n", "\r\n").encode("utf-8-sig"))
    equal(rast.another(cacert=str(file)).get("absent"), None)
    for content in [b"", ssl.PEM_cert_to_DER_cert(text)]:
        file.write_bytes(content)
        assert "is not PEM" in rast.start("connect", cacert=str(file)).result()["text"]
    for bundle in [text + "  " + text.replace("\n", "\n  "), text.rstrip() + text, text.replace("\n", "\r")]:
        file.write_bytes(bundle.encode())
        assert "is indented or joined" in rast.start("connect", cacert=str(file)).result()["text"]
    for option in ["token_file", "cacert", "cert"]:
        message = rast.start("connect", **{option: str(site.folder / "s3cret.pem")}).result()["text"]
        assert "does not exist" in message and "s3cret" not in message, message
    rast.start("connect", key=str(file)).fails("argument")


def connections_are_reused(site, rast):
    with FaultyProxy(site.cluster) as proxy:
        rast = rast.another(endpoints=proxy.url)
        for _ in range(12):
            rast.get("absent")
        assert len({request["port"] for request in proxy.requests}) <= 4


def a_lost_response_does_not_repeat_a_write(site, rast):
    key = f"once/{rast.name}"
    with FaultyProxy(site.cluster) as proxy:
        rast = rast.another(endpoints=proxy.url)
        proxy.faults = itertools.cycle([LOST_RESPONSE, None])
        rast.put(key, "10", if_absent=True)
        equal(rast.add(key), 11)
        rast.start("put", key, "0", if_absent=True).fails("condition_failed")
        equal(rast.delete(key), True)

        # This route accepts no idempotency key, so a retry would report that the token does not exist.
        site.run("token", "create", f"once-{rast.name}", "--grant", "once/:r")
        proxy.faults = iter([LOST_RESPONSE])
        admin = rast.another(endpoints=proxy.url, token=site.secrets.admin)
        admin.start("call", "DELETE", f"/cluster/tokens/once-{rast.name}").fails("unreachable", may_be_applied=True)


def a_slow_search_is_not_started_again(site, rast):
    with FaultyProxy(site.cluster) as proxy:
        proxy.faults, proxy.faulty_methods = itertools.repeat(SLOW_RESPONSE), {"GET"}
        admin = rast.another(endpoints=proxy.url, token=site.secrets.admin, timeout=30)
        equal(admin.call("GET", "/kv?prefix=unchanged/&history")["changes"], [])
        equal(sum("history" in request["path"] for request in proxy.requests), 1)


def errors_say_whether_a_write_may_be_applied(site, rast):
    absent_node = f"https://127.0.0.1:{free_port()}"
    rast.another(endpoints=absent_node, timeout=0.1).start("put", "k", "v").fails("unreachable")
    refusal = (401, {"code": "unauthorized", "detail": f"a proxy quotes {site.token}"})
    with FaultyProxy(site.cluster) as proxy:
        rast = rast.another(endpoints=proxy.url)
        for fault, is_in_doubt in [
            ((503, {"code": "no_leader"}), False), ((429, {"code": "overloaded"}), False),
            ((504, {"outcome": "not_applied"}), False), ((504, {"outcome": "unknown"}), True),
            ((503, "the page of a proxy"), True), (LOST_RESPONSE, True),
        ]:
            proxy.faults = itertools.chain([fault], itertools.repeat(refusal))
            assert site.token not in rast.start("put", "k", "v").fails("unauthorized", is_in_doubt)
        proxy.faults = itertools.repeat((524, "the page of a proxy"))
        rast.start("put", "k", "v").fails("524", may_be_applied=True)
        proxy.faults = itertools.repeat((507, {"code": "store_full"}))
        rast.start("put", "k", "v").fails("store_full")


def watch_events_name_their_author(site, rast):
    key = f"authors/{rast.name}"
    revision = rast.put(key, "1", ttl=1)
    watch = rast.start("watch", key, since=revision - 1)
    equal([watch.next()["by"], watch.next()["by"]], ["app", None])


def a_watch_resumes_after_its_last_complete_event(site, rast):
    def line(kind, position):
        event = {"event": kind, "id": position, "revision": 5, "key": "é\u2028"}
        return json.dumps(event, ensure_ascii=False).encode() + b"\n"
    with FaultyProxy(site.cluster) as proxy:
        proxy.faults = iter([
            b"", line("delete", "5.0") + line("expire", "5")[:-5],
            line("expire", "5") + line("progress", "7") + line("lagging", "9"), (410, {"code": "compacted"})])
        watch = rast.another(endpoints=proxy.url).start("watch", "")
        events = [watch.next(), watch.next()]
        equal([(event["type"], event["key"]) for event in events], [("delete", "é\u2028"), ("expire", "é\u2028")])
        watch.fails("compacted")
        equal([each["headers"]["Last-Event-ID"] for each in proxy.requests if each["path"].startswith("/watch")],
              [None, "4", "5.0", "7"])


def follow_applies_whole_revisions_and_reloads_after_a_gap(site, rast):
    prefix = f"followed/{rast.name}/"
    revision = rast.put(f"{prefix}b", "listed")

    def line(kind, position, name="", value="", encoding="utf-8"):
        event = {"event": kind, "id": position, "revision": int(float(position)), "key": prefix + name}
        if kind == "put":
            event |= {"value": value, "encoding": encoding, "contentType": "a/b", "createdRevision": 2, "version": 1}
        return json.dumps(event).encode() + b"\n"

    def held_back(*responses):
        """Each response waits until the state before it has been seen, so that `follow` skips none."""
        for response in responses:
            seen.acquire(timeout=60)
            yield response

    def expect(**values):
        equal(list(follow.next().items()), [(prefix + name, value) for name, value in values.items()])
        seen.release()

    seen = threading.Semaphore(0)
    first, second = revision + 1, revision + 2
    with FaultyProxy(site.cluster) as proxy:
        proxy.faults = itertools.chain(
            held_back(line("put", f"{first}.0", "c", "1")),
            [line("progress", f"{first}.0") + line("put", f"{first}", "a", "1")],
            held_back(line("delete", f"{second}.0", "b") + line("put", f"{second}", "c", "/w==", "base64"),
                      line("put", f"{second + 1}.0", "d", "half of a transaction")),
            [(410, {"code": "compacted"})], itertools.repeat(line("progress", f"{revision}")))
        client = rast.another(endpoints=proxy.url)
        follow = client.start("follow", prefix)
        expect(b="listed")
        expect(a="1", b="listed", c="1")
        expect(a="1")
        expect(b="listed")
        client.close()
        equal(sum(each["path"].startswith("/kv?") and "limit" not in each["path"] for each in proxy.requests), 2)


def a_block_fails_only_if_its_lock_was_lost(site, rast):
    key = f"election/{rast.name}"
    for lose in [lambda: rast.delete(key), lambda: rast.call("DELETE", f"/leases/{held['lease']}")]:
        lock = rast.start("lock", key, ttl=60)
        held = lock.next()
        rast.put("attached", "x", lease=held["lease"])
        lose()
        lock.release_lost()
        equal(rast.get("attached"), None)

    with FaultyProxy(site.cluster) as proxy:
        lock = rast.another(endpoints=proxy.url).start("lock", key, ttl=60)
        guard = lock.next()["guard"]
        rast.put(key, "a new address", ttl="keep")
        equal(rast.transaction({"if": [guard]})["succeeded"], True)
        # The repeated revocation finds no lease.
        proxy.faulty_methods = {"DELETE"}
        proxy.faults = iter([LOST_RESPONSE])
        lock.release()
    equal(rast.get(key), None)


def a_late_request_that_recreates_a_lock_does_not_hide_its_loss(site, rast):
    key = f"lock/late/{rast.name}"
    with FaultyProxy(site.cluster) as proxy:
        proxy.faults = iter([None, LOST_RESPONSE])
        lock = rast.another(endpoints=proxy.url).start("lock", key, ttl=60)
        lease = lock.next()["lease"]
        # The renewals must not see the key while it is absent.
        proxy.faults = itertools.repeat((503, {"code": "no_leader"}))
        rast.delete(key)
        rast.call("POST", f"/{key}?lease={lease}")
        proxy.faults = iter(())
        equal(lock.next(), "lost")
        lock.release_lost()


def locks_exclude_the_command_and_report_their_loss(site, rast):
    key = f"lock/{rast.name}"
    first = rast.start("lock", key, ttl=60)
    held = first.next()
    words = ["lock", rast.name, "--wait", "2m", "--hold", "10m", "--timeout", "30s", "--", "true"]
    command = Process("lock", [site.cluster.rast, *words], site.folder, site.environment)
    wait_until("the command waits", lambda: rast.call("GET", f"/{key}")["waiters"])
    rast.start("lock", key, timeout=0.3).fails("lock_timeout")
    equal(command.poll(), None)
    equal(rast.transaction({"if": [held["guard"]]})["succeeded"], True)
    first.release()
    equal(command.wait(30), 0)
    equal(rast.transaction({"if": [held["guard"]]})["succeeded"], False)

    second = rast.start("lock", key, ttl=600)
    rast.start("lock", key, timeout=0).fails("lock_timeout")
    rast.delete(key)
    assert second.next()["fence"] > held["fence"]
    for write in [
        rast.start("put", key, "x"), rast.start("put", key, "x", ttl="1h"), rast.start("expire", key, "1h"),
        rast.start("transaction", {"then": [{"put": {"key": key, "value": "x"}}]}),
    ]:
        assert "ttl=keep" in write.fails("lock_held")
    rast.delete(key)
    rast.put(key, "another holder")
    equal(second.next(), "lost")
    equal(second.is_held(), False)
    second.release_lost()
    equal(rast.get(key), "another holder")


def a_registration_returns_but_overwrites_nobody(site, rast):
    rast.put("service", "an earlier process")
    registration = rast.start("register", "service", "here", ttl=3)
    registration.next()
    equal(rast.get("service"), "here")
    rast.put("service", "a later process")
    wait_until("the client notices", lambda: "was overwritten" in rast.driver.log.read_text())
    equal(rast.get("service"), "a later process")
    rast.delete("service")
    wait_until("the key is back", lambda: rast.get("service") == "here")
    registration.release()
    equal(rast.get("service"), None)


ALL = [
    keys_and_values_round_trip, counters_have_64_bits, conditions_use_the_revision_of_the_key,
    large_results_are_complete, call_reaches_the_administration_routes, wrong_arguments_send_nothing,
    wrong_transaction_fields_send_nothing, transactions_accept_every_field,
    endpoints_are_completed_or_refused, token_files_are_read_as_editors_save_them, connections_are_reused,
    a_lost_response_does_not_repeat_a_write, errors_say_whether_a_write_may_be_applied,
    a_slow_search_is_not_started_again, watch_events_name_their_author, expire_renews_the_ttl_and_keeps_the_value,
    a_watch_resumes_after_its_last_complete_event, locks_exclude_the_command_and_report_their_loss,
    a_registration_returns_but_overwrites_nobody, a_repeat_of_a_write_with_a_large_response_is_not_applied,
    a_prefix_that_ends_within_a_name_deletes_only_on_request, credential_files_are_pem_and_a_missing_one_is_not_named,
    follow_applies_whole_revisions_and_reloads_after_a_gap, a_block_fails_only_if_its_lock_was_lost,
    a_late_request_that_recreates_a_lock_does_not_hide_its_loss,
]
