"""Clients for the rast key-value store: `Rast` blocks, and `AsyncRast` offers the same API for asyncio."""
from ._async_client import AsyncLock, AsyncRast
from ._blocking_client import Lock, Rast
from ._errors import RastError
from ._results import Entries, Entry, Event, Response
from ._views import AsyncView, View

__all__ = [
    "AsyncLock", "AsyncRast", "AsyncView", "Entries", "Entry", "Event", "Lock", "Rast", "RastError", "Response", "View",
]
