"""The requests and the results of POST /sql."""
import base64
import datetime
import decimal
import math
from collections.abc import Iterable, Mapping
from typing import Any

from . import _json
from ._http import Parameters, Request


class Rows(list[tuple[Any, ...]]):
    """The rows of a statement as tuples, with the names of their `columns`, and the `types` of those."""

    def __init__(self, result: Mapping[str, Any]) -> None:
        super().__init__(tuple(map(_cell, row, result["types"])) for row in result["rows"])
        self.columns: list[str] = result["columns"]
        self.types: list[str] = result["types"]


def sql_fields(statement: str, args: Iterable[object]) -> dict[str, object]:
    if not isinstance(statement, str):
        raise TypeError(f"a statement is a str, not {type(statement).__name__}")
    return {"sql": statement, "args": [_parameter(value) for value in args]}


def sql_request(statement: str, args: Iterable[object], parameters: Parameters, seconds: float) -> Request:
    body = _json.encode(sql_fields(statement, args))
    return Request("POST", "/sql", {**parameters, "timeout": f"{max(1, math.ceil(seconds * 1000))}ms"}, body)


def _parameter(value: object) -> object:
    if isinstance(value, (tuple, Mapping)):  # other drivers take all parameters in this way
        raise TypeError("pass each parameter as an argument of its own. A list becomes JSON, for json_each(?)")
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"a statement cannot take the number {value}")
    if isinstance(value, datetime.timedelta):
        raise TypeError("a duration in SQL counts the unit of its column, which is microseconds in a table file. "
                        "Pass that number, such as `duration // timedelta(microseconds=1)`")
    # SQLite converts a text to compare it with a column, but not with a sum.
    if isinstance(value, decimal.Decimal) and decimal.Decimal(f"{float(value):.15g}") == value:
        return float(value)
    return value


def _cell(value: Any, column_type: str) -> Any:
    if isinstance(value, str) and column_type in ("integer", "unsigned", "number"):
        return int(value)
    return base64.b64decode(value["base64"]) if isinstance(value, dict) else value
