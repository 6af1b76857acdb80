#!/usr/bin/env python3
"""flotilla.h keeps everything that abi.txt records, and has all codes and options of the C++ headers."""
import re
import sys
from pathlib import Path

root = Path(__file__).resolve().parents[2]


def read(path):
    return (root / path).read_text()


def declarations():
    text = " ".join(re.sub(r'(?m)//.*|^#.*|^extern "C" \{|^\}$', "", read("lib/flotilla/flotilla.h")).split())
    for statement in re.findall(r"\w(?:[^;{]|\{.*?\})*;", text):
        yield from re.findall(r"\w+ = -?\d+", statement) if statement.startswith("enum") else [statement]


now, recorded = list(declarations()), read("tests/c/abi.txt").splitlines()
problems = [f"compiled programs rely on this, so it must stay: {line}" for line in recorded if line not in now]
problems += [f"add to tests/c/abi.txt: {line}" for line in now if line not in recorded]
for code in re.findall(r"(?m)^  (\w+ = \d+),", read("include/flotilla/error.hpp")):
    if f"FLOTILLA_{code.upper()}" not in now:
        problems.append(f"flotilla.h lacks the code {code}")
for kind, name in re.findall(r"(?m)^  ([\w:<>]+) (\w+)", read("include/flotilla/options.hpp").split("struct Options {")[1]):
    if kind == "static":
        continue
    is_named = re.search(rf'\{{"{name}(_ms)?", |&Options::{name}>', read("src/db/open/option_names.cpp"))
    if kind not in ("Dial", "LogSink", "EventHandler", "CancelCheck") and not is_named:
        problems.append(f"src/db/open/option_names.cpp lacks the option {name}")
header = read("include/flotilla/version.h")
version = ".".join(re.findall(r"(?:MAJOR|MINOR|PATCH) (\d+)", header))
for path in ["include/flotilla/version.h", "meson.build"]:
    if not re.search(f"['\"]{version}['\"]", read(path)):
        problems.append(f"{path} does not have the version {version}")
sys.exit("\n".join(problems) or 0)
