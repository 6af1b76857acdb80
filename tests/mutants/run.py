#!/usr/bin/env python3
"""Whether the tests notice bugs. README.md has the format of the lists and what is done with them.

    run.py [--jobs N] [--only CHECK[,CHECK...]] [--seeds N] [NAME...]
"""

import argparse
import concurrent.futures
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

root = Path(__file__).resolve().parents[2]
scratch = root / "build" / "mutants"
source = scratch / "source"
binary = source / "build" / "release"  # as in ./dev, so that precompiled.sh applies
catalogd = "examples/catalog/catalogd"  # test_api starts it
program = "src/cli/flotilla"  # test_doctor and repairs_test.py start it
declared_tables = "tests/cli/declared_tables"  # host_test.py starts it
clock = "tests/chaos/libchaos_clock.so"  # time_ahead_test.py loads it
copied = ["src", "include", "lib", "examples", "tests", "packaging", "subprojects", "meson.build", "meson_options.txt",
          "docs", "README.md"]

# Which mutant is on, and which places a run reaches: a byte for each, in a file that all processes of the run share.
places_max = 4096
switch = """#pragma once
struct FlotillaMutants {
  FlotillaMutants() noexcept;
  int on = 0;
  char* reached = nullptr;
};
inline bool flotilla_mutant(int number) noexcept {
  static const FlotillaMutants mutants;
  if (mutants.reached) mutants.reached[number] = 1;
  return number == mutants.on;
}
"""
# Added to a source that every program has. The header includes nothing, because a test defines functions of libc.
switch_source = "src/base/assert.cpp"
switch_definition = f"""
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
FlotillaMutants::FlotillaMutants() noexcept {{
  if (const char* const number = getenv("FLOTILLA_MUTANT")) on = atoi(number);
  if (const char* const name = getenv("FLOTILLA_REACHED")) {{
    const int file = open(name, O_RDWR | O_CLOEXEC);
    reached = static_cast<char*>(mmap(nullptr, {places_max}, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0));
    close(file);
  }}
}}
static const bool mutants_known = flotilla_mutant(0);  // before a test uses up the memory
"""


class Check:
    """A program and the arguments of its runs. By default each test case is one run. `times`: how often a run must fail;
    one with deadlines on the wall clock may fail once because the machine was busy."""

    def __init__(self, name, target, runs=None, times=1, script=None, with_program=False):
        self.name, self.target, self.runs, self.times = name, target, runs, times
        self.command = [binary / target]
        if script:  # a test in Python, which gets the program as its argument
            self.command[:0] = [sys.executable, source / script] + [binary / program] * with_program
            self.runs = [("-k", "*." + case) for case in re.findall(r"def (test_\w+)", (root / script).read_text())]

    def all_runs(self):
        said = self.runs or subprocess.run([binary / self.target, "--count"], capture_output=True, text=True).stdout
        cases = self.runs or range(1, int(re.search(r"current filters: (\d+)", said)[1]) + 1)
        return [Run(self, one if self.runs else (f"--first={one}", f"--last={one}")) for one in cases]


class Run:
    """`seconds` and `reached`, the numbers of mutants, are those of a run without a mutant."""

    def __init__(self, check, arguments):
        self.check, self.arguments = check, arguments
        self.seconds, self.reached = 0, frozenset()


