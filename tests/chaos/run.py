#!/usr/bin/env python3
"""Disturbs real members under load, and checks that they keep all promises.

    run.py BUILD [ARGUMENT...]

BUILD is the build directory with the programs. `./dev chaos --help` explains the arguments.
"""

import argparse
import os
import random
import shutil
import signal
import subprocess
import sys
import time
import traceback
from pathlib import Path

sys.dont_write_bytecode = True  # it would leave files beside the sources
import cluster as parts
from cluster import Clients, Cluster
from nemeses import nemeses

skipped = 77  # for meson
directory = Path("/run/chaos")
outcomes = ("ok", "refused", "unknown")


def parse():
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("build", type=lambda name: Path(name).resolve())
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--seed", type=int, default=random.randrange(1, 10**6))
    parser.add_argument("--members", type=int, choices=(3, 5), default=3)
    parser.add_argument("--nemesis", type=lambda text: text.split(","), default=list(nemeses))
    parser.add_argument("--failover", type=int)
    parser.add_argument("--weakened", action="store_true")
    parser.add_argument("--list", action="store_true")
    arguments = parser.parse_args()
    for name in arguments.nemesis:
        if name not in nemeses:
            parser.error(f"there is no nemesis {name}; see --list")
    # The histories grow, and a member that joins needs room for a copy of all data.
    parts.disk_bytes += int(arguments.minutes * (8 << 20))
    return arguments


def enter_namespaces():
    """Runs this program again, in namespaces of its own. When it ends, the system ends all its processes, and removes
    its networks and its files, which are in a /run of its own. So nothing is left behind, however it ends."""
    if os.environ.get("FLOTILLA_CHAOS") == "inside":
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
        directory.mkdir()
        return
    if os.geteuid() != 0:
        print("chaos: skipped, because it needs root: the members get networks and disks of their own")
        sys.exit(skipped)
    namespaces = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"]
    tried = subprocess.run([*namespaces, "nft", "add", "table", "inet", "chaos"], capture_output=True, text=True)
    if tried.returncode != 0:
        print(f"chaos: skipped, because this machine does not allow network namespaces: {tried.stderr.strip()}")
        sys.exit(skipped)
    inside = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *namespaces, sys.executable, *sys.argv],
                              env=os.environ | {"FLOTILLA_CHAOS": "inside"})
    signal.signal(signal.SIGTERM, lambda *_: inside.kill())
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the inner program gets it, too
    sys.exit(inside.wait())


class Table:
    """What the clients met during each nemesis."""

    def __init__(self):
        self.rows = {}

    def add(self, name, before, after):
        row = self.rows.setdefault(name, {"fired": 0, "gap": 0} | dict.fromkeys(outcomes, 0))
        row["fired"] += 1
        row["gap"] = max(row["gap"], after["gap"])
        for outcome in outcomes:
            row[outcome] += after[outcome] - before[outcome]

    def show(self):
        print(f"\n{'nemesis':<16} {'fired':>5} {'ok':>9} {'refused':>8} {'unknown':>8}   longest time without a write")
        for name, row in sorted(self.rows.items()):
            print(f"{name:<16} {row['fired']:>5} {row['ok']:>9,} {row['refused']:>8,} {row['unknown']:>8,} "
                  f"{row['gap'] / 1000:>8.1f} s")


def disturb(cluster, clients, arguments):
    """Fires all nemeses in a random order, again and again."""
    table, begin, shown = Table(), time.monotonic(), 0
    end = begin + 60 * arguments.minutes
    names = []
    before = clients.report()
    while time.monotonic() < end and before["problems"] == 0 and not cluster.problems:  # the first problem says most
        if not names:
            names = cluster.random.sample(arguments.nemesis, len(arguments.nemesis))
        name = names.pop()
        with open(cluster.directory / "nemeses.log", "a", encoding="utf-8") as log:
            print(f"{time.monotonic():.3f} {name}", file=log)
        fences = cluster.count_lines("This member serves no reads")
        nemeses[name](cluster)
        cluster.recover(name)
        if name not in ("flip-bits", "rot", "edit"):
            cluster.expect(cluster.count_lines("This member serves no reads") == fences, f"{name} has fenced a member")
        cluster.sleep(0, 0.5)
        after = clients.report()
        table.add(name, before, after)
        before = after
        passed = time.monotonic() - begin
        if passed >= shown + 10 or sys.stdout.isatty():
            shown = passed
            print(f"{passed // 60:3.0f}:{passed % 60:02.0f}  {name:<16} {after['ok']:>10,} calls succeeded, "
                  f"{after['judged']:,} histories are correct", flush=True)
    return table


