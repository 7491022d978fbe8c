"""Runs the commands of remote.py with `Rast`, or with `AsyncRast` if the argument is `asyncio`."""
import asyncio
import dataclasses
import json
import sys
import threading

from rast import AsyncRast, Rast, RastError

clients = {}
locks = {}
releases = {}
output = threading.Lock()


def decode(document):
    if "$bytes" in document:
        return bytes.fromhex(document["$bytes"])
    return int(document["$integer"]) if "$integer" in document else document


def encode(value):
    return {"$bytes": value.hex()} if isinstance(value, bytes) else dataclasses.asdict(value)


def report(number, **fields):
    with output:
        print(json.dumps({"number": number, **fields}, default=encode), flush=True)


def report_error(number, error):
    if isinstance(error, RastError):
        report(number, code=error.code, text=str(error), may_be_applied=error.may_be_applied)
    else:
        code = "argument" if isinstance(error, (TypeError, ValueError)) else "crash"
        report(number, code=code, text=f"{error!r} {error}", may_be_applied=False)


def invoke(kind, number, client, method, arguments, options):
    if method == "connect":
        clients[number] = kind(**options)
        return clients[number].endpoints
    if method == "is_held":
        return locks[arguments[0]].is_held
    if method == "release":
        return releases[arguments[0]].set()
    return getattr(clients[client], method)(*arguments, **options)


def run_blocking(number, method, **command):
    def report_loss(lock):
        lock.lost.wait()
        report(number, value="lost")
    try:
        result = invoke(Rast, number, method=method, **command)
        if method in ("watch", "follow"):
            for item in result:
                report(number, value=item)
        elif method in ("lock", "register"):
            releases[number] = threading.Event()
            with result as lock:
                locks[number] = lock
                report(number, value=lock and {"fence": lock.fence, "guard": lock.guard, "lease": lock.lease})
                if lock:
                    threading.Thread(target=report_loss, args=[lock], daemon=True).start()
                releases[number].wait()
            result = "released"
        report(number, value=result)
    except Exception as error:
        report_error(number, error)


async def run_async(number, method, **command):
    async def report_loss(lock):
        await lock.lost.wait()
        report(number, value="lost")
    try:
        result = invoke(AsyncRast, number, method=method, **command)
        if method in ("watch", "follow"):
            async for item in result:
                report(number, value=item)
        elif method in ("lock", "register"):
            releases[number] = asyncio.Event()
            async with result as lock:
                locks[number] = lock
                report(number, value=lock and {"fence": lock.fence, "guard": lock.guard, "lease": lock.lease})
                monitor = lock and asyncio.create_task(report_loss(lock))
                await releases[number].wait()
            if monitor:
                monitor.cancel()
            result = "released"
        report(number, value=await result if asyncio.iscoroutine(result) else result)
    except Exception as error:
        report_error(number, error)


async def serve():
    tasks = []
    while line := await asyncio.to_thread(sys.stdin.readline):
        tasks.append(asyncio.create_task(run_async(**json.loads(line, object_hook=decode))))


if sys.argv[1:] == ["asyncio"]:
    asyncio.run(serve())
else:
    for line in sys.stdin:
        threading.Thread(target=run_blocking, kwargs=json.loads(line, object_hook=decode), daemon=True).start()
