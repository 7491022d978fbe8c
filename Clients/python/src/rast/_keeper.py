"""Renews and revokes a client's leases, whatever else its process is doing."""
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any

from ._blocking_runtime import BlockingRuntime
from ._cluster import Cluster
from ._nodes import Nodes
from ._runtime import complete
from ._scheduler import Job, Scheduler


class Keeper:
    """Has its own threads and connections, even in the asyncio client. Neither a backlog of calls nor a busy event loop
    can delay a renewal, and cancelling a task cannot interrupt a revocation.

    Each kind of work has its own threads too, so that one kind that hangs cannot hold up another.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._runtime = BlockingRuntime()
        # Calls that time out must not move the renewals to a node where they have no connection.
        self.cluster = cluster.with_runtime(self._runtime, Nodes(cluster.settings, origin=cluster.nodes))
        self.renewals = Scheduler(16)
        self.expiry_checks = Scheduler(1)
        self.registrations = Scheduler(8)
        self._revocations = Scheduler(16, delays_exit=True)
        self.pending_revocations: set[Future[None]] = set()

    async def release(self, client: Cluster, revoke: Callable[[], Coroutine[Any, Any, object]]) -> None:
        """Runs a revocation to its end. Cancelling the caller ends only its wait."""
        if client.runtime.is_blocking:
            await revoke()
        else:
            await client.runtime.join([self.start_revocation(revoke)])

    def start_revocation(self, revoke: Callable[[], Coroutine[Any, Any, object]]) -> Future[None]:
        def work() -> None:
            try:
                complete(revoke())
            except Exception as error:
                done.set_exception(error)
            else:
                done.set_result(None)

        done: Future[None] = Future()
        # A running future cannot be cancelled.
        done.set_running_or_notify_cancel()
        self._revocations.add(Job(work))
        self.pending_revocations.add(done)
        done.add_done_callback(self.pending_revocations.discard)
        return done

    def close_idle_connections(self) -> None:
        self._runtime.close_idle_connections()
