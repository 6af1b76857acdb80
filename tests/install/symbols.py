#!/usr/bin/env python3
"""The installed libraries have every function that the public headers declare, and the shared ones export no others.

usage: symbols.py libflotilla.so libflotilla-c.so libflotilla-testing.a
"""
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

root = Path(__file__).resolve().parents[2]
FUNCTIONS = {"FunctionDecl", "CXXMethodDecl", "CXXConstructorDecl", "CXXDestructorDecl", "CXXConversionDecl"}
NO_SYMBOL = {"isImplicit", "explicitlyDefaulted", "explicitlyDeleted", "pure", "inline", "constexpr"}


def syntax_trees():
    # asio.hpp declares only a template, which service.cpp links.
    headers = [path for path in root.glob("*/flotilla/**/*.h*") if path.name != "asio.hpp"]
    dump = subprocess.check_output(
        ["clang++-22", "-std=c++23", f"-I{root}/include", f"-I{root}/lib", "-fsyntax-only", "-Xclang", "-ast-dump=json",
         "-Xclang", "-ast-dump-filter=flotilla", "-x", "c++", "-"],
        input="".join(f'#include "{path}"\n' for path in headers), text=True)
    return [json.JSONDecoder().raw_decode(dump, start.start())[0] for start in re.finditer(r"(?m)^\{", dump)]


def without_body(nodes):
    for node in nodes:
        inner = node.get("inner", [])
        if node.get("kind") in ("NamespaceDecl", "CXXRecordDecl", "ClassTemplateSpecializationDecl", "FriendDecl"):
            yield from without_body(inner)
        elif node.get("kind") in FUNCTIONS and not NO_SYMBOL & node.keys():
            if all(part.get("kind") != "CompoundStmt" for part in inner):
                yield node["mangledName"]


def readable(symbols):
    """The variants of a constructor or of a destructor get the same name."""
    return set(subprocess.check_output(["c++filt"], input="\n".join(symbols), text=True).splitlines())


def defined(*arguments):
    lines = subprocess.check_output(["nm", "--defined-only", "-gP", *arguments], text=True)
    return readable(re.findall(r"(?m)^(\w+)(?:@@(?!FLOTILLA_PRIVATE)\S+)? [^A]", lines))


if not shutil.which("clang++-22"):
    sys.exit(77)
declared = readable(without_body(syntax_trees()))
exported = defined("-D", *sys.argv[1:3])
problems = [f"declared, but not exported: {name}" for name in declared - exported - defined(sys.argv[3])]
problems += [f"exported, but not declared: {name}" for name in exported - declared if "executor_of" not in name]
print(f"{len(declared)} functions are declared, and the shared libraries export {len(exported)}")
sys.exit("\n".join(sorted(problems)) or 0)
