#!/usr/bin/python3
"""Runs clang-tidy for lint.sh, unless the same run has passed before. It needs Debian's Python, which has libclang.

Each run that passed leaves an empty file in the cache. Its name is a hash of clang-tidy, its configuration and
arguments, the compile commands, and all files that the run reads. clang-scan-deps finds these anew each time, so a
header that begins to hide another one counts too. No hash depends on the directory of the clone.

Most of a run is spent in the system's headers. So the files of a whole part of the tree are first checked together, as
in a unity build. If that finds something, those of each target are checked together, and then one by one.

usage: lint_tidy.py BUILD_DIRECTORY JOBS ALONE NEW_HEADER... -- FILE...

Files that match the regular expression ALONE must also compile without their neighbors, which may hide a missing
include.
"""
import contextlib
import dataclasses
import functools
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clang.cindex import CompilationDatabase

ROOT = Path(__file__).resolve().parents[1]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "flotilla/lint"
PARTS = ["include/|lib/flotilla/", "src/cli/", "src/", "lib/", "(examples|tests/bench)/tpcc/", "examples/",
         "tests/(model|docs|testing|examples)/", "tests/(member|sim|journal|crash)/", "tests/(?!bench/)"]
INCLUDE = r"(?m)^#include .*\n"
ENTRY_POINT = r'(?m)^(int main|extern "C" int LLVMFuzzer\w+)(?=\()'
UNUSED_SECONDS = 30 * 24 * 3600
TIDY = Path(shutil.which("clang-tidy-22") or sys.exit("lint: clang-tidy is missing. ./dev lint installs it.")).resolve()


@dataclasses.dataclass
class Run:
    file: str
    options: list[str]  # of clang-tidy
    flags: list[str]  # in addition to those of the build
    commands: list[list[str]]  # several, if the build compiles the file in several ways
    stands_alone: bool
    inputs: set[str] = dataclasses.field(default_factory=set)  # empty if they are unknown
    entry: Path | None = None


def is_header(file: str) -> bool:
    return file.endswith((".h", ".hpp"))


def plan(file: str, database: CompilationDatabase, alone: str) -> Run:
    options = ["--quiet", "--warnings-as-errors=*"]
    flags = [f"-I{ROOT / folder}" for folder in ("include", "lib", "src", "tests")]
    if file.endswith("pp"):  # libclang may be too old to pass this on with a borrowed command
        flags.append("-std=c++23")
    if is_header(file):  # a header declares names for others to use
        options.append("--checks=-misc-unused-using-decls,-misc-unused-alias-decls")
    # For a file that the build does not compile, libclang borrows the same command as clang-tidy.
    commands = [list(one.arguments) for one in database.getCompileCommands(str(ROOT / file))]
    return Run(file, options, flags, commands, bool(re.match(alone, file)))


@functools.cache
def real(path: str) -> str:
    return os.path.realpath(path)


@functools.cache
def digest(path: str) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


@functools.cache
def configurations(folder: str) -> frozenset[str]:
    candidates = (above / ".clang-tidy" for above in (Path(folder), *Path(folder).parents))
    return frozenset(str(file) for file in candidates if file.is_file())


def scan(runs: list[Run], build: Path, jobs: int) -> None:
    """Finds the inputs. A command that fails here gets no rule, and clang-tidy will say what is wrong with it."""
    # clang-tidy has built-in headers of its own, which the scan would seek beside a compiler of another version.
    resources = [f"-resource-dir={path.parent}" for path in TIDY.parents[1].glob("lib/clang/*/include")][:1]

    def entry(run: Run, command: list[str], target: str) -> dict[str, object]:
        # Without the whole path of the compiler, the scan gives wrong paths for the standard library.
        words = [shutil.which(command[0]), *resources, *(word for word in command[1:] if word != "--")]
        return {"directory": str(build), "file": str(ROOT / run.file),
                "arguments": [*words, *run.flags, "-D__clang_analyzer__", "-MD", "-MT", target]}

    entries = [entry(run, command, f"@{i}.{j}") for i, run in enumerate(runs) for j, command in enumerate(run.commands)]
    with tempfile.NamedTemporaryFile("w", suffix=".json") as listing:
        json.dump(entries, listing)
        listing.flush()
        scanner = [TIDY.with_name("clang-scan-deps"), f"--compilation-database={listing.name}", "-j", str(jobs)]
        output = subprocess.run(scanner, capture_output=True, text=True).stdout
    rules = {}
    for target, words in re.findall(r"(@\d+\.\d+): (.*)", output.replace("\\\n", " ")):
        names = (re.sub(r"\\([ #])|\$(\$)", r"\1\2", word) for word in re.findall(r"(?:\\ |\S)+", words))
        rules[target] = {real(os.path.join(build, name)) for name in names}
    for i, run in enumerate(runs):
        found = [rules.get(f"@{i}.{j}") for j in range(len(run.commands))]
        if all(found):
            run.inputs = set().union(*found)
            run.inputs.update(*(configurations(os.path.dirname(path)) for path in run.inputs))


