"""A replicated, programmable database inside your own process.

    with flotilla.DB("data") as db:
        db.command("put", "accounts", "alice", "90")
        print(db.get("accounts", "alice"))

Keys, values, arguments and results are bytes. A str is accepted in their place, and is encoded as UTF-8.
"""
from . import _c
from ._c import Error
from ._commands import Commands
from ._db import DB
from ._feed import Event, Subscription
from ._txn import ReadTxn, Table, WriteTxn

__all__ = ["DB", "Commands", "Error", "Event", "ReadTxn", "Subscription", "Table", "WriteTxn"]
__version__ = _c.library.flotilla_version().decode()
