"""Optimistic transactions for both remote clients (docs/http.md#transactions).

Invariant: commit n of a transaction has the request id ID/n, and is sent only after the log has answered commit n - 1
with a conflict. So at most one of them takes effect, and a rerun with the same id finds it.
"""
import copy
import contextlib
import contextvars
import functools
import hashlib
import inspect
import json
import random
from collections.abc import Awaitable, Callable, Iterable, Sequence
from time import monotonic
from typing import Any, NamedTuple, TypeVar, cast

from . import _json, _results
from ._declared import RowConverter
from ._errors import Conflict, Error, OutcomeUnknown, Unavailable
from ._failover import Cluster
from ._http import Request
from ._sql import Rows, sql_fields
from ._tables import ALL_KEYS, Row, check_key

T = TypeVar("T")
_CONFLICT = "transaction_conflict"
_CONFLICTS_MAX = 50
_UNASKED_BYTES_MAX = 16_384
_running: contextvars.ContextVar["Attempt"] = contextvars.ContextVar("flotilla.transaction")


def timed_out() -> Unavailable:
    return Unavailable("the transaction has not ended within its timeout, and has had no effect", "timeout")


class Attempt:
    """One run of a transaction's function. Its reads must not overlap, because each extends the basis of the last."""

    def __init__(self, cluster: Cluster, deadline: float) -> None:
        self.basis = ""
        self.index = 0  # of the log entry that the last read has seen
        self.writes: list[object] = []
        # That of a read. The basis lacks what that read has seen, so it counts even if the function has caught it.
        self.failure: Error | None = None
        # That of a write or a late read. It counts too, because the other writes would otherwise commit alone.
        self.refusal: Exception | None = None
        self.open_reads = 0  # those that an asynchronous function has begun, but not finished
        self.has_ended = False
        self._cluster, self._deadline = cluster, deadline

    def seconds_left(self) -> float:
        return self._deadline - monotonic()

    async def get(self, table: str, key: object) -> Any:
        """Returns the row of a key, or None. A key of several parts is a tuple, a dict or a dataclass."""
        return (await self.get_many(table, [key]))[0]

    async def get_many(self, table: str, keys: Iterable[object]) -> list[Any]:
        """Returns a row or None for each key, in one request."""
        if isinstance(keys, (str, *_json.BYTES)):
            raise TypeError("`keys` is a list of keys. For a single one, use get()")
        found, rows = await self._read({"table": table, "keys": list(keys)}), RowConverter()
        return [row and rows.convert(row)[1] for row in found["rows"]]

    async def rows(self, table: str, *, key: object = ALL_KEYS, index: str | None = None, start: object = None,
                   stop: object = None, reverse: bool = False, limit: int | None = None) -> list[Row]:
        """Returns each Row with start <= key < stop, in the order of the table or of an `index`.

        `key` selects the rows whose key, or key in the index, begins with these parts.
        """
        check_key(key)
        fields = {"table": table, "index": index, "key": None if key is ALL_KEYS else key, "from": start, "to": stop,
                  "reverse": reverse, "limit": limit}
        found = await self._read({name: value for name, value in fields.items() if value is not None})
        rows = RowConverter()
        return [Row(*rows.convert(row)) for row in found["rows"]]

    async def sql(self, statement: str, *args: object) -> Rows:
        """Runs a SELECT on declared tables, as the client's sql() does."""
        return Rows(await self._read(sql_fields(statement, args)))

    def write(self, fields: dict[str, object]) -> None:
        self._check_running()
        try:
            # This is a copy, because the function may change its row.
            self.writes.append(_json.Plain(_json.plain(fields, is_typed=True)))
        except Exception as error:
            self.refusal = self.refusal or error
            raise

    def check_complete(self) -> None:
        """Raises if the function has returned without doing all that it meant to do."""
        if self.open_reads:
            raise Error("the function has returned before one of its reads had ended. Await each read",
                        "invalid_argument")
        if self.refusal:
            raise self.refusal

    async def post(self, route: str, fields: dict[str, object], request_id: str | None = None) -> Any:
        if (seconds := self.seconds_left()) <= 0:
            raise timed_out()
        body = _json.encode(fields | {"basis": self.basis}, is_typed=True)
        request = Request("POST", f"/batch/{route}", {"with_type": ""} if route == "read" else {}, body, request_id)
        return json.loads((await self._cluster.ask(request, self._cluster.search(seconds))).body)["result"]

    def _check_running(self) -> None:
        if self.has_ended:
            raise Error("this transaction has ended. Use it only until its function returns", "invalid_argument")

    async def _read(self, fields: dict[str, object]) -> Any:
        self._check_running()
        if self.failure:
            raise self.failure
        if self.writes:
            self.refusal = Error("a transaction must read before its first write, because it does not see its own "
                                 "writes. Move this read up", "invalid_argument")
            raise self.refusal
        try:
            found = await self.post("read", fields)
        except Error as error:
            self.failure = error
            raise
        self.basis, self.index = found["basis"], found["index"]
        return found


class Writes:
    """The part of a Transaction that sends no request."""

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    def put(self, table: str, key: object, row: object) -> None:
        """Stores a row at the commit. Read before the first write, and write each row only once."""
        self._attempt.write({"table": table, "key": key, "value": row})

    def remove(self, table: str, key: object) -> None:
        """Removes a row at the commit, if it exists."""
        self._attempt.write({"table": table, "key": key, "remove": True})


class _Conflicted(Exception):
    """Its argument says what has changed."""


class Compared(NamedTuple):
    """What the member compares if a request id comes again."""

    name: str
    args: list[str]


