"""Recognizes a command that has failed only because the program has not finished starting.

Such a command works later, and on other members. If its failure became the result, the members would differ.
"""
import dis
import gc
import sys
import traceback
import types


def not_defined_yet(exception):
    """Returns the name whose absence caused the exception, if the program may still define it. A typo gives None."""
    seen = set()
    while exception is not None and id(exception) not in seen:
        seen.add(id(exception))
        name = getattr(exception, "name", None) if isinstance(exception, (NameError, AttributeError)) else None
        if name and _comes_later(name, exception):
            return name
        exception = exception.__cause__ or exception.__context__
    return None


def _comes_later(name, exception):
    if isinstance(exception, AttributeError):
        return type(exception.obj) is types.ModuleType and _may_get(vars(exception.obj), name)
    for frame, _ in list(traceback.walk_tb(exception.__traceback__))[-1:]:
        if name in frame.f_code.co_freevars:
            return _is_ahead(name, "STORE_DEREF", frame.f_globals) or name in frame.f_locals
        return _may_get(frame.f_globals, name)
    return False


def _may_get(module, name):
    """The other threads continue meanwhile, so the last test is whether one of them has defined the name."""
    if _is_ahead(name, "STORE_NAME", module):
        return True
    functions = (one for one in gc.get_referrers(module) if type(one) is types.FunctionType)
    return any(_stores(function.__code__, name, "STORE_GLOBAL") for function in functions) or name in module


def _is_ahead(name, operation, module):
    """Whether code of the module is running, and assigns the name further down."""
    for innermost in sys._current_frames().values():
        for frame, _ in traceback.walk_stack(innermost):
            if frame.f_globals is module and _stores(frame.f_code, name, operation, frame.f_lasti):
                return True
    return False


def _stores(code, name, operation, start=0):
    return name in code.co_names + code.co_cellvars and any(
        step.opname == operation and step.argval == name and step.offset >= start for step in dis.get_instructions(code))
