"""What the remote clients need from a network.

Their shared logic is written as coroutines. With _asyncio_network.py, these run on an event loop. With
_blocking_network.py, they block and never suspend, so they need no loop.
"""
import ssl
from dataclasses import dataclass
from typing import Protocol
from urllib.parse import urlsplit


@dataclass(frozen=True)
class Address:
    host: str
    port: int
    tls: ssl.SSLContext | None

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_address(text: str, tls: ssl.SSLContext | None) -> Address:
    has_scheme = "://" in text
    wrong = ValueError(f"an address is HOST:PORT, http://HOST:PORT or https://HOST:PORT, not {text!r}")
    try:
        parts = urlsplit(text if has_scheme else f"{'https' if tls else 'http'}://{text}")
        host = (parts.hostname or "").encode("idna").decode()
        port = parts.port
    except ValueError:
        raise wrong from None
    if parts.username is not None:
        raise ValueError("an address must not contain a user or a password. Use `token`")
    if port is None and has_scheme:
        port = 443 if parts.scheme == "https" else 80
    has_more = parts.path.strip("/") or parts.query or parts.fragment
    if parts.scheme not in ("http", "https") or not host or " " in host or not port or has_more:
        raise wrong
    if parts.scheme == "http" and tls:
        raise ValueError(f"`tls` is set, but {text} would not use it")
    return Address(host, port, tls or ssl.create_default_context() if parts.scheme == "https" else None)


class Link(Protocol):
    """A connection. It reports each failure as an OSError."""

    def send(self, data: bytes) -> None:
        """Does not wait. The bytes leave during receive() at the latest."""

    async def receive(self, seconds: float) -> bytes | None:
        """Returns some bytes, b"" at the end, or None if nothing has arrived in time."""

    def is_reusable(self) -> bool:
        """Whether it is open, has nothing to read, and belongs to this process and event loop."""

    def interrupt(self) -> None:
        """Ends a receive() that another thread or task waits for."""

    def close(self) -> None:
        ...


class Network(Protocol):
    async def connect(self, address: Address, seconds: float) -> Link:
        ...

    async def sleep(self, seconds: float) -> None:
        ...

    async def begin_call(self, seconds: float) -> bool:
        """Waits until one more call may use a connection. After True, end_call() must follow."""

    def end_call(self) -> None:
        ...
