"""Names the build of a Python program, for the option build_id.

The interpreter's own hash would not show a corrected script. Two runs of the same program must get the same name.
Otherwise, a command that crashes would never count as doing so twice.
"""
import functools
import hashlib
import platform
import sys
import sysconfig
import types
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any


def interpreter() -> str:
    """Leaves out the patch level, which does not change what a program computes."""
    return f"{platform.python_implementation()} {sys.version_info.major}.{sys.version_info.minor}"


def build_id(functions: Iterable[object], release: str) -> str:
    """Covers the code of the functions, and the files of the application's modules."""
    digest = hashlib.sha256(f"{release} {sys.version}".encode())
    namespaces = []
    for function in functions:
        for part in _python_functions(function):
            digest.update(_describe(part.__code__).encode(errors="backslashreplace"))
            namespaces.append(part.__globals__)
    for path in sorted(_source_files(namespaces + _own_modules(namespaces))):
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


@functools.cache
def _is_installed(path: str) -> bool:
    standard = tuple(f"{sysconfig.get_path(name)}/" for name in ("stdlib", "platstdlib"))
    return path.startswith(standard) or not {"site-packages", "dist-packages"}.isdisjoint(Path(path).parts)


def _own_modules(defining: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Returns the globals of all loaded modules that are not installed, or are in a package that defines commands.

    Following the imports would miss those that bring only a constant.
    """
    packages = {str(namespace.get("__name__")).partition(".")[0] for namespace in defining} | {"__main__"}
    loaded = ((name, _namespace_of(module)) for name, module in sys.modules.copy().items())
    return [namespace for name, namespace in loaded if namespace and isinstance(namespace.get("__file__"), str)
            and (name.partition(".")[0] in packages or not _is_installed(namespace["__file__"]))]


def _source_files(namespaces: list[dict[str, Any]]) -> set[str]:
    """Follows the imports of these modules. It does not follow those of the installed packages that they use."""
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
            elif not _is_installed(path):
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
