"""The clients of Benchmarks/locks: tasks of one process that pass one lock among them.

Arguments: the kind of client, the number of tasks, the acquisitions per task, and the ports of the nodes.
The kind `command` runs the `rast` in LOCK_PROGRAM. Prints the seconds that all acquisitions took.
"""
import asyncio
import contextlib
import functools
import json
import os
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Callable
from typing import Any

# Acquires the lock, and gives a number that must be higher for each holder.
Lock = Callable[[], contextlib.AbstractAsyncContextManager[int]]


class Connection:
    """A minimal client of HTTP/1.1, so that the servers dominate the result."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    async def ask(self, line: str, body: str = "") -> Any:
        self.writer.write(f"{line} HTTP/1.1\r\nHost: node\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        head = (await self.reader.readuntil(b"\r\n\r\n")).lower()
        length = int(head.partition(b"content-length:")[2].partition(b"\r")[0])
        content = await self.reader.readexactly(length)
        if not head.startswith(b"http/1.1 2"):
            raise SystemExit(f"{line} fails: {content!r}")
        return json.loads(content)

    @contextlib.asynccontextmanager
    async def route(self, ttl: str) -> AsyncIterator[int]:
        lock = await self.ask(f"POST /lock/bench?ttl={ttl}&wait=5m")
        yield lock["revision"]
        await self.ask(f"DELETE /leases/{lock['lease']}?redirect=no")

    @contextlib.asynccontextmanager
    async def etcd(self) -> AsyncIterator[int]:
        lease = (await self.ask("POST /v3/lease/grant", '{"TTL":60}'))["ID"]
        lock = await self.ask("POST /v3/lock/lock", f'{{"name":"YmVuY2g=","lease":"{lease}"}}')
        yield int(lock["header"]["revision"])
        await self.ask("POST /v3/lease/revoke", f'{{"ID":"{lease}"}}')


async def package_lock(ports: list[int], stack: contextlib.AsyncExitStack) -> Lock:
    from rast import AsyncRast

    client = await stack.enter_async_context(AsyncRast([f"http://127.0.0.1:{port}" for port in ports]))

    @contextlib.asynccontextmanager
    async def lock() -> AsyncIterator[int]:
        async with client.lock("lock/bench", ttl=60) as held:
            yield held.fence or 0

    return lock


async def pass_lock(locks: list[Lock], turns: int) -> None:
    tokens: list[int] = []

    async def wait(lock: Lock) -> None:
        for _ in range(turns):
            async with lock() as token:
                tokens.append(token)

    await asyncio.gather(*map(wait, locks))
    check_tokens(tokens, len(locks) * turns)


async def run_commands(waiters: int, turns: int) -> None:
    """Each job appends its fencing token to one file while it holds the lock."""
    command = [os.environ["LOCK_PROGRAM"], "lock", "bench", "--ttl", "60s", "--", "printenv", "RAST_LOCK_REVISION"]
    with tempfile.TemporaryFile("a+") as tokens:
        async def wait() -> None:
            for _ in range(turns):
                process = await asyncio.create_subprocess_exec(*command, stdout=tokens, stderr=asyncio.subprocess.PIPE)
                _, errors = await process.communicate()
                if process.returncode:
                    raise SystemExit(errors.decode())

        await asyncio.gather(*(wait() for _ in range(waiters)))
        tokens.seek(0)
        check_tokens([int(line) for line in tokens], waiters * turns)


def check_tokens(tokens: list[int], count: int) -> None:
    if len(tokens) != count or tokens != sorted(set(tokens)):
        raise SystemExit("the fencing tokens do not rise")


async def main(kind: str, waiters: int, turns: int, ports: list[int]) -> None:
    async with contextlib.AsyncExitStack() as stack:
        locks: list[Lock] = []
        if kind == "package":
            locks = [await package_lock(ports, stack)] * waiters
        while kind != "command" and len(locks) < waiters:
            connection = Connection(*await asyncio.open_connection("127.0.0.1", ports[len(locks) % len(ports)]))
            stack.callback(connection.writer.close)
            if kind == "etcd":
                locks.append(connection.etcd)
            else:
                # With a TTL above 10 s, the node waits on a second lease.
                locks.append(functools.partial(connection.route, "60s" if kind == "long-route" else "10s"))
        start = time.monotonic()
        await (run_commands(waiters, turns) if kind == "command" else pass_lock(locks, turns))
        print(time.monotonic() - start)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), [int(port) for port in sys.argv[4:]]))
