"""The declarations of flotilla.h, and conversions between its types and Python's."""
import collections
import ctypes
import datetime
import inspect
import itertools
import math
import os
import traceback
from ctypes import CFUNCTYPE, POINTER, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p

from ._errors import Error

OK, INVALID_ARGUMENT, COMMAND_FAILED, NOT_FOUND, NO_MEMORY, EXCEPTION, STOP_MEMBER = 0, 10, 11, 45, 100, 101, 102
FIRST, LAST, NEXT, PREVIOUS, SEEK = range(5)


class Bytes(ctypes.Structure):
    """A flotilla_bytes or a flotilla_buffer. If view() made it, it keeps its bytes alive."""

    _fields_ = [("data", c_char_p), ("size", c_size_t)]

    def copy(self):
        # Reading `data` as a field would search for a zero byte, which a view need not have.
        return ctypes.string_at(c_void_p.from_buffer(self), self.size)

    def take(self):
        """Copies a flotilla_buffer, and frees it."""
        try:
            return self.copy()
        finally:
            library.flotilla_buffer_free(self)


class Event(ctypes.Structure):
    _fields_ = [("index", c_uint64), ("time_us", c_int64), ("operation", c_int),
                ("table", Bytes), ("key", Bytes), ("value", Bytes)]


Handle, NewHandle, BytesAt = c_void_p, POINTER(c_void_p), POINTER(Bytes)
CommandFn = CFUNCTYPE(c_int, c_void_p, Handle, BytesAt, c_size_t)
DoneFn = CFUNCTYPE(None, c_void_p, c_int, Bytes)
FeedFn = CFUNCTYPE(c_int, c_void_p, Handle, POINTER(Event), c_size_t)

# The result of each function, and then its parameters.
FUNCTIONS = {
    "version": [c_char_p],
    "buffer_free": [None, BytesAt],
    "message": [c_char_p],
    "code_name": [c_char_p, c_int],
    "fail": [c_int, c_int, c_char_p],
    "txn_table": [c_int, Handle, c_char_p, c_int, NewHandle],
    "txn_index": [c_int, Handle, POINTER(c_uint64)],
    "txn_free": [None, Handle],
    "txn_set_result": [c_int, Handle, Bytes],
    "txn_time": [c_int, Handle, POINTER(c_int64)],
    "txn_random": [c_int, Handle, POINTER(c_uint64)],
    "txn_has": [c_int, Handle, c_char_p, POINTER(c_int)],
    "txn_notify": [c_int, Handle, c_char_p, Bytes],
    "txn_schedule": [c_int, Handle, c_int64, c_char_p, BytesAt, c_size_t, BytesAt],
    "txn_cancel": [c_int, Handle, Bytes],
    "table_get": [c_int, Handle, Bytes, BytesAt],
    "table_size": [c_int, Handle, POINTER(c_uint64)],
    "table_cursor": [c_int, Handle, NewHandle],
    "table_put": [c_int, Handle, Bytes, Bytes],
    "table_remove": [c_int, Handle, Bytes, BytesAt],
    "table_clear": [c_int, Handle],
    "cursor_move": [c_int, Handle, c_int, BytesAt, BytesAt],
    "cursor_copy": [c_int, Handle, c_int, BytesAt, POINTER(c_size_t), POINTER(c_int), BytesAt],
    "cursor_free": [None, Handle],
    "options_new": [c_int, NewHandle],
    "options_free": [None, Handle],
    "options_set": [c_int, Handle, c_char_p, c_char_p],
    "options_add_command": [c_int, Handle, c_char_p, c_uint32, c_uint32, CommandFn, c_void_p],
    "options_set_read_budget": [c_int, Handle, c_char_p, c_uint64, c_uint64],
    "options_add_standard_commands": [c_int, Handle],
    "open": [c_int, Handle, NewHandle],
    "close": [c_int, Handle],
    "free": [None, Handle],
    "wait_ready": [c_int, Handle, c_uint32, c_int64],
    "status": [c_int, Handle, BytesAt],
    "command": [c_int, Handle, c_char_p, BytesAt, c_size_t, c_char_p, c_int64, BytesAt],
    "command_async": [c_int, Handle, c_char_p, BytesAt, c_size_t, c_char_p, c_int64, DoneFn, c_void_p],
    "read": [c_int, Handle, c_int, c_int64, NewHandle],
    "subscribe": [c_int, Handle, c_char_p, Bytes, c_char_p, FeedFn, c_void_p, NewHandle],
    "subscription_free": [None, Handle],
    "txn_caller": [c_int, Handle, BytesAt],
    "options_add_query": [c_int, Handle, c_char_p, c_uint32, CommandFn, c_void_p],
    "options_add_tokens": [c_int, Handle],
    "options_add_consumers": [c_int, Handle],
    "options_add_renamed": [c_int, Handle, c_char_p, c_char_p],
    "options_add_feature": [c_int, Handle, c_char_p, c_int],
    "query": [c_int, Handle, c_char_p, BytesAt, c_size_t, c_int, c_int64, BytesAt],
    "query_async": [c_int, Handle, c_char_p, BytesAt, c_size_t, c_int, c_int64, DoneFn, c_void_p],
    "options_add_sql": [c_int, Handle],
    "options_add_typed_command": [c_int, Handle, c_char_p, c_uint32, c_uint32, POINTER(c_char_p), c_size_t, c_char_p,
                                  CommandFn, c_void_p],
    "options_add_typed_query": [c_int, Handle, c_char_p, c_uint32, POINTER(c_char_p), c_size_t, c_char_p, CommandFn,
                                c_void_p],
    "value_from_json": [c_int, c_char_p, Bytes, BytesAt],
    "value_to_json": [c_int, c_char_p, Bytes, BytesAt],
    "options_add_tables": [c_int, Handle, Bytes],
    "serve_http": [c_int, Handle, POINTER(c_char_p)],
}