def checks(seeds):
    step = 4
    member_seeds = [("--seeds", str(step), "--from", str(begin)) for begin in range(1, seeds + 1, step)]
    return [
        Check("scenarios", "tests/raft/test_raft_scenarios", [(source / "tests/raft/scenarios",)]),
        Check("raft", "tests/raft/test_raft"),
        Check("base", "tests/base/test_base"),
        Check("files", "tests/files/test_files"),
        Check("log", "tests/log/test_log"),
        Check("state", "tests/state/test_state"),
        Check("buffer", "tests/engine/test_buffer"),
        Check("db", "tests/db/test_db", times=2),
        Check("lib", "tests/lib/test_lib"),
        Check("views", "tests/state/test_views"),
        Check("content", "tests/state/test_content"),
        Check("state_typed", "tests/state/test_state_typed"),
        Check("state_fault", "tests/state/test_state_fault"),
        Check("net", "tests/net/test_net"),
        Check("testing", "tests/testing/test_testing"),
        Check("model", "tests/model/test_model"),
        Check("schema", "tests/model/test_schema"),
        Check("schema_edits", "tests/model/test_schema_edits"),
        Check("schema_derived", "tests/model/test_schema_derived"),
        Check("field_edits", "tests/model/test_field_edits"),
        Check("callers", "tests/model/test_callers"),
        Check("old_clients", "tests/model/test_old_clients", times=2),
        Check("background", "tests/model/test_background"),
        Check("holders", "tests/model/test_holders", times=2),
        Check("table_file", "tests/model/test_table_file"),
        Check("verifying", "tests/db/test_verifying", times=2),
        Check("model_calls", "tests/model/test_model_calls", times=2),
        Check("services", "tests/services/test_services"),
        Check("durability", "tests/member/test_durability"),
        Check("journal", "tests/journal/test_journal"),
        Check("consumers", "tests/journal/test_consumers", times=2),
        Check("archive_verbs", program, times=2, script="tests/archive/verbs_test.py"),
        Check("archive_consumers", "tests/cli/declared_tables", times=2, script="tests/archive/consumers_test.py", with_program=True),
        Check("archive_access", "tests/cli/declared_tables", times=2, script="tests/archive/access_test.py", with_program=True),
        Check("cli_text", "tests/cli/test_cli_text"),
        Check("feed", "tests/member/test_feed"),
        Check("formation", "tests/member/test_formation"),
        Check("networks", "tests/member/test_networks"),
        Check("agreement_rules", "tests/agreement/test_agreement_rules"),
        Check("agreement", "tests/member/test_agreement"),
        Check("member", "tests/member/test_member", times=2),
        Check("members", "tests/member/test_members", times=2),
        Check("recovery", "tests/repair/test_recovery", times=2),
        Check("doctor", "tests/repair/test_doctor", times=2),
        Check("flipped_bit", "tests/member/test_flipped_bit", times=2),
        Check("flipped_bits", "tests/model/test_flipped_bits"),
        Check("repairs", program, times=2, script="tests/cli/repairs_test.py"),
        Check("rescue", program, times=2, script="tests/cli/rescue_test.py"),
        Check("usage", program, times=2, script="tests/cli/usage_test.py"),
        Check("row_files", "tests/cli/declared_tables", times=2, script="tests/cli/row_files_test.py", with_program=True),
        Check("values", "tests/cli/declared_tables", times=2, script="tests/cli/values_test.py", with_program=True),
        Check("cli_admin", "tests/cli/declared_tables", times=2, script="tests/cli/admin_test.py", with_program=True),
        Check("transfers", "tests/cli/declared_tables", times=2, script="tests/cli/transfers_test.py", with_program=True),
        Check("protocols", program, times=2, script="tests/cli/protocols_test.py"),
        Check("one_server", program, times=2, script="tests/redis/one_server.py"),
        Check("import_sources", program, times=2, script="tests/redis/import_sources.py"),
        Check("datadir", "tests/datadir/test_datadir", times=2),
        Check("cli_skip", "tests/cli/fatal_commands", times=2, script="tests/cli/skip_test.py"),
        Check("links", "tests/services/test_links"),
        Check("cli_host", program, times=2, script="tests/cli/host_test.py"),
        Check("cli_time_ahead", "tests/cli/fatal_commands", times=2, script="tests/cli/time_ahead_test.py"),
        Check("http", "tests/lib/test_http", times=2),
        Check("end_users", "tests/lib/test_end_users", times=2),
        Check("redis", "tests/redis/test_redis", times=2),
        Check("long_reads", "tests/lib/test_long_reads", times=2),
        Check("cli_waiting", "tests/cli/fatal_commands", times=2, script="tests/cli/waiting_test.py"),
        Check("conversion", "tests/formats/test_conversion"),
        Check("misuse", "tests/db/test_misuse", times=2),
        Check("space", "tests/member/test_space", times=2),
        Check("shortage", "tests/db/test_shortage", times=2),
        Check("client", "tests/client/test_client", times=2),
        Check("network", "tests/client/test_network", times=2),
        Check("api", "tests/process/test_api", times=2),
        Check("core_sim", "tests/sim/core/core_sim", [("--seeds", str(50 * seeds))]),
        Check("member_sim", "tests/sim/member/member_sim", [(*some, "--steps", "no") for some in member_seeds]),
        Check("steps_sim", "tests/sim/member/member_sim", [(*some, "--steps", "yes") for some in member_seeds]),
        Check("answers_sim", "tests/sim/answers/answers_sim", member_seeds),
        Check("crash", "tests/crash/crash", [("--images", "3000", "--until-wrong")]),
    ]


