"""Sends the commands of an asyncio client in their order, on one WebSocket and without waiting for answers.

Each call has a number in a session, and names the call before it that has no answer yet. The cluster runs it at most
once, and only after that one. If the socket fails, the first call goes over HTTP, which finds a member that works.
The others then follow on a socket to that member.
"""
import asyncio
import collections
import json
from time import monotonic
from typing import Any

from . import _json
from ._calls import command_request
from ._errors import Error
from ._failover import Cluster, error_of, is_of_member, settled
from ._member import Member, Silent
from ._session import WINDOW, Session, has_ended_session, is_out_of_turn
from ._websocket import NoSocket, WebSocket

Message = dict[str, Any]

_REQUEST = b'{"id":%d,"command":%s,"with_type":true,"request_id":%s,"args":%s}'
_quoted = json.JSONEncoder().encode
_IN_FLIGHT_MAX = 256
_LIST_BYTES_MAX = 65_000
_FIELDS_BYTES_MAX = 1000  # what a request adds to the name, the arguments and the caller's id
_HTTP_SECONDS = 10  # for how long calls use HTTP after a member has taken no socket
_IDLE_SECONDS_MAX = 30
_SILENCE_SECONDS_MIN = 0.5  # a member that works on a call sends something every 200 ms


class _Call:
    __slots__ = ("name", "body", "request_id", "seconds", "answer", "timer", "session", "number", "copies")
    timer: asyncio.TimerHandle

    def __init__(self, name: str, body: bytes, request_id: str, seconds: float,
                 answer: asyncio.Future[Message | float]) -> None:
        self.name, self.body, self.request_id, self.seconds, self.answer = name, body, request_id, seconds, answer
        self.session: Session | None = None
        self.number = 0
        self.copies = 0  # how many attempts may have taken effect

    def fits_socket(self) -> bool:
        return len(self.body) + 12 * (len(self.name) + len(self.request_id)) + _FIELDS_BYTES_MAX < _LIST_BYTES_MAX


