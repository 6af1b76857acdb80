"""The connections to one member, and the test of whether a silent member still works."""
import collections
import contextlib
import math
from dataclasses import dataclass
from time import monotonic

from ._http import Request, Response
from ._network import Address, Link, Network

_IDLE_SECONDS_MAX = 30  # a member closes idle connections later, but a firewall may forget them without a word


class Silent(ConnectionError):
    """The client has stopped waiting for a member."""


@dataclass
class _Probe:
    is_running: bool = False
    ended: float = -math.inf
    problem: str | None = None


class Member:
    """Several threads may use it. It has no lock, which a fork or a signal handler could find taken."""

    def __init__(self, network: Network, address: Address) -> None:
        self.address = address
        self._network = network
        self._idle: collections.deque[tuple[Link, float]] = collections.deque()
        self._probes = {"/healthz": _Probe(), "/readyz": _Probe()}
        self._is_closed = False

    async def connect(self, seconds: float) -> Link:
        while idle := self._take_idle():
            link, since = idle
            if monotonic() - since < _IDLE_SECONDS_MAX and link.is_reusable():
                return link
            link.close()
        try:
            return await self._network.connect(self.address, max(seconds, 0.001))
        except TimeoutError:
            raise Silent("it does not accept a connection in time") from None

    def keep(self, link: Link) -> None:
        self._idle.append((link, monotonic()))
        if self._is_closed:
            self.close()

    def close(self) -> None:
        self._is_closed = True
        while idle := self._take_idle():
            idle[0].close()

    def _take_idle(self) -> tuple[Link, float] | None:
        with contextlib.suppress(IndexError):
            return self._idle.pop()
        return None

    async def problem(self, path: str, seconds: float) -> str | None:
        """Asks on another connection why the member cannot serve. Calls that wait at the same time share the answer."""
        probe = self._probes[path]
        if monotonic() - probe.ended > seconds:
            if probe.is_running:
                return None
            try:
                probe.is_running = True
                probe.problem = await self._ask(path, seconds)
                probe.ended = monotonic()
            finally:
                probe.is_running = False
        return probe.problem

    async def _ask(self, path: str, seconds: float) -> str | None:
        deadline = monotonic() + seconds
        try:
            with contextlib.closing(Exchange(self, await self.connect(seconds), deadline)) as exchange:
                await exchange.begin(Request("GET", path), None)
                text = (await exchange.response.read_body()).decode(errors="replace").strip()
                return f"it is not ready: {text[:300]}" if exchange.response.status >= 500 else None
        except OSError as failure:
            return str(failure)


class Exchange:
    """One request and its answer.

    A frozen member, a member without a leader and a slow query all look like silence. So after each `patience`
    seconds of it, this asks the member for `probe`, and waits on only if that succeeds.
    """

    def __init__(self, member: Member, link: Link, deadline: float, patience: float = math.inf) -> None:
        self.member = member
        self.response = Response(self._receive)
        self.deadline = deadline
        self.silence_max = math.inf
        self._link: Link | None = link
        self._patience = patience
        self._probe = "/readyz"

    async def begin(self, request: Request, token: str | None) -> None:
        assert self._link
        if request.parameters.get("consistency", "linearizable") != "linearizable":
            self._probe = "/healthz"  # it needs no leader
        self._link.send(request.encode(self.member.address, token))
        await self.response.read_head()

    def interrupt(self) -> None:
        if link := self._link:
            link.interrupt()

    def close(self) -> None:
        link, self._link = self._link, None
        if link and self.response.keeps_connection():
            self.member.keep(link)
        elif link:
            link.close()

    async def _receive(self) -> bytes:
        link, problem = self._link, None
        end = min(self.deadline, monotonic() + self.silence_max)
        while link and not problem and (left := end - monotonic()) > 0:
            if (data := await link.receive(min(self._patience, left))) is not None:
                return data
            if end - monotonic() > self._patience:
                problem = await self.member.problem(self._probe, self._patience)
        if link and problem and (data := await link.receive(0)):  # it has arrived during the probe
            return data
        raise Silent(problem or "it does not answer in time")
