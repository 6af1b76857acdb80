#!/usr/bin/env python3
"""Builds the wheel that contains the library. For pip (PEP 517), it compiles the library first.

usage: bundle.py BUILD_DIRECTORY OUTPUT_DIRECTORY    makes the wheel of a finished build, and prints its path
"""
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

import backend

LIBRARY = "packaging/libflotilla-python.so"
# Python loads its own C library and OpenSSL into the same process, and the system keeps them up to date.
FROM_THE_SYSTEM = re.compile(r"ld-|lib(c|m|dl|rt|pthread|gcc_s|stdc\+\+|ssl|crypto)\.")
# The mark in the symbols of each bundled library, and what replaces it in the wheel. One letter is raised by 1 and
# the next is lowered by 33. That keeps the GNU hash of each symbol (h * 33 + c), so the hash tables stay valid.
PRIVATE_MARKS = {b"mdb_": b"nCb_", b"XXH": b"Y7H", b"3fmt": b"3gLt", b"sqlite3": b"tPlite3"}


def output_of(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True, env={**os.environ, "LC_ALL": "C"})


def libraries_for(library: Path) -> dict[str, Path]:
    """Returns the libraries that `library` needs and that another machine may lack, by the names that it asks for."""
    found = dict(re.findall(r"(\S+) => (/.*) \(0x", output_of("ldd", library)))
    needed = re.findall(r"NEEDED +(\S+)", output_of("objdump", "-p", library))
    return {name: Path(found[name]) for name in needed if not FROM_THE_SYSTEM.match(name)}


def notices_for(library: Path) -> list[Path]:
    """Returns the copyright notice of a library that comes from a Debian package."""
    if not shutil.which("dpkg-query"):
        return []
    owners = subprocess.run(["dpkg-query", "-S", f"*/{library.resolve().name}"], capture_output=True, text=True).stdout
    paths = [Path("/usr/share/doc", package, "copyright") for package in re.findall(r"(?m)^([^:\s]+):", owners)]
    return [path for path in paths if path.exists()]


def private_name(library: str) -> str:
    return "flo" + library[3:]  # replaces "lib", because the length must stay


def isolated(library: Path, bundled: list[str]) -> bytes:
    """Returns the library with private names for all bundled libraries and their symbols.

    The dynamic linker prefers a loaded library of the same name, and a global symbol of the same name. RTLD_DEEPBIND
    would prevent only the latter, and would bypass a preloaded malloc().
    """
    sections = output_of("objdump", "-h", library)
    table = re.search(r" \.dynstr +(\w+) +\w+ +\w+ +(\w+)", sections)
    if not table or " .gnu.hash " not in sections:
        sys.exit(f"{library} cannot be bundled, because it has no GNU hash table. Link it with -Wl,--hash-style=gnu.")
    size, start = (int(number, 16) for number in table.groups())
    content = library.read_bytes()
    # One pass replaces all, because the name of a library may contain a mark.
    private = PRIVATE_MARKS | {name.encode(): private_name(name).encode() for name in bundled}
    names = re.sub(b"|".join(map(re.escape, private)), lambda old: private[old[0]], content[start:start + size])
    return content[:start] + names + content[start + size:]


def wheel_of(build: Path, directory: str) -> str:
    library = build / LIBRARY
    licenses = f"{backend.name}.dist-info/licenses"
    files = {f"{licenses}/LICENSE": (backend.root / "LICENSE").read_bytes()}
    bundled = libraries_for(library)
    for name, path in bundled.items():
        files[f"flotilla/libraries/{private_name(name)}"] = isolated(path, list(bundled))
        files |= {f"{licenses}/{notice.parent.name}": notice.read_bytes() for notice in notices_for(path)}
    with tempfile.TemporaryDirectory() as work:
        stripped = Path(work, library.name)
        output_of("strip", "--strip-unneeded", "-o", stripped, library)
        files[f"flotilla/libraries/{library.name}"] = isolated(stripped, list(bundled))
    return backend.write_wheel(directory, re.sub(r"\W", "_", sysconfig.get_platform()), files)


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    advice = "docs/install.md lists what the build needs, under \"From source\"."
    if not shutil.which("meson"):
        sys.exit(f"Flotilla's library is built with Meson, which is not on the PATH. {advice}")
    with tempfile.TemporaryDirectory() as build:
        setup = ["meson", "setup", build, str(backend.root), "-Dunity=on", "-Dunity_size=8", "-Dlua=disabled"]
        for command in [setup, ["meson", "compile", "-C", build, "flotilla-python"]]:
            if subprocess.call(command, env=outside_of_pip()) != 0:
                sys.exit(f"Meson could not build Flotilla's library. {advice}")
        return wheel_of(Path(build), wheel_directory)


def outside_of_pip() -> dict[str, str]:
    """Meson is a Python program, and pip's isolation of the build would hide its modules from it."""
    return {name: value for name, value in os.environ.items() if name not in ("PYTHONPATH", "PYTHONNOUSERSITE")}


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    patterns = ("LICENSE", "meson.build", "meson_options.txt", "pyproject.toml", "include", "lib", "packaging", "src",
                "subprojects/*.wrap", "subprojects/packagefiles")
    paths = [path for pattern in patterns for path in sorted(backend.root.glob(pattern))]
    return backend.write_sdist(sdist_directory, backend.root, paths)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(Path(sys.argv[2], wheel_of(Path(sys.argv[1]), sys.argv[2])).resolve())
