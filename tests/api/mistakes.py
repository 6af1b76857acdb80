#!/usr/bin/env python3
"""Each mistake in mistakes.cpp.in gives exactly one error, which says what is wrong. usage: mistakes.py COMPILER..."""
import re
import subprocess
import sys
from pathlib import Path

here = Path(__file__).resolve().parent
root = here.parent.parent
source = here / "mistakes.cpp.in"


def errors(*flags, source=source):
    global output
    command = [*sys.argv[1:], f"-I{root}/include", f"-I{root}/lib", *flags, "-x", "c++", source]
    output = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True).stderr
    return re.findall(r"(?m)^\S+:\d+: (?:fatal )?error: (.*)$", output)


no_limit = "-ferror-limit=0" if "clang" in sys.argv[-1] else "-fmax-errors=0"
left = errors("-std=c++20", "-fsyntax-only", "-Werror=unused-result", no_limit)
problems = []
for text in re.findall(r"// error: (.*)", source.read_text()):
    if found := [error for error in left if text in error]:
        left.remove(found[0])
    else:
        problems.append(f"this error is missing: {text}")
problems += [f"this error is not expected: {error}" for error in left]
if not re.search(r"WrongField<.*[.:]text\b", output):
    problems.append("the error about a field does not name it")
if not any("Flotilla needs C++20" in error for error in errors("-std=c++17", "-E")):
    problems.append("with C++17, no error says that C++20 is needed")
problems += errors("-std=c++20", "-fsyntax-only", "-Wall", "-Wextra", "-Werror", source=here / "named_options.cpp.in")
problems += errors("-std=c++20", "-fsyntax-only", "-Wall", "-Wextra", "-Werror", source=here / "own_names.cpp.in")
if not any("FLOTILLA_API=0 is gone" in error for error in errors("-std=c++20", "-E", "-DFLOTILLA_API=0")):
    problems.append("a program for 0.1.0 compiles")
sys.exit("\n".join(problems) or 0)
