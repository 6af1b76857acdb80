from collections.abc import Callable, Mapping
from os import PathLike
from typing import Literal, TypeVar, overload

from ._txn import _Data

_Untyped = TypeVar("_Untyped", bound=Callable[..., _Data | None])
_Typed = TypeVar("_Typed", bound=Callable[..., object])

threads_in_commands: set[int]


class Commands:
    def __init__(self, *, standard: bool = True, tokens: bool = False, consumers: bool = False,
                 sql: bool = False, tables: str | PathLike[str] | Mapping[str, object] | None = None) -> None: ...

    @overload
    def add(self, function: _Untyped, *, name: _Data | None = None, version: int = 1, removing: bool = False,
            typed: Literal[False] = False) -> _Untyped: ...

    @overload
    def add(self, function: _Typed, *, name: _Data | None = None, version: int = 1, removing: bool = False,
            typed: Literal[True]) -> _Typed: ...

    @overload
    def add(self, function: None = None, *, name: _Data | None = None, version: int = 1, removing: bool = False,
            typed: Literal[False] = False) -> Callable[[_Untyped], _Untyped]: ...

    @overload
    def add(self, function: None = None, *, name: _Data | None = None, version: int = 1, removing: bool = False,
            typed: Literal[True]) -> Callable[[_Typed], _Typed]: ...

    @overload
    def query(self, function: _Untyped, *, name: _Data | None = None, typed: Literal[False] = False) -> _Untyped: ...

    @overload
    def query(self, function: _Typed, *, name: _Data | None = None, typed: Literal[True]) -> _Typed: ...

    @overload
    def query(self, function: None = None, *, name: _Data | None = None,
              typed: Literal[False] = False) -> Callable[[_Untyped], _Untyped]: ...

    @overload
    def query(self, function: None = None, *, name: _Data | None = None,
              typed: Literal[True]) -> Callable[[_Typed], _Typed]: ...

    def renamed(self, old: str, new: str) -> None: ...
    def feature(self, name: str, *, finished: bool = False) -> None: ...
    def read_budget(self, name: str, *, rows: int = 0, bytes: int = 0) -> None: ...