def fail_over(cluster, clients, count):
    """Kills the leader again and again, and measures how long no write succeeds."""
    gaps = []
    for number in range(1, count + 1):
        cluster.sleep(0.5, 1)
        clients.report()
        cluster.leader().kill()
        cluster.sleep(2.5, 3)
        gaps.append(clients.report()["gap"])
        cluster.recover("a failover")
        if number % 10 == 0:
            print(f"{number} leaders killed", flush=True)
    gaps.sort()
    p50, p99 = (gaps[min(count - 1, int(part * count))] for part in (0.5, 0.99))
    print(f"\ntime without a successful write, {count} failovers: p50 {p50} ms, p99 {p99} ms, longest {gaps[-1]} ms")
    cluster.expect(p99 < 2000, "p99 is not below two election timeouts")


def run(arguments):
    options = [] if arguments.failover else ["--election", "500"]
    if arguments.weakened:  # members give stale reads, which the clients must notice
        options.append("--weakened")
    cluster = Cluster(arguments.build, directory, arguments.members, arguments.seed, options)
    clients = Clients(cluster, arguments.members + 1, threads=12)
    if arguments.failover:
        fail_over(cluster, clients, arguments.failover)
    else:
        table = disturb(cluster, clients, arguments)
    totals = clients.report("end")
    cluster.check_contents()
    cluster.expect(cluster.count_lines("has computed something else than the majority") == cluster.expected_differences, "members had different data")
    cluster.expect(cluster.has_run_edits or not cluster.count_lines("no majority has computed"), "a call was disputed")
    if arguments.nemesis == ["edit"]:
        cluster.expect(cluster.expected_differences > 0, "the edited builds never wrote different data")
    print(f"\nrepairs: {cluster.count_lines('this member serves again')} databases, {cluster.count_lines('joins as a new one. Check')} directories")
    if not arguments.failover:
        table.show()
    print(f"\n{totals['ok']:,} calls succeeded, {totals['refused']:,} were refused, and {totals['unknown']:,} have an "
          f"unknown outcome. {totals['judged']:,} histories are correct, {totals['undecided']:,} are too hard to judge.")
    for problem in cluster.problems:
        print(problem)
    if totals["problems"]:
        print(*(directory / "clients.log").read_text().splitlines()[:40], sep="\n")
    return len(cluster.problems) + totals["problems"]


def main():
    arguments = parse()
    if arguments.list:
        for name, function in nemeses.items():
            print(f"{name:<16} {function.__doc__}")
        return 0
    enter_namespaces()
    try:
        violations = run(arguments)
    except KeyboardInterrupt:
        sys.exit("chaos: ended by Ctrl-C")
    except Exception:  # a nemesis did not expect what a member did
        traceback.print_exc()
        violations = 1
    if arguments.weakened:
        found = "stale: " in (directory / "clients.log").read_text()
        print("chaos: ok, the stale reads were found" if found else "chaos: the stale reads were not found")
        return 0 if found else 1
    if violations == 0:
        print("chaos: ok")
        return 0
    kept = Path("build/chaos") / str(arguments.seed)
    shutil.rmtree(kept, ignore_errors=True)
    shutil.copytree(directory, kept, symlinks=True, ignore=shutil.ignore_patterns("control", "other"))
    print(f"The files of this run are in {kept}.")
    repeated = sys.argv[2:] if "--seed" in sys.argv else [*sys.argv[2:], "--seed", str(arguments.seed)]
    print(f"chaos: {violations} violations. To repeat: ./dev chaos {' '.join(repeated)}")
    return 1


if __name__ == "__main__":
    sys.exit(main())
