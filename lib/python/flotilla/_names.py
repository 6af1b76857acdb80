"""Finds names that a command needs, but that the program defines only after it has called DB().

Such a command works once the program is complete. But after a restart, it runs before that, and would fail on this member only.
"""
import contextlib
import dis
import functools
import gc
import math
import sys
import time
import traceback
import types
import warnings

START_SECONDS = 60  # after this, an undefined name is a bug that all members share, and must not stop them
_start_ends = {}  # for each database that is being opened, and under None for the last one that was opened


@contextlib.contextmanager
def starting(db):
    _start_ends[db] = math.inf
    try:
        yield
    finally:
        _start_ends[None] = time.monotonic() + START_SECONDS
        del _start_ends[db]


def warn_of_undefined(command):
    """Looks at the command, and at the functions and methods of its module that it names. It cannot know which lines run."""
    waiting = list(_functions(command, (), set()))
    modules = {id(function.__globals__) for function in waiting}
    seen, values, attributes, undefined, assigned = set(), {}, set(), {}, set()
    while waiting:
        function = waiting.pop()
        if id(function.__globals__) in modules and function not in seen:
            seen.add(function)
            steps = list(_instructions(function.__code__))
            loaded = {step.argval for step in steps if step.opname == "LOAD_GLOBAL"}
            assigned.update(step.argval for step in steps if step.opname == "STORE_GLOBAL")
            attributes.update(step.argval for step in steps if step.opname in ("LOAD_ATTR", "LOAD_METHOD"))
            for name in loaded:
                if name in function.__globals__:
                    values[id(function.__globals__[name])] = function.__globals__[name]
                elif name not in function.__builtins__ and "NameError" not in loaded:
                    undefined[name] = function.__code__
        if not waiting:
            found = (one for value in values.values() for one in _functions(value, attributes, set()))
            waiting = [one for one in found if id(one.__globals__) in modules and one not in seen]
    for name in sorted(undefined.keys() - assigned):
        code = undefined[name]
        warnings.warn_explicit(
            f"{code.co_name}() uses the name '{name}', which is not defined yet. If a command needs it, define it before you "
            "call DB(), or a restart can lose writes and timers", RuntimeWarning, code.co_filename, code.co_firstlineno)


def not_defined_yet(exception):
    """Returns the name whose absence caused the exception, if the program may still define it. A typo gives None."""
    name = exception.name if isinstance(exception, (NameError, AttributeError)) else None
    is_starting = any(time.monotonic() < end for end in list(_start_ends.values()))
    return name if name and is_starting and _comes_later(name, exception) else None


def _comes_later(name, exception):
    if isinstance(exception, AttributeError):
        return type(exception.obj) is types.ModuleType and _may_get(vars(exception.obj), name)
    frame = list(traceback.walk_tb(exception.__traceback__))[-1][0]
    if name in frame.f_code.co_freevars:
        return _is_ahead(name, "STORE_DEREF", frame.f_globals) or name in frame.f_locals
    return _may_get(frame.f_globals, name)


def _may_get(module, name):
    """The other threads continue meanwhile, so the last test is whether one of them has defined the name."""
    if _is_ahead(name, "STORE_NAME", module):
        return True
    functions = (one for one in gc.get_referrers(module) if type(one) is types.FunctionType)
    return any(_has(function.__code__, name, "STORE_GLOBAL") for function in functions) or name in module


def _is_ahead(name, operation, module):
    """Whether code of the module is running, and assigns the name further down. `except ... as name` also deletes it."""
    for innermost in sys._current_frames().values():
        for frame, _ in traceback.walk_stack(innermost):
            if frame.f_globals is module and _has(frame.f_code, name, operation, frame.f_lasti):
                return not _has(frame.f_code, name, operation.replace("STORE", "DELETE"), frame.f_lasti)
    return False


def _has(code, name, operation, start=0):
    return name in code.co_names + code.co_cellvars and any(
        step.opname == operation and step.argval == name and step.offset >= start for step in dis.get_instructions(code))


def _functions(value, attributes, seen):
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
        parts = [part for name, part in vars(value).items() if name in attributes or str(name).startswith("__")]
    for part in parts:
        yield from _functions(part, attributes, seen)


def _instructions(code):
    yield from dis.get_instructions(code)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _instructions(constant)
