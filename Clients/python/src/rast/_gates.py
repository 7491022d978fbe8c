"""Limits how many callers do the same thing at once."""
import collections
import threading
from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import Protocol


class Signal(Protocol):
    """An event of `threading` or `asyncio`."""

    def set(self) -> None:
        """Wakes the waiter."""


@dataclass
class Gate:
    inside: set[object] = field(default_factory=set)
    waiting: collections.OrderedDict[object, Signal] = field(default_factory=collections.OrderedDict)


class Gates:
    """Semaphores that admit visitors in arrival order. Each has a name, and exists only while it is in use."""

    def __init__(self) -> None:
        # Reentrant, because a signal handler or a finalizer may use the client.
        self._mutex = threading.RLock()
        self._gates: dict[Hashable, Gate] = collections.defaultdict(Gate)

    def is_in_use(self, name: Hashable) -> bool:
        return name in self._gates

    def enter(self, name: Hashable, limit: int, visitor: object, admitted: Signal | None = None) -> bool:
        """Returns whether there is room. If not, a visitor with a signal joins the queue."""
        with self._mutex:
            gate = self._gates[name]
            if len(gate.inside) < limit:
                gate.inside.add(visitor)
                return True
            if admitted:
                gate.waiting[visitor] = admitted
            return False

    def leave(self, name: Hashable, visitor: object) -> None:
        """Removes a visitor, whether it is inside or still waiting."""
        with self._mutex:
            gate = self._gates[name]
            gate.waiting.pop(visitor, None)
            if visitor in gate.inside:
                gate.inside.remove(visitor)
                if gate.waiting:
                    successor, admitted = gate.waiting.popitem(last=False)
                    gate.inside.add(successor)
                    admitted.set()
            if not gate.inside:
                del self._gates[name]
