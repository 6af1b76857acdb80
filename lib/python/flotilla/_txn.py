"""Transactions and tables. They return copies, so no Python object points into the database."""
import io
import sys
import threading
from ctypes import c_int, c_int64, c_size_t, c_uint64
from datetime import datetime, timedelta, timezone

from . import _c
from ._c import Error, library
from ._signatures import UNTYPED

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
MICROSECOND = timedelta(microseconds=1)
_BATCH_PAIRS_MAX = 1024


class Lease(_c.Uncopyable):
    """Owns a flotilla_txn. Inside `with lease as handle`, no other thread can use it or end it."""

    _free = library.flotilla_txn_free  # the globals of a module may be gone when __del__ runs

    def __init__(self, handle):
        self._handle = handle
        self._lock = threading.RLock()
        self._uses = 0
        self._ended = False
        self.changes = 0  # counts what makes pairs that were read ahead useless

    def __enter__(self):
        if not self._acquire():
            raise Error("the interpreter is ending", "shutting_down")
        self._uses += 1
        if self._ended:
            self.__exit__()
            raise Error("this transaction has ended; keep the values that you read, not its tables", "closed")
        return self._handle

    def __exit__(self, *_):
        self._uses -= 1
        self._release()

    def end(self):
        self._ended = True
        self.changes += 1
        if self._acquire():
            self._release()

    def _acquire(self, is_finalizing=sys.is_finalizing):
        # When the interpreter ends, it stops daemon threads, even if they hold the lock.
        return self._lock.acquire(blocking=not is_finalizing())

    def _release(self):
        # A signal handler or a finalizer can end the transaction in the middle of a use, on the same thread.
        if self._ended and self._uses == 0:
            handle, self._handle = self._handle, None
            self._free(handle)
        self._lock.release()


class ReadLease(Lease):
    """Opens a read transaction, and frees it even if a KeyboardInterrupt cuts the opening or a use short."""

    _handle = None

    def __init__(self, *args):
        super().__init__(_c.Handle())
        _c.check(library.flotilla_read(*args, self._handle))

    def __del__(self):
        # Nothing can be using it now, whatever the count and the lock say.
        handle, self._handle, self._ended = self._handle, None, True
        self._free(handle)


class Table:
    """A table in one transaction, much like a dict whose keys are sorted. Only a command can write to it."""

    def __init__(self, lease, handle, reads_ahead):
        self._lease, self._handle, self._reads_ahead = lease, handle, reads_ahead

    def get(self, key, default=None):
        """Returns the value of a key; with duplicates, the first one."""
        value = _c.Bytes()
        with self._lease:
            return value.copy() if _c.found(library.flotilla_table_get(self._handle, _c.view(key), value)) else default

    def put(self, key, value):
        """Sets the value of a key. With duplicates, it adds the value to those of the key."""
        with self._lease:
            self._lease.changes += 1
            _c.check(library.flotilla_table_put(self._handle, _c.view(key), _c.view(value)))

    def remove(self, key, value=None):
        """Removes a key with all its values, or one pair. Returns whether it existed."""
        only = None if value is None else _c.view(value)
        with self._lease:
            self._lease.changes += 1
            return _c.found(library.flotilla_table_remove(self._handle, _c.view(key), only))

    def clear(self):
        """Removes all pairs."""
        with self._lease:
            self._lease.changes += 1
            _c.check(library.flotilla_table_clear(self._handle))

    def items(self, low=b"", high=None, *, reverse=False):
        """Yields the pairs with low <= key < high. A command may write to the table during the loop."""
        low, high = _c.encode(low), None if high is None else _c.encode(high)
        with self._lease:
            cursor = _c.output(_c.Handle, library.flotilla_table_cursor, self._handle)
        try:
            lease, end, count = self._lease, low if reverse else high, 1
            pair = self._before(cursor, high) if reverse else self._move(cursor, _c.SEEK, low)
            pairs, is_last = [pair] if pair and low <= pair[0] and (high is None or pair[0] < high) else [], False
            changes = lease.changes
            while pairs:
                for pair in pairs:
                    yield pair
                    if lease.changes != changes:
                        break
                else:
                    if is_last:
                        return
                    # The batches grow, so a loop that ends early has read at most twice as much as it needed.
                    count = min(2 * count, _BATCH_PAIRS_MAX) if self._reads_ahead else 1
                    pairs, is_last = self._copy(cursor, reverse, end, count)
                    continue
                count, changes = 1, lease.changes
                if pair is pairs[-1] and not is_last:
                    pairs, is_last = self._copy(cursor, reverse, end, count)
                else:  # the cursor is ahead
                    pair = self._before(cursor, pair[0]) if reverse else self._after(cursor, pair[0])
                    pairs = [pair] if pair and low <= pair[0] and (high is None or pair[0] < high) else []
                    is_last = False
        finally:
            self._free(cursor)

    def prefix(self, prefix, *, reverse=False):
        """Yields the pairs whose keys begin with `prefix`."""
        stem = _c.encode(prefix).rstrip(b"\xff")
        return self.items(prefix, stem[:-1] + bytes([stem[-1] + 1]) if stem else None, reverse=reverse)

    def _before(self, cursor, key):
        return self._move(cursor, _c.PREVIOUS if key is not None and self._move(cursor, _c.SEEK, key) else _c.LAST)

    def _after(self, cursor, key):
        pair = self._move(cursor, _c.SEEK, key)
        return self._move(cursor, _c.NEXT) if pair and pair[0] == key else pair

    def _copy(self, cursor, reverse, end, count):
        """Returns the next pairs, and whether they are the last ones."""
        count, is_last, copy = c_size_t(count), c_int(), _c.Bytes()
        with self._lease:
            _c.check(library.flotilla_cursor_copy(cursor, _c.PREVIOUS if reverse else _c.NEXT,
                                                  None if end is None else _c.view(end), count, is_last, copy))
        data = copy.take()
        parts = map(io.BytesIO(data).read, memoryview(data)[len(data) - 8 * count.value:].cast("I"))
        return list(zip(parts, parts)), is_last.value

    def _move(self, cursor, move, to=b""):
        key, value = _c.view(to), _c.Bytes()
        with self._lease:
            return _c.found(library.flotilla_cursor_move(cursor, move, key, value)) and (key.copy(), value.copy())

    def _free(self, cursor):
        try:
            with self._lease:
                library.flotilla_cursor_free(cursor)
        except Error:
            pass  # the cursor has ended with its transaction

    def __len__(self):
        with self._lease:
            return _c.output(c_uint64, library.flotilla_table_size, self._handle).value

    def keys(self):
        """Yields the key of each pair, so a key with duplicates appears once for each value."""
        return (key for key, _ in self.items())

    def values(self):
        """Yields the value of each pair."""
        return (value for _, value in self.items())

    __iter__ = keys

    def __reversed__(self):
        return (key for key, _ in self.items(reverse=True))

    def __contains__(self, key):
        return self.get(key) is not None

    def __getitem__(self, key):
        if (value := self.get(key)) is None:
            raise KeyError(key)
        return value

    __setitem__ = put

    def __delitem__(self, key):
        if not self.remove(key):
            raise KeyError(key)


