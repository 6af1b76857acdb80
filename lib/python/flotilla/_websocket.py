"""As much of a WebSocket client (RFC 6455) as /live needs: text messages without compression."""
import base64
import os

from ._http import Response
from ._member import Silent
from ._network import Address, Link

_CONTINUATION, _TEXT, _CLOSE, _PING, _PONG = 0, 1, 8, 9, 10
_FINAL = _MASKED = 0x80


class NoSocket(ConnectionError):
    """The member can be reached, but runs no request from a WebSocket."""


class WebSocket:
    """It reports each failure as an OSError."""

    def __init__(self, link: Link) -> None:
        self.link = link
        self._unread = bytearray()
        self._parts = bytearray()

    async def open(self, address: Address, seconds: float) -> None:
        async def receive() -> bytes:
            if (data := await self.link.receive(seconds)) is None:
                raise Silent("it does not answer in time")
            return data

        key = base64.b64encode(os.urandom(16)).decode()
        self.link.send(f"GET /live HTTP/1.1\r\nHost: {address}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                       f"Sec-WebSocket-Key: {key}\r\nSec-WebSocket-Version: 13\r\n\r\n".encode())
        response = Response(receive)
        await response.read_head()
        if response.status != 101:
            raise (NoSocket if response.status < 500 else ConnectionError)(f"/live has the status {response.status}")

    def send(self, payload: bytes, opcode: int = _TEXT) -> None:
        """Requires at most 65,535 bytes."""
        size, mask = len(payload), os.urandom(4)
        length = bytes([_MASKED | size]) if size < 126 else bytes([_MASKED | 126]) + size.to_bytes(2, "big")
        masked = int.from_bytes(payload, "big") ^ int.from_bytes((mask * (size // 4 + 1))[:size], "big")
        self.link.send(bytes([_FINAL | opcode]) + length + mask + masked.to_bytes(size, "big"))

    async def receive(self, seconds: float) -> list[bytes] | None:
        """Returns the messages that the next bytes complete, or None if nothing arrives in time."""
        if (data := await self.link.receive(seconds)) is None:
            return None
        self._unread += data
        messages = []
        while frame := self._take_frame():
            head, payload = frame
            if head & 0xf in (_CONTINUATION, _TEXT):
                self._parts += payload
                if head & _FINAL:
                    messages.append(bytes(self._parts))
                    self._parts.clear()
            elif head & 0xf == _PING:
                self.send(bytes(payload[:125]), _PONG)
            elif head & 0xf == _CLOSE:
                self.link.close()
        if not data:
            raise ConnectionError("it has closed the connection")
        return messages

    def _take_frame(self) -> tuple[int, bytearray] | None:
        unread = self._unread
        if len(unread) < 2:
            return None
        begin = {126: 4, 127: 10}.get(unread[1], 2)
        end = begin + (unread[1] if begin == 2 else int.from_bytes(unread[2:begin], "big"))
        if len(unread) < end:
            return None
        frame = unread[0], unread[begin:end]
        del unread[:end]
        return frame
