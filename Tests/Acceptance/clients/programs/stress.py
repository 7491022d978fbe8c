"""The Python worker of check-stress: `AsyncRast` if its name is `asyncio`, and otherwise `Rast` with threads.

Each task is written once, as a coroutine. With `Rast` it never suspends, so a thread runs it without an event loop.
"""
import asyncio
import collections
import contextlib
import inspect
import json
import random
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from rast import AsyncRast, Rast, RastError

NAME, SEED, KINDS = sys.argv[1], sys.argv[2], sys.argv[3].split(",")
IS_ASYNC = NAME == "asyncio"
LOCKS = ["lock/shared", "election/shared"]
BURST = 300
# The longest pause between rounds, in seconds. Impatient calls abandon their connections and do not slow down with
# the cluster, so frequent ones would swamp a slow machine with TLS handshakes.
PAUSES = {"count": 2, "hurry": 10, "cancel": 10}
# No round begins while an increment has been running for longer than this.
BACKLOG_SECONDS = 1.5

rast = AsyncRast() if IS_ASYNC else Rast()
output = threading.Lock()
stopping = threading.Event()
successes = collections.Counter()
# When each of the running increments began.
increment_starts: list[float] = []
# The duration of the last call that had ample time.
latency = 0.0


def report(event, **fields):
    with output:
        print(json.dumps({"event": event, **fields}), flush=True)


def run_blocking(coroutine):
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("a blocking task was suspended")


async def result(value):
    return await value if inspect.isawaitable(value) else value


async def sleep(seconds):
    await result((asyncio if IS_ASYNC else time).sleep(seconds))


async def together(*coroutines):
    if IS_ASYNC:
        return await asyncio.gather(*coroutines)
    with ThreadPoolExecutor(len(coroutines)) as threads:
        return list(threads.map(run_blocking, coroutines))


@contextlib.asynccontextmanager
async def entered(manager):
    async with contextlib.AsyncExitStack() as stack:
        yield await result((stack.enter_async_context if IS_ASYNC else stack.enter_context)(manager))


async def consume(changes, handle):
    """Stops when `handle` returns true."""
    try:
        while (change := await result((anext if IS_ASYNC else next)(changes, None))) is not None:
            if await handle(change):
                break
    finally:
        await result(changes.aclose() if IS_ASYNC else changes.close())


async def until(what, holds):
    deadline = time.monotonic() + 60
    while not await result(holds()):
        assert time.monotonic() < deadline, what
        await sleep(0.05)


async def increment(key, call):
    """Reports the outcome of a call that increments a counter, unless it returns None."""
    start = time.monotonic()
    increment_starts.append(start)
    try:
        total = await result(call())
    except BaseException as error:
        if getattr(error, "may_be_applied", True):
            report("unknown", key=key)
        raise
    finally:
        increment_starts.remove(start)
    if total is not None:
        report("added", key=key, sum=int(total), start=start, end=time.monotonic())


async def take_lock(key, seconds=0, **options):
    async with entered(rast.lock(key, **options)):
        await sleep(seconds)


async def count(*_):
    global latency
    start = time.monotonic()
    await increment("count/exact", lambda: rast.add("count/exact"))
    latency = time.monotonic() - start


async def hurry(chance, _):
    """The timeouts grow with the latency, because on a slow machine no call could finish within a second."""
    timeout, start = chance.random() * min(max(1, 6 * latency), 30), time.monotonic()
    try:
        if chance.random() < 0.8:
            await increment("count/hurried", lambda: rast.add("count/hurried", timeout=timeout))
        else:
            await take_lock(chance.choice(LOCKS), ttl=5, timeout=timeout)
    finally:
        assert time.monotonic() < start + timeout + 14, "a call has ignored its timeout"


async def cancel(chance, _):
    """A thread cannot be cancelled, so its block raises an exception instead."""
    key = chance.choice(LOCKS)
    if not IS_ASYNC:
        with contextlib.suppress(InterruptedError), rast.lock(key, ttl=5):
            raise InterruptedError
        return
    is_write = chance.random() < 0.7
    call = increment("count/cancelled", lambda: rast.add("count/cancelled")) if is_write else take_lock(key, ttl=5)
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(call, 0.001 + 0.1 * chance.random() ** 2)


async def update(_, number):
    # Updates are optimistic, so on a single key, a slow machine would have more of them than can ever succeed.
    key = f"count/updated/{number % 7}"
    await increment(key, lambda: rast.update(key, lambda value: str(int(value or 0) + 1)))


async def lock(chance, _):
    name = chance.choice(LOCKS)
    key = f"count/{name}"
    async with entered(rast.lock(name, ttl=5)) as held:
        start = time.monotonic()
        total = int(await result(rast.get(key)) or 0) + 1

        async def write():
            transaction = {"if": [held.guard], "then": [{"put": {"key": key, "value": str(total)}}]}
            return total if (await result(rast.transaction(transaction)))["succeeded"] else None

        await increment(key, write)
        end = time.monotonic()
        if held.is_held:
            report("held", key=name, fence=held.fence, start=start, end=end)


