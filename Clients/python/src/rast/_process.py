"""The clock, and state that a forked child must not share with its parent."""
import os
import sys
import time
from collections.abc import Callable
from typing import Generic, TypeVar

Value = TypeVar("Value")
# The number is part of Linux's ABI. Pythons that were built with old C headers, as conda's were, lack its name.
CLOCK_BOOTTIME = 7


def now() -> float:
    """Unlike `time.monotonic`, this clock advances while the machine is suspended, as the cluster's time does."""
    if sys.platform == "linux":
        return time.clock_gettime(CLOCK_BOOTTIME)
    elif sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    else:
        return time.monotonic()


class Deadline:
    """Shares one timeout between the requests of a call."""

    def __init__(self, timeout: float | None) -> None:
        self._timeout = timeout
        self.time = now() + (timeout or 0)

    @property
    def left(self) -> float | None:
        """The next request's timeout. None and 0 keep their meanings: the client's timeout, and a single attempt."""
        return self._timeout and max(self.time - now(), 1e-6)


class PerProcess(Generic[Value]):
    """Creates its value on first use in each process.

    A forked child has none of its parent's threads, and must use neither its connections nor its mutexes.
    """

    def __init__(self, create: Callable[[], Value]) -> None:
        self._create = create
        self._values: dict[int, Value] = {}

    def get(self) -> Value:
        process = os.getpid()
        if process not in self._values:
            self._values.setdefault(process, self._create())
        return self._values[process]