class Txn:
    def __init__(self, lease):
        self._lease = lease

    def table(self, name, *, duplicates=False):
        """Returns a table. The first write creates it. With `duplicates`, each key has a sorted set of values.

        A command must pass `duplicates=True` each time it opens such a table, even to read.
        """
        handle = self._output(_c.Handle, library.flotilla_txn_table, _c.text(name), bool(duplicates))
        # After a write, a loop finds its place again by the key, which a pair with duplicates does not have to itself.
        return Table(self._lease, handle, not duplicates or isinstance(self, ReadTxn))

    def index(self):
        """Returns the newest log entry that this transaction sees."""
        return self._output(c_uint64, library.flotilla_txn_index).value

    @property
    def caller(self):
        """The name of the token with which a command or a query was called. It is "" for the application and for timers."""
        with self._lease:  # the name ends with the transaction
            return self._output(_c.Bytes, library.flotilla_txn_caller).copy().decode()

    def _output(self, kind, function, *args):
        with self._lease as handle:
            return _c.output(kind, function, handle, *args)


class ReadTxn(Txn):
    """All tables at one moment. End it soon, by `with` or close(), because the database file grows while it is open."""

    def close(self):
        self._lease.end()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class WriteTxn(Txn):
    """The transaction of a command. It ends when the command returns."""

    def __init__(self, lease, signatures):
        super().__init__(lease)
        self._signatures = signatures

    def time(self):
        """Returns the datetime at which the leader accepted the command. It is the same on all members."""
        return EPOCH + self._output(c_int64, library.flotilla_txn_time).value * MICROSECOND

    def random(self):
        """Returns 64 new pseudo-random bits, which are the same on all members."""
        return self._output(c_uint64, library.flotilla_txn_random).value

    def has(self, feature: str) -> bool:
        """Returns whether a feature of Commands.feature() is on. All members and all replays get the same answer."""
        return bool(self._output(c_int, library.flotilla_txn_has, _c.text(feature)).value)

    def notify(self, topic, message):
        """Sends a message to the subscribers of a topic on all members, if the command succeeds."""
        with self._lease as handle:
            _c.check(library.flotilla_txn_notify(handle, _c.text(topic), _c.view(message)))

    def schedule(self, time, command, *args):
        """Runs a command once, when the datetime `time` has come. Returns the id of the timer."""
        if not isinstance(time, datetime) or time.utcoffset() is None:
            raise TypeError("a timer needs a datetime with a time zone, such as txn.time() + timedelta(seconds=5)")
        time_us = (time - EPOCH) // MICROSECOND
        args = self._signatures.get(_c.text(command), UNTYPED).timer_arguments(args)
        return self._output(_c.Bytes, library.flotilla_txn_schedule, time_us, _c.text(command), *_c.views(args)).take()

    def cancel(self, timer):
        """Ends a timer. Returns False if no waiting timer has this id, for example because it has run or was cancelled."""
        if isinstance(timer, str):
            raise TypeError("the id of a timer is bytes. If you have stored it with .hex(), use bytes.fromhex()")
        with self._lease as handle:
            return _c.found(library.flotilla_txn_cancel(handle, _c.view(timer)))
