"""Python's values in the JSON of the HTTP server. A value that would arrive as another one is refused."""
import base64
import dataclasses
import datetime
import decimal
import enum
import json
import math
import uuid
from collections.abc import Mapping, Set
from typing import Any, NamedTuple

BYTES = (bytes, bytearray, memoryview)
_DEPTH_MAX = 64  # more than a member accepts; it ends the walk through a value that contains itself
_compact = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), check_circular=False).encode


def encode(value: object, is_typed: bool = False, is_embedded: bool = False) -> bytes:
    """`is_typed` says that the reader knows the type, and so cannot take a dict for bytes.

    `is_embedded` says that this program has declared that type. Logged commands depend on what this accepts then.
    """
    return _compact(_Encoder(is_typed, is_embedded).plain(value, 0)).encode()


def decode(text: bytes) -> Any:
    return json.loads(text, object_hook=_object_or_bytes if b'"base64"' in text else None)


def with_bytes(value: Any) -> Any:
    """Turns what json.loads() has returned into what decode() would have."""
    return decode(json.dumps(value).encode()) if isinstance(value, (list, dict)) else value


def to_bytes(value: object) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, BYTES):
        return bytes(value)
    raise TypeError(f"bytes or str is needed, not {type(value).__name__}")


def plain(value: object, is_typed: bool = False) -> object:
    """Returns the same value, made only of the types that JSON has."""
    return _Encoder(is_typed, False).plain(value, 0)


@dataclasses.dataclass(frozen=True)
class Plain:
    """What plain() has returned, so that it is not converted again as a part of another value."""

    value: object


class _Encoder(NamedTuple):
    is_typed: bool
    is_embedded: bool

    def plain(self, value: object, depth: int) -> object:
        if depth > _DEPTH_MAX:
            raise ValueError("the value is nested too deeply, or contains itself")
        if type(value) is str or (type(value) is int and -2**63 <= value < 2**64):
            return value
        if type(value) is tuple or type(value) is list:
            return [self.plain(part, depth + 1) for part in value]
        if type(value) is Plain:
            return value.value
        if type(value) is dict:
            return self._object(value, depth)
        if isinstance(value, enum.Enum):
            # The member numbers its enumerators in its own way. Flags have no name for each of their combinations.
            by_name = isinstance(value.value, int) and not isinstance(value, enum.Flag) and not self.is_embedded
            return value.name if by_name else self.plain(value.value, depth + 1)
        if isinstance(value, float) and not math.isfinite(value):
            if self.is_embedded:
                raise ValueError(f"JSON cannot carry the number {value}")
            return {"$float": json.dumps(value)}
        if isinstance(value, int) and not -2**63 <= value < 2**64:
            raise ValueError(f"the number {value} has more than 64 bits, so a member would round it")
        if value is None or isinstance(value, (str, int, float)):
            return value
        if isinstance(value, (datetime.date, datetime.timedelta, decimal.Decimal, uuid.UUID)):
            return _text(value)
        if isinstance(value, BYTES):
            return {"base64": base64.b64encode(bytes(value)).decode()}
        if isinstance(value, (list, tuple)):
            return [self.plain(part, depth + 1) for part in value]
        if isinstance(value, Set):  # sorted, because another process may repeat the request
            return sorted((self.plain(part, depth + 1) for part in value), key=repr)
        if isinstance(value, Mapping):
            return self._object(value, depth)
        if dataclasses.is_dataclass(value) and not isinstance(value, type):
            return self._object({one.name: getattr(value, one.name) for one in dataclasses.fields(value)}, depth)
        raise TypeError(f"a {type(value).__name__} cannot be sent. Convert it to a number, a str, bytes, a list or a "
                        "dict")

    def _object(self, fields: Mapping[Any, object], depth: int) -> dict[str, object]:
        made = {}
        for key, value in fields.items():
            name = self.plain(key, depth + 1)
            if isinstance(name, bool) or not isinstance(name, (str, int)):
                raise TypeError(f"the keys of a dict must be str or int, not {type(key).__name__}. Send a list of "
                                "pairs")
            made[str(name)] = self.plain(value, depth + 1)
        if len(made) < len(fields):
            raise ValueError("two keys of a dict are the same in JSON, such as 1 and '1'")
        if not self.is_typed and _stands_for_bytes(made):
            raise ValueError("a member would take a dict with the only key 'base64' for bytes. Send bytes, or a list")
        return made


def _text(value: datetime.date | datetime.timedelta | decimal.Decimal | uuid.UUID) -> str:
    if isinstance(value, datetime.datetime):
        if value.utcoffset() is None:
            raise ValueError(f"the datetime {value} has no time zone. Give it one, such as tzinfo=datetime.UTC")
        return value.astimezone(datetime.timezone.utc).isoformat()
    return str(value)


def _stands_for_bytes(fields: dict[str, Any]) -> bool:
    return len(fields) == 1 and isinstance(fields.get("base64"), str)


def _object_or_bytes(fields: dict[str, Any]) -> object:
    """A member uses base64 only for bytes that are not UTF-8, so any other such object is the user's own."""
    if not _stands_for_bytes(fields):
        return fields
    try:
        data = base64.b64decode(fields["base64"], validate=True)
    except ValueError:
        return fields
    return fields if data.decode(errors="replace").encode() == data else data
