"""The retry rules: when a request may be repeated, how long to wait, and what is known about a failed write."""
import math
import random
import re
from dataclasses import dataclass, field
from typing import NamedTuple
from urllib.parse import quote, urlencode

from ._arguments import duration
from ._errors import NodeFailure, RastError
from ._process import PerProcess, now
from ._runtime import Attempt, Reply
from ._settings import Credentials
from ._slots import Slot, Slots

DATA_ROUTES = re.compile(r"/(kv|txn|leases|lock|election)(/|$)")
# Other routes reject the parameter `redirect`.
FORWARDED_ROUTES = re.compile(
    r"/(kv|txn|leases|revert|undo|import|quotas|backup|terraform|usage$|cluster/(members|leader|tokens))(/|$)")
# These routes reject an idempotency key.
UNREPEATABLE_ROUTES = re.compile(r"/(cluster/tokens|import|terraform|v3|lock|election)(/|$)")

TEMPORARY_STATUSES = {408, 429, 500, 502, 503, 504}
# Any other temporary error may come from a proxy that has already passed the request on.
NOT_APPLIED_CODES = {
    "no_leader", "not_ready", "shutting_down", "too_many_connections", "too_stale", "overloaded", "idempotency_full",
    "request_timeout", "tls_required",
}
# Nodes store these refusals under the idempotency key, so they hold for earlier attempts too.
SETTLING_CODES = {"condition_failed", "key_not_found", "lease_not_found", "lease_exists"}
PATIENCE = 1
PATIENCE_MAX = 8
# A read of a range with one of these parameters is a search, which can keep a healthy node busy for seconds.
SEARCH_PARAMETERS = {"history", "diff", "at"}
# The time limit of a call with a timeout of 0.
ONE_ATTEMPT_SECONDS = 3
UPLOAD_BYTES_PER_SECOND = 250_000


class Lane(NamedTuple):
    """Limits the attempts in flight. Each needs a connection, and a burst must not time out on its own handshakes."""

    name: str
    width: int


CALLS = Lane("calls", 32)
# An update of a contended key would lose every race if its write had to wait behind a backlog of other calls.
CONTENDED_UPDATES = Lane("contended updates", 16)
# The steps after a grant have the wider lane, so that a burst does not pile up leases that wait for their keys.
GRANTS = Lane("grants", 8)
LEASE_STEPS = Lane("lease steps", 24)
REVOCATIONS = Lane("revocations", 16)
# Most watches begin with a handshake, so a burst of them would occupy the lane of the calls for a long time.
WATCHES = Lane("watches", 8)


@dataclass
class Request:
    """A request to whichever node can serve it. The path is escaped, and times are in seconds."""

    method: str
    path: str
    query: dict[str, str] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict, repr=False)
    body: bytes | None = field(default=None, repr=False)
    # The length of a long poll. The timeout starts after it.
    wait: float = 0
    # Replaces the client's timeout.
    timeout: float | None = None
    # The silence after which the first attempt is abandoned, even if nodes are slow. A short timeout reduces it.
    patience: float | None = None
    # None for a request that would occupy a lane for too long, or must not wait for one.
    lane: Lane | None = CALLS
    # Set if the request has a meaning only in this cluster.
    cluster_id: str | None = None
    is_read_only: bool = False
    # A write that can be repeated without an idempotency key.
    is_idempotent: bool = False
    # Whether a response that has begun may take longer than the timeout.
    may_finish_late: bool = False
    is_stream: bool = False