class Pipeline:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._loop = asyncio.get_running_loop()
        self._unsent: collections.deque[_Call] = collections.deque()
        self._sent: collections.OrderedDict[_Call, None] = collections.OrderedDict()  # in this attempt, in their order
        self._in_flight: dict[int, _Call] = {}  # by the ids of their messages
        self._last_id = 0
        self._session: Session | None = None
        self._socket: tuple[Member, WebSocket] | None = None
        self._used_at = 0.0
        self._http_until = 0.0
        self._runner: asyncio.Task[None] | None = None
        self._search = cluster.search()  # has the reasons why members have failed
        self._takes_calls = False  # the socket does
        self._will_send = False

    def is_usable(self) -> bool:
        return self._runner is not None or monotonic() >= self._http_until

    def has_this_loop(self) -> bool:
        return self._loop is asyncio.get_running_loop()

    def add(self, name: str, body: bytes, request_id: str, seconds: float) -> asyncio.Future[Message | float]:
        """The result is the answer, or the seconds that are left to make the call without a socket."""
        call = _Call(name, body, request_id, seconds, self._loop.create_future())
        call.timer = self._loop.call_later(seconds, self._expire, call)
        self._unsent.append(call)
        if not self._runner:
            self._runner = self._loop.create_task(self._run())
        elif self._takes_calls and not self._will_send:
            self._will_send = True
            self._loop.call_soon(self._send_more)  # after the other tasks that are ready, so that they share a message
        return call.answer

    def close(self) -> None:
        if self._runner:
            self._runner.cancel()
        self._fail_all(Error("this client is closed", "closed"))

    def _fail_all(self, error: Error) -> None:
        for call in [*self._sent, *self._unsent]:
            self._fail(call, error)
        self._unsent.clear()
        self._close_socket()

    def _close_socket(self) -> None:
        if self._socket:
            self._socket[1].link.close()
        self._socket, self._takes_calls = None, False

    def _seconds_left(self, call: _Call) -> float:
        return call.timer.when() - self._loop.time()

    def _expire(self, call: _Call) -> None:
        search = self._search
        if self._socket and next(iter(self._sent), call) is call:
            search = self._cluster.search(call.seconds)
            search.note(self._socket[0], Silent("it does not answer in time"))
        self._fail(call, search.unavailable(call.seconds))

    def _fail(self, call: _Call, error: Error) -> None:
        call.timer.cancel()
        self._sent.pop(call, None)
        session = None if call.request_id else call.session
        ending = settled(error, call.copies > 0, session.id_of(call.number) if session else call.request_id)
        if session and ending is not error:
            session.kept_from = min(call.number, session.kept_from or call.number)
        if not call.answer.done():
            call.answer.set_exception(ending)

    def _succeed(self, call: _Call, answer: Message) -> None:
        call.timer.cancel()
        self._sent.pop(call, None)
        # No late copy of a call can run once another has overtaken it. So later calls may use another session.
        if (session := call.session) and session.kept_from and session.kept_from < call.number:
            session.has_ended = True
        if not call.answer.done():
            call.answer.set_result(answer)

    def _take_error(self, call: _Call, error: Error) -> bool:
        """Returns whether the error has ended the call. Requires that `copies` no longer counts this attempt."""
        if has_ended_session(error) and call.session:
            self._cluster.sessions.learn_time(error)
            call.session.has_ended = True
            if call.copies == 0 or call.request_id:
                call.session = None
                return False
        if is_out_of_turn(error):
            return False
        self._fail(call, error)
        return True

    def _next(self) -> _Call | None:
        """Returns the first unsent call for which somebody still waits."""
        while self._unsent and self._unsent[0].answer.done():
            self._unsent.popleft().timer.cancel()
        return self._unsent[0] if self._unsent else None

    def _begin(self, call: _Call) -> str | None:
        """Takes the next call, and returns its request id. Returns None if it must wait for earlier ones."""
        first = next(iter(self._sent), call)
        if not call.session:
            if not self._session or not self._session.takes_calls() or first.session not in (None, self._session):
                if first is not call:
                    return None
                self._session = self._cluster.sessions.begin()
            call.session = self._session
            call.number = self._session.last_number = self._session.last_number + 1
        if call.session is not first.session or call.number - first.number >= WINDOW:
            return None
        after = next(reversed(self._sent)).number if self._sent else 0
        self._sent[self._unsent.popleft()] = None
        return call.session.turn_of(call.number, first.number, after, call.request_id)

    def _go_back(self) -> None:
        self._unsent.extendleft(reversed(self._sent))
        self._sent.clear()
        self._in_flight.clear()
        self._takes_calls = False

    async def _run(self) -> None:
        try:
            while call := self._next():
                member = self._cluster.preferred
                self._search = self._cluster.search(max(self._seconds_left(call), 0.001))
                try:
                    if call.fits_socket() and monotonic() >= self._http_until:
                        await self._send_all(member)
                        continue
                except NoSocket:
                    self._close_socket()
                    self._give_up_sockets()
                except (OSError, Error) as failure:
                    self._close_socket()
                    self._cluster.leave(member, self._search, failure)
                finally:
                    self._go_back()
                await self._post()
        except BaseException as failure:
            self._fail_all(Error(f"the client has stopped: {failure!r}", "closed"))
            raise
        finally:
            self._runner = None

    def _give_up_sockets(self) -> None:
        """One at a time, many calls would take too long. So those that have not begun run side by side."""
        self._http_until = monotonic() + _HTTP_SECONDS
        for call in self._unsent:
            if call.copies == 0 and not call.answer.done():
                call.answer.set_result(max(self._seconds_left(call), 0.001))

    async def _post(self) -> None:
        if not (call := self._next()) or not (turn := self._begin(call)):
            return
        search = self._search
        search.deadline, search.may_have_run = monotonic() + self._seconds_left(call), call.copies > 0
        call.timer.cancel()  # the search knows best what has become of it
        call.copies = 1
        try:
            reply = await self._cluster.persist(command_request(call.name, call.body, turn), search)
            self._succeed(call, reply.json(json.loads))
        except Error as error:
            call.copies = int(search.may_have_run)
            if not self._take_error(call, error):
                call.timer = self._loop.call_at(call.timer.when(), self._expire, call)
        self._go_back()

    async def _connect(self, member: Member, patience: float) -> WebSocket:
        idle_seconds = monotonic() - self._used_at
        if self._socket and self._socket[0] is member and idle_seconds < _IDLE_SECONDS_MAX:
            socket = self._socket[1]
            try:
                # A call that is sent on a socket which has closed would have an unknown outcome.
                while idle_seconds > 0.1 and await socket.receive(0) is not None:
                    pass
                return socket
            except OSError:
                pass
        self._close_socket()
        socket = WebSocket(await member.connect(patience))
        self._socket = member, socket
        await socket.open(member.address, patience)
        socket.send(json.dumps({"token": self._cluster.token}).encode())
        while not (messages := await socket.receive(patience)):
            if messages is None:
                raise Silent("it does not answer in time")
        if "error" in (greeting := _messages_in(messages[0])[0]):
            error = _error_in(greeting)
            raise error if is_of_member(error) else NoSocket(str(error))
        return socket

    def _send_more(self) -> None:
        self._will_send = False
        requests: list[bytes] = []
        size = 0
        while self._takes_calls and len(self._in_flight) < _IN_FLIGHT_MAX and (call := self._next()):
            if not call.fits_socket() or not (turn := self._begin(call)):
                break
            self._last_id += 1
            self._in_flight[self._last_id] = call
            call.copies += 1
            request = _REQUEST % (self._last_id, _quoted(call.name).encode(), _quoted(turn).encode(), call.body)
            if size + len(request) > _LIST_BYTES_MAX:
                self._send(requests)
                requests, size = [], 0
            requests.append(request)
            size += len(request) + 1
        self._send(requests)

    def _send(self, requests: list[bytes]) -> None:
        if requests and self._socket:
            self._socket[1].send(b"[%s]" % b",".join(requests))

    async def _send_all(self, member: Member) -> None:
        """Returns when no call is left that the socket can take now, and all that it has taken have their answers."""
        patience = max(2 * self._search.patience[member], _SILENCE_SECONDS_MIN)
        socket = await self._connect(member, patience)
        self._takes_calls = True
        self._send_more()
        refusal, stale, heard_at = None, None, monotonic()
        while self._in_flight:
            if (texts := await socket.receive(heard_at + patience - monotonic())) is None:
                raise Silent(stale or "it does not answer in time")
            for message in (one for text in texts for one in _messages_in(text)):
                stale = message.get("stale")
                refusal = self._take_message(message) or refusal
            # A member without a leader goes on sending heartbeats, but they are no progress.
            heard_at = heard_at if stale else monotonic()
            self._used_at = monotonic()
            if not self._in_flight:
                await asyncio.sleep(0)  # the callers of these answers may have further calls
            self._send_more()
        if refusal:
            raise refusal

    def _take_message(self, message: Message) -> Error | None:
        """Returns the error if another member should get the call."""
        call = self._in_flight.pop(message.get("id", 0), None)
        if "error" not in message:
            if call:
                self._cluster.see(message["index"])
                self._succeed(call, message)
            return None
        error = _error_in(message)
        if error.code == "outcome_unknown":
            raise error
        # A member that says why it closes the socket has run none of the calls that it has not answered.
        for refused in [call] if call else self._in_flight.values():
            refused.copies -= 1
        if not call:
            raise error
        if is_of_member(error) or not self._take_error(call, error):
            self._takes_calls = False
        return error if is_of_member(error) else None


def _messages_in(text: bytes) -> list[Message]:
    try:
        found = json.loads(text)
    except ValueError:
        raise ConnectionError("its messages are not those of a member") from None
    return found if isinstance(found, list) else [found]


def _error_in(message: Message) -> Error:
    return error_of(message["status"], message["code"], _json.with_bytes(message))
