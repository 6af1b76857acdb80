"""Keeps a lease alive for both remote clients.

A lease counts as held only until most of its lifetime has passed since the *sending* of a renewal that has succeeded.
"""
import contextlib
import inspect
import time
import traceback
from collections.abc import Awaitable, Callable
from typing import Literal

from ._calls import Calls
from ._errors import Error
from ._failover import Timeout

LeaseState = Literal["held", "uncertain", "ended"]
_TRUSTED_PART = 0.9  # the rest allows for clocks that run at different rates
_RETRY_SECONDS = 0.1


class Holding:
    def __init__(self, calls: Calls, lease: int, on_change: Callable[[LeaseState], object] | None) -> None:
        if inspect.iscoroutinefunction(on_change):
            raise TypeError("`on_change` must be a plain function, because the renewals wait for it")
        self.id = lease
        self._calls, self._on_change = calls, on_change
        self._lifetime = 0.0
        self._sent = (0.0, 0.0)
        self._has_ended = False
        self._is_kept = True

    @property
    def state(self) -> LeaseState:
        """Reads the clock, so it is right even if the process has just been paused."""
        if self._has_ended:
            return "ended"
        is_renewed = self._is_kept and not self._calls.cluster.is_closed
        return "held" if is_renewed and self._age() < _TRUSTED_PART * self._lifetime else "uncertain"

    @property
    def is_held(self) -> bool:
        return self.state == "held"

    def _age(self) -> float:
        # The first clock may stand still while the machine sleeps, and the second may be set back.
        return max(time.monotonic() - self._sent[0], time.time() - self._sent[1])

    async def _renew(self, timeout: Timeout | None) -> None:
        sent = time.monotonic(), time.time()
        [milliseconds] = await self._calls.call("flotilla:renew_leases", [self.id], timeout=timeout)
        self._has_ended = self._has_ended or milliseconds == 0
        self._sent, self._lifetime = sent, milliseconds / 1000

    async def _begin(self) -> None:
        await self._renew(None)
        if self._has_ended:
            raise Error(f"the lease {self.id} has ended, or belongs to another caller", "not_found")
        if not self.is_held:
            raise Error(f"the renewal of the lease {self.id} took about as long as its lifetime. Try again", "timeout")
        self._tell("held")

    def _tell(self, state: LeaseState) -> None:
        try:
            if self._on_change:
                self._on_change(state)
        except Exception:  # the renewals must go on
            traceback.print_exc()

    async def _keep(self, sleep: Callable[[float], Awaitable[object]]) -> None:
        told: LeaseState = "held"
        while told != "ended":
            # The sleeps are short, because they stand still while the machine sleeps.
            await sleep(min(max(self._lifetime / 3 - self._age(), _RETRY_SECONDS), 1))
            if self._is_kept and self.state == told and self._age() >= self._lifetime / 3:
                left = _TRUSTED_PART * self._lifetime - self._age()
                with contextlib.suppress(Error):  # the next round tries again
                    await self._renew(left if left > 0 else None)
            if not self._is_kept or self._calls.cluster.is_closed:
                return
            if (state := self.state) != told:
                self._tell(told := state)

    def stop(self) -> None:
        """Renews the lease no more, so that it runs out."""
        self._is_kept = False

    async def _release(self) -> None:
        self._is_kept, self._has_ended = False, True
        await self._calls.call("flotilla:end_lease", self.id)
