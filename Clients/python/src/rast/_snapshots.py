"""The values of a prefix at one revision."""
import bisect
import itertools
from collections.abc import Mapping

# Each revision copies the recent changes. Once there are this many, merging them into the base is cheaper.
RECENT_CHANGES_MAX = 1000


class Snapshot:
    """Never changes, so any thread can read it without a lock.

    Copying 100,000 values for each change would limit a view to a few hundred changes per second. Successive snapshots
    therefore share one base dictionary, and each has a small dictionary of the changes since, with None for a deleted
    key. A lookup checks both. They are merged only when somebody needs all values, or when the changes have piled up.
    """

    def __init__(self, revision: int, base: dict[str, str], recent: Mapping[str, str | None] = {}) -> None:
        self.revision = revision
        # One attribute, so that another thread sees both dictionaries from before a merge, or both from after it.
        self._layers = (base, recent)

    def get(self, key: str) -> str | None:
        base, recent = self._layers
        return recent[key] if key in recent else base.get(key)

    @property
    def values(self) -> dict[str, str]:
        """All values in key order. The caller must not modify them."""
        base, recent = self._layers
        if not recent:
            return base
        merged = _with_keys(base, sorted(key for key, value in recent.items() if value is not None and key not in base))
        for key, value in recent.items():
            if value is None:
                merged.pop(key, None)
            else:
                merged[key] = value
        self._layers = (merged, {})
        return merged

    def after(self, revision: int, changes: Mapping[str, str | None]) -> "Snapshot":
        base, recent = self._layers
        if len(recent) >= RECENT_CHANGES_MAX:
            base, recent = self.values, {}
        return Snapshot(revision, base, {**recent, **changes})


def _with_keys(values: dict[str, str], new_keys: list[str]) -> dict[str, str]:
    """Returns a copy with empty values for the sorted new keys. Sorting all keys again would take twice as long."""
    if not new_keys:
        return values.copy()
    result: dict[str, str] = {}
    keys, items, copied = list(values), iter(values.items()), 0
    for key in new_keys:
        position = bisect.bisect(keys, key, copied)
        result.update(itertools.islice(items, position - copied))
        result[key] = ""
        copied = position
    result.update(items)
    return result
