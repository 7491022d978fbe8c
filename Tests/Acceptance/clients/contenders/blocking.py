"""A contender of check-locks that uses Rast."""
import sys

from rast import Rast, RastError

with Rast() as client:
    has_input = True
    while has_input:
        try:
            with client.lock("lock/shared") as lock:
                print(lock.fence, flush=True)
                has_input = bool(sys.stdin.readline())
        except RastError as error:
            # An outage can keep the package from confirming the lock after the block.
            if error.code != "lock_lost":
                raise
