"""A contender of check-locks that uses AsyncRast."""
import asyncio
import sys

from rast import AsyncRast, RastError


async def compete() -> None:
    async with AsyncRast() as client:
        has_input = True
        while has_input:
            try:
                async with client.lock("lock/shared") as lock:
                    print(lock.fence, flush=True)
                    has_input = bool(await asyncio.to_thread(sys.stdin.readline))
            except RastError as error:
                # An outage can keep the package from confirming the lock after the block.
                if error.code != "lock_lost":
                    raise


asyncio.run(compete())
