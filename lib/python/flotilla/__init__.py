"""A replicated, programmable database inside your own process.

    with flotilla.DB("data") as db:
        db.command("put", "accounts", "alice", "90")
        print(db.get("accounts", "alice"))

Keys, values, arguments and results are bytes. A str is accepted in their place, and is encoded as UTF-8. Commands and
queries that are registered with typed=True have the types of their annotations instead.

flotilla.remote and flotilla.aio are clients for members in other processes. They work without the native library.
"""
from ._errors import Error

__all__ = ["DB", "Commands", "Error", "Event", "ReadTxn", "Subscription", "Table", "WriteTxn"]

try:
    from . import _c
except ImportError as _cause:
    _problem = str(_cause)

    def __getattr__(name: str) -> object:
        if name in __all__ or name == "__version__":
            raise ImportError(_problem)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
else:
    from ._commands import Commands
    from ._db import DB
    from ._feed import Event, Subscription
    from ._txn import ReadTxn, Table, WriteTxn

    __version__ = _c.library.flotilla_version().decode()
