"""Results that arrive one by one. Live queries and watches continue on another member where they have stopped."""
import abc
import collections
import dataclasses
import json
import math
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from . import _json
from ._declared import RowConverter, result_of
from ._errors import Denied, Error, Unavailable
from ._failover import Cluster, Search, error_of, is_of_member
from ._http import EventParser, Request, ServerEvent
from ._member import Exchange
from ._tables import Row, Selection, Tables, View

T = TypeVar("T")
_SILENCE_SECONDS_MAX = 35  # a member sends a heartbeat every 10 s, so this connection is lost, even if others work


@dataclass(frozen=True)
class Answer:
    """A result of a live query. The query has seen all log entries up to `index`."""

    __module__ = "flotilla.remote"

    value: Any
    index: int


@dataclass(frozen=True)
class Change:
    """An event of a watch. `kind` is "reset", "complete", "put", "remove", "remove_pair" or "clear".

    After "reset", discard your copy. The rows follow as "put", and then "complete".
    """

    __module__ = "flotilla.remote"

    kind: str
    key: Any = None
    value: Any = None


class Source(abc.ABC, Generic[T]):
    """One thread or task at a time may call fill(), take() or release(). Any may call interrupt()."""

    def __init__(self, cluster: Cluster) -> None:
        self.is_closed = False
        self._cluster = cluster
        self._ready: collections.deque[T | Error] = collections.deque()
        self._has_more = True

    def is_ready(self) -> bool:
        return self.is_closed or bool(self._ready) or not self._has_more

    async def fill(self) -> None:
        """Waits until is_ready()."""
        while not self.is_ready():
            try:
                await self._fetch()
            except Error as error:
                self.release()
                self._has_more = isinstance(error, Unavailable)
                self._ready.append(error)
            except BaseException:
                self.release()  # it may have been interrupted in the middle of an event
                raise

    def take(self) -> T | None:
        """Returns None at the end. More may follow an Error."""
        if self.is_closed or not self._ready:
            return None
        if isinstance(item := self._ready.popleft(), Error):
            raise item
        return item

    def interrupt(self) -> None:
        self.is_closed = True

    def release(self) -> None:
        """Gives up the connection."""

    @abc.abstractmethod
    async def _fetch(self) -> None:
        """Makes one step, which may add to `_ready`."""


class Listing(Source[Row]):
    def __init__(self, cluster: Cluster, tables: Tables, selection: Selection) -> None:
        super().__init__(cluster)
        self._tables, self._selection = tables, selection
        self._view: View | None = None

    async def _fetch(self) -> None:
        search = self._cluster.search()
        view = self._view = self._view or await self._tables.view(self._selection, search)
        page = json.loads((await self._cluster.ask(Request("GET", view.path, view.parameters), search)).body)
        self._ready.extend(view.rows(page["rows"]))
        self._has_more = page["more"]
        if self._has_more:
            self._view = view.after(page)


class _Events(Source[T]):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self._last_event: str | None = None
        self._exchange: Exchange | None = None
        self._parser = EventParser()
        self._search: Search | None = None  # lasts until a member has sent an event

    @abc.abstractmethod
    async def _request(self, search: Search) -> Request:
        """Is called before each connection."""

    @abc.abstractmethod
    def _hear(self, event: ServerEvent) -> None:
        ...

    async def fill(self) -> None:
        self._search = None  # the time in which the user did not wait does not count
        await super().fill()

    def interrupt(self) -> None:
        super().interrupt()
        if exchange := self._exchange:
            exchange.interrupt()

    def release(self) -> None:
        exchange, self._exchange, self._search = self._exchange, None, None
        if exchange:
            exchange.close()

    async def _fetch(self) -> None:
        if not (exchange := self._exchange):
            return await self._connect()
        try:
            if not (piece := await exchange.response.read_piece()):
                raise ConnectionError("it has ended the stream")
            for event in self._parser.feed(piece):
                self._hear(event)
                self._search = None
        except (OSError, Error) as failure:
            if isinstance(failure, Error) and not is_of_member(failure):
                raise
            if self.is_closed:
                return
            search = self._search or self._cluster.search()
            self.release()
            self._search = search
            self._cluster.leave(exchange.member, search, failure)
            await self._cluster.network.sleep(0.02)  # each member may end the stream after its first event

    async def _connect(self) -> None:
        search = self._search = self._search or self._cluster.search()
        request = dataclasses.replace(await self._request(search), last_event=self._last_event)
        if reply := await self._cluster.attempt(request, search):
            self._exchange, self._parser = reply.exchange, EventParser()
            self._exchange.deadline, self._exchange.silence_max = math.inf, _SILENCE_SECONDS_MAX


class LiveQuery(_Events[Answer]):
    def __init__(self, cluster: Cluster, request: Request) -> None:
        super().__init__(cluster)
        self._query = request
        self._shown: str | None = None  # as text, because the user may change the value, and because 1 == True

    async def _request(self, search: Search) -> Request:
        return self._query

    def _hear(self, event: ServerEvent) -> None:
        self._last_event = event.id or self._last_event
        if event.name == "result":
            result = result_of(event.data)
            self._show(Answer(result, int(event.id or 0)), repr(result))
        elif event.name == "failure":
            fields = _json.decode(event.data)
            error = error_of(fields.get("status", 422), fields.get("code", "command_failed"), fields)
            if isinstance(error, Denied) or is_of_member(error):
                raise error
            self._show(error, repr(error))

    def _show(self, item: Answer | Error, text: str) -> None:
        if text != self._shown:
            self._ready.append(item)
        self._shown = text


class Watch(_Events[Change]):
    def __init__(self, cluster: Cluster, tables: Tables, selection: Selection) -> None:
        super().__init__(cluster)
        self._tables, self._selection = tables, selection
        self._view: View | None = None
        self._unconfirmed: list[Change | Error] = []
        self._rows = RowConverter()

    async def _request(self, search: Search) -> Request:
        self._unconfirmed.clear()
        view = self._view = self._view or await self._tables.view(self._selection, search)
        return Request("GET", view.path, {**view.parameters, "watch": ""})

    def _hear(self, event: ServerEvent) -> None:
        assert self._view
        if event.name == "reset":
            self._unconfirmed.clear()
        if event.name:
            row = self._view.row(json.loads(event.data), self._rows)
            self._unconfirmed.append(row if isinstance(row, Error) else Change(event.name, *row))
        self._last_event = event.id or self._last_event
        # Only the last event of a command has an id. Until then, the next member would send the others again.
        if event.id or self._last_event == "reset":
            self._ready.extend(self._unconfirmed)
            self._unconfirmed.clear()
