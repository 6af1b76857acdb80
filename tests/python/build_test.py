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