def fingerprint(run: Run, tool: list[str], new_headers: tuple[str, ...]) -> str:
    """The header filter counts only by its effect on these inputs, or each new header would outdate the cache."""
    def portable(text: str) -> str:
        return text.replace(str(ROOT), "\0")

    words = [[portable(word) for word in part] for part in (run.options, run.flags, *run.commands)]
    inputs = sorted((portable(path), digest(path), path.endswith(new_headers)) for path in run.inputs)
    return hashlib.sha256(json.dumps([tool, run.file, run.stands_alone, words, inputs]).encode()).hexdigest()


def passed_before(run: Run) -> bool:
    with contextlib.suppress(OSError):
        if run.entry:
            os.utime(run.entry)
            return True
    return False


def tidy(run: Run, header_filter: str, words: list[str | Path], build: Path) -> tuple[str | None, set[str]]:
    """Returns the findings, if there are any, and the headers that were read."""
    with tempfile.NamedTemporaryFile("r") as included:
        listing = ["-Xclang", "-sys-header-deps", "-Xclang", "-header-include-file", "-Xclang", included.name]
        command = [TIDY, f"--header-filter={header_filter}", *run.options,
                   *(f"--extra-arg={flag}" for flag in run.flags + listing), *words]
        result = subprocess.run(command, cwd=build, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                errors="replace")
        read = {real(os.path.join(build, name)) for name in included.read().splitlines()}
    return result.stdout if result.returncode != 0 else None, read


def remember(runs: list[Run], read: set[str], begin: int) -> None:
    # The hashes describe these runs only if the scan missed no file, and nobody has changed one since.
    inputs = set().union(*(run.inputs for run in runs))
    with contextlib.suppress(OSError):
        if read <= inputs and all(os.stat(path).st_ctime_ns < begin for path in inputs):
            CACHE.mkdir(parents=True, exist_ok=True)
            for entry in filter(None, (run.entry for run in runs)):
                entry.touch()


def check(run: Run, build: Path, header_filter: str, begin: int) -> bool:
    findings, read = tidy(run, header_filter, ["-p", build, ROOT / run.file], build)
    if findings is None:
        remember([run], read, begin)
    else:
        sys.stdout.write(f"{findings}\nlint: clang-tidy FAILED on {run.file}\n")
        sys.stdout.flush()
    return findings is None


def shared_flags(run: Run) -> list[str]:
    """Its compile command without the compiler, the file and the outputs."""
    command, paired = run.commands[0], ("-o", "-x", "-MF", "-MQ")
    return [word for before, word in zip(command, command[1:-1])
            if before not in paired and word not in (*paired, "-c", "-MD", "--")]


def part_of(run: Run) -> list[str]:
    """Files of one part can be joined although their targets differ."""
    part = next((part for part in PARTS if re.match(part, run.file)), None)
    clashes = str(ROOT / "tests/support/eventually.hpp") in run.inputs  # db_fixture.hpp has a function of the same name
    return [part, str(clashes)] if part else shared_flags(run)


def groups_of(runs: list[Run], likeness: Callable[[Run], list[str]]) -> list[list[Run]]:
    groups: dict[tuple[str, ...], list[Run]] = {}
    for run in runs:
        is_usual = configurations(str((ROOT / run.file).parent)) == configurations(str(ROOT))
        is_stand_in = Path(run.file).name.startswith("no_")  # it defines the functions of an optional part again
        joins = is_usual and not is_stand_in and run.inputs and len(run.commands) == 1 and run.file.endswith("pp")
        groups.setdefault((*run.options, *run.flags, *likeness(run)) if joins else (run.file,), []).append(run)
    return sorted(groups.values(), key=lambda group: -len(group))


