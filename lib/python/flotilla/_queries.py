"""Queries that are written in Python."""
# The declarations of flotilla.h have no annotations.
# mypy: allow-untyped-calls
import contextvars
import threading
from typing import Any

from . import _c, _exit
from ._c import library
from ._errors import Error
from ._signatures import Typed
from ._txn import Lease, ReadTxn

_EXPLICIT_OUTCOME = 2
_this_thread = threading.local()  # `interrupts` is set during run()


def register(options: object, name: bytes, typed: Typed | None, context: int) -> None:
    add = library.flotilla_options_add_typed_query if typed else library.flotilla_options_add_query
    _c.check(add(options, name, _EXPLICIT_OUTCOME, *(typed.declaration() if typed else ()), _callback, context))


def run(call: tuple[object, ...]) -> bytes:
    """Runs a query on this thread. The interpreter would abort if it stopped a daemon thread inside the library."""
    outer = getattr(_this_thread, "interrupts", None)
    interrupts: list[BaseException] = []
    try:
        _this_thread.interrupts = interrupts
        with _exit.delayed():
            return bytes(_c.output(_c.Bytes, library.flotilla_query, *call).take())
    finally:
        _this_thread.interrupts = outer
        if interrupts:
            raise interrupts[0] from None


def _answer(context: int, handle: int, args: Any, count: int) -> Any:
    try:
        if (function := _c.contexts.get(context)) is None:
            raise Error("the database was closed")
        with ReadTxn(Lease(handle)) as txn:
            # The result must not depend on the thread that happens to run the query.
            result = contextvars.Context().run(function, txn, *[args[i].copy() for i in range(count)])
        if not isinstance(result, (bytes, bytearray, memoryview, str, type(None))):
            raise TypeError(f"a query returns None, bytes or str, not {type(result).__name__}")
        return library.flotilla_txn_set_result(handle, _c.view(b"" if result is None else result))
    except BaseException as exception:
        # A KeyboardInterrupt or a SystemExit cannot pass through the library.
        if not isinstance(exception, Exception) and getattr(_this_thread, "interrupts", None) is not None:
            _this_thread.interrupts.append(exception)
        return _c.report(exception, context)


_callback = _c.CommandFn(_answer)
