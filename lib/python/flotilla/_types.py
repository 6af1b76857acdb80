"""Turns annotations into the library's types, and the JSON of such a type into the annotated Python value.

Logged commands pass through this on every member, so a release freezes what it accepts. Its errors are stored, and
must not quote those of Python, which differ between versions.
"""
# The declarations of flotilla.h have no annotations.
# mypy: allow-untyped-calls
import base64
import dataclasses
import enum
import inspect
import re
import typing
import uuid
from collections.abc import Callable
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from types import NoneType, UnionType
from typing import Any, NamedTuple

from . import _c, _json
from ._errors import Error

UNIONS = (typing.Union, UnionType)
ALIASES: Any = getattr(typing, "TypeAliasType", ())  # what the statement `type` makes, since Python 3.12
_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


class Type(NamedTuple):
    text: str  # see src/state/FORMAT.md#types
    make: Callable[[Any], Any]  # takes JSON that the library has checked against `text`


def value_from_json(type_text: bytes, json: bytes) -> bytes:
    return bytes(_c.output(_c.Bytes, _c.library.flotilla_value_from_json, type_text, _c.view(json)).take())


def value_to_json(type_text: bytes, value: bytes) -> bytes:
    return bytes(_c.output(_c.Bytes, _c.library.flotilla_value_to_json, type_text, _c.view(value)).take())


def _ticks(type_text: bytes, text: Any) -> int:
    """The library reads times, because what fromisoformat() accepts depends on the version of Python."""
    return int(value_to_json(type_text, value_from_json(type_text, _json.encode(_str(text)))))


def _decimal(text: Any) -> Decimal:
    # The exponent is short, because int() of 1E+999999999 would hold up all members.
    if not re.fullmatch(r"-?[0-9]+(\.[0-9]+)?([eE][+-]?[0-9]{1,3})?", text):
        raise ValueError
    return Decimal(text)


def _str(text: Any) -> str:
    if not isinstance(text, str):
        raise ValueError
    return text


def _bytes(text: Any) -> bytes:
    return text.encode() if isinstance(text, str) else base64.b64decode(text["base64"])


_SCALARS: dict[type, tuple[str, Callable[[Any], Any], str]] = {
    bool: ("bool", bool, "true or false"),
    int: ("i64", int, "an integer"),
    float: ("f64", float, "a finite number"),  # NaN and the infinities arrive as objects, which float() refuses
    str: ("text", _str, "valid UTF-8"),
    bytes: ("text{blob}", _bytes, "bytes"),
    Decimal: ("text", _decimal, 'a decimal such as "12.50"'),
    uuid.UUID: ("array16{uuid}(u8)", uuid.UUID, "a UUID"),
    # These are texts, because the library's own types also take a number, whose unit a caller can only guess.
    date: ("text", lambda text: _EPOCH.date() + timedelta(_ticks(b"time86400/1(i64)", text)),
           "a date such as 2026-12-31"),
    datetime: ("text", lambda text: _EPOCH + timedelta(microseconds=_ticks(b"time1/1000000(i64)", text)),
               "a time such as 2026-12-31T17:30:00Z, in whole microseconds"),
    timedelta: ("text", lambda text: timedelta(microseconds=_ticks(b"duration1/1000000(i64)", text)),
                "a duration such as 90s or PT1M30S, in whole microseconds"),
}