def load():
    bundled = os.path.join(os.path.dirname(__file__), "libraries", "libflotilla-python.so")
    path = os.environ.get("FLOTILLA_LIBRARY", bundled if os.path.exists(bundled) else "libflotilla-c.so.1")
    try:
        loaded = ctypes.CDLL(path)
    except OSError as cause:
        if path == bundled:
            raise ImportError(f"{cause}. This wheel needs OpenSSL, and C and C++ libraries as new as on the system that "
                              "built it. Install them, or build the wheel on this system") from None
        raise ImportError(f"{cause}. Install Flotilla and run ldconfig, or set FLOTILLA_LIBRARY to the path of "
                          "libflotilla-c.so.1") from None
    for name, (result, *parameters) in FUNCTIONS.items():
        function = getattr(loaded, "flotilla_" + name)
        function.restype, function.argtypes = result, parameters
    return loaded


library = load()

# The context of a callback is a key of this dictionary, so the library never holds the address of a Python object.
contexts = {}
# The context of a command. It has the signatures of all commands, for the timers that it starts.
Command = collections.namedtuple("Command", ["function", "signatures"])
_numbers = itertools.count(1)


def new_context(target):
    number = next(_numbers)
    contexts[number] = target
    return number


class Uncopyable:
    """The copy of an object with a handle would not learn that the handle was freed."""

    def __reduce_ex__(self, protocol):
        raise TypeError(f"a {type(self).__name__} cannot be copied or pickled")


def error(code, message):
    if code == NO_MEMORY:
        return MemoryError()
    return Error(message.decode(errors="replace"), library.flotilla_code_name(code).decode())


def check(code):
    if code != OK:
        raise error(code, library.flotilla_message())


def found(code):
    if code != NOT_FOUND:
        check(code)
    return code == OK


def output(kind, function, *args):
    """Calls a function whose last parameter is an output, and returns that."""
    value = kind()
    check(function(*args, value))
    return value


def require_plain(function):
    """Refuses a function whose body would not run when it is called."""
    for is_deferred in inspect.iscoroutinefunction, inspect.isasyncgenfunction, inspect.isgeneratorfunction:
        if is_deferred(function) or is_deferred(type(function).__call__):
            raise TypeError("a command, a query or a handler must not use `async def` or `yield`, because its body would "
                            "never run; a plain handler can call asyncio.run_coroutine_threadsafe()")


def place(exception, function):
    """Returns the innermost line outside this package, or else where the function begins."""
    for frame, line in reversed(list(traceback.walk_tb(exception.__traceback__))):
        if frame.f_globals.get("__package__") != __package__:
            return f"{frame.f_code.co_filename}:{line}"
    function = function.function if isinstance(function, Command) else function
    code = getattr(function, "__code__", None)
    return f"{code.co_filename}:{code.co_firstlineno}" if code else repr(function)


def report(exception, context, not_defined_yet=lambda exception: None):
    """Returns the code for a callback that raised an exception. It never raises, because ctypes would return garbage."""
    if isinstance(exception, MemoryError):
        return NO_MEMORY
    try:
        if isinstance(exception, ctypes.ArgumentError) and "MemoryError" in str(exception):
            return NO_MEMORY
        if name := not_defined_yet(exception):
            code = STOP_MEMBER
            message = (f"it needs the name '{name}' ({place(exception, contexts.get(context))}), which the program has not "
                       "defined yet. Unless it is a typo, define it before you call DB(), because commands run from then on. "
                       "If it names the database, which a command must not use, set it to None there. "
                       "Only if the member then reports that this entry no longer has the same effect, the command had "
                       "failed before: see \"A name was defined too late\" in docs/python.md")
        elif isinstance(exception, Error):
            codes = {"invalid_argument": INVALID_ARGUMENT, "not_found": NOT_FOUND, "exception": EXCEPTION}
            code, message = codes.get(exception.code, COMMAND_FAILED), str(exception)
        else:
            code, message = EXCEPTION, f"{type(exception).__name__}: {exception} ({place(exception, contexts.get(context))})"
        return library.flotilla_fail(code, message.encode(errors="replace"))
    except MemoryError:
        return NO_MEMORY
    except BaseException:
        return library.flotilla_fail(EXCEPTION, b"it raised an exception that cannot be described")


def encode(value):
    if isinstance(value, str):
        return str.encode(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return value if type(value) is bytes else memoryview(value).tobytes()
    raise TypeError(f"bytes or str is needed, not {type(value).__name__}")


def view(value):
    data = encode(value)
    return Bytes(data, len(data))


def views(values):
    """Returns the two parameters `args` and `count`."""
    return (Bytes * len(values))(*map(view, values)), len(values)


def text(value):
    data = encode(value)
    if b"\0" in data:
        raise ValueError(f"{value!r} must not contain a zero byte")
    return data


def integer(kind, value):
    """ctypes would silently cut off a number that is too large."""
    if kind(value).value != value:
        raise OverflowError(f"the number {value} is out of range")
    return value


def milliseconds(seconds):
    if seconds is None:
        return -1
    if isinstance(seconds, datetime.timedelta):
        seconds = seconds.total_seconds()
    if not 0 <= float(seconds) < math.inf:
        raise ValueError("a timeout is a finite number of seconds, and must not be negative")
    return integer(c_int64, math.ceil(seconds * 1000))
