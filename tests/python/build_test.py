"""A script whose command crashes the interpreter gets past it, and a corrected script counts as a new build."""
import os
import signal
import subprocess
import sys

from support import PATIENCE, Case

SCRIPT = """
import flotilla
import helper

commands = flotilla.Commands()

@commands.add
def resize(txn, size):
    return helper.resize(size) if size in {b"small", b"large", b"huge"} else b"unknown"

with flotilla.DB("data", commands) as db:
    try:
        print(db.command("resize", "huge").decode())
    except flotilla.Error as error:
        print(error)
"""
CRASHING = """
import os, signal
def resize(size):
    os.kill(os.getpid(), signal.SIGKILL)
    signal.pause()
"""
CORRECTED = """
def resize(size):
    return b"resized"
"""
WITH_CONSTANT = """
import os, signal
from limits import LIMIT
def resize(size):
    if len(size) > LIMIT:
        os.kill(os.getpid(), signal.SIGKILL)
        signal.pause()
    return b"resized"
"""
CLUSTER = """
import sys, flotilla
with flotilla.DB("1", listen="127.0.0.1:0", bootstrap=True) as first:
    with flotilla.DB("2", listen="127.0.0.1:0", join=[first.status()["listen"]]):
        first.wait_ready(2, timeout=60)
        first.command("put", "t", "k", "v")
        print("the third member joins", file=sys.stderr, flush=True)
        with flotilla.DB("3", listen="127.0.0.1:0", join=[first.status()["listen"]], interpreter="CPython 2.7"):
            first.wait_ready(3, timeout=60)
            first.command("put", "t", "k", "v")
"""


class BuildTest(Case):
    def run_script(self, hash_seed):
        return subprocess.run([sys.executable, "-B", "script.py"], cwd=self.folder, text=True, capture_output=True,
                              env=os.environ | {"PYTHONHASHSEED": str(hash_seed)}, timeout=PATIENCE)

    def test_an_input_that_crashes_is_refused_until_a_module_is_corrected(self):
        (self.folder / "script.py").write_text(SCRIPT)
        (self.folder / "helper.py").write_text(CRASHING)
        for seed in 1, 2:
            self.assertEqual(self.run_script(seed).returncode, -signal.SIGKILL)
        for seed in 3, 4:
            ran = self.run_script(seed)
            self.assertIn("the same arguments have crashed", ran.stdout, ran.stderr)
        (self.folder / "helper.py").write_text(CORRECTED)
        self.assertEqual(self.run_script(5).stdout, "resized\n")

    def test_a_module_that_has_only_constants_is_part_of_the_build(self):
        (self.folder / "script.py").write_text(SCRIPT)
        (self.folder / "helper.py").write_text(WITH_CONSTANT)
        (self.folder / "limits.py").write_text("LIMIT = 3")
        for seed in 1, 2:
            self.assertEqual(self.run_script(seed).returncode, -signal.SIGKILL)
        self.assertIn("the same arguments have crashed", self.run_script(3).stdout)
        (self.folder / "limits.py").write_text("LIMIT = 4")
        self.assertEqual(self.run_script(4).stdout, "resized\n")

    def test_members_warn_while_the_voters_run_different_versions_of_python(self):
        (self.folder / "script.py").write_text(CLUSTER)
        before, after = self.run_script(1).stderr.split("the third member joins")
        self.assertNotIn("CPython", before)
        self.assertIn(f"CPython 2.7 and CPython 3.{sys.version_info.minor}.", after)
