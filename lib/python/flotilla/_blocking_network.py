"""The network of flotilla.remote: sockets that block their thread."""
import contextlib
import os
import socket
import ssl
import time
from collections.abc import Coroutine
from typing import Any, TypeVar, cast

from ._network import Address, Link

T = TypeVar("T")
_PIECE_BYTES = 1 << 16


def run(work: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that waits only for a BlockingNetwork."""
    try:
        work.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise RuntimeError("a blocking call has waited for an event loop")


class BlockingLink:
    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected
        self._unsent = memoryview(b"")
        self._process = os.getpid()

    def send(self, data: bytes) -> None:
        self._unsent = memoryview(data)

    async def receive(self, seconds: float) -> bytes | None:
        end = time.monotonic() + seconds
        try:
            # A member that refuses a request may close the connection early, and its answer says why.
            with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                while self._unsent:
                    self._socket.settimeout(max(end - time.monotonic(), 0))
                    self._unsent = self._unsent[self._socket.send(self._unsent[:_PIECE_BYTES]):]
            self._socket.settimeout(max(end - time.monotonic(), 0))
            return self._socket.recv(_PIECE_BYTES)
        except (TimeoutError, BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            return None

    def is_reusable(self) -> bool:
        try:
            return self._process == os.getpid() and run(self.receive(0)) is None
        except OSError:
            return False

    def interrupt(self) -> None:
        if self._process == os.getpid():  # a forked child shares the connection with its parent
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)  # that of SSLSocket is not for other threads

    def close(self) -> None:
        self._socket.close()


class BlockingNetwork:
    async def connect(self, address: Address, seconds: float) -> Link:
        end = time.monotonic() + seconds
        connected = socket.create_connection((address.host, address.port), seconds)
        try:
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if address.tls:
                connected.settimeout(max(end - time.monotonic(), 0.001))
                connected = address.tls.wrap_socket(connected, server_hostname=address.host)
        except BaseException:
            connected.close()
            raise
        return BlockingLink(connected)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def begin_call(self, seconds: float) -> bool:
        return True  # the number of threads limits the connections

    def end_call(self) -> None:
        pass
