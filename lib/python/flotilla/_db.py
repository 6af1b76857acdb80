"""A member of a cluster."""
import contextlib
import json
import datetime
import os
import sys
import threading
import traceback
from collections.abc import Iterator
from concurrent.futures import Future
from ctypes import c_char_p, c_uint32

from . import _build, _c, _exit, _feed, _queries
from ._c import Error, library
from ._commands import Commands, threads_in_commands
from ._signatures import UNTYPED
from ._txn import ReadLease, ReadTxn


class _OutsideOfCommands:
    """Is true on every thread that runs no command."""

    def __bool__(self) -> bool:
        return threading.get_ident() not in threads_in_commands


@contextlib.contextmanager
def _imports_open_to_commands() -> Iterator[None]:
    """Lets commands import the modules whose import this thread has begun. They would wait for it, and it for them.

    Python lets other threads wait for a module while the `_initializing` of its specification is true.
    """
    with contextlib.ExitStack() as afterwards:
        for frame, _ in traceback.walk_stack(sys._getframe()):
            spec = frame.f_globals.get("__spec__")
            if frame.f_code.co_name == "<module>" and getattr(spec, "_initializing", False) is True:
                afterwards.callback(setattr, spec, "_initializing", True)
                setattr(spec, "_initializing", _OutsideOfCommands())
        yield


