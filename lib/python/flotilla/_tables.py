"""Keys and rows in requests. A table of the stored schema has typed ones, and any other table has bytes."""
import base64
import dataclasses
import functools
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from . import _json
from ._declared import RowConverter, convert_page
from ._errors import Error
from ._failover import Cluster, Search
from ._http import Parameters, Request, path_of

ALL_KEYS: Any = object()


def check_key(key: object) -> None:
    """A variable that is None by mistake must not select all rows."""
    if key is None:
        raise TypeError("`key` cannot be None. To select all rows, leave it out")


class Row(NamedTuple):
    key: Any
    value: Any


_new_row: Callable[[tuple[Any, Any]], Any] = functools.partial(tuple.__new__, Row)  # Row() would run Python code


@dataclass(frozen=True)
class Selection:
    """What the user asks for. `keys` are the parameters that need the type of the key."""

    table: str
    typed: bool | None
    keys: dict[str, object] = field(default_factory=dict)
    index: str | None = None
    parameters: Parameters = field(default_factory=dict)


@dataclass(frozen=True)
class View:
    """A selection as a member takes it."""

    path: str
    parameters: Parameters

    def is_typed(self) -> bool:
        return "typed" in self.parameters

    def row(self, fields: dict[str, Any], rows: RowConverter) -> Row | Error:
        """`rows` must have seen the earlier rows of the same answer."""
        parts = rows.convert(fields) if self.is_typed() else (_raw(fields.get("key")), _raw(fields.get("value")))
        if "error" in fields:
            error = Error(f"the row with the key {parts[0]!r}: {fields['error']}", "version_unsupported")
            error.data = Row(*parts)
            return error
        return Row(*parts)

    def rows(self, page: list[dict[str, Any]]) -> Iterable[Row | Error]:
        columns = convert_page(page) if self.is_typed() else _raw_columns(page)
        if columns:
            return map(_new_row, zip(*columns))
        converter = RowConverter()
        return (self.row(fields, converter) for fields in page)

    def after(self, page: dict[str, Any]) -> "View":
        more: Parameters
        if self.is_typed():
            more = {"next": page["next"]}
        else:
            last = _raw(page["rows"][-1]["key"]) or b""
            more = {"to": last} if "reverse" in self.parameters else {"from": last + b"\0"}
        return dataclasses.replace(self, parameters={**self.parameters, **more})


class Tables:
    """Remembers the types of keys, which never change. It asks again for other tables, which may be recorded later."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._key_types: dict[tuple[str, str | None], str] = {}

    async def view(self, selection: Selection, search: Search) -> View:
        path, wanted = path_of("tables", selection.table), (selection.table, selection.index)
        if selection.typed is not False and wanted not in self._key_types:
            await self._read_schema(selection, search)
        key_type = self._key_types.get(wanted)
        typed = selection.typed
        if typed is None:
            # If only a typed table could have this, the member says what is missing: the table, an index or a right.
            has_bytes = all(isinstance(key, (str, *_json.BYTES)) for key in selection.keys.values())
            typed = key_type is not None or selection.index is not None or not has_bytes
        parameters = dict(selection.parameters)
        for name, key in selection.keys.items():
            parameters[name] = _word_of(key, key_type or "") if typed else _json.to_bytes(key)
        if selection.index is not None:
            parameters["index"] = selection.index
        return View(path, {**parameters, "typed": "", "with_type": ""} if typed else parameters)

    async def _read_schema(self, selection: Selection, search: Search) -> None:
        consistency = selection.parameters.get("consistency", "linearizable")
        reply = await self._cluster.ask(Request("GET", "/schema", {"consistency": consistency}), search)
        for table in reply.json()["tables"]:
            self._key_types[table["name"], None] = table["key"]
            self._key_types.update({(table["name"], index["name"]): index["key"] for index in table["indexes"]})


def _raw_columns(page: list[dict[str, Any]]) -> tuple[list[Any], list[Any]] | None:
    if set(map(len, page)) != {2}:
        return None
    try:
        keys, values = ([row[name] for row in page] for name in ("key", "value"))
    except KeyError:
        return None
    return _raw_column(keys), _raw_column(values)


def _raw_column(texts: list[Any]) -> list[Any]:
    if set(map(type, texts)) == {str}:
        return list(map(str.encode, texts))
    return list(map(_raw, texts))


def _raw(text: Any) -> bytes | None:
    if isinstance(text, dict):
        return base64.b64decode(text["base64"])
    return None if text is None else _json.to_bytes(text)


def _word_of(key: object, key_type: str) -> bytes:
    """A text that stands alone has no quotes. In an array, a member cannot take it for JSON, whatever it contains."""
    if key_type == "text":
        return _json.to_bytes(key if isinstance(key, _json.BYTES) else _json.plain(key))
    is_one_part = isinstance(key, _json.BYTES) or not isinstance(_json.plain(key), (list, dict))
    return _json.encode([key] if is_one_part and key_type.startswith(("struct", "tuple", "named")) else key)
