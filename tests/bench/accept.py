#!/usr/bin/env python3
"""Compares how many loopback connections two programs accept, answer and close in a second.

usage: accept.py EARLIER_PROGRAM PROGRAM
"""
import contextlib
import re
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / 'formats'))
from program import Member, Program  # noqa: E402

ROUNDS = 7


def rate_of(member: Member) -> float:
    said = subprocess.run(['wrk', '-t1', '-c16', '-d1s', '-H', 'Connection: close', f'http://{member.address}/tables'],
                          check=True, capture_output=True, text=True).stdout
    if 'Non-2xx' in said:
        sys.exit(f'the member has refused requests:\n{said}')
    return float(re.findall(r'Requests/sec: +([\d.]+)', said)[0])


def main() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as stack:
        members = [stack.enter_context(Member(Program(path), Path(name) / str(at))) for at,
                   path in enumerate(sys.argv[1:])]
        for member in members:
            member.wait()
        listener = stack.enter_context(socket.create_server(('127.0.0.1', 0)))
        print(f'{"open sockets":14}{"before":>10}{"now":>10}{"ratio":>8}')
        for count in 0, 10_000:
            for _ in range(count // 2):  # the kernel must find the owner of a connection among these
                stack.enter_context(socket.create_connection(listener.getsockname()))
                stack.enter_context(listener.accept()[0])
            rounds = [[rate_of(member) for member in members] for _ in range(ROUNDS)]
            before, now = map(statistics.median, zip(*rounds, strict=True))
            print(f'{count:<14}{before:10.0f}{now:10.0f}{now / before:8.2f}')


if __name__ == '__main__':
    main()
