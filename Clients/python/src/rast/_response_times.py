"""Detects that this client's host or network is slow, from the recent response times of the nodes."""
from ._process import now

LIFETIME = 10


class ResponseTimes:
    """The slowest recent response of each node to `/status`, which it serves without waiting for other nodes.

    On a busy host, every TLS handshake can take longer than the patience of a first attempt. If the calls then moved
    from node to node, their handshakes would keep the host busy until they time out.
    """

    def __init__(self, endpoints: list[str]) -> None:
        # A response time and its expiry. The keys never change, so threads can share the dictionary without a lock.
        self._slowest = dict.fromkeys(endpoints, (0.0, 0.0))

    def note(self, endpoint: str, seconds: float) -> None:
        known, expires_at = self._slowest[endpoint]
        if seconds >= known or now() >= expires_at:
            self._slowest[endpoint] = (seconds, now() + LIFETIME)

    @property
    def tolerance(self) -> float:
        """How long a healthy node may be silent: twice the second slowest time, as the slowest node may be faulty."""
        moment = now()
        recent = sorted(seconds for seconds, expires_at in self._slowest.values() if moment < expires_at)
        return 2 * recent[-2] if len(recent) > 1 else 0
