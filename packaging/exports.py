#!/usr/bin/env python3
"""Prints the linker's version script for libflotilla.so, which hides everything that the public headers do not name.

usage: exports.py NM VERSION LIBRARY.a TESTING.a

tests/install/symbols.py compares the result with what a compiler finds in the headers.
"""
import re
import subprocess
import sys
from pathlib import Path

nm, version, library, testing = sys.argv[1:]
root = Path(__file__).resolve().parent.parent


def symbols(archive, kinds, types=r"\w+"):
    """`kinds` are the letters of nm, and `types` those of ELF."""
    listed = subprocess.check_output([nm, "-g", "--format=sysv", archive], text=True)
    return set(re.findall(rf"(?m)^(\w+) *\|[^|]*\| *[{kinds}] *\| *(?:{types})\|", listed))


def mangled(name):
    return "".join(f"{len(part)}{part}" for part in name.split("::"))


def public_names():
    """Yields the classes and the functions outside of classes. Their declarations begin in the first column."""
    yield mangled("flotilla") + "ls"  # operator<<
    for header in [*root.glob("include/flotilla/**/*.hpp"), *root.glob("lib/flotilla/**/*.hpp")]:
        text = header.read_text()
        names = re.findall(r"(?m)^(?:class|struct) (?:\[\[\w+\]\] )?(\w+) [^;\n]*\{", text)
        names += re.findall(r"(?m)^[\w\[][^(\n]* (\w+)\(", text)
        spaces = re.findall(r"(?m)^namespace (flotilla\S*)", text)
        spaces += [f"flotilla::{inner}" for inner in re.findall(r"(?m)^namespace (detail|model) \{", text)]
        for space in spaces:
            yield from (mangled(f"{space}::{name}") for name in names)


named = re.compile(f"_ZN[KRO]*({'|'.join(set(public_names()))})")
defined = symbols(library, "TWVuBDR")
public = {symbol for symbol in symbols(library, "T") if named.match(symbol)}
# Inline functions of the headers call these.
public |= {symbol for symbol in defined if re.match("_ZNK?8flotilla6detail(7release|11executor_of|10Conversion)", symbol)}

# A process must have only one copy of each inline variable. With asio.hpp, an application runs its own copy of Asio's code
# on our threads, so it shares Asio's variables. libflotilla-testing shares ours, and calls internal functions.
variables = symbols(library, "VWu", "OBJECT|TLS")
asio = {symbol for symbol in variables if re.match("_Z(GV)?Z?NK?5boost(4asio|6system)", symbol) and "flotilla" not in symbol}
shared = {symbol for symbol in variables & symbols(testing, "VWu") if re.match("_Z(GV)?Z?NK?8flotilla", symbol)}
private = (asio | shared | (defined & symbols(testing, "U"))) - public

print("FLOTILLA { global:", *(f"  {symbol};" for symbol in sorted(public)), "local: *; };", sep="\n")
print(f"FLOTILLA_PRIVATE_{version} {{ global:", *(f"  {symbol};" for symbol in sorted(private)), "};", sep="\n")
