"""Finds global names that a command needs, but that its module has not defined yet.

Such a command works once the module is complete. But after a restart, DB() runs it before that, and it would fail.
"""
import dis
import functools
import types

from ._c import Error


def require_defined(command):
    """Looks at the command, and at the functions and classes of its module that it names."""
    waiting = list(_functions(command, set()))
    modules = {id(function.__globals__) for function in waiting}
    seen, undefined, assigned = set(), {}, set()
    while waiting:
        function = waiting.pop()
        if id(function.__globals__) not in modules:
            continue
        steps = list(_instructions(function.__code__))
        loaded = {step.argval for step in steps if step.opname == "LOAD_GLOBAL"}
        assigned.update(step.argval for step in steps if step.opname == "STORE_GLOBAL")
        for name in loaded:
            if name in function.__globals__:
                waiting += _functions(function.__globals__[name], seen)
            elif name not in function.__builtins__ and "NameError" not in loaded:
                undefined[name] = function.__code__
    if name := min(undefined.keys() - assigned, default=None):
        code = undefined[name]
        raise Error(f"{code.co_name}() ({code.co_filename}:{code.co_firstlineno}) belongs to a command, and uses the name "
                    f"'{name}', which is not defined yet. The database was not opened. Define the name before you call "
                    "DB(), because commands can run during that call", "invalid_argument")


def _functions(value, seen):
    """Yields the functions that a value is, wraps or contains. It tests types only, so that no proxy object runs code."""
    if id(value) in seen:
        return
    seen.add(id(value))
    kind, parts = type(value), []
    if kind is types.FunctionType:
        yield value
        parts = [vars(value).get("__wrapped__")]
    elif kind in (types.MethodType, staticmethod, classmethod):
        parts = [value.__func__]
    elif kind is functools.partial:
        parts = [value.func]
    elif issubclass(kind, type):
        parts = list(vars(value).values())
    for part in parts:
        yield from _functions(part, seen)


def _instructions(code):
    yield from dis.get_instructions(code)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _instructions(constant)
