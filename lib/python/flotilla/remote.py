"""A client for members that serve HTTP. It needs only the standard library. flotilla.aio has the same for asyncio.

    with flotilla.remote.Client(["10.0.0.1:7481", "10.0.0.2:7481", "10.0.0.3:7481"], token) as client:
        client.call("bid", 7, 120)
        for answer in client.live("best_bid", 7):
            print(answer.value)
"""
import functools
import inspect
import ssl
import threading
import weakref
from collections.abc import Callable, Coroutine, Iterable
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar

from ._blocking_network import BlockingNetwork, run
from ._calls import Calls, SignIn
from ._errors import Conflict, Denied, Error, OutcomeUnknown, Unavailable
from ._failover import Cluster, Timeout
from ._leases import Holding, LeaseState
from ._sql import Rows
from ._streams import Answer, Change, Source
from ._tables import Row
from ._transactions import Attempt, Writes, compared_call, fresh

__all__ = ["Answer", "Change", "Client", "Conflict", "Denied", "Error", "KeptLease", "LeaseState", "OutcomeUnknown",
           "Row", "Rows", "SignIn", "Stream", "Transaction", "Unavailable"]

P = ParamSpec("P")
T = TypeVar("T")


class Stream(Generic[T]):
    """An iterator for one thread at a time. It connects when it is first used."""

    def __init__(self, source: Source[T]) -> None:
        self._source = source
        self._reading = threading.Lock()

    def __iter__(self) -> "Stream[T]":
        return self

    def __next__(self) -> T:
        try:
            with self._reading:
                if not self._source.is_ready():
                    run(self._source.fill())
                item = self._source.take()
        finally:
            if self._source.is_closed:
                self.close()
        if item is None:
            raise StopIteration
        return item

    def close(self) -> None:
        """Ends the iteration, also for another thread that waits in it."""
        self._source.interrupt()
        if self._reading.acquire(blocking=False):  # otherwise, the reader releases the connection
            try:
                self._source.release()
            finally:
                self._reading.release()

    def __enter__(self) -> "Stream[T]":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    __del__ = close


def _blocking(function: Callable[Concatenate[Calls, P], Coroutine[Any, Any, T]]
              ) -> Callable[Concatenate["Client", P], T]:
    @functools.wraps(function)
    def method(self: "Client", /, *args: P.args, **options: P.kwargs) -> T:
        return run(function(self._calls, *args, **options))
    return method


def _streaming(function: Callable[Concatenate[Calls, P], Source[T]]) -> Callable[Concatenate["Client", P], Stream[T]]:
    @functools.wraps(function)
    def method(self: "Client", /, *args: P.args, **options: P.kwargs) -> Stream[T]:
        stream = Stream(function(self._calls, *args, **options))
        self._streams[id(stream)] = stream
        return stream
    return method


def _reading(function: Callable[Concatenate[Attempt, P], Coroutine[Any, Any, T]]
             ) -> Callable[Concatenate["Transaction", P], T]:
    @functools.wraps(function)
    def method(self: "Transaction", /, *args: P.args, **options: P.kwargs) -> T:
        with self._turn:
            return run(function(self._attempt, *args, **options))
    return method


class Transaction(Writes):
    """What the function of Client.transact() gets. All of its reads see one state of the database."""

    def __init__(self, attempt: Attempt) -> None:
        super().__init__(attempt)
        self._turn = threading.Lock()

    get = _reading(Attempt.get)
    get_many = _reading(Attempt.get_many)
    rows = _reading(Attempt.rows)
    sql = _reading(Attempt.sql)


class KeptLease(Holding):
    """What Client.keep_alive() returns. The end of a `with` block releases it."""

    def __init__(self, calls: Calls, lease: int, on_change: Callable[[LeaseState], object] | None) -> None:
        super().__init__(calls, lease, on_change)
        run(self._begin())
        renewing = self._keep(calls.cluster.network.sleep)
        threading.Thread(target=run, args=[renewing], name="flotilla-lease", daemon=True).start()

    def release(self) -> None:
        """Ends the lease now, so that its call runs soon."""
        run(self._release())

    def __enter__(self) -> "KeptLease":
        return self

    def __exit__(self, *_: object) -> None:
        self.release()


class Client:
    """Calls a cluster, and moves to another member if one fails. Several threads may use it.

    `addresses` are "HOST:PORT" or URLs. With "https://", the system's authorities must have signed the certificates.
    `tls` names others, and makes all addresses use TLS. `timeout` limits each call with all its attempts, in seconds.
    """

    def __init__(self, addresses: str | Iterable[str], token: str | None = None, timeout: Timeout = 10, *,
                 tls: ssl.SSLContext | None = None) -> None:
        self._calls = Calls(Cluster(BlockingNetwork(), addresses, token, timeout, tls))
        self._streams: weakref.WeakValueDictionary[int, Stream[Any]] = weakref.WeakValueDictionary()

    call = _blocking(Calls.call)
    query = _blocking(Calls.query)
    sql = _blocking(Calls.sql)
    live = _streaming(Calls.live)
    get = _blocking(Calls.get)
    rows = _streaming(Calls.rows)
    watch = _streaming(Calls.watch)
    put = _blocking(Calls.put)
    remove = _blocking(Calls.remove)
    issue_sign_in = _blocking(Calls.issue_sign_in)
    end_sign_ins = _blocking(Calls.end_sign_ins)
    sign_out = _blocking(Calls.sign_out)

    @property
    def index(self) -> int:
        """A log entry that includes this client's answered commands. As `consistency`, it shows them anywhere."""
        return self._calls.cluster.index

    def keep_alive(self, lease: int, on_change: Callable[[LeaseState], object] | None = None) -> KeptLease:
        """Renews a lease now, and then on a thread, which calls `on_change`. Raises Error if the lease has ended."""
        return KeptLease(self._calls, lease, on_change)

    def transact(self, function: Callable[..., T], *args: object, request_id: str | None = None,
                 name: str | None = None, timeout: Timeout | None = None) -> T:
        """Runs `function(txn, *args)` as a transaction, at most once in effect, and returns its result.

        The function runs again if what it has read is out of date, and too many such attempts raise Conflict. With a
        `request_id`, a call that repeats a successful one returns its result. It must have the same arguments and the
        same `name`, which defaults to that of the function.
        """
        async def attempt(its: Attempt) -> T:
            result = function(Transaction(its), *fresh(args, request_id))
            if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
                raise TypeError("a transaction must end when its function returns. For `async def`, use flotilla.aio")
            return result
        compared = compared_call(function, args, name, request_id is not None)
        return run(self._calls.transact(attempt, compared, request_id, timeout))

    def close(self) -> None:
        """Ends all streams, and closes the connections. A call that has begun makes no further attempt."""
        for reference in self._streams.valuerefs():
            if stream := reference():
                stream.close()
        self._calls.cluster.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