def joined_text(runs: list[Run]) -> str:
    """Sources are copied, because some checks look only at the main file. Each test and program gets a namespace."""
    includes, bodies = [], []
    for number, run in enumerate(runs):
        path = ROOT / run.file
        text = f'#include "{path}"\n' if is_header(run.file) else path.read_text()
        text = re.sub(r'(?m)(?<=^#include ")[^"]+',
                      lambda name: str(near) if (near := path.parent / name[0]).exists() else name[0], text)
        is_program = re.search(r"(?m)^(TEST_CASE|int main\()", text)
        if is_program and not re.search(r"(?m)^(namespace [\w:]+ \{|template <>)", text):
            includes += re.findall(INCLUDE, text)
            text = f"namespace joined_{number} {{\n{re.sub(INCLUDE, '', text)}}}\n"
        bodies.append(re.sub(ENTRY_POINT, rf"\g<0>{number}", text))
    return "".join(includes + bodies)


def joined_flags(runs: list[Run]) -> list[str]:
    others = (word for run in runs for word in shared_flags(run) if re.match(r"-(I|D|isystem).", word))
    return [*shared_flags(runs[0]), *dict.fromkeys(others)]


def compiles_alone(run: Run, build: Path) -> bool:
    command = [run.commands[0][0], *shared_flags(run), *run.flags, "-fsyntax-only", "-x", "c++", ROOT / run.file]
    return subprocess.run(command, cwd=build, capture_output=True).returncode == 0


def pass_together(runs: list[Run], build: Path, header_filter: str, begin: int) -> bool:
    with tempfile.NamedTemporaryFile("w", suffix=".cpp", dir=build) as joined:
        joined.write(joined_text(runs))
        joined.flush()
        findings, read = tidy(runs[0], header_filter, [joined.name, "--", *joined_flags(runs)], build)
    if first := re.search(r"error: (.*)", findings or ""):
        print(f"lint: {runs[0].file} and {len(runs) - 1} more do not pass together: {first[1]}", flush=True)
    passed = findings is None and all(compiles_alone(run, build) for run in runs if run.stands_alone)
    if passed:
        remember(runs, read, begin)
    return passed


def forget_unused() -> None:
    for entry in CACHE.glob("*"):
        with contextlib.suppress(OSError):
            if entry.stat().st_mtime < time.time() - UNUSED_SECONDS:
                entry.unlink()


def main(build: Path, jobs: int, alone: str, headers: list[str], files: list[str]) -> bool:
    begin = time.time_ns()
    database = CompilationDatabase.fromDirectory(str(build))
    runs = [plan(file, database, alone) for file in files]
    scan(runs, build, jobs)
    if not any(run.inputs for run in runs):
        print("lint: clang-scan-deps has found no inputs, so each file runs alone and uncached", flush=True)
    # A source also shows the findings of the headers that it includes, but no wrong name that it uses in a macro.
    included = set().union(*(run.inputs for run in runs if not is_header(run.file)))
    for run in runs:
        if is_header(run.file) and real(str(ROOT / run.file)) in included:
            run.options[-1] = "--checks=-*,readability-identifier-naming"
    version = subprocess.check_output([TIDY, "--version"], text=True)
    tool = [re.sub(r"Host CPU.*", "", version), digest(str(TIDY)), digest(__file__)]
    new_headers = tuple("/" + header for header in headers)
    for run in runs:
        with contextlib.suppress(OSError):
            run.entry = CACHE / fingerprint(run, tool, new_headers) if run.inputs else None
    # The longest runs start first.
    due = sorted((run for run in runs if not passed_before(run)), key=lambda run: -len(run.inputs))
    forget_unused()
    header_filter = "/(" + ("|".join(re.sub(r"[][.^$*+?(){}|\\]", r"\\\g<0>", name) for name in headers) or "/") + ")$"
    with ThreadPoolExecutor(jobs) as pool:
        rest, tried = due, []
        for likeness in (part_of, shared_flags):
            groups = groups_of(rest, likeness)
            passed = pool.map(lambda group: len(group) > 1 and group not in tried
                              and pass_together(group, build, header_filter, begin), groups)
            rest = [run for group, has_passed in zip(groups, passed) if not has_passed for run in group]
            tried = groups
        results = list(pool.map(lambda run: check(run, build, header_filter, begin), rest))
    print(f"lint: clang-tidy ran on {len(due)} of {len(runs)} files, {len(rest)} alone; the others have passed before")
    return all(results)


if __name__ == "__main__":
    if "--" not in sys.argv[4:]:
        sys.exit(__doc__)
    split = sys.argv.index("--")
    sys.exit(not main(ROOT / sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4:split], sys.argv[split + 1:]))