async def register(chance, number):
    key, start = f"services/{NAME}/{number}", time.monotonic()
    async with entered(rast.register(key, NAME, ttl=5)):
        assert await result(rast.get(key)) == NAME or time.monotonic() > start + 5, "a registered key is absent"
        await sleep(3 * chance.random())


async def watch(chance, _):
    entries = await result(rast.list("count/exact"))
    last = int(entries[0].value) if entries else 0
    goal = last + 300 * chance.random()

    async def handle(event):
        nonlocal last
        last += 1
        assert int(event.value) == last, "a watch has a gap or a duplicate"
        # A slow consumer.
        if chance.random() < 0.005 and not stopping.is_set():
            await sleep(5)
        return last >= goal or stopping.is_set()

    await consume(rast.watch("count/exact", since=entries.revision), handle)


async def view(chance, number):
    pair = await result(rast.view("pair/"))
    try:
        value = f"{NAME} {number} {chance.random()}"
        puts = [{"put": {"key": key, "value": value}} for key in ("pair/a", "pair/b")]
        revision = (await result(rast.transaction({"then": puts})))["revision"]

        async def has_caught_up():
            # Frameworks such as FastAPI read an asyncio view on other threads.
            copy = await asyncio.to_thread(lambda: dict(pair.items())) if IS_ASYNC else dict(pair.items())
            assert copy.get("pair/a") == copy.get("pair/b"), "a view shows half of a transaction"
            return pair.revision >= revision

        await until("a view has not caught up", has_caught_up)
    finally:
        await result(pair.close())


# Each function is one round of a task.
ROUNDS = {each.__name__: each for each in (count, hurry, cancel, update, lock, register, watch, view)}


async def attempt(kind, coroutine):
    try:
        await coroutine
        with output:
            successes[kind] += 1
    except RastError as error:
        report("error", kind=kind, code=error.code, text=str(error))
    except Exception:
        report("failure", text=f"{kind}: {traceback.format_exc(-2)}")


def has_backlog() -> bool:
    return any(time.monotonic() > start + BACKLOG_SECONDS for start in increment_starts.copy())


async def repeat(number, finished):
    kind, chance = KINDS[number % len(KINDS)], random.Random(f"{SEED} {NAME} {number}")
    while not stopping.is_set():
        await sleep(PAUSES.get(kind, 4) * chance.random())
        while has_backlog():
            await sleep(PAUSES.get(kind, 4) * chance.random())
        await attempt(kind, ROUNDS[kind](chance, number))
    finished.append(number)


async def read_line() -> str:
    return await result(asyncio.to_thread(sys.stdin.readline) if IS_ASYNC else sys.stdin.readline())


async def await_stop(finished, task_count):
    await read_line()
    stopping.set()
    # A watch ends only at an event, so this keeps counting until the tasks have finished.
    while len(finished) < task_count:
        await attempt("count", count())
        await sleep(0.2)


async def close_while_waiting():
    """Ends every kind of wait at once. Its leases have a TTL longer than the test, so they must be revoked."""
    client, key = type(rast)(), f"lock/closing/{NAME}"

    async def wait():
        try:
            async with entered(client.lock(key, ttl="10m")):
                raise AssertionError("a lock has two holders")
        except RastError as error:
            assert error.code == "closed", error

    async def have_queued():
        return sum(each.lease != held.lease for each in await result(rast.list(f"lock-queue/closing/{NAME}/"))) == 5

    async def close():
        quiet = await result(client.view("quiet/"))
        # A lease whose grant is interrupted can only expire, so all waiters must be in the queue first.
        await until("the waiters have not queued", have_queued)
        await result(client.close())
        assert quiet.is_stale

    async with entered(rast.lock(key, ttl="10m")) as held:
        loops = [consume(changes("quiet/"), lambda _: result(False)) for changes in (client.follow, client.watch)]
        await together(*loops, *(wait() for _ in range(5)), close())


async def main():
    async with entered(rast.lock(f"election/{NAME}", ttl=20)) as leadership:
        orders = [take_lock(f"lock/order/{NAME}/{index}", 0.01, timeout=60) for index in range(BURST)]
        await attempt("burst", together(*orders))
        report("ready")
        finished, task_count = [], int(await read_line())
        await together(*(repeat(number, finished) for number in range(task_count)), await_stop(finished, task_count))
        if leadership.lost.is_set():
            report("failure", text="the lock of the election was lost")
    if "cancel" in KINDS:
        await attempt("cancel", close_while_waiting())
    await result(rast.close())
    if IS_ASYNC:
        await attempt("close", until("a task is left", lambda: len(asyncio.all_tasks()) == 1))


if IS_ASYNC:
    asyncio.run(main())
else:
    run_blocking(main())
IS_ASYNC = False
run_blocking(attempt("close", until("a thread is left", lambda: threading.active_count() == 1)))
for each in KINDS:
    report("done", kind=each, rounds=successes[each])
report("closed")
sys.stdin.read()