# ---- the lists


class Mutant:
    def __init__(self, where, name, guards):
        self.where, self.name, self.guards = where, name, guards
        self.file = self.kind = self.after = None
        self.old, self.new = [], []
        self.number = self.begin = self.end = 0


def fail(text):
    print(f"mutants: {text}")
    sys.exit(2)


def read_lists():
    mutants = []
    for path in sorted(Path(__file__).parent.glob("*.txt")):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            where = f"{path.name}:{number}"
            if not line or line.startswith("#"):
                continue
            if line.startswith("== "):
                name, _, guards = line[3:].partition(" ")
                mutants.append(Mutant(where, name, guards))
                continue
            if not mutants:
                fail(f"{where}: a list begins with \"== NAME\"")
            mutant = mutants[-1]
            if line.startswith("- "):
                mutant.old.append(line[2:])
            elif line.startswith("+"):
                mutant.new.append(line[2:])
            elif line.startswith("after "):
                mutant.after = line[6:]
            elif mutant.file is None and len(line.split()) == 2:
                mutant.file, mutant.kind = line.split()
            else:
                fail(f"{where}: not understood: {line}")
    names = [mutant.name for mutant in mutants]
    for number, mutant in enumerate(mutants, 1):
        mutant.number = number
        whole = mutant.kind in ("expression", "statement") and mutant.old and (mutant.new or mutant.kind == "statement")
        if not whole or names.count(mutant.name) > 1 or number >= places_max:
            fail(f"{mutant.where}: {mutant.name} is not whole, or its name is taken")
    return mutants


# ---- the instrumented copy


def pattern(text):
    """Of the text however it is broken into lines."""
    return re.compile(r"\s*".join(re.escape(token) for token in re.findall(r"\w+|[^\w\s]", text)))


binding = {word: level for level, words in enumerate(
    ["?", "||", "&&", "|", "^", "&", "== !=", "< <= > >=", "<< >>", "+ -", "* / %"]) for word in words.split()}


def is_whole(text, begin, end):
    """Whether no operator next to this place binds more tightly than one within it. Binary operators have spaces around them."""
    old, count = text[begin:end], 1
    while count:
        old, count = re.subn(r'"[^"]*"|\([^()]*\)|\[[^][]*\]|\{[^{}]*\}', "", old)
    loosest = min((binding[word] for word in old.split() if word in binding), default=len(binding))
    beside = re.findall(r"\s(\S+)\s+\Z", text[max(begin - 200, 0):begin]) + re.findall(r"\A\s+(\S+)\s", text[end:end + 200])
    return all(binding.get(word, 0) <= loosest for word in beside)


def find(mutant, text):
    """None, or why it has no place."""
    if any(re.search(r"(^|\s)//", line) for line in mutant.old[-1:] + mutant.new[-1:]):
        return "its text ends with a comment, which would hide the code that follows it"
    begin = 0
    if mutant.after:
        anchors = list(pattern(mutant.after).finditer(text))
        if len(anchors) != 1:
            return f"{len(anchors)} places match \"{mutant.after}\""
        begin = anchors[0].end()
    places = list(pattern("\n".join(mutant.old)).finditer(text, begin))
    if not places or (len(places) > 1 and not mutant.after):
        return f"{len(places)} places match its old text"
    mutant.begin, mutant.end = places[0].span()
    if mutant.kind == "expression" and not is_whole(text, mutant.begin, mutant.end):
        return "its old text is not a whole expression, so parentheses around it change the code"
    return None


def instrument(text, mutants, begin=0, end=None):
    """Each place becomes a choice; places may lie within one another."""
    end = len(text) if end is None else end
    out = []
    while mutants:
        outer = min(mutants, key=lambda mutant: (mutant.begin, -mutant.end, mutant.number))
        inside = [one for one in mutants if one is not outer and one.begin < outer.end]
        mutants = [one for one in mutants if one is not outer and one not in inside]
        for one in inside:
            if one.end > outer.end:
                fail(f"{one.where}: {one.name} and {outer.name} overlap in {outer.file}")
        old = instrument(text, inside, outer.begin, outer.end)
        new = "\n".join(outer.new)
        on = f"flotilla_mutant({outer.number})"
        out.append(text[begin:outer.begin])
        if outer.kind == "expression":
            out.append(f"({on} ? ({new}) : ({old}))")
        else:
            out.append(f"if ({on}) {{ {new} }} else {{ {old} }}")
        begin = outer.end
    out.append(text[begin:end])
    return "".join(out)


