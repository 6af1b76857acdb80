#!/usr/bin/env python3
"""Types the `console` blocks of each page into one shell, and compares the output with the page.

"..." stands for any output. A command without output must succeed. A command that ends with "&" is given time to print
what the page shows. Each page gets an empty directory, and a loopback address of its own in place of 127.0.0.1.
A block of code or a patch whose first line is a comment with a file name is saved under that name.

usage: sessions.py BUILD_DIRECTORY PAGE...
"""
import os
import random
import re
import select
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

PATIENCE_SECONDS = 90
PROMPT = re.compile(r"<exit (\d+)>")


def steps(page):
    """Yields each command with its output. Lines that are indented by four spaces continue a command."""
    for language, block in re.findall(r"^```(\w*)\n(.*?)^```$", page, re.M | re.S):
        if language in ("cpp", "diff", "jsonc", "python", "js") and (name := re.match(r"(?://|#) (\w+\.\w+)\n", block)):
            yield f"cat >{name[1]} <<'END_OF_FILE'\n{block}END_OF_FILE", ""
        if language != "console":
            continue
        yield from re.findall(r"^\$ (.*(?:\n    .*)*)\n((?:(?!\$ ).*\n)*)", block, re.M)


def matches(expected, output):
    pattern = ".*".join(re.escape(part.strip()) for part in expected.split("..."))
    return re.fullmatch(pattern, PROMPT.sub("", output).replace("\r", "").strip(), re.S)


def run(shell, command, expected):
    """Returns whether the command did what the page says, and its output."""
    shell.stdin.write(f'{{ {command}\n}} </dev/null; printf "<exit $?>"\n'.encode())
    # A compiler does not hang, so only the timeout of the whole test limits it.
    output, deadline = "", time.monotonic() + (float("inf") if command.startswith("g++") else PATIENCE_SECONDS)
    while time.monotonic() < deadline and shell.poll() is None:
        if select.select([shell.stdout], [], [], 1)[0]:
            output += shell.stdout.read(65536).decode(errors="replace")
        ended = PROMPT.search(output)
        if ended and (matches(expected, output) or not command.endswith("&")):
            return matches(expected, output) and (expected or ended[1] == "0"), output
    return False, output


def problems(page, build):
    host = "127.%d.%d.%d" % tuple(random.randrange(1, 255) for _ in range(3))
    environment = {**os.environ, "PATH": f"{build}/examples:{build}/src/cli:{os.environ['PATH']}", "FLOTILLA": f"{host}:7481",
                   "REPO": str(Path(__file__).resolve().parents[2]), "no_proxy": "*"}
    environment |= {"PYTHONPATH": environment["REPO"] + "/lib/python", "PYTHONDONTWRITEBYTECODE": "1"}
    page = page.replace("127.0.0.1", host).replace("$REPO/build/quick", str(build))
    page = page.replace("$ redis-cli", f"$ redis-cli --no-raw -h {host}")  # it then prints as on a terminal
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        shell = subprocess.Popen("bash", bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=directory,
                                 env={**environment, "TMPDIR": directory}, start_new_session=True)
        try:
            for command, expected in steps(page):
                correct, output = run(shell, command, expected)
                if not correct:
                    return [f"$ {command}\nThe page says:\n{expected}The output was:\n{output}"]
            return []
        finally:
            os.killpg(shell.pid, signal.SIGKILL)
            shell.wait()


def main(build, *paths):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that a timeout also ends the servers
    failed = False
    for path in paths:
        page = Path(path).read_text(encoding="utf-8")
        count = len(list(steps(page)))
        found = problems(page, Path(build).resolve()) if count else ["the page has no session"]
        print(f"{path}: {found[0] if found else f'{count} commands ok'}", flush=True)
        failed |= bool(found)
    return failed


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
