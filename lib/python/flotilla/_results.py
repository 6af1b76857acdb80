"""The result of a transaction as the cluster remembers it. A repeated call gets an equal value of the same type."""
import datetime
import decimal
import json
import uuid
from collections.abc import Callable
from typing import Any

from ._errors import Error
from ._tables import Row

# For each type: what stands for a value in JSON, and how to make the value again.
_SCALARS: dict[type, tuple[Callable[[Any], Any], Callable[[Any], Any]]] = {
    float: (repr, float),
    bytes: (bytes.hex, bytes.fromhex),
    decimal.Decimal: (str, decimal.Decimal),
    uuid.UUID: (str, uuid.UUID),
    datetime.date: (datetime.date.isoformat, datetime.date.fromisoformat),
    datetime.datetime: (datetime.datetime.isoformat, datetime.datetime.fromisoformat),
    datetime.timedelta: (lambda span: [span.days, span.seconds, span.microseconds],
                         lambda parts: datetime.timedelta(*parts)),
}
_CONTAINERS: dict[type, Callable[[Any], Any]] = {
    list: list, tuple: tuple, set: set, frozenset: frozenset, dict: dict, Row: Row._make}
_BY_NAME = {one.__name__: one for one in (*_SCALARS, *_CONTAINERS)}


def encode(result: object) -> str:
    return json.dumps(_tagged(result), separators=(",", ":"))


def decode(text: str | None) -> Any:
    if text is None:
        raise Error("the transaction has taken effect, but its result was not kept", "already_applied")
    return _untagged(json.loads(text))


def _tagged(value: Any) -> object:
    kind = type(value)
    if value is None or kind in (bool, int, str):
        return value
    if kind in _SCALARS:
        return [kind.__name__, _SCALARS[kind][0](value)]
    if kind in _CONTAINERS:
        return [kind.__name__, [_tagged(item) for item in (value.items() if kind is dict else value)]]
    raise TypeError(f"with a request id, the cluster remembers the result of the function, but it cannot return a "
                    f"{kind.__name__} to a repeated call. Return a key, or values such as int, str, tuple and dict")


def _untagged(tagged: Any) -> Any:
    if not isinstance(tagged, list):
        return tagged
    kind, content = _BY_NAME[tagged[0]], tagged[1]
    return _SCALARS[kind][1](content) if kind in _SCALARS else _CONTAINERS[kind](map(_untagged, content))
