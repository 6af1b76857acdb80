"""Numbers the writes of a client, so that each takes effect once without an id of its own (docs/http.md#sessions)."""
import collections
import os
import secrets
import time

from ._errors import Error

WINDOW = 1024  # the numbers of the calls without an answer are less than this far apart
_USE_SECONDS = 3600
_LIFETIME_SECONDS = 25 * _USE_SECONDS  # after the last call of a session, a day is left to repeat it


def is_out_of_turn(error: Error) -> bool:
    """Whether the call has not run, because one before it has not."""
    return error.name == "flotilla_out_of_turn"


def has_ended_session(error: Error) -> bool:
    """Whether the call has not run, because the cluster refuses its session."""
    return error.name == "flotilla_session_ended"


class Session:
    def __init__(self, clock_offset: float) -> None:
        self.last_number = 0
        self.kept_from: int | None = None  # the lowest number whose outcome is unknown, so that its result must stay
        self.has_ended = False
        self._used_until = time.time() + _USE_SECONDS
        self._process = os.getpid()
        expires = max(int(time.time() + clock_offset) + _LIFETIME_SECONDS, 0)
        self._prefix = f"flotilla.{expires:010x}{secrets.token_hex(11)}."

    def takes_calls(self) -> bool:
        is_full = self.kept_from is not None and self.last_number + 1 - self.kept_from >= WINDOW
        return not self.has_ended and not is_full and time.time() < self._used_until and os.getpid() == self._process

    def id_of(self, number: int) -> str:
        """Returns the request id with which anybody can repeat a call."""
        return f"{self._prefix}{number}"

    def turn_of(self, number: int, first: int, after: int | None, name: str = "") -> str:
        """Returns the one with which its own client sends it.

        `first` is the lowest number without an answer, and `after` the highest lower one, or 0. It is None if the
        order does not matter.
        """
        order = "" if after is None else f".{after}"
        return f"{self._prefix}{number}.{min(first, self.kept_from or first)}{order}{name and '/'}{name}"


class Sessions:
    """Gives each write that runs beside others a session to itself. Several threads may use it."""

    def __init__(self) -> None:
        self._idle: collections.deque[Session] = collections.deque()
        self._clock_offset = 0.0

    def take(self) -> Session:
        while True:
            try:
                if (session := self._idle.pop()).takes_calls():
                    return session
            except IndexError:
                return self.begin()

    def give_back(self, session: Session) -> None:
        """Requires that all of its calls have their answers."""
        self._idle.append(session)

    def begin(self) -> Session:
        return Session(self._clock_offset)

    def learn_time(self, ended: Error) -> None:
        """The cluster may have refused a session because our clock is wrong."""
        self._clock_offset = int(ended.data[0]) - _LIFETIME_SECONDS - time.time()