def write_if_new(path, content):
    if not path.exists() or path.read_bytes() != content:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)


def instrumented(mutants):
    """Returns all files of the copy by name. Fails if a mutant has no place."""
    files = {}
    for name in copied:
        path = root / name
        for file in [path] if path.is_file() else path.rglob("*"):
            if file.is_file() and "node_modules" not in file.parts:
                files[str(file.relative_to(root))] = file.read_bytes()
    lost = []
    for mutant in mutants:
        why = find(mutant, files[mutant.file].decode()) if mutant.file in files else "there is no such file"
        if why:
            lost.append(f"{mutant.where}: {mutant.name} in {mutant.file}: {why}")
    if lost:
        fail("\nmutants: ".join(lost))
    for name in {mutant.file for mutant in mutants}:
        files[name] = instrument(files[name].decode(), [one for one in mutants if one.file == name]).encode()
    files[switch_source] += switch_definition.encode()
    return files


def copy_sources(mutants):
    files = instrumented(mutants)
    for name, content in files.items():
        write_if_new(source / name, content)
    for file in source.rglob("*"):
        if file.is_file() and str(file.relative_to(source)) not in files and binary not in file.parents:
            file.unlink()
    write_if_new(scratch / "switch.hpp", switch.encode())


def run_logged(command, environment=None):
    log = scratch / "build.log"
    with open(log, "w") as out:
        if subprocess.run(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=environment).returncode == 0:
            return
    lines = [line for line in log.read_text().splitlines() if "error:" in line]
    print("\n".join(lines[:20]))
    fail(f"the instrumented copy does not build; its whole output: {log}")


def build(wanted):
    if not (binary / "build.ninja").exists():
        compiler = os.environ.get("CXX") or ("ccache g++" if shutil.which("ccache") else "g++")
        run_logged(
            ["meson", "setup", binary, source, "-Doptimization=1", "-Ddebug=false", "-Dwarning_level=0",
             "-Dunity=on", "-Dunity_size=8",
             "-Dtests=true", "-Dexamples=true", f"-Dcpp_args=-include {scratch / 'switch.hpp'} -w"],
            os.environ | {"CXX": compiler})
    run_logged(["ninja", "-k", "0", "-C", binary, "-j", os.environ.get("JOBS") or str(os.cpu_count())] + [one.target for one in wanted] + [catalogd, program, declared_tables, clock])


# ---- running


def limit():
    """Of this process, and so of every check it starts."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_DATA, (4 << 30, 4 << 30))  # a missing bound must not take the machine


def failure(run, limit, environment):
    """None if the run passes, else what it said."""
    temporary = tempfile.mkdtemp()
    process = subprocess.Popen(
        [*run.check.command, *run.arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, env=os.environ | environment | {"TMPDIR": temporary}, start_new_session=True)
    try:
        output = process.communicate(timeout=limit)[0].decode(errors="replace")
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.communicate()
        return f"no end within {limit:.0f} s: {' '.join(map(str, run.arguments))}"
    finally:
        shutil.rmtree(f"/dev/shm/flotilla-s{process.pid:07}", ignore_errors=True)
        shutil.rmtree(temporary, ignore_errors=True)
    return None if process.returncode == 0 else reason(run.check, process.returncode, output)


def reason(check, code, output):
    if check.name == "core_sim":
        said = re.search(r"FAILED seed (\d+): (.*)", output)
        run = re.search(r"^seeds (\d+)", output, re.M)
        if said and run:
            return f"after {run[1]} seeds: {said[2]}"
    if check.name in ("member_sim", "steps_sim", "answers_sim"):
        said = sorted((int(seed), what) for seed, what in re.findall(r"seed (\d+) FAILED: (.*)", output))
        if said:
            return f"after {said[0][0]} seeds: {said[0][1]}"
    if check.name == "crash":
        said = re.search(r"WRONG: (.*)", output)
        run = re.search(r"^crash: (\d+) images", output, re.M)
        if said and run:
            return f"after {run[1]} images: {said[1]}"
    said = re.search(r"broken invariant: .*|\S+\.txt$|ERROR: .*", output, re.M)
    what = said[0] if said else f"ends with {code}"
    case = re.search(r"TEST CASE:\s*(.*)", output)
    return f"in \"{case[1]}\": {what}" if case else what


def measure(run):
    """Runs it without a mutant, and notes which mutants' places it reaches."""
    with tempfile.NamedTemporaryFile(dir=scratch) as places:
        places.truncate(places_max)
        begun = time.monotonic()
        said = failure(run, 600, {"FLOTILLA_REACHED": places.name})
        run.seconds = time.monotonic() - begun
        run.reached = frozenset(number for number, byte in enumerate(places.read()) if byte)
    return run, said


