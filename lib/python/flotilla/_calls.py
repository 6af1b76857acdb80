"""The functions of both remote clients. flotilla.remote runs them to their end, and flotilla.aio awaits them."""
import datetime
import json
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any, Literal, TypeVar

from . import _json
from ._declared import RowConverter, result_of
from ._errors import Error
from ._failover import Cluster, Timeout
from ._http import Parameters, Request, header_value, path_of
from ._sql import Rows, sql_request
from ._streams import Answer, Change, Listing, LiveQuery, Source, Watch
from ._tables import ALL_KEYS, Row, Selection, Tables, check_key
from ._transactions import Attempt, Compared, Transacting

T = TypeVar("T")
Consistency = Literal["linearizable", "local"] | int
Text = str | bytes | bytearray | memoryview
_WITH_TYPE: Parameters = {"with_type": ""}


@dataclass(frozen=True)
class SignIn:
    """The token of an end user. With it, commands and queries see `caller`."""

    token: str = field(repr=False)
    caller: str
    expires: datetime.datetime


class Calls:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._tables = Tables(cluster)

    async def call(self, name: str, *args: object, request_id: str | None = None,
                   timeout: Timeout | None = None) -> Any:
        """Runs a command at most once, and returns its result. Structures are dicts.

        After OutcomeUnknown, repeat the call with the `request_id` of that exception. Pass an id of your own if the
        call may be interrupted or cancelled, or if another process may repeat it.
        """
        request = command_request(name, _json.encode(args), request_id_of(request_id))
        return result_of((await self.cluster.ask(request, self.cluster.search(timeout))).body)

    async def transact(self, function: Callable[[Attempt], Awaitable[T]], compared: Compared, request_id: str | None,
                       timeout: Timeout | None) -> T:
        transacting = Transacting(self.cluster, compared, request_id_of(request_id), request_id is not None)
        return await transacting.run(function, self.cluster.search(timeout).left())

    async def query(self, name: str, *args: object, consistency: Consistency = "linearizable",
                    timeout: Timeout | None = None) -> Any:
        """Runs a query, and returns its result. A number as `consistency` is a log entry that the query must see."""
        request = Request("POST", path_of("queries", name), _reading(consistency) | _WITH_TYPE, _json.encode(args))
        return result_of((await self.cluster.ask(request, self.cluster.search(timeout))).body)

    def live(self, name: str, *args: object, consistency: Consistency = "linearizable") -> Source[Answer]:
        """Yields the result of a query as an Answer, and then each different one, in log order.

        If a run of the query fails, the iterator raises that Error. If no member serves it for the client's timeout,
        it raises Unavailable. In both cases, you can go on iterating.
        """
        parameters: Parameters = {**_reading(consistency), **_WITH_TYPE, "watch": ""}
        return LiveQuery(self.cluster, Request("POST", path_of("queries", name), parameters, _json.encode(args)))

    async def sql(self, statement: str, *args: object, consistency: Consistency = "linearizable",
                  timeout: Timeout | None = None) -> Rows:
        """Runs a SELECT, and binds `args` to its question marks. Returns a list of tuples that also has `columns`."""
        search = self.cluster.search(timeout)
        request = sql_request(statement, args, _reading(consistency), search.left())
        return Rows((await self.cluster.ask(request, search)).json()["result"])

    async def get(self, table: str, key: object, *, typed: bool | None = None,
                  consistency: Consistency = "linearizable", timeout: Timeout | None = None) -> Any:
        """Returns the row of a key, or None. A key of several parts is a tuple, a dict or a dataclass.

        A table of the stored schema has typed keys and rows, and any other has bytes. `typed=False` asks for bytes,
        and saves the request for the schema.
        """
        search = self.cluster.search(timeout)
        view = await self._tables.view(Selection(table, typed, {"key": key}, None, _reading(consistency)), search)
        parameters = dict(view.parameters)
        if view.is_typed() and not parameters["key"]:  # a path cannot have the empty text
            rows = json.loads((await self.cluster.ask(Request("GET", view.path, parameters), search)).body)["rows"]
        else:
            path = path_of("tables", table, parameters.pop("key"))
            try:
                reply = await self.cluster.ask(Request("GET", path, parameters), search)
            except Error as error:
                if error.code == "not_found":
                    return None
                raise
            if not view.is_typed():
                return reply.body
            rows = [json.loads(reply.body)]
        if isinstance(row := view.row(rows[0] if rows else {}, RowConverter()), Error):
            raise row
        return row.value

    def rows(self, table: str, *, key: object = ALL_KEYS, index: str | None = None, prefix: Text | None = None,
             start: object = None, stop: object = None, reverse: bool = False, page_size: int = 1000,
             typed: bool | None = None, consistency: Consistency = "linearizable") -> Source[Row]:
        """Yields each Row with start <= key < stop, in the order of the table or of an `index`. See get().

        `key` selects the typed rows whose key, or key in the index, begins with these parts. `prefix` is for keys that
        are texts or bytes. Each page is a read of its own, with the client's timeout.
        """
        parameters: Parameters = {**_reading(consistency), **_prefix(prefix), "limit": str(page_size)}
        if reverse:
            parameters["reverse"] = ""
        keys = _selected(key) | {name: one for name, one in [("from", start), ("to", stop)] if one is not None}
        return Listing(self.cluster, self._tables, Selection(table, typed, keys, index, parameters))

    def watch(self, table: str, *, key: object = ALL_KEYS, prefix: Text | None = None,
              typed: bool | None = None) -> Source[Change]:
        """Yields the rows of a table, and then each Change once, in log order. See rows() and live()."""
        return Watch(self.cluster, self._tables, Selection(table, typed, _selected(key), None, _prefix(prefix)))

    async def put(self, table: str, key: Text, value: Text, *, request_id: str | None = None,
                  timeout: Timeout | None = None) -> None:
        """Sets the value of a key, as call() would. A table of the stored schema needs a command or transact()."""
        path = path_of("tables", table, _json.to_bytes(key))
        request = Request("PUT", path, {}, _json.to_bytes(value), request_id_of(request_id))
        await self.cluster.ask(request, self.cluster.search(timeout))

    async def remove(self, table: str, key: Text, *, request_id: str | None = None,
                     timeout: Timeout | None = None) -> bool:
        """Removes a key, and returns whether it existed. See put()."""
        request = Request("DELETE", path_of("tables", table, _json.to_bytes(key)), {}, b"", request_id_of(request_id))
        try:
            await self.cluster.ask(request, self.cluster.search(timeout))
        except Error as error:
            if error.code == "not_found":
                return False
            raise
        return True

    async def issue_sign_in(self, user: str, lifetime: Timeout, *, issuer: str | None = None,
                            timeout: Timeout | None = None) -> SignIn:
        """Returns a token for a user whom you have verified. It has the rights of this client's named token.

        `lifetime` is in seconds, or a timedelta. A client with all rights names that token as the `issuer`.
        """
        seconds = lifetime.total_seconds() if isinstance(lifetime, datetime.timedelta) else lifetime
        body = _json.encode({"user": user, "seconds": math.ceil(seconds), **_issuer(issuer)})
        # It needs no request id: a token whose answer is lost is known to nobody, and expires.
        made = (await self.cluster.ask(Request("POST", "/sign-ins", {}, body), self.cluster.search(timeout))).json()
        epoch = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)
        return SignIn(made["token"], made["caller"], epoch + datetime.timedelta(microseconds=made["expires_us"]))

    async def end_sign_ins(self, user: str, *, issuer: str | None = None, timeout: Timeout | None = None) -> None:
        """Ends all sign-ins of a user. After OutcomeUnknown, just call it again. See issue_sign_in()."""
        request = Request("DELETE", path_of("sign-ins", user), _issuer(issuer), request_id="")
        await self.cluster.ask(request, self.cluster.search(timeout))

    async def sign_out(self, *, timeout: Timeout | None = None) -> None:
        """Ends the sign-in that is this client's token. It also succeeds if that has already ended."""
        try:
            await self.cluster.ask(Request("DELETE", "/sign-in", request_id=""), self.cluster.search(timeout))
        except Error as error:
            if getattr(error.__cause__ or error, "status", None) != 401:
                raise


def command_request(name: str, body: bytes, request_id: str) -> Request:
    return Request("POST", path_of("commands", name), _WITH_TYPE, body, request_id)


def _selected(key: object) -> dict[str, object]:
    check_key(key)
    return {} if key is ALL_KEYS else {"key": key}


def _issuer(name: str | None) -> Parameters:
    return {} if name is None else {"issuer": name}


def request_id_of(request_id: str | None) -> str:
    return "" if request_id is None else header_value("a request id", request_id)


def _prefix(prefix: Text | None) -> Parameters:
    return {} if prefix is None else {"prefix": _json.to_bytes(prefix)}


def _reading(consistency: Consistency) -> Parameters:
    if type(consistency) is int and consistency >= 0:
        return {"consistency": f"at_least:{consistency}"}
    if consistency not in ("linearizable", "local"):
        raise ValueError(f"`consistency` is 'linearizable', 'local' or the index of a log entry, not {consistency!r}")
    return {"consistency": str(consistency)}
