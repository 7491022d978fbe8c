"""Follows a key and waits for a lock, with a timeout that an outage soon exceeds. standby.mjs does the same."""
import os
import threading

from rast import Rast

rast = Rast(timeout=0.2)


def follow() -> None:
    for values in rast.follow("standby/", 0.2, lambda _: report("stale")):
        report(f"value {values['standby/a']}")


def report(line: str) -> None:
    os.write(1, f"{line}\n".encode())


threading.Thread(target=follow).start()
with rast.lock("lock/standby"):
    report("lock")
