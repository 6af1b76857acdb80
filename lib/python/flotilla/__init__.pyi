from ._commands import Commands
from ._db import DB
from ._errors import Error
from ._feed import Event, Subscription
from ._txn import ReadTxn, Table, WriteTxn

__all__ = ["DB", "Commands", "Error", "Event", "ReadTxn", "Subscription", "Table", "WriteTxn"]
__version__: str
