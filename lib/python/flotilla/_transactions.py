"""Optimistic transactions for both remote clients (docs/http.md#transactions).

Invariant: commit n of a transaction has the request id ID/n, and is sent only after the log has answered commit n - 1
with a conflict. So at most one of them takes effect, and a rerun with the same id finds it.
"""
import contextvars
import functools
import hashlib
import json
import random
from collections.abc import Awaitable, Callable, Iterable, Sequence
from time import monotonic
from typing import Any, TypeVar, cast

from . import _json
from ._errors import Conflict, Error, OutcomeUnknown, Unavailable
from ._failover import Cluster
from ._http import Parameters, Request
from ._sql import Rows, sql_fields
from ._tables import Row

T = TypeVar("T")
_CONFLICT = "transaction_conflict"
_CONFLICTS_MAX = 50
_ALL_KEYS: Any = object()
_running: contextvars.ContextVar["Attempt"] = contextvars.ContextVar("flotilla.transaction")


class Attempt:
    """One run of a transaction's function. Its reads must not overlap, because each extends the basis of the last."""

    def __init__(self, cluster: Cluster, style: Parameters, deadline: float) -> None:
        self.basis = ""
        self.index = 0  # of the log entry that the last read has seen
        self.writes: list[object] = []
        # That of a read. The basis lacks what that read has seen, so it counts even if the function has caught it.
        self.failure: Error | None = None
        # That of a write or a late read. It counts too, because the other writes would otherwise commit alone.
        self.refusal: Exception | None = None
        self.open_reads = 0  # those that an asynchronous function has begun, but not finished
        self.has_ended = False
        self._cluster, self._style, self._deadline = cluster, style, deadline

    async def get(self, table: str, key: object) -> Any:
        """Returns the row of a key, or None. A key of several parts is a tuple, a dict or a dataclass."""
        return (await self.get_many(table, [key]))[0]

    async def get_many(self, table: str, keys: Iterable[object]) -> list[Any]:
        """Returns a row or None for each key, in one request."""
        if isinstance(keys, (str, *_json.BYTES)):
            raise TypeError("`keys` is a list of keys. For a single one, use get()")
        return [row and row["value"] for row in (await self._read({"table": table, "keys": list(keys)}))["rows"]]

    async def rows(self, table: str, *, key: object = _ALL_KEYS, index: str | None = None, start: object = None,
                   stop: object = None, reverse: bool = False, limit: int | None = None) -> list[Row]:
        """Returns each Row with start <= key < stop, in the order of the table or of an `index`.

        `key` selects the rows whose key, or key in the index, begins with these parts.
        """
        if key is None:
            raise TypeError("`key` cannot be None. To select all rows, leave it out")
        fields = {"table": table, "index": index, "key": None if key is _ALL_KEYS else key, "from": start, "to": stop,
                  "reverse": reverse, "limit": limit}
        found = await self._read({name: value for name, value in fields.items() if value is not None})
        return [Row(row["key"], row["value"]) for row in found["rows"]]

    async def sql(self, statement: str, *args: object) -> Rows:
        """Runs a SELECT on declared tables, as the client's sql() does."""
        return Rows(await self._read(sql_fields(statement, args)))

    def write(self, fields: dict[str, object]) -> None:
        self._check_running()
        try:
            self.writes.append(_json.plain(fields, is_typed=True))  # a copy, because the function may change its row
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
        if (seconds := self._deadline - monotonic()) <= 0:
            raise Unavailable("the transaction has not ended within its timeout, and has had no effect", "timeout")
        body = _json.encode(fields | {"basis": self.basis}, is_typed=True)
        request = Request("POST", f"/batch/{route}", self._style if route == "read" else {}, body, request_id)
        return (await self._cluster.ask(request, self._cluster.search(seconds))).json()["result"]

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


class Transacting:
    """One call of transact(). `is_repeatable` says that the caller has chosen the id, and may have used it before."""

    def __init__(self, cluster: Cluster, style: Parameters, label: str, request_id: str, is_repeatable: bool) -> None:
        self._cluster, self._style, self._label = cluster, style, label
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
                return await self._attempt(function, Attempt(self._cluster, self._style, deadline))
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
            sent = _json.encode(result, is_typed=True) if needs_commit else b"null"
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
        stored = await self._commit(attempt, {"writes": attempt.writes, "result": result})
        return result if stored == _json.decode(sent) else cast(T, stored)

    async def _end_with(self, failure: Exception, attempt: Attempt) -> Any:
        """The function may have failed because an earlier call has committed. This then returns that call's result."""
        if self._is_repeatable:
            message = f"{type(failure).__name__}: {failure}"[:900].encode(errors="replace").decode()
            try:
                return await self._commit(attempt, {"error": message})
            except Error as error:
                if not str(error).endswith(message):
                    raise error from failure
        raise failure

    async def _commit(self, attempt: Attempt, ending: dict[str, object]) -> Any:
        while True:
            self._commits += 1
            try:
                return await attempt.post("commit", {"label": self._label, **ending}, f"{self._id}/{self._commits}")
            except OutcomeUnknown as unknown:
                raise OutcomeUnknown(f"the transaction may have taken effect, or may still do so. Repeat it with the "
                                     f"request id {self._id!r}. It ended with: {unknown.__cause__}", self._id) from None
            except Error as error:
                if error.name != _CONFLICT:
                    raise
                # A conflict from before this attempt's reads is one that the log remembers of an earlier call.
                if error.data[1] > attempt.index:
                    raise _Conflicted(error.data[0]) from None


def label_of(function: object, args: Sequence[object]) -> str:
    """Names a call, so that a request id that comes again with another function or other arguments is refused."""
    keywords: dict[str, object] = {}
    if isinstance(function, functools.partial):
        args, keywords, function = (*function.args, *args), function.keywords, function.func
    values = [list(map(_comparable, args)), {name: _comparable(value) for name, value in keywords.items()}]
    digest = hashlib.sha256(json.dumps(values, sort_keys=True).encode()).hexdigest()[:32]
    return f"{digest} {getattr(function, '__name__', type(function).__name__)}"


def _comparable(value: object) -> object:
    try:
        return _json.plain(value, is_typed=True)
    except (TypeError, ValueError):  # such as a connection, which another process cannot have again
        return type(value).__name__
