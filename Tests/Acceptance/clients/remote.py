"""Controls a client in another process, so that one scenario can test every variant.

A driver reads commands as JSON lines, runs them concurrently, and prints their results as JSON lines.
"""
import itertools
import json
import queue
import subprocess
import threading

from lib.cluster import die_with_parent


def equal(found, expected):
    assert found == expected, f"expected {expected!r:.500}, but found {found!r:.500}"


def integer(number):
    """An argument that JavaScript receives as a bigint."""
    return {"$integer": str(number)}


def decode(document):
    if "$bytes" in document:
        return bytes.fromhex(document["$bytes"])
    return int(document["$integer"]) if "$integer" in document else document


class Driver:
    def __init__(self, name, command, folder, environment):
        self.name = name
        self.log = folder / f"{name}.log"
        self.numbers = itertools.count()
        self.results = {}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, cwd=folder, env=environment, stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=log, preexec_fn=die_with_parent)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            result = json.loads(line, object_hook=decode)
            self.results[result["number"]].put(result)

    def start(self, client, method, *arguments, **options):
        number = next(self.numbers)
        self.results[number] = queue.Queue()
        command = {"number": number, "client": client, "method": method, "arguments": arguments, "options": options}
        self.process.stdin.write(json.dumps(command, default=lambda data: {"$bytes": data.hex()}).encode() + b"\n")
        self.process.stdin.flush()
        return Call(self, number, f"{self.name}: {method}{arguments!r:.100}")

    def stop(self):
        self.process.kill()
        self.process.wait()


class Call:
    """A running call. Watches, locks and registrations have multiple results."""

    def __init__(self, driver, number, description):
        self.driver = driver
        self.number = number
        self.description = description
        self.results = driver.results[number]

    def result(self, seconds=60):
        try:
            return self.results.get(timeout=seconds)
        except queue.Empty:
            raise AssertionError(f"{self.description} has no result after {seconds} s") from None

    def next(self, seconds=60):
        result = self.result(seconds)
        assert "code" not in result, f"{self.description}: {result}"
        return result["value"]

    def fails(self, code, may_be_applied=False):
        """Returns the error's text."""
        result = self.result()
        found = (result.get("code"), result.get("may_be_applied"))
        assert found == (code, may_be_applied), f"{self.description}: {result}"
        return result["text"]

    def is_held(self):
        return self.driver.start(None, "is_held", self.number).next()

    def release(self):
        self.driver.start(None, "release", self.number).next()
        equal(self.next(), "released")

    def release_lost(self):
        """Leaves the block of a lock that was lost, whether or not its holder has been notified yet."""
        self.driver.start(None, "release", self.number).next()
        while (result := self.result()).get("value") == "lost":
            pass
        equal((result.get("code"), result.get("may_be_applied")), ("lock_lost", True))


class Client:
    """Has the methods of `Rast`. `start` runs one of them in the background."""

    def __init__(self, driver, **options):
        self.driver = driver
        self.name = driver.name
        connecting = driver.start(None, "connect", **options)
        self.number = connecting.number
        self.endpoints = connecting.next()

    def another(self, **options):
        return Client(self.driver, **options)

    def start(self, method, *arguments, **options):
        return self.driver.start(self.number, method, *arguments, **options)

    def __getattr__(self, method):
        return lambda *arguments, **options: self.start(method, *arguments, **options).next()
