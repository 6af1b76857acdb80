"""HTTP/1.1 and server-sent events, without input and output.

http.client can only block, and cannot go on with an answer after a timeout. This module knows neither proxies nor
redirects, so a token goes only to the addresses that the user has named.
"""
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from urllib.parse import quote, urlencode

from ._network import Address

_LINE_BYTES_MAX = 1 << 16
_HEADERS_MAX = 200

Parameters = dict[str, str | bytes]


def header_value(what: str, text: str) -> str:
    if not isinstance(text, str):
        raise TypeError(f"{what} is a str, not {type(text).__name__}")
    if not text or text != text.strip(" ") or re.search(r"[\x00-\x1f\x7f]", text):
        raise ValueError(f"{what} must not be empty, have a control character, or begin or end with a space")
    return text


def path_of(route: str, *names: str | bytes) -> str:
    if not all(names):
        raise ValueError("a name or a key must not be empty")
    return "/".join(["", route, *(quote(name, safe="") for name in names)])


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    parameters: Parameters = field(default_factory=dict)
    body: bytes = b""
    request_id: str | None = None  # of a write. If it is empty, the write gets a number in a session
    last_event: str | None = None

    def encode(self, address: Address, token: str | None) -> bytes:
        headers = {"Host": address, "Authorization": token and f"Bearer {token}", "Idempotency-Key": self.request_id,
                   "Last-Event-ID": self.last_event, "Content-Length": None if self.method == "GET" else len(self.body)}
        query = "?" + urlencode(self.parameters, quote_via=quote) if self.parameters else ""
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items() if value is not None)
        return f"{self.method} {self.path}{query} HTTP/1.1\r\n{lines}\r\n".encode() + self.body


class OnlyRedis(ConnectionError):
    """A Redis server has refused the request, so nothing has run."""


class Response:
    """Reads one answer. One that is cut short or malformed raises a ConnectionError."""

    def __init__(self, receive: Callable[[], Awaitable[bytes]]) -> None:
        self.status = 0
        self.headers: Mapping[str, str] = {}  # by names in lowercase
        self._receive = receive
        self._buffer = bytearray()
        self._is_chunked = False
        self._left: int | None = 0  # of the body or the chunk; None if the body ends with the connection
        self._is_complete = False

    async def read_head(self) -> None:
        while self.status < 200 and self.status != 101:
            if re.match(rb"-[A-Z]+ ", line := await self._line()):
                raise OnlyRedis("it serves Redis, but not HTTP. Run it with --http, or call serve_http()")
            self.status = _number(rb"HTTP/1\.[01] (\d{3})(?: .*)?", line, 10)
            self.headers = await self._fields()
        self._is_chunked = self.headers.get("transfer-encoding", "").lower() == "chunked"
        if not self._is_chunked and self.status not in (204, 304):
            size = self.headers.get("content-length")
            self._left = None if size is None else _number(rb"(\d{1,18})", size.encode(), 10)

    async def read_piece(self) -> bytes:
        """Returns the next part of the body, or b"" at its end."""
        if self._left is None:
            piece, self._buffer = bytes(self._buffer) or await self._receive(), bytearray()
            return piece
        if self._left == 0 and self._is_chunked and not self._is_complete:
            line = await self._line() or await self._line()  # the chunk before it ends with a line break
            self._left = _number(rb"([0-9a-fA-F]{1,15})(?:;.*)?", line, 16)
            if self._left == 0:
                await self._fields()
        if self._left == 0:
            self._is_complete = True
            return b""
        if not self._buffer:
            await self._fill()
        piece = bytes(self._buffer[:self._left])
        del self._buffer[:len(piece)]
        self._left -= len(piece)
        return piece

    async def read_body(self) -> bytes:
        body = bytearray()
        while piece := await self.read_piece():
            body += piece
        return bytes(body)

    def keeps_connection(self) -> bool:
        return self._is_complete and not self._buffer and self.headers.get("connection", "").lower() != "close"

    async def _fields(self) -> dict[str, str]:
        fields: dict[str, str] = {}
        for _ in range(_HEADERS_MAX):
            if not (line := await self._line()):
                return fields
            name, _colon, value = line.decode("latin-1").partition(":")
            fields[name.lower()] = value.strip()
        raise ConnectionError("its answer has too many headers")

    async def _line(self) -> bytes:
        while (end := self._buffer.find(b"\n")) < 0:
            if len(self._buffer) > _LINE_BYTES_MAX:
                raise ConnectionError("its answer is not HTTP")
            await self._fill()
        line = bytes(self._buffer[:end]).removesuffix(b"\r")
        del self._buffer[:end + 1]
        return line

    async def _fill(self) -> None:
        if not (data := await self._receive()):
            raise ConnectionError("it has closed the connection")
        self._buffer += data


def _number(pattern: bytes, line: bytes, base: int) -> int:
    if not (match := re.fullmatch(pattern, line)):
        raise ConnectionError(f"its answer is not HTTP: {line[:60]!r}")
    return int(match[1], base)


@dataclass(frozen=True)
class ServerEvent:
    """A heartbeat has no name."""

    name: str
    id: str | None
    data: bytes


class EventParser:
    """Parses events as a member writes them: with one line of data, and with lines that end in a line feed."""

    def __init__(self) -> None:
        self._rest = bytearray()

    def feed(self, piece: bytes) -> list[ServerEvent]:
        searched = max(len(self._rest) - 1, 0)
        self._rest += piece
        if (end := self._rest.rfind(b"\n\n", searched)) < 0:
            return []
        blocks = bytes(self._rest[:end]).split(b"\n\n")
        del self._rest[:end + 2]
        return [_event(block) for block in blocks]


def _event(block: bytes) -> ServerEvent:
    lines = (line.partition(b":") for line in block.split(b"\n"))
    fields = {name: value.removeprefix(b" ") for name, _, value in lines}
    event_id = fields[b"id"].decode() if b"id" in fields else None
    return ServerEvent(fields.get(b"event", b"").decode(), event_id, fields.get(b"data", b""))