def judge(mutant, runs):
    """The first run that fails with the mutant, and why; the quick ones first."""
    begun = time.monotonic()
    for run in sorted((run for run in runs if mutant.number in run.reached), key=lambda run: run.seconds):
        for _ in range(run.check.times):
            said = failure(run, 60 + 10 * run.seconds, {"FLOTILLA_MUTANT": str(mutant.number)})
            if said is None:
                break
        if said is not None:
            return mutant, run, said, time.monotonic() - begun
    return mutant, None, None, time.monotonic() - begun


def main():
    parser = argparse.ArgumentParser(prog="mutants")
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="so many mutants at a time")
    parser.add_argument("--only", help="only these checks, by name")
    parser.add_argument("--seeds", type=int, default=40, help="of member_sim and answers_sim; core_sim runs 50 times as many")
    parser.add_argument("--list", action="store_true", help="names, and what each guards against")
    arguments = parser.parse_args()
    mutants = read_lists()
    if arguments.list:
        instrumented(mutants)
        for mutant in mutants:
            print(f"{mutant.name:<48} {mutant.file}  {mutant.guards}")
        return 0
    wanted = checks(arguments.seeds)
    if arguments.only:
        wanted = [check for check in wanted if check.name in arguments.only.split(",")]
    chosen = [mutant for mutant in mutants if not arguments.names or mutant.name in arguments.names]
    for name in arguments.names:
        if name not in [mutant.name for mutant in mutants]:
            fail(f"no mutant {name}")
    begun = time.monotonic()
    copy_sources(mutants)
    build(wanted)
    print(f"built with {len(mutants)} mutants in {time.monotonic() - begun:.0f} s", flush=True)
    limit()
    os.environ["FLOTILLA_CATALOGD"] = str(binary / catalogd)
    os.environ["FLOTILLA_PROGRAM"] = str(binary / program)
    os.environ["DECLARED_TABLES"] = str(binary / declared_tables)
    os.environ["FLOTILLA_RECOVERY_PAGE"] = str(source / "docs/recovery.md")
    pool = concurrent.futures.ThreadPoolExecutor(arguments.jobs)

    def each(function, items, *more):
        tasks = [pool.submit(function, item, *more) for item in items]
        return (task.result() for task in concurrent.futures.as_completed(tasks))

    # As many at a time as there will be with mutants, so that what fails only on a busy machine shows here.
    begun = time.monotonic()
    runs = []
    for run, said in each(measure, [run for check in wanted for run in check.all_runs()]):
        if said:
            fail(f"without any mutant {run.check.name} {' '.join(map(str, run.arguments))} fails: {said}")
        runs.append(run)
    print(f"{len(runs)} runs pass without any mutant, in {time.monotonic() - begun:.0f} s", flush=True)
    survivors = []
    for mutant, run, said, seconds in each(judge, chosen, runs):
        if run:
            print(f"{mutant.name:<48} killed by {run.check.name}, {seconds:.1f} s: {said[:110]}", flush=True)
        else:
            print(f"{mutant.name:<48} SURVIVED, {seconds:.1f} s", flush=True)
            survivors.append(mutant)
    for mutant in survivors:
        print(f"survived: {mutant.name} ({mutant.file}; {mutant.guards})")
    print(f"mutants: {len(chosen) - len(survivors)} killed, {len(survivors)} survived")
    return 1 if survivors else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        os._exit(130)  # without waiting for what is queued
