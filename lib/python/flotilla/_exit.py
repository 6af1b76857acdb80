"""Closes all databases before the interpreter ends, because a callback after that would abort the process."""
import atexit
import contextlib
import os
import threading

from ._c import Error

databases = set()  # the open ones
_changed = threading.Condition()
_delays = 0
_exiting = False


@contextlib.contextmanager
def delayed():
    """Delays the end of the interpreter during a call that can lead to callbacks, even on a daemon thread."""
    global _delays
    with _changed:
        if _exiting:
            raise Error("the interpreter is ending", "shutting_down")
        _delays += 1
    try:
        yield
    finally:
        with _changed:
            _delays -= 1
            _changed.notify_all()


@atexit.register
def _close_all():
    global _exiting
    with _changed:
        _exiting = True
        _changed.wait_for(lambda: _delays == 0)
    with contextlib.ExitStack() as closing:  # closes the others, even if one is interrupted
        for db in list(databases):
            closing.callback(db.close)


def _forget_parent():
    """A forked child has none of its parent's threads, and must not close its databases."""
    global _changed, _delays
    _changed, _delays = threading.Condition(), 0
    databases.clear()


os.register_at_fork(after_in_child=_forget_parent)