class DB(_c.Uncopyable):
    """An open member. It runs until close(), or until the interpreter ends. Any thread may use it.

    `options` are the fields of options.hpp, such as listen="127.0.0.1:7481" and cluster=[...]. The name of a duration has
    its unit: election_timeout_ms=500. The `timeout` of a single call is in seconds, or a timedelta.
    """

    _handle = None
    _free = library.flotilla_free  # the globals of a module may be gone when __del__ runs

    def __init__(self, data_dir, commands=None, **options):
        if commands is not None and not isinstance(commands, Commands):
            raise TypeError(f"commands must be a flotilla.Commands, not {type(commands).__name__}; "
                            "make one, and add() each function to it")
        self._handle = _c.Handle()
        self._commands = commands
        self._contexts = []  # of the commands and the queries
        self._subscriptions = {}  # handles by context
        with _exit.delayed():
            try:
                with _imports_open_to_commands():  # opening runs commands of the log again, on another thread
                    self._open({"data_dir": data_dir, **options}, commands or Commands())
                _exit.databases.add(self)
            except BaseException:
                self.close()
                raise

    def _open(self, values, commands):
        options = _c.output(_c.Handle, library.flotilla_options_new)
        try:
            build = _build.build_id(commands._functions(), library.flotilla_version().decode())
            _c.check(library.flotilla_options_set(options, b"build_id", build.encode()))
            _c.check(library.flotilla_options_set(options, b"interpreter", _build.interpreter().encode()))
            if commands._tables is not None:
                _c.check(library.flotilla_options_add_tables(options, _c.view(commands._tables)))
            for name, value in values.items():
                _c.check(library.flotilla_options_set(options, _c.text(name), _c.text(_option_text(name, value))))
            self._command_signatures, self._query_signatures = commands._register(options, self._contexts)
            _c.check(library.flotilla_open(options, self._handle))
        finally:
            library.flotilla_options_free(options)

    def command(self, name, *args, request_id="", timeout=None):
        """Runs a command on every member, and returns its result once it is durable on a majority and applied here.

        After an Error with the code "outcome_unknown", it may still take effect. With a `request_id`, it takes effect at
        most once, however often the call is repeated.
        """
        call, decode = self._call(self._command_signatures, name, args, request_id, timeout)
        return decode(_c.output(_c.Bytes, library.flotilla_command, *call).take())

    def submit(self, name, *args, request_id="", timeout=None):
        """Runs a command without waiting, and returns a concurrent.futures.Future, whose callbacks must not block."""
        return _start(library.flotilla_command_async, *self._call(self._command_signatures, name, args, request_id, timeout))

    async def async_command(self, name, *args, request_id="", timeout=None):
        """Does what command() does, without blocking the event loop. If it is cancelled, the command may still take effect."""
        return await _outcome(self.submit(name, *args, request_id=request_id, timeout=timeout))

    def query(self, name, *args, linearizable=False, timeout=None):
        """Runs a query on this thread, and returns its result. It sees what read() would."""
        call, decode = self._query_call(name, args, linearizable, timeout)
        return decode(_queries.run(call))

    async def async_query(self, name, *args, linearizable=False, timeout=None):
        """Runs a query on a thread of the database, without blocking the event loop."""
        return await _outcome(_start(library.flotilla_query_async, *self._query_call(name, args, linearizable, timeout)))

    def _query_call(self, name, args, linearizable, timeout):
        (*call, _, milliseconds), decode = self._call(self._query_signatures, name, args, None, timeout)
        return (*call, bool(linearizable), milliseconds), decode

    def _call(self, signatures, name, args, request_id, timeout):
        if threading.get_ident() in threads_in_commands:
            raise Error("a command must not call into a database. Use its transaction, or call the other command's function",
                        "would_deadlock")
        signature = signatures.get(name := _c.text(name), UNTYPED)
        request_id = _c.text("" if request_id is None else request_id)
        return (self._handle, name, *_c.views(signature.arguments(args)), request_id, _c.milliseconds(timeout)), signature.result

    def read(self, *, linearizable=False, timeout=None):
        """Opens a ReadTxn. It sees what this member has applied or, if `linearizable`, what has succeeded on any member."""
        return ReadTxn(ReadLease(self._handle, bool(linearizable), _c.milliseconds(timeout)))

    def get(self, table, key, *, linearizable=False, timeout=None):
        """Returns one value, or None if the key does not exist."""
        with self.read(linearizable=linearizable, timeout=timeout) as txn:
            return txn.table(table).get(key)

    def subscribe(self, handler, *, table="", prefix=b"", topic=""):
        """Calls `handler(view, events)` on a thread of the database with what commands change. Returns a Subscription.

        In the first call, and whenever changes were missed, `view` is a ReadTxn that ends with the call. Otherwise it is
        None. If the handler raises an exception, that is logged, and the subscription continues with a view.
        """
        if not callable(handler):
            raise TypeError("the handler of a subscription is a function")
        _c.require_plain(handler)
        what = _c.text(table), _c.view(prefix), _c.text(topic)
        context = _c.new_context(handler)
        try:
            self._subscriptions[context] = _c.output(
                _c.Handle, library.flotilla_subscribe, self._handle, *what, _feed.tell, context)
        except Error:
            del _c.contexts[context]
            raise
        return _feed.Subscription(self._subscriptions, context)

    def serve_http(self, *, token=None, hosts=(), origins=(), **limits):
        """Serves HTTP on the port of this member until it is closed, for flotilla.remote, curl and browsers. It does not block.

        `token` has all rights. Without one, the own user and root have them. `hosts` are the member's DNS names, and
        `origins` the web origins that may call it. `limits` are body_bytes_max, listings_max and heartbeat of http.hpp.
        """
        options = {name: one if isinstance(one, str) else list(one) for name, one in [("hosts", hosts), ("origins", origins)]}
        if token is not None:
            options["token"] = _c.text(token).rstrip()  # a token from a file ends with a line break
        texts = [_c.text(text) for name, value in (options | limits).items() for text in (name, _option_text(name, value))]
        _c.check(library.flotilla_serve_http(self._handle, (c_char_p * (len(texts) + 1))(*texts)))

    def wait_ready(self, voters=1, *, timeout=None):
        """Waits until commands can succeed and the cluster has so many voters, by default for at most 30 s."""
        _c.check(library.flotilla_wait_ready(self._handle, _c.integer(c_uint32, voters), _c.milliseconds(timeout)))

    def status(self):
        """Returns a dict with the fields of status.hpp."""
        return json.loads(_c.output(_c.Bytes, library.flotilla_status, self._handle).take())

    def close(self):
        """Closes the member, and waits until that is done. Open read transactions stay valid."""
        if self._handle:
            _c.check(library.flotilla_close(self._handle))
        for context in list(self._subscriptions):
            _feed.Subscription(self._subscriptions, context).close()
        for context in self._contexts:
            _c.contexts.pop(context, None)
        _exit.databases.discard(self)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def __del__(self):
        # close() does not free the handle, because other threads may be using it.
        handle, self._handle = self._handle, None
        self._free(handle)


def _option_text(name, value):
    if isinstance(value, datetime.timedelta):
        return f"{value // datetime.timedelta(microseconds=1)}us"
    if not isinstance(value, (int, str, bytes, os.PathLike, list, tuple)):
        raise TypeError(f"the option {name} cannot be {value!r}; give an int, a str, a path, a timedelta or a list")
    if isinstance(value, int):
        return str(value).lower()  # a bool is an int
    return ",".join(value) if isinstance(value, (list, tuple)) else os.fsencode(value)


def _start(function, call, decode):
    future = Future()
    future.set_running_or_notify_cancel()  # a call cannot be taken back
    with _exit.delayed():
        context = _c.new_context((future, decode))
        if code := function(*call, _complete, context):
            del _c.contexts[context]
            _c.check(code)
    return future


def _outcome(future):
    import asyncio  # only here, because programs without it should not wait for its import

    return asyncio.wrap_future(future)


@_c.DoneFn
def _complete(context, code, result):
    future, decode = _c.contexts.pop(context)
    if code != _c.OK:
        return future.set_exception(_c.error(code, result.copy()))
    try:
        value = decode(result.copy())
    except Exception as error:
        future.set_exception(error)
    else:
        future.set_result(value)