class Transacting:
    """One call of transact(). `is_repeatable` says that the caller has chosen the id, and may have used it before."""

    def __init__(self, cluster: Cluster, compared: Compared, request_id: str, is_repeatable: bool) -> None:
        self._cluster, self._compared = cluster, compared._asdict()
        self._id, self._is_repeatable = request_id, is_repeatable
        self._commits = 0

    async def run(self, function: Callable[[Attempt], Awaitable[T]], seconds: float) -> T:
        if (outer := _running.get(None)) and not outer.has_ended:
            raise Error("a transaction cannot begin within another one, because it would commit once for each of that "
                        "one's attempts. Pass the outer `txn` to this function", "invalid_argument")
        deadline, conflicts = monotonic() + seconds, 0
        while True:
            begun = monotonic()
            try:
                return await self._attempt(function, Attempt(self._cluster, deadline))
            except _Conflicted as conflict:
                what = str(conflict)
            conflicts, spent = conflicts + 1, monotonic() - begun
            longest = 0 if conflicts == 1 else min(spent * 2 ** min(conflicts - 1, 6), 1)
            pause = random.SystemRandom().uniform(0, longest)
            # An attempt that the deadline cuts short would leave its outcome unknown.
            if conflicts == _CONFLICTS_MAX or monotonic() + pause + 2 * spent + seconds / 10 > deadline:
                raise Conflict(f"the transaction has had no effect, because each of its {conflicts} attempts "
                               f"conflicted, the last one in {what}. Change rows that many callers share in a command, "
                               f"or keep sums in a total", "timeout")
            await self._cluster.network.sleep(pause)

    async def _attempt(self, function: Callable[[Attempt], Awaitable[T]], attempt: Attempt) -> T:
        failure: Exception | None = None
        before = _running.set(attempt)
        try:
            result = await function(attempt)
            attempt.check_complete()
            needs_commit = attempt.writes or self._is_repeatable
            sent = self._kept(result) if needs_commit else None
        except Exception as error:
            failure = error
        finally:
            attempt.has_ended = True
            _running.reset(before)
        if read := attempt.failure:
            if read.name == _CONFLICT:
                raise _Conflicted(read.data[0])
            if read.status not in (400, 422):  # a later call with this id may succeed
                raise read
            failure = read
        if failure is not None:
            return cast(T, await self._end_with(failure, attempt))
        if not needs_commit:
            return result
        stored = await self._commit(attempt, {"writes": attempt.writes, "result": sent})
        return result if stored == sent else cast(T, _results.decode(stored))

    def _kept(self, result: object) -> str | None:
        """Without the caller's id, only a repetition after OutcomeUnknown needs the result, so it must not block."""
        if self._is_repeatable:
            return _results.encode(result)
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            if len(text := _results.encode(result)) <= _UNASKED_BYTES_MAX:
                return text
        return None

    async def _end_with(self, failure: Exception, attempt: Attempt) -> Any:
        """The function may have failed because an earlier call has committed. This then returns that call's result."""
        if self._is_repeatable:
            message = f"{type(failure).__name__}: {failure}"[:900].encode(errors="replace").decode()
            try:
                return _results.decode(await self._commit(attempt, {"error": message}))
            except Error as error:
                if not str(error).endswith(message):
                    raise error from failure
        raise failure

    async def _commit(self, attempt: Attempt, ending: dict[str, object]) -> Any:
        while True:
            self._commits += 1
            try:
                return await attempt.post("commit", self._compared | ending, self._id and f"{self._id}/{self._commits}")
            except OutcomeUnknown as unknown:
                its_id = self._id or unknown.request_id
                raise OutcomeUnknown(f"the transaction may have taken effect, or may still do so. Repeat it with the "
                                     f"request id {its_id!r}. It ended with: {unknown.__cause__}", its_id) from None
            except Error as error:
                if error.name != _CONFLICT:
                    raise
                # A conflict from before this attempt's reads is one that the log remembers of an earlier call.
                if not self._id or error.data[1] > attempt.index:
                    raise _Conflicted(error.data[0]) from None


def fresh(args: Sequence[object], request_id: str | None) -> Sequence[object]:
    """The id stands for the arguments as they were passed, so no attempt may see the changes of an earlier one."""
    return args if request_id is None else copy.deepcopy(args)


def compared_call(function: object, args: Sequence[object], name: str | None, has_id: bool) -> Compared:
    """Without an id, a call that cannot be described still runs, but cannot be repeated after OutcomeUnknown."""
    try:
        return _described(function, args, name)
    except TypeError:
        if has_id:
            raise
        return Compared("", [])


def _described(function: object, args: Sequence[object], name: str | None) -> Compared:
    """Unless the call has a `name`, the object of a method counts as an argument."""
    keywords: dict[str, object] = {}
    if isinstance(function, functools.partial):
        args, keywords, function = (*function.args, *args), function.keywords, function.func
    if name is None:
        owner = None if inspect.isfunction(function) else getattr(function, "__self__", function)
        name = getattr(function, "__qualname__", "")
        if owner is not None:
            name = f"{(owner if isinstance(owner, type) else type(owner)).__qualname__} {name}"
            args = args if isinstance(owner, type) else (_fields_of(owner), *args)
        if name.endswith("<lambda>"):
            raise TypeError("with a request id, a transaction needs a name. Use `def`, or pass `name`")
    try:
        values = json.dumps(_json.plain([args, keywords], is_typed=True), sort_keys=True)
    except (TypeError, ValueError) as error:
        raise TypeError(f"with a request id, the member compares the arguments of a transaction, but {error}. Let the "
                        "function capture what does not describe the request, such as a connection. For a method, "
                        "pass `name`, so that its object is not compared") from None
    return Compared(f"Python {name}", [hashlib.sha256(values.encode()).hexdigest()])  # the arguments may be large


def _fields_of(owner: object) -> object:
    return vars(owner) if hasattr(owner, "__dict__") else owner
