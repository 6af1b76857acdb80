"""The client of flotilla.remote, for asyncio. Only the lookup of a host name uses a thread.

    async with flotilla.aio.Client(["10.0.0.1:7481", "10.0.0.2:7481", "10.0.0.3:7481"], token) as client:
        await client.call("bid", 7, 120)
        async for answer in client.live("best_bid", 7):
            print(answer.value)
"""
import asyncio
import contextlib
import functools
import ssl
import weakref
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from . import _json
from ._asyncio_network import AsyncioNetwork
from ._calls import Calls, SignIn, command_request, request_id_of
from ._declared import result_in, result_of
from ._errors import Conflict, Denied, Error, OutcomeUnknown, Unavailable
from ._failover import Cluster, Timeout, seconds_of
from ._leases import Holding, LeaseState
from ._pipeline import Pipeline
from ._sql import Rows
from ._streams import Answer, Change, Source
from ._tables import Row
from ._transactions import Attempt, Writes, compared_call, fresh, timed_out

__all__ = ["Answer", "Change", "Client", "Conflict", "Denied", "Error", "KeptLease", "LeaseState", "OutcomeUnknown",
           "Row", "Rows", "SignIn", "Stream", "Transaction", "Unavailable"]

P = ParamSpec("P")
T = TypeVar("T")


class Stream(Generic[T]):
    """An asynchronous iterator. It connects when it is first used. A wait that is cancelled loses nothing."""

    def __init__(self, source: Source[T]) -> None:
        self._source = source
        # This task outlives a cancelled wait. Otherwise, short waits would never get past a silent member.
        self._filling: asyncio.Task[None] | None = None

    def __aiter__(self) -> "Stream[T]":
        return self

    async def __anext__(self) -> T:
        while not self._source.is_ready():
            if not self._filling or self._filling.done():
                self._filling = asyncio.create_task(self._source.fill())
            await asyncio.wait([filling := self._filling])
            if not filling.cancelled():
                filling.result()
        if (item := self._source.take()) is None:
            raise StopAsyncIteration
        return item

    async def aclose(self) -> None:
        """Ends the iteration, also for another task that waits in it."""
        self.close()
        if self._filling and not self._filling.done():
            await asyncio.wait([self._filling])

    def close(self) -> None:
        """Does the same without waiting."""
        _end(self._source, self._filling)

    async def __aenter__(self) -> "Stream[T]":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        if self._filling and not self._source.is_closed:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                # The garbage collector runs on any thread.
                self._filling.get_loop().call_soon_threadsafe(_end, self._source, self._filling)


def _end(source: Source[T], filling: asyncio.Task[None] | None) -> None:
    source.interrupt()
    source.release()
    if filling:
        filling.cancel()


def _awaiting(function: Callable[Concatenate[Calls, P], Coroutine[Any, Any, T]]
              ) -> Callable[Concatenate["Client", P], Coroutine[Any, Any, T]]:
    @functools.wraps(function)
    async def method(self: "Client", /, *args: P.args, **options: P.kwargs) -> T:
        return await function(self._calls, *args, **options)
    return method


def _streaming(function: Callable[Concatenate[Calls, P], Source[T]]) -> Callable[Concatenate["Client", P], Stream[T]]:
    @functools.wraps(function)
    def method(self: "Client", /, *args: P.args, **options: P.kwargs) -> Stream[T]:
        stream = Stream(function(self._calls, *args, **options))
        self._streams.add(stream)
        return stream
    return method


def _reading(function: Callable[Concatenate[Attempt, P], Coroutine[Any, Any, T]]
             ) -> Callable[Concatenate["Transaction", P], Coroutine[Any, Any, T]]:
    @functools.wraps(function)
    def method(self: "Transaction", /, *args: P.args, **options: P.kwargs) -> Coroutine[Any, Any, T]:
        async def read() -> T:
            try:
                async with self._turn:
                    return await function(self._attempt, *args, **options)
            finally:
                self._attempt.open_reads -= 1
        self._attempt.open_reads += 1  # before the coroutine begins, because a forgotten `await` never begins it
        return read()
    return method


class Transaction(Writes):
    """See flotilla.remote.Transaction. Its reads are awaited, and run one after the other. Its writes are not."""

    def __init__(self, attempt: Attempt) -> None:
        super().__init__(attempt)
        self._turn = asyncio.Lock()

    get = _reading(Attempt.get)
    get_many = _reading(Attempt.get_many)
    rows = _reading(Attempt.rows)
    sql = _reading(Attempt.sql)


