"""Uses the client until the file `stop` exists, and prints a line for each result. load.mjs does the same."""
import os
import threading
import time
import traceback
from collections.abc import Callable

from rast import Rast

rast = Rast()
ODD_KEY = "odd/a b+%?#&/../Zürich"


def report(*words: object) -> None:
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def count() -> None:
    report("count", rast.add("count"))
    time.sleep(0.03)


def increment_under_lock() -> None:
    with rast.lock("lock", ttl=5) as lock:
        number = int(rast.get("locked") or 0) + 1
        write = {"if": [lock.guard], "then": [{"put": {"key": "locked", "value": str(number)}}]}
        if rast.call("POST", "/txn", write)["succeeded"]:
            report("lock", number, lock.fence)
    time.sleep(0.05)


def follow() -> None:
    for values in rast.follow("config/", poll=0.5):
        report("cache", len(values), *set(values.values()))


def repeat(action: Callable[[], None]) -> None:
    try:
        while not os.path.exists("stop"):
            action()
    except Exception:
        traceback.print_exc()
        os._exit(1)


rast.put(ODD_KEY, "Å\u2028")
assert next(rast.follow(ODD_KEY)) == {ODD_KEY: "Å\u2028"} and rast.get("absent") is None
is_renewed = False
while not is_renewed:
    with rast.lock("python/lock", ttl=2) as kept:
        # Only keepalives hold it for longer than its TTL. A stalled machine can lose it.
        time.sleep(2.1)
        is_renewed = kept.is_held
        rast.call("DELETE", "/kv/python/lock")
        while kept.is_held:
            time.sleep(0.05)
threading.Thread(target=repeat, args=[follow], daemon=True).start()
writers = [threading.Thread(target=repeat, args=[action]) for action in (count, count, increment_under_lock)]
for writer in writers:
    writer.start()
for writer in writers:
    writer.join()
