"""Sends a request to one node after another, as its `RetryPlan` decides."""
import contextlib

from ._errors import NodeFailure, RastError, closed_error
from ._nodes import Nodes
from ._process import PerProcess, now
from ._retries import Request, RetryPlan
from ._runtime import Reply, Runtime, gate
from ._settings import Settings
from ._slots import Slots


class Cluster:
    def __init__(self, settings: Settings, nodes: Nodes, slots: PerProcess[Slots], runtime: Runtime) -> None:
        self.settings = settings
        self.nodes = nodes
        self.runtime = runtime
        self._slots = slots

    def with_runtime(self, runtime: Runtime, nodes: Nodes | None = None) -> "Cluster":
        return Cluster(self.settings, nodes or self.nodes, self._slots, runtime)

    async def send(self, request: Request) -> Reply:
        """Returns a successful response, or raises `RastError`."""
        plan = RetryPlan(request, self.settings.timeout, len(self.settings.endpoints), self._slots)
        try:
            return await self._retry(request, plan)
        except RastError as error:
            is_interrupted = self.runtime.is_closed and error.code == "unreachable"
            code, detail = (closed_error() if is_interrupted else error).args
        finally:
            plan.finish()
        # A proxy may quote the request in its response.
        if token := plan.credentials and plan.credentials.token:
            detail = detail.replace(token, "[token]")
        # Outside the handler, the new error does not keep the original as its context.
        raise RastError(code, detail, plan.is_in_doubt)

    async def _retry(self, request: Request, plan: RetryPlan) -> Reply:
        while True:
            # A request that pauses between attempts leaves its connection to others.
            turn = request.lane and gate(self.runtime, request.lane, request.lane.width, plan.deadline, plan.timed_out)
            async with turn or contextlib.nullcontext():
                endpoint = self.nodes.preferred
                has_ample_time = plan.extend_patience(self.nodes.response_times.tolerance)
                outcome = await self._attempt(plan, endpoint)
                if isinstance(outcome, NodeFailure) and not self.runtime.is_closed:
                    # Another node has no connections yet, and would forward writes to the same overloaded leader.
                    # Without ample time, the attempt could have timed out at a healthy node.
                    is_slow = outcome.is_overload or (outcome.is_timeout and not has_ample_time)
                    if not is_slow:
                        self.nodes.leave(endpoint)
            if isinstance(outcome, Reply):
                return outcome
            if isinstance(outcome, RastError):
                raise outcome
            await self.runtime.sleep(plan.delay_after(outcome, endpoint))

    async def _attempt(self, plan: RetryPlan, endpoint: str) -> Reply | NodeFailure | RastError:
        plan.check_deadline()
        credentials = plan.choose_credentials(self.settings.reload_credentials())
        try:
            await self.nodes.check(self.runtime, endpoint, plan.patience)
            cluster_id = self.nodes.cluster_id
            sent_at = now()
            reply = await self.runtime.send(plan.begin_attempt(endpoint, credentials, cluster_id))
        except NodeFailure as failure:
            return failure
        reply.sent_at = sent_at
        reply.cluster_id = cluster_id
        reply.follows_unanswered_write = plan.is_in_doubt
        return plan.classify(reply)
