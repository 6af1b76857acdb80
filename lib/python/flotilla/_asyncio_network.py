"""The network of flotilla.aio: transports of the running event loop."""
import asyncio
import contextlib
from typing import cast

from ._network import Address, Link

_CALLS_MAX = 128  # each needs a connection, and a process often has only 1,024 file descriptors
_UNREAD_BYTES_MAX = 1 << 18


class AsyncioLink(asyncio.Protocol):
    _transport: asyncio.Transport

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._unread = bytearray()
        self._has_ended = False
        self._news = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._unread += data
        if len(self._unread) > _UNREAD_BYTES_MAX:
            self._transport.pause_reading()
        self._news.set()

    def connection_lost(self, _: Exception | None) -> None:
        self._has_ended = True
        self._news.set()

    def send(self, data: bytes) -> None:
        self._transport.write(data)

    async def receive(self, seconds: float) -> bytes | None:
        if not self._unread and not self._has_ended:
            self._news.clear()
            timer = self._loop.call_later(seconds, self._news.set)
            try:
                await self._news.wait()
            finally:
                timer.cancel()
        data, self._unread = bytes(self._unread), bytearray()
        if len(data) > _UNREAD_BYTES_MAX and not self._has_ended:
            self._transport.resume_reading()
        return data if data or self._has_ended else None

    def is_reusable(self) -> bool:
        return self._loop is asyncio.get_running_loop() and not (self._unread or self._transport.is_closing())

    def close(self) -> None:
        if not self._has_ended:
            self._has_ended = True
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self._transport.abort()

    interrupt = close


class AsyncioNetwork:
    def __init__(self) -> None:
        self._calls = asyncio.Semaphore(_CALLS_MAX)

    async def connect(self, address: Address, seconds: float) -> Link:
        async with asyncio.timeout(seconds):
            loop = asyncio.get_running_loop()
            _, link = await loop.create_connection(AsyncioLink, address.host, address.port, ssl=address.tls)
        return link

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def begin_call(self, seconds: float) -> bool:
        try:
            async with asyncio.timeout(seconds):
                return await self._calls.acquire()
        except TimeoutError:
            return False

    def end_call(self) -> None:
        self._calls.release()
