"""How the arguments and the result of a command or a query become bytes, and back.

A typed value takes the same way as that of a remote client: it becomes JSON, which the library checks and encodes.
"""
import ctypes
import inspect
import json
import sys
import typing
import warnings
from collections.abc import Callable, Sequence
from types import NoneType, SimpleNamespace
from typing import Any

from . import _json
from ._errors import Error
from ._types import ALIASES, UNIONS, type_of, value_from_json, value_to_json

Function = Callable[..., Any]
_POSITIONAL = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)


class Untyped:
    """The signature of a function that takes and returns bytes."""

    def arguments(self, values: Sequence[object]) -> Sequence[object]:
        return values

    def timer_arguments(self, values: Sequence[object]) -> Sequence[object]:
        return values

    def result(self, data: bytes) -> Any:
        return data


class YesOrNo(Untyped):
    """The signature of a standard command whose result begins with the byte 1 for yes."""

    def result(self, data: bytes) -> Any:
        return data.startswith(b"\1")


UNTYPED = Untyped()
STANDARD = dict.fromkeys(
    [b"put_if_absent", b"compare_and_swap", b"compare_and_remove", b"remove", b"batch", b"remove_batch"], YesOrNo())


class _Value:
    """A parameter or a result."""

    def __init__(self, name: str, hint: object) -> None:
        self._type = type_of(hint, name)
        self.text = f"{name}:{self._type.text}".encode()

    def encode(self, value: object) -> bytes:
        return value_from_json(self.text, _json.encode(value, is_typed=True, is_embedded=True))

    def decode(self, data: bytes) -> Any:
        return self._type.make(json.loads(value_to_json(self.text, data)))


class Typed:
    """The signature that the annotations of a function declare."""

    def __init__(self, function: Function) -> None:
        self._function = function
        declared = _signature_of(function)
        parameters = list(declared.parameters.values())
        if not parameters:
            raise TypeError("the first parameter of a command or a query is its transaction")
        for one in parameters:
            if one.kind not in _POSITIONAL or one.default is not one.empty:
                raise TypeError(f"callers pass each argument by position, so {one.name} must be a plain parameter "
                                "without a default. For optional values, use a dataclass whose fields may be None")
        self._parameters = [_Value(one.name, self._hint(one.name, one.annotation)) for one in parameters[1:]]
        result = self._hint("the result", declared.return_annotation)
        self._result = None if result is NoneType else _Value("the result", result)

    def _hint(self, name: str, annotation: object) -> object:
        if annotation is inspect.Parameter.empty:
            raise TypeError(f"with typed=True, {name} needs an annotation")
        return _resolved(self._function, annotation, include_extras=True)

    def declaration(self) -> tuple[object, int, bytes | None]:
        """Returns `parameters`, `count` and `result` for flotilla.h."""
        texts = [parameter.text for parameter in self._parameters]
        return (ctypes.c_char_p * len(texts))(*texts), len(texts), self._result.text if self._result else None

    def arguments(self, values: Sequence[object]) -> list[bytes]:
        if len(values) != len(self._parameters):
            raise Error(f"wrong number of arguments: {len(values)} given, {len(self._parameters)} needed",
                        "invalid_argument")
        return [parameter.encode(value) for parameter, value in zip(self._parameters, values)]

    def timer_arguments(self, values: Sequence[object]) -> list[bytes]:
        """Also makes the checks that would otherwise fail when the timer fires, where no caller sees them."""
        self._decode(encoded := self.arguments(values))
        return encoded

    def result(self, data: bytes) -> Any:
        try:
            return self._result and self._result.decode(data)
        except Error as error:  # a repeated request gets the result that an earlier program has stored
            raise Error(f"the call has taken effect, but {error}", "already_applied") from None

    def run(self, txn: object, *args: bytes) -> bytes:
        result = self._function(txn, *self._decode(args))
        if self._result is None:
            if result is not None:
                raise Error("the function has returned a value, but is annotated with `-> None`")
            return b""
        try:
            self._result.decode(data := self._result.encode(result))  # while the writes can still be rolled back
        except (Error, TypeError, ValueError) as error:
            raise Error(f"the function has returned a wrong value: {error}", "exception") from None
        return data

    def _decode(self, args: Sequence[bytes]) -> list[object]:
        return [parameter.decode(data) for parameter, data in zip(self._parameters, args)]


def _signature_of(function: Function, follow_wrapped: bool = True) -> inspect.Signature:
    """Leaves a lazy annotation unevaluated if it names something that does not exist."""
    if sys.version_info >= (3, 14):
        import annotationlib
        return inspect.signature(function, follow_wrapped=follow_wrapped,
                                 annotation_format=annotationlib.Format.FORWARDREF)
    return inspect.signature(function, follow_wrapped=follow_wrapped)


def _resolved(function: Function, annotation: object, include_extras: bool = False) -> Any:
    """Evaluates one annotation alone, because that of the transaction may name a class that was never imported."""
    holder: Any = SimpleNamespace(__annotations__={"it": annotation})
    names = getattr(inspect.unwrap(function), "__globals__", {})
    return typing.get_type_hints(holder, names, include_extras=include_extras)["it"]


def warn_of_ignored_annotations(function: Function, kind: str) -> None:
    try:
        # A decorator may convert the arguments for the function that it wraps.
        parameters = list(_signature_of(function, follow_wrapped=False).parameters.values())[1:]
    except (TypeError, ValueError):
        return
    ignored = [one.name for one in parameters if one.kind in (*_POSITIONAL, one.VAR_POSITIONAL)
               and one.annotation is not one.empty and not _describes_bytes(function, one.annotation)]
    if ignored:
        caution = ". If it has ever been called, it then needs a new name" if kind == "command" else ""
        warnings.warn(f"this {kind} gets bytes, despite the annotations of {', '.join(ignored)}. Annotate with bytes, "
                      f"or register it with typed=True{caution}", RuntimeWarning, stacklevel=4)


def _describes_bytes(function: Function, annotation: object) -> bool:
    try:
        hint = _resolved(function, annotation)
    except Exception:  # any text can be an annotation, and a program that has one must still start
        return False
    origin = typing.get_origin(hint)
    if origin in UNIONS:
        return any(_describes_bytes(function, part) for part in typing.get_args(hint))
    if origin is typing.Literal:
        return isinstance(typing.get_args(hint)[0], bytes)
    if isinstance(hint, ALIASES):
        return _describes_bytes(function, hint.__value__)
    if isinstance(hint, typing.NewType):
        return _describes_bytes(function, hint.__supertype__)
    try:
        return hint is Any or isinstance(hint, typing.TypeVar) or isinstance(b"", hint)
    except TypeError:  # such as list[int]
        return False
