"""Names the build of a Python program, for the option build_id.

The interpreter's own hash would not show a corrected script. Two runs of the same program must get the same name.
Otherwise, a command that crashes would never count as doing so twice.
"""
import functools
import hashlib
import sys
import sysconfig
import types
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any


def build_id(functions: Iterable[object], release: str) -> str:
    """Covers the code of the functions, the files that define them, and the modules that those files use."""
    digest = hashlib.sha256(f"{release} {sys.version}".encode())
    namespaces = [vars(sys.modules["__main__"])] if "__main__" in sys.modules else []
    for function in functions:
        for part in _python_functions(function):
            digest.update(_describe(part.__code__).encode(errors="backslashreplace"))
            namespaces.append(part.__globals__)
    for path in sorted(_source_files(namespaces)):
        try:
            digest.update(Path(path).read_bytes())
        except OSError:
            continue  # the code came from a terminal or an archive
    return digest.hexdigest()


def _python_functions(value: Any) -> Iterator[types.FunctionType]:
    """Yields the functions that a callable is or wraps."""
    if isinstance(value, types.FunctionType):
        yield value
        if "__wrapped__" in vars(value):
            yield from _python_functions(vars(value)["__wrapped__"])
    elif isinstance(value, types.MethodType):
        yield from _python_functions(value.__func__)
    elif isinstance(value, functools.partial):
        yield from _python_functions(value.func)
    elif isinstance(method := getattr(type(value), "__call__", None), types.FunctionType):
        yield method


def _describe(constant: object) -> str:
    """Unlike repr(), this depends neither on addresses nor on the order of a set."""
    if isinstance(constant, types.CodeType):
        return _describe((constant.co_code, constant.co_names, constant.co_consts))
    if isinstance(constant, tuple):
        return f"({', '.join(map(_describe, constant))})"
    if isinstance(constant, frozenset):
        return f"{{{', '.join(sorted(map(_describe, constant)))}}}"
    return hex(constant) if isinstance(constant, int) else repr(constant)  # repr() refuses very long numbers


def _source_files(namespaces: list[dict[str, Any]]) -> set[str]:
    """Follows the imports of these modules. It does not follow those of the installed packages that they use."""
    installed = tuple(f"{sysconfig.get_path(name)}/" for name in ("stdlib", "platstdlib"))
    waiting = list({id(namespace): namespace for namespace in namespaces}.values())
    seen = set(map(id, waiting))
    files = {namespace.get("__file__") for namespace in waiting}
    while waiting:
        for used in map(_namespace_of, list(waiting.pop().values())):
            if used is None or id(used) in seen:
                continue
            seen.add(id(used))
            path = used.get("__file__")
            files.add(path)
            if not isinstance(path, str):
                if "__path__" in used:  # a package without __init__.py
                    waiting.append(used)
            elif not path.startswith(installed) and {"site-packages", "dist-packages"}.isdisjoint(Path(path).parts):
                waiting.append(used)
    return {path for path in files if isinstance(path, str)}


def _namespace_of(value: Any) -> dict[str, Any] | None:
    """Returns the globals of a value's module. It tests types only, so that no proxy object runs code."""
    kind = type(value)
    if issubclass(kind, types.FunctionType):
        function: types.FunctionType = value
        return function.__globals__
    if issubclass(kind, type):
        value = sys.modules.get(str(vars(value).get("__module__")))
        kind = type(value)
    return vars(value) if kind is types.ModuleType else None  # noqa: E721 (a lazy module would load)
