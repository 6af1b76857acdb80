"""Decides which member gets a request, when to try another one, and what is then known about a write."""
import contextlib
import datetime
import math
import random
import ssl
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from time import monotonic
from typing import Any

from . import _json
from ._errors import Denied, Error, OutcomeUnknown, Unavailable
from ._http import OnlyRedis, Request, Response, header_value
from ._member import Exchange, Member, Silent
from ._network import Network, parse_address
from ._session import Sessions, has_ended_session

Timeout = float | datetime.timedelta

# Only a command that has run ends with these codes, and a repeated request gets the same one. A member also uses
# invalid_argument to refuse a request, for example if it has an older program than the member before it.
_OUTCOMES = ("command_failed", "not_found", "too_many_tables", "already_applied")


def seconds_of(timeout: Timeout) -> float:
    seconds = timeout.total_seconds() if isinstance(timeout, datetime.timedelta) else timeout
    if not 0 < seconds < math.inf:
        raise ValueError("a timeout is a finite number of seconds, and more than 0")
    return seconds


def error_of(status: int, code: str, fields: dict[str, Any]) -> Error:
    """`fields` is the body of an error."""
    message = fields["error"]
    kind = Denied if status in (401, 403) else Error
    error = kind(message.decode(errors="replace") if isinstance(message, bytes) else message, code)
    error.status, error.name, error.data = status, fields.get("name"), fields.get("data")
    return error


def is_of_member(error: Error) -> bool:
    """Whether another member, or the same one later, may do what this one did not."""
    return error.status in (500, 502, 503, 504) or error.code == "disk_full"


def settled(error: Error, may_have_run: bool, request_id: str) -> Error:
    """Returns what the caller of a write gets if its last attempt has ended with `error`."""
    if not may_have_run or (error.code in _OUTCOMES and not has_ended_session(error)):
        return error
    unknown = OutcomeUnknown(f"the write may have taken effect, or may still do so. Repeat it with the request id "
                             f"{request_id!r}. It ended with: {error}", request_id)
    unknown.__cause__ = error
    return unknown


def _error_in(response: Response, body: bytes) -> Error:
    status = response.status
    # An error without a code may come from a proxy, which may have passed the request on before it failed.
    code = response.headers.get("flotilla-error", "outcome_unknown" if status >= 500 else "invalid_argument")
    with contextlib.suppress(ValueError, TypeError, KeyError):
        return error_of(status, code, _json.decode(body))
    text = "a redirect, which this client does not follow" if 300 <= status < 400 else repr(body[:200])
    return error_of(status, code, {"error": f"the answer has the status {status}: {text}"})


class Search:
    """The attempts of one call, up to its deadline."""

    def __init__(self, seconds: float, members: list[Member]) -> None:
        self.deadline = monotonic() + seconds
        self.failures = 0
        self.last: Member | None = None  # that has failed
        self.may_have_run = False
        # A silent member costs twice the patience. There must be time left for the last member.
        self.patience = dict.fromkeys(members, min(1.0, seconds / (3 * len(members))))
        self._seconds = seconds
        self._reasons: dict[Member, str] = {}
        self._code = "timeout"

    def left(self) -> float:
        return self.deadline - monotonic()

    def note(self, member: Member, failure: OSError | Error) -> None:
        self.failures += 1
        self.last = member
        if self.left() > 0 or member not in self._reasons:  # an attempt that the deadline has cut short says little
            self._reasons[member] = str(failure) or type(failure).__name__
        if isinstance(failure, Silent):
            self.patience[member] *= 2  # it may be slow, and the only one that works
        if isinstance(failure, Error) and failure.code != "outcome_unknown":
            self._code = failure.code

    def unavailable(self, seconds: float | None = None) -> Unavailable:
        reasons = "; ".join(f"{member.address}: {reason}" for member, reason in self._reasons.items())
        return Unavailable(f"no member has served the call within {seconds or self._seconds:g} s "
                           f"({reasons or 'it waited for other calls of this client'})", self._code)


@dataclass(frozen=True)
class Reply:
    exchange: Exchange  # of a stream, it is still open
    body: bytes

    def json(self, decode: Callable[[bytes], Any] = _json.decode) -> Any:
        try:
            return decode(self.body)
        except ValueError:
            raise Error(f"the answer of {self.exchange.member.address} is not JSON, so that is no member: "
                        f"{self.body[:200]!r}", "version_unsupported") from None