class RetryPlan:
    """The state of one request across its attempts. It does no input or output.

    Every attempt of a write carries the same idempotency key, so the cluster applies the write at most once. An attempt
    without a clear response leaves the write in doubt. Only a success or a stored refusal removes that doubt: a 401
    for the second attempt, for example, says nothing about the first.

    A client cannot tell a frozen node from a slow cluster. It leaves a silent node after 1 s or a third of the timeout,
    but doubles its patience each time, so that a slow cluster eventually gets enough time to respond. If several nodes
    have recently been slow, the first attempt gets more time.
    """

    def __init__(self, request: Request, default_timeout: float, node_count: int, slots: PerProcess[Slots]) -> None:
        timeout = default_timeout if request.timeout is None else request.timeout
        self._request = request
        self._node_count = node_count
        self._slots = slots
        self._slot: Slot | None = None
        self._tries_once = timeout == 0
        timeout = timeout or ONE_ATTEMPT_SECONDS
        self._wait_until = now() + request.wait
        self.deadline = self._wait_until + timeout
        self._patience = min(request.patience or PATIENCE, timeout / 3 if node_count > 1 else timeout)
        self._patience_min = 0.0
        # A shorter attempt would hardly succeed, and would only leave a write in doubt.
        self._shortest_attempt = max(self._patience / 10, 0.001)
        self._reasons: dict[str, str] = {}
        self._failures = 0
        self._tls_mismatches = 0
        self._table_full_detail: str | None = None
        self._cluster_id = request.cluster_id
        self.is_in_doubt = False
        self.credentials: Credentials | None = None
        is_keepalive = request.path.startswith("/leases/") and request.path.endswith("/keepalive")
        self._is_write = not (request.is_read_only or is_keepalive or request.method in ("GET", "HEAD", "OPTIONS"))
        self._has_given_key = "idempotency-key" in request.headers
        self._uses_slot = self._is_write and not (
            request.is_idempotent or self._has_given_key or UNREPEATABLE_ROUTES.match(request.path))
        self._own_key: str | None = None

    @property
    def _has_key(self) -> bool:
        return self._uses_slot or self._has_given_key

    @property
    def _is_repeatable(self) -> bool:
        return not self._is_write or self._request.is_idempotent or self._has_key

    @property
    def _time_left(self) -> float:
        """The remaining time, apart from that of a long poll."""
        return self.deadline - max(now(), self._wait_until)

    @property
    def patience(self) -> float:
        wanted = max(self._patience, self._patience_min)
        return max(min(wanted, self._time_left), self._shortest_attempt)

    def extend_patience(self, tolerance: float) -> bool:
        """Gives the next attempt at least this much time, and returns whether that much is left.

        A renewal keeps its own patience, because it must leave a frozen node before its lease expires.
        """
        if self._request.patience:
            return True
        self._patience_min = min(tolerance, PATIENCE_MAX)
        return self._time_left >= self._patience_min

    def check_deadline(self) -> None:
        """A call can be overdue after waiting for its lane, or after a pause in which nodes forgot its key."""
        if self._time_left < self._shortest_attempt:
            raise self.timed_out()

    def choose_credentials(self, current: Credentials) -> Credentials:
        """Idempotency keys belong to the name of a token or certificate, so a write in doubt must keep its own."""
        if self.credentials is None or not (self.is_in_doubt and self._has_key):
            self.credentials = current
        return self.credentials

    def begin_attempt(self, endpoint: str, credentials: Credentials, cluster_id: str | None) -> Attempt:
        request = self._request
        # A restored cluster may contain the write, but has forgotten its idempotency key.
        if (self.is_in_doubt or request.cluster_id) and self._cluster_id not in (None, cluster_id):
            raise RastError("cluster_changed", "the cluster was restored or replaced")
        self._cluster_id = cluster_id
        self.check_deadline()

        headers = request.headers | credentials.headers
        if self._uses_slot:
            if not self._own_key:
                self._slot = self._slots.get().take()
                self._own_key = self._slot.next_key()
            headers["idempotency-key"] = self._own_key
        query, timeout = self._query_and_timeout()
        # Without `doseq`, a member of a string enumeration would be sent as its name.
        target = f"{request.path}?{urlencode(query, doseq=True, quote_via=quote)}" if query else request.path
        timeout = min(timeout + len(request.body or b"") / UPLOAD_BYTES_PER_SECOND, max(self.deadline - now(), 0.001))
        # A lock's first poll has a lane. It only joins the queue, so it shares the connections of calls.
        is_lasting = request.is_stream or (request.wait > 0 and not request.lane)
        return Attempt(endpoint, request.method, target, headers, credentials.tls, timeout, request.body,
                       request.is_stream, math.inf if request.may_finish_late else self.deadline, is_lasting)

    def _query_and_timeout(self) -> tuple[dict[str, str], float]:
        request = self._request
        query = dict(request.query)
        timeout = self.patience
        if not self._is_write and request.path == "/kv" and SEARCH_PARAMETERS & query.keys():
            # A retry would start the search again. The last third is for another node, in case this one is frozen.
            timeout = max(timeout, min(self._time_left * 2 / 3, 60))
        is_forwarded = FORWARDED_ROUTES.match(request.path)
        if is_forwarded:
            query["redirect"] = "no"
        if self._is_repeatable and DATA_ROUTES.match(request.path):
            # The node gives up first, because it can often tell that a write was not applied.
            query.setdefault("timeout", duration(0.9 * timeout))
        elif self._is_write:
            timeout = max(timeout, PATIENCE_MAX if self._is_repeatable else self._time_left)
            if is_forwarded and request.timeout:
                query.setdefault("timeout", duration(min(0.9 * self._time_left, 60)))
        if request.wait:
            wait = max(self._wait_until - now(), 0)
            query["wait"] = duration(wait)
            timeout += wait
        return query, timeout

    def finish(self) -> None:
        if self._slot:
            self._slot.release(was_refused=bool(self._table_full_detail))

    def classify(self, reply: Reply) -> Reply | NodeFailure | RastError:
        """Decides whether a response is a success, a temporary error or a final one."""
        if reply.status < 300:
            self._table_full_detail = None
            return reply
        problem = reply.fields()
        code = str(problem.get("code", reply.status))
        detail = str(problem.get("detail", "the response has no details"))
        if code == "idempotency_full":
            self._table_full_detail = detail
        if reply.status in TEMPORARY_STATUSES or code == "tls_required":
            header = reply.headers.get("Retry-After", "")
            retry_after = float(header) if reply.status == 429 and header.isdecimal() else 0
            return NodeFailure(
                f"{code}: {detail}",
                may_be_applied=code not in NOT_APPLIED_CODES and problem.get("outcome") != "not_applied",
                is_timeout=reply.status == 504, is_tls_mismatch=code == "tls_required",
                is_overload=retry_after > 0, retry_after=retry_after)
        if code in SETTLING_CODES and self._has_key:
            self.is_in_doubt = False
        elif code == "already_applied":
            # An earlier attempt has succeeded, and its response was too large to store.
            self.is_in_doubt = True
        elif code == "idempotency_superseded":
            # A proxy may have delivered an earlier copy, so a retry in a new slot could apply the write twice.
            self.is_in_doubt = True
            if self._slot:
                self._slots.get().discard()
        elif reply.status >= 500 and "code" not in problem:
            # Some proxies have their own statuses for a lost response, such as 524.
            self.is_in_doubt = self._is_write
        return RastError(code, detail)

    def delay_after(self, failure: NodeFailure, endpoint: str) -> float:
        """Returns the pause before the next attempt, or raises if there must be none."""
        self._reasons[endpoint] = failure.reason
        self._failures += 1
        self._tls_mismatches = self._tls_mismatches + 1 if failure.is_tls_mismatch else 0
        self.is_in_doubt |= self._is_write and failure.may_be_applied
        if failure.is_timeout:
            self._patience = min(2 * self._patience, PATIENCE_MAX)
        # One round proves little, because an endpoint may be a load balancer with one misconfigured node.
        is_futile = self._tls_mismatches >= 3 * self._node_count
        is_over = self._tries_once or self.deadline - now() <= failure.retry_after
        if is_futile or is_over or (self.is_in_doubt and not self._is_repeatable):
            raise self.timed_out()
        rounds, position = divmod(self._failures, self._node_count)
        backoff = 0 if position else min(0.05 * rounds, 0.5) * random.uniform(0.5, 1)
        return max(min(backoff, self._time_left / 2), failure.retry_after)

    def timed_out(self) -> RastError:
        if self._table_full_detail:
            return RastError("idempotency_full", self._table_full_detail)
        reasons = "; ".join(f"{endpoint}: {reason}" for endpoint, reason in self._reasons.items())
        return RastError("unreachable", reasons or "the call timed out before it could be sent")
