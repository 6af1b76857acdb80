#!/usr/bin/env python3
"""Measures what Flotilla costs a small program: compile time, size, disk, and memory and processor time while idle.

usage: footprint.py BUILD_DIRECTORY
"""
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

here = Path(__file__).resolve().parent
root = here.parent.parent
libraries = Path(sys.argv[1], "packaging").resolve()
compiler = ["g++", "-std=c++20", f"-I{root}/include", f"-I{root}/lib"]
IDLE_SECONDS = 10
missed = []


def show(what, value, unit, goal=None):
    verdict = "" if goal is None else f"goal: under {goal}" + ("" if value < goal else ", MISSED")
    print(f"{what:<58}{value:7.2f} {unit:<3} {verdict}", flush=True)
    if goal is not None and value >= goal:
        missed.append(what)


def standard_headers(header):
    text = (root / "include" / header).read_text()
    ours = re.findall(r'(?m)^#include "(.*)"', text)
    return set(re.findall(r"(?m)^#include <(\w+)>", text)).union(*map(standard_headers, ours))


def parse_seconds(*lists):
    """Parses all lists of headers at the same time on one processor, so that other load slows them down alike."""
    command = ["taskset", "-c", str(min(os.sched_getaffinity(0))), *compiler, "-fsyntax-only", "-x", "c++", os.devnull]
    for child in [subprocess.Popen(command + [f"-include{name}" for name in headers]) for headers in lists]:
        _, status, usage = os.wait4(child.pid, 0)
        assert status == 0
        yield usage.ru_utime + usage.ru_stime


def header_cost(name, goal):
    standard = sorted(standard_headers(f"flotilla/{name}"))
    rounds = [list(parse_seconds(standard, [*standard, f"flotilla/{name}"])) for _ in range(5)]
    show(f"{name}: processor time of its standard headers", statistics.median(base for base, _ in rounds), "s")
    show(f"{name}: processor time beyond them", statistics.median(whole - base for base, whole in rounds), "s", goal)


def build(name, folder):
    subprocess.run([*compiler, "-O2", "-s", here / f"{name}.cpp", "-o", folder / name, f"-L{libraries}", "-lflotilla",
                    f"-Wl,-rpath,{libraries}"], check=True)
    return folder / name


def processor_seconds(pid):
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def idle_member(program, data):
    with subprocess.Popen([program, data], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as member:
        assert member.stdout.readline()
        time.sleep(1)
        before = processor_seconds(member.pid)
        time.sleep(IDLE_SECONDS)
        used = processor_seconds(member.pid) - before
        kilobytes = dict(re.findall(r"(\w+):\s+(\d+) kB", Path(f"/proc/{member.pid}/status").read_text()))
        show("100 rows: disk space", sum(path.stat().st_blocks for path in data.rglob("*")) * 512 / 1e6, "MB", 20)
        show("idle member: memory of its own", int(kilobytes["RssAnon"]) * 1024 / 1e6, "MB", 8)
        show("idle member: with shared libraries and mapped files", int(kilobytes["VmRSS"]) * 1024 / 1e6, "MB")
        show("idle member: share of one processor", 100 * used / IDLE_SECONDS, "%", 0.1)


header_cost("flotilla.hpp", 0.2)
header_cost("typed.hpp", 0.6)
with tempfile.TemporaryDirectory() as name:
    folder = Path(name)
    show("hello, stripped, with the shared library", build("hello", folder).stat().st_size / 1e6, "MB", 1)
    subprocess.run(["strip", libraries / "libflotilla.so", "-o", folder / "library"], check=True)
    show("the shared library, stripped", (folder / "library").stat().st_size / 1e6, "MB")
    idle_member(build("idle", folder), folder / "data")
sys.exit(1 if missed else 0)
