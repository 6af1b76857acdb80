"""Finds names that a command needs, but that the program defines only after it has called DB().

Such a command works once the program is complete. But after a restart, it runs before that, and would fail on this member only.
"""
import dis
import functools
import gc
import sys
import traceback
import types
import warnings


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
    """Returns the name whose absence caused the exception, if the program may still define it. A typo gives None.

    The answer must not depend on the time since the start, or on whether this is a replay. Otherwise, a restart would turn a stop
    into a failure and lose the command, or a failure into a stop that no program gets past. The second can still happen
    with an assignment that the program skips, and docs/python.md has the way out.
    """
    name = exception.name if isinstance(exception, (NameError, AttributeError)) else None
    return name if name and _comes_later(name, exception) else None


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
    codes = [one.__code__ for one in gc.get_referrers(module) if type(one) is types.FunctionType]
    steps = (step for code in codes + [frame.f_code for frame in _running(module)] for step in _instructions(code))
    return any(step.opname == "STORE_GLOBAL" and step.argval == name for step in steps) or name in module


def _is_ahead(name, operation, module):
    """Whether code of the module is running, and assigns the name further down. `except ... as name` also deletes it."""
    for frame in _running(module):
        start = frame.f_lasti
        ahead = {step.opname for step in dis.get_instructions(frame.f_code) if step.offset >= start and step.argval == name}
        if operation in ahead:
            return operation.replace("STORE", "DELETE") not in ahead
    return False


def _running(module):
    stacks = sys._current_frames().values()
    return [frame for innermost in stacks for frame, _ in traceback.walk_stack(innermost) if frame.f_globals is module]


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
