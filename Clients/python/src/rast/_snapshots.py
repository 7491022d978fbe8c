"""The values of a prefix at one revision."""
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
        merged = base.copy()
        for key, value in recent.items():
            if value is None:
                merged.pop(key, None)
            else:
                merged[key] = value
        if any(value is not None and key not in base for key, value in recent.items()):
            merged = {key: merged[key] for key in sorted(merged)}
        self._layers = (merged, {})
        return merged

    def after(self, revision: int, changes: Mapping[str, str | None]) -> "Snapshot":
        base, recent = self._layers
        if len(recent) >= RECENT_CHANGES_MAX:
            base, recent = self.values, {}
        return Snapshot(revision, base, {**recent, **changes})
