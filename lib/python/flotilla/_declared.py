"""Converts the JSON of a member by the type that comes with it (src/state/FORMAT.md#types), never by its content."""
import base64
import functools
import json
import operator
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import unquote

from . import _json

Convert = Callable[[Any], Any]


@dataclass
class _Type:
    name: str = ""  # if it is a field
    kind: str = ""
    number: str = ""
    note: str = ""
    parts: list["_Type"] = field(default_factory=list)


def result_of(body: bytes) -> Any:
    return result_in(json.loads(body))


def result_in(answer: dict[str, Any]) -> Any:
    """Returns the `result` of an answer. That of an untyped function has no `type`."""
    return converter(answer["type"])(answer["result"]) if "type" in answer else _json.with_bytes(answer["result"])


class RowConverter:
    """Converts the typed rows of one answer, in their order. A row without a `type` has that of the row before."""

    def __init__(self) -> None:
        self._key: Convert = _same
        self._value: Convert = _same

    def convert(self, row: dict[str, Any]) -> tuple[Any, Any]:
        if "type" in row:
            self._key, self._value = _row_converters(row["type"])
        if "error" in row:  # it has bytes in place of what does not fit
            untyped = _json.with_bytes(row)
            return untyped.get("key"), untyped.get("value")
        return self._key(row["key"]) if "key" in row else None, self._value(row["value"]) if "value" in row else None


def convert_page(rows: list[dict[str, Any]]) -> tuple[list[Any], list[Any]] | None:
    """Returns the keys and the values of typed rows. Returns None unless all have one type, and none has an error."""
    if not rows or rows[0].keys() != {"type", "key", "value"} or set(map(len, rows[1:])) - {2}:
        return None
    try:
        keys, values = list(map(operator.itemgetter("key"), rows)), list(map(operator.itemgetter("value"), rows))
    except KeyError:
        return None
    convert_keys, convert_values = _column_converters(rows[0]["type"])
    return convert_keys(keys), convert_values(values)


@functools.lru_cache(1024)
def _column_converters(text: str) -> tuple[Convert, Convert]:
    key, value = _parse(text).parts
    return _column_converter(key, ()), _column_converter(value, ())


def _column_converter(type_: _Type, around: tuple[_Type, ...], is_field: bool = False) -> Convert:
    """Converts a list of values. Most need no change, which shows without a call of Python for each of them."""
    convert = _converter(type_, around, is_field)
    final = {"i": int, "u": int, "f": float, "text": str, "bytes": str}.get(type_.kind)
    has_columns = type_.kind in ("struct", "named") and not around
    parts = [(part.name, _column_converter(part, (type_,), True)) for part in type_.parts] if has_columns else []

    def convert_all(values: list[Any]) -> list[Any]:
        if convert is _same or set(map(type, values)) == {final}:
            return values
        try:
            columns = [list(map(operator.itemgetter(name), values)) for name, _ in parts]
        except KeyError:
            columns = []
        for (name, convert_column), column in zip(parts, columns):
            if (converted := convert_column(column)) is not column:
                for fields, value in zip(values, converted):
                    fields[name] = value
        return values if columns else list(map(convert, values))
    return convert_all


@functools.lru_cache(1024)
def converter(text: str) -> Convert:
    return _converter(_parse(text), ())


@functools.lru_cache(1024)
def _row_converters(text: str) -> tuple[Convert, Convert]:
    key, value = _parse(text).parts
    return _converter(key, ()), _converter(value, ())


def _parse(text: str) -> _Type:
    path = [_Type()]
    for token in re.findall(r"[()]|[^(),]+", text):
        if token == "(":
            path.append(path[-1].parts[-1])
        elif token == ")":
            path.pop()
        else:
            name, _, rest = token.rpartition(":")
            word, _, note = rest.removesuffix("}").partition("{")
            kind = word.rstrip("0123456789/")
            path[-1].parts.append(_Type(unquote(name), kind, word[len(kind):], note))
    return path[0].parts[0]


def _same(value: Any) -> Any:
    return value


def _bytes(value: Any) -> Any:
    return base64.b64decode(value["base64"]) if isinstance(value, dict) else value


def _converter(type_: _Type, around: tuple[_Type, ...], is_field: bool = False) -> Convert:
    """`around` are the enclosing structures and tuples, with the innermost last. A field is one of an object."""
    kind = type_.kind
    if kind in ("i", "u"):
        return _same if type_.note else lambda value: int(value)
    if kind in ("f", "text", "bytes"):
        return (lambda value: float(value)) if kind == "f" else _bytes
    if kind == "outer":
        at = len(around) - 1 - int(type_.number)
        lazily = functools.cache(lambda: _converter(around[at], around[:at]))
        return lambda value: lazily()(value)
    has_fields = kind in ("struct", "named", "tuple")
    are_fields = is_field if kind == "optional" else has_fields and kind != "tuple"
    parts = [_converter(part, (*around, type_) if has_fields else around, are_fields) for part in type_.parts]
    if type_.note == "nullable" and is_field:
        return parts[0]
    if kind == "optional":
        return lambda value: None if value is None else parts[0](value)
    if kind in ("list", "set", "array"):  # an array of 16 bytes is the text of a UUID
        return lambda items: items if isinstance(items, str) else list(map(parts[0], items))
    if kind == "tuple":
        return lambda items: [convert(item) for convert, item in zip(parts, items)] + items[len(parts):]
    if kind == "variant":
        return lambda pair: [pair[0], parts[pair[0]](pair[1])] if pair[0] < len(parts) else pair
    if kind == "map":
        key, value = parts
        return lambda pairs: ({key(name): value(one) for name, one in pairs.items()} if isinstance(pairs, dict)
                              else [[key(name), value(one)] for name, one in pairs])
    if not has_fields:
        return _same
    by_name = {part.name: convert for part, convert in zip(type_.parts, parts)}
    return lambda fields: {name: by_name.get(name, _same)(one) for name, one in fields.items()}