class KeptLease(Holding):
    """What Client.keep_alive() returns. The end of an `async with` block releases it."""

    async def _start(self) -> asyncio.Task[None]:
        await self._begin()
        return asyncio.create_task(self._keep(asyncio.sleep))

    async def release(self) -> None:
        """Ends the lease now, so that its call runs soon."""
        await self._release()

    async def __aenter__(self) -> "KeptLease":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()


class Client:
    """See flotilla.remote.Client. It belongs to one event loop, whose tasks may all use it at the same time.

    With a token, commands share one connection, and take effect in the order of their calls. Of the other requests,
    128 run at once, and further ones wait within their timeout. Live queries and watches do not count.
    """

    def __init__(self, addresses: str | Iterable[str], token: str | None = None, timeout: Timeout = 10, *,
                 tls: ssl.SSLContext | None = None) -> None:
        self._calls = Calls(Cluster(AsyncioNetwork(), addresses, token, timeout, tls))
        self._streams: weakref.WeakSet[Stream[Any]] = weakref.WeakSet()
        self._renewing: set[asyncio.Task[None]] = set()
        self._pipeline: Pipeline | None = None

    async def call(self, name: str, *args: object, request_id: str | None = None,
                   timeout: Timeout | None = None) -> Any:
        """Runs a command at most once, and returns its result. See flotilla.remote.Client.call()."""
        cluster = self._calls.cluster
        body, own_id = _json.encode(args), request_id_of(request_id)
        seconds = cluster.seconds if timeout is None else seconds_of(timeout)
        if not self._pipeline or not self._pipeline.has_this_loop():
            self._pipeline = Pipeline(cluster)
        if cluster.token and type(name) is str and name and not cluster.is_closed and self._pipeline.is_usable():
            if isinstance(answer := await self._pipeline.add(name, body, own_id, seconds), dict):
                return result_in(answer)
            seconds = answer
        return result_of((await cluster.ask(command_request(name, body, own_id), cluster.search(seconds))).body)

    query = _awaiting(Calls.query)
    sql = _awaiting(Calls.sql)
    live = _streaming(Calls.live)
    get = _awaiting(Calls.get)
    rows = _streaming(Calls.rows)
    watch = _streaming(Calls.watch)
    put = _awaiting(Calls.put)
    remove = _awaiting(Calls.remove)
    issue_sign_in = _awaiting(Calls.issue_sign_in)
    end_sign_ins = _awaiting(Calls.end_sign_ins)
    sign_out = _awaiting(Calls.sign_out)

    @property
    def index(self) -> int:
        """A log entry that includes this client's answered commands. As `consistency`, it shows them anywhere."""
        return self._calls.cluster.index

    async def keep_alive(self, lease: int, on_change: Callable[[LeaseState], object] | None = None) -> KeptLease:
        """Renews a lease now, and then in a task, which also calls `on_change`. Raises Error if the lease has ended."""
        kept = KeptLease(self._calls, lease, on_change)
        self._renewing.add(task := await kept._start())
        task.add_done_callback(self._renewing.discard)
        return kept

    async def transact(self, function: Callable[..., Awaitable[T]], *args: object, request_id: str | None = None,
                       name: str | None = None, timeout: Timeout | None = None) -> T:
        """Awaits `function(txn, *args)` as a transaction. See flotilla.remote.Client.transact()."""
        async def attempt(its: Attempt) -> T:
            try:
                async with asyncio.timeout(its.seconds_left()) as limit:
                    return await function(Transaction(its), *fresh(args, request_id))
            except TimeoutError:
                if not limit.expired():
                    raise
            its.failure = timed_out()
            raise its.failure
        compared = compared_call(function, args, name, request_id is not None)
        return await self._calls.transact(attempt, compared, request_id, timeout)

    async def close(self) -> None:
        """Ends all streams, and closes the connections. A call that has begun makes no further attempt."""
        streams = list(self._streams)
        for stream in streams:
            stream.close()
        self._calls.cluster.close()
        if self._pipeline:
            self._pipeline.close()
        for task in self._renewing:
            task.cancel()
        for stream in streams:
            await stream.aclose()
        await asyncio.sleep(0)  # transports close their sockets in the next turn of the loop

    aclose = close

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
