from datetime import datetime
from typing import Any, NamedTuple, Self

OPERATIONS: dict[int, str]
tell: Any


class Event(NamedTuple):
    index: int  # type: ignore[assignment]  # hides the method of a tuple
    time: datetime
    operation: str
    table: str
    key: bytes
    value: bytes


class Subscription:
    def __init__(self, handles: dict[int, Any], context: int) -> None: ...
    def close(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, *_: object) -> None: ...