def type_of(hint: Any, place: str, outer: tuple[type, ...] = ()) -> Type:
    """`place` names the value in errors, and `outer` are the classes and aliases around it."""
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if isinstance(hint, ALIASES):
        if hint in outer:
            raise TypeError(f"{place} cannot be a {hint.__name__}, because that would contain itself")
        return type_of(hint.__value__, place, (*outer, hint))
    if isinstance(hint, typing.NewType):
        return type_of(hint.__supertype__, place, outer)
    if origin in UNIONS and len(args) == 2 and NoneType in args:
        some = type_of(args[args[0] is NoneType], place, outer)
        return Type(f"optional({some.text})", lambda value: None if value is None else some.make(value))
    if (origin is list and len(args) == 1) or (origin is tuple and args[1:] == (...,)):
        item, container = type_of(args[0], f"{place}[]", outer), list if origin is list else tuple
        return Type(f"list({item.text})", lambda items: container(map(item.make, items)))
    if origin is tuple and args:
        parts = [type_of(arg, f"{place}[{at}]", outer) for at, arg in enumerate(args)]
        return Type(f"tuple({','.join(part.text for part in parts)})",
                    lambda items: tuple(part.make(item) for part, item in zip(parts, items)))
    if origin is dict and len(args) == 2 and args[0] in (str, int):
        return _dict(type_of(args[0], f"a key of {place}"), type_of(args[1], f"{place}[]", outer))
    if origin is typing.Literal:
        return _choice({arg: arg for arg in args}, place)
    if origin is None and isinstance(hint, type):
        if hint in _SCALARS:
            return _scalar(*_SCALARS[hint], place)
        if issubclass(hint, enum.Enum) and not issubclass(hint, enum.Flag):
            return _choice({member.value: member for member in hint}, place)
        if dataclasses.is_dataclass(hint) or (issubclass(hint, tuple) and hasattr(hint, "_fields")):
            return _record(hint, place, outer)
    if (origin or hint) in (set, frozenset):
        raise TypeError(f"{place} cannot be a set, whose order differs between members. Use a list")
    raise TypeError(f"{place} cannot have the type {inspect.formatannotation(hint)}. Use one such as int, str, "
                    "list[int], dict[str, int], int | None or a dataclass; docs/python.md lists them all")


def _scalar(text: str, convert: Callable[[Any], Any], expected: str, place: str) -> Type:
    def make(value: Any) -> Any:
        try:
            return convert(value)
        except (Error, KeyError, OverflowError, TypeError, ValueError):
            raise Error(f"{place} must be {expected}", "invalid_argument") from None
    return Type(text, make)


def _choice(choices: dict[Any, Any], place: str) -> Type:
    kinds = set(map(type, choices))
    if kinds not in ({str}, {int}):
        raise TypeError(f"the values that {place} can have must all be str, or all be int")
    names = ";".join(f"{value}={one.name}" for value, one in choices.items() if isinstance(one, enum.Enum))
    text = "text" if kinds == {str} else f"i64{{{names}}}" if names else "i64"
    return _scalar(text, choices.__getitem__, "one of " + ", ".join(map(str, sorted(choices))), place)


def _dict(key: Type, value: Type) -> Type:
    def make(pairs: Any) -> Any:
        made = {key.make(name): value.make(one) for name, one in (pairs.items() if isinstance(pairs, dict) else pairs)}
        return dict(sorted(made.items()))
    return Type(f"map({key.text},{value.text})", make)


def _record(record: Any, place: str, outer: tuple[type, ...]) -> Type:
    if record in outer:
        raise TypeError(f"{place} cannot be a {record.__name__}, because that would contain itself")
    names = [field.name for field in dataclasses.fields(record)] if dataclasses.is_dataclass(record) else record._fields
    parameters, hints = inspect.signature(record).parameters, typing.get_type_hints(record, include_extras=True)
    if set(parameters) != set(names):
        raise TypeError(f"{place} cannot be a {record.__name__}, whose constructor does not take exactly its fields")
    fields = {name: type_of(hints.get(name, Any), f"{place}.{name}", (*outer, record)) for name in names}
    for name, field in fields.items():
        if field.text.startswith("optional") and parameters[name].default not in (None, inspect.Parameter.empty):
            raise TypeError(f"{place}.{name} is None if a caller leaves it out, so it cannot have another default")
    return Type(f"named({','.join(f'{name}:{field.text}' for name, field in fields.items())})",
                lambda values: record(**{name: field.make(values[name]) for name, field in fields.items()}))