class Cluster:
    """Several threads may use it. It stays with the member that has answered last."""

    def __init__(self, network: Network, addresses: str | Iterable[str], token: str | None, timeout: Timeout,
                 tls: ssl.SSLContext | None) -> None:
        if tls is not None and not isinstance(tls, ssl.SSLContext):
            raise TypeError("`tls` is an ssl.SSLContext, such as ssl.create_default_context(cafile=...)")
        texts = addresses.replace(",", " ").split() if isinstance(addresses, str) else addresses
        self._members = [Member(network, parse_address(text.strip(), tls)) for text in texts]
        if not self._members:
            raise ValueError("a client needs the address of at least one member")
        self.network = network
        self.is_closed = False
        self.index = 0
        self.sessions = Sessions()
        self._raising_index = threading.Lock()
        # A token from a file ends with a line break.
        self.token = None if token is None else header_value("a token", token.rstrip())
        self.seconds = seconds_of(timeout)
        self.preferred = self._members[0]

    def close(self) -> None:
        self.is_closed = True
        for member in self._members:
            member.close()

    def search(self, timeout: Timeout | None = None) -> Search:
        return Search(self.seconds if timeout is None else seconds_of(timeout), self._members)

    def leave(self, member: Member, search: Search, failure: OSError | Error) -> None:
        search.note(member, failure)
        if self.preferred is member:
            self.preferred = self._after(member)

    async def ask(self, request: Request, search: Search) -> Reply:
        """Returns the first successful answer. With `watch`, the caller reads its body, and closes it."""
        if not await self.network.begin_call(search.left()):
            raise search.unavailable()
        try:
            if request.request_id == "":
                return await self._ask_in_session(request, search)
            return await self.persist(request, search)
        except Error as error:
            raise settled(error, search.may_have_run, request.request_id) if request.request_id else error
        finally:
            self.network.end_call()

    async def _ask_in_session(self, request: Request, search: Search) -> Reply:
        while True:
            session = self.sessions.take()
            session.last_number = number = session.last_number + 1
            try:
                reply = await self.persist(replace(request, request_id=session.turn_of(number, number, None)), search)
            except Error as error:
                if has_ended_session(error):
                    self.sessions.learn_time(error)
                if (ending := settled(error, search.may_have_run, session.id_of(number))) is not error:
                    raise ending
                if has_ended_session(error):
                    continue
                self.sessions.give_back(session)
                raise
            self.sessions.give_back(session)
            return reply

    async def persist(self, request: Request, search: Search) -> Reply:
        """Asks the members in turn, until one gives a final answer."""
        while not (reply := await self.attempt(request, search)):
            pass
        return reply

    def see(self, index: int) -> None:
        with self._raising_index:
            self.index = max(self.index, index)

    async def attempt(self, request: Request, search: Search) -> Reply | None:
        """Asks one member. Returns None if the next one should be asked."""
        rounds, position = divmod(search.failures, len(self._members))
        if rounds > 0 and position == 0:
            pause = 0.02 * 2 ** min(rounds, 5) * random.SystemRandom().uniform(0.5, 1)
            await self.network.sleep(max(min(pause, search.left()), 0))
        if self.is_closed:
            raise Error("this client is closed", "closed")
        if search.left() <= 0:
            raise search.unavailable()
        member = self._after(search.last) if search.last else self.preferred
        try:
            reply = await self._exchange(member, request, search)
        except (OSError, Error) as failure:
            if isinstance(failure, Error) and not is_of_member(failure):
                raise
            self.leave(member, search, failure)
            return None
        self.preferred, search.last = member, None
        return reply

    async def _exchange(self, member: Member, request: Request, search: Search) -> Reply:
        patience = search.patience[member]
        link = await member.connect(min(2 * patience, search.left()))
        with contextlib.ExitStack() as closing:
            exchange = closing.enter_context(contextlib.closing(Exchange(member, link, search.deadline, patience)))
            had_doubt, search.may_have_run = search.may_have_run, True
            try:
                await exchange.begin(request, self.token)
            except OnlyRedis:
                search.may_have_run = had_doubt
                raise
            response = exchange.response
            if response.status == 200 and "watch" in request.parameters:
                closing.pop_all()
                return Reply(exchange, b"")
            body = await response.read_body()
        if response.status < 300:
            self.see(int(response.headers.get("flotilla-index", 0)))
            return Reply(exchange, body)
        error = _error_in(response, body)
        search.may_have_run = had_doubt or error.code == "outcome_unknown"
        raise error

    def _after(self, member: Member) -> Member:
        return self._members[(self._members.index(member) + 1) % len(self._members)]
