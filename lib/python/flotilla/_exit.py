"""Closes all databases before the interpreter ends, because a callback after that would abort the process."""
import atexit
import contextlib
import os
import time

from ._c import Error

databases = set()  # the open ones
_delays = set()  # It has no lock, because a signal handler could then wait for a thread that waits for the lock.
_exiting = False


@contextlib.contextmanager
def delayed():
    """Delays the end of the interpreter during a call that can lead to callbacks, even on a daemon thread."""
    delay = object()
    try:
        _delays.add(delay)
        if _exiting:
            raise Error("the interpreter is ending", "shutting_down")
        yield
    finally:
        _delays.discard(delay)


@atexit.register
def _close_all():
    global _exiting
    _exiting = True
    for delay in list(_delays):
        while delay in _delays:
            time.sleep(0.001)
    with contextlib.ExitStack() as closing:  # closes the others, even if one is interrupted
        for db in list(databases):
            closing.callback(db.close)


def _forget_parent():
    """A forked child has none of its parent's threads, and must not close its databases."""
    _delays.clear()
    databases.clear()


os.register_at_fork(after_in_child=_forget_parent)
