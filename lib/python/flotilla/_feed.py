"""The change feed."""
from datetime import datetime
from typing import NamedTuple

from . import _c
from ._c import library
from ._txn import EPOCH, MICROSECOND, Lease, ReadTxn

OPERATIONS = {1: "put", 2: "remove", 3: "remove_pair", 4: "clear", 5: "notify"}


class Event(NamedTuple):
    """One change to a table, or one message. For a message, `operation` is "notify" and `table` is the topic."""

    index: int
    time: datetime
    operation: str
    table: str
    key: bytes
    value: bytes


class Subscription:
    """A subscription lasts until it is closed, or until its database is."""

    def __init__(self, handles, context):
        self._handles, self._context = handles, context

    def close(self):
        """Ends the subscription. Waits until its handler has returned, unless that is the caller."""
        if handle := self._handles.pop(self._context, None):
            library.flotilla_subscription_free(handle)
            del _c.contexts[self._context]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def _copy(event):
    return Event(event.index, EPOCH + event.time_us * MICROSECOND, OPERATIONS.get(event.operation, "unknown"),
                 event.table.copy().decode(errors="backslashreplace"), event.key.copy(), event.value.copy())


@_c.FeedFn
def tell(context, view, events, count):
    try:
        with ReadTxn(Lease(view)) as txn:
            _c.contexts[context](txn if view else None, [_copy(events[i]) for i in range(count)])
        return _c.OK
    except BaseException as exception:
        return _c.report(exception, context)
