"""Commands that are written in Python."""
import contextvars
import functools
import json
import os
import threading
from collections.abc import Mapping
from ctypes import c_uint32, c_uint64

from . import _c, _exit, _names, _queries, _signatures
from ._c import library
from ._txn import Lease, WriteTxn

_REMOVING, _EXPLICIT_OUTCOME = 1, 2
_NOTHING = _c.view(b"")

threads_in_commands = set()
os.register_at_fork(after_in_child=threads_in_commands.clear)  # new threads of the child may get the same ids


def _text_of_tables(tables: "str | os.PathLike[str] | Mapping[str, object] | None") -> "bytes | None":
    if tables is None:
        return None
    if isinstance(tables, Mapping):
        return json.dumps(dict(tables), indent=1).encode()
    with open(os.fspath(tables), "rb") as file:
        return file.read()


class Commands:
    """The commands and the queries of an application.

    With `standard`, they include "put", "remove" and the others of standard.hpp. With `tokens`, which all members must set,
    clients can sign in with named tokens. `consumers` does the same for durable consumers. With `sql`, clients can run
    read-only SQL on this member. `tables` is the path of a table file, or a dict with its contents.
    """

    def __init__(self, *, standard=True, tokens=False, consumers=False, sql=False, tables=None):
        self._tables = _text_of_tables(tables)
        self._standard = standard
        self._tokens = tokens
        self._consumers = consumers
        self._sql = sql
        self._added = []
        self._queries = []
        self._renamed = []
        self._features = []
        self._budgets = []

    def add(self, function=None, *, name=None, version=1, removing=False, typed=False):
        """Registers `function(txn, *args)`, which returns bytes, a str or None. This also works as a decorator.

        Every member runs the function, perhaps more than once, so it may depend only on `txn` and `args`. If it raises an
        exception, its writes are rolled back. A command that is `removing` is accepted even if the database is full.

        The arguments are bytes. With `typed`, they and the result have the types of the function's annotations instead.
        """
        if function is None:
            return functools.partial(self.add, name=name, version=version, removing=removing, typed=typed)
        signature = self._admit(function, "command", "add", typed)
        flags = _EXPLICIT_OUTCOME | (_REMOVING if removing else 0)
        self._added.append((function, signature, _c.text(name or function.__name__), _c.integer(c_uint32, version), flags))
        return function

    def query(self, function=None, *, name=None, typed=False):
        """Registers `function(txn, *args)`, which only reads, and returns bytes, a str or None. This also works as a decorator.

        It runs on one member, and need not be deterministic. Several threads may run it at the same time. See add() for `typed`.
        """
        if function is None:
            return functools.partial(self.query, name=name, typed=typed)
        signature = self._admit(function, "query", "query", typed)
        self._queries.append((function, signature, _c.text(name or function.__name__)))
        return function

    def renamed(self, old: str, new: str) -> None:
        """Says that a parameter, or a field or an enumerator in one, has a new name, for the timers that wait with the old one."""
        self._renamed.append((_c.text(old), _c.text(new)))

    def feature(self, name: str, *, finished: bool = False) -> None:
        """Registers a feature, which `txn.has(name)` finds on while all voters have it. It is `finished` once its old branches are gone."""
        self._features.append((_c.text(name), int(finished)))

    def read_budget(self, name: str, *, rows: int = 0, bytes: int = 0) -> None:
        """Lets each call of this command read so many rows and bytes. 0 keeps the default of 100 million rows or 16 GiB."""
        self._budgets.append((_c.text(name), _c.integer(c_uint64, rows), _c.integer(c_uint64, bytes)))

    def _admit(self, function, kind, method, typed):
        if not callable(function):
            raise TypeError(f"a {kind} is a function; to give it another name, write {method}(function, name=...)")
        _c.require_plain(function)
        if any(db._commands is self for db in list(_exit.databases)):
            raise _c.Error("a database is already open with these commands, and would not know this one. It was not "
                           "added. Add all commands before you call DB()", "invalid_argument")
        if typed:
            return _signatures.Typed(function)
        _signatures.warn_of_ignored_annotations(function, kind)
        return None

    def _functions(self):
        return [function for function, *_ in self._added]

    def _register(self, options, contexts):
        """Returns the signatures of the commands and those of the queries, by name."""
        by_version = sorted(self._added, key=lambda added: added[3])
        of_commands = dict(_signatures.STANDARD if self._standard else {})
        of_commands |= {name: typed or _signatures.UNTYPED for _, typed, name, *_ in by_version}
        for names in self._renamed:
            _c.check(library.flotilla_options_add_renamed(options, *names))
        for feature in self._features:
            _c.check(library.flotilla_options_add_feature(options, *feature))
        for budget in self._budgets:
            _c.check(library.flotilla_options_set_read_budget(options, *budget))
        if self._sql:
            _c.check(library.flotilla_options_add_sql(options))
        if self._tokens:
            _c.check(library.flotilla_options_add_tokens(options))
        if self._consumers:
            _c.check(library.flotilla_options_add_consumers(options))
        for function, typed, name in self._queries:
            contexts.append(_c.new_context(typed.run if typed else function))
            _queries.register(options, name, typed, contexts[-1])
        if self._standard:
            _c.check(library.flotilla_options_add_standard_commands(options))
        for function, typed, *details in self._added:
            _names.warn_of_undefined(function)
            contexts.append(_c.new_context(_c.Command(typed.run if typed else function, of_commands)))
            add = library.flotilla_options_add_typed_command if typed else library.flotilla_options_add_command
            _c.check(add(options, *details, *(typed.declaration() if typed else ()), _run, contexts[-1]))
        return of_commands, {name: typed for _, typed, name in self._queries if typed}


@_c.CommandFn
def _run(context, handle, args, count):
    try:
        lease = Lease(handle)
        try:
            threads_in_commands.add(threading.get_ident())
            function, signatures = _c.contexts[context]
            # Settings such as the precision of decimal must come neither from the caller nor from an earlier command.
            result = contextvars.Context().run(function, WriteTxn(lease, signatures), *[args[i].copy() for i in range(count)])
        finally:
            threads_in_commands.discard(threading.get_ident())
            lease.end()
        if not isinstance(result, (bytes, bytearray, memoryview, str, type(None))):
            raise TypeError(f"a command returns None, bytes or str, not {type(result).__name__}")
        return library.flotilla_txn_set_result(handle, _NOTHING if result is None else _c.view(result))
    except BaseException as exception:
        return _c.report(exception, context, _names.not_defined_yet)
