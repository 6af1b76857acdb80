#!/usr/bin/env python3
"""Compares the compiler's processor time with the headers of this tree and with those of the previous release.

usage: compile_time.py [SOURCE...]. Without a source, it compiles the program of the README.
"""
import os
import re
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ROUNDS = 5


def seconds_to_compile(source: Path, tree: Path) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([os.environ.get('CXX', 'g++'), '-std=c++20', '-O0', '-DMSGPACK_NO_BOOST', f'-I{tree}/include',
                    f'-I{tree}/lib', '-c', source, '-o', os.devnull], check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def default_sources(directory: Path) -> list[Path]:
    readme = directory / 'readme.cpp'
    readme.write_text(re.findall(r'(?s)```cpp\n(.*?)```', (ROOT / 'README.md').read_text())[0])
    return [readme]


def main() -> None:
    release, commit = re.findall(r'(?m)^(\d\S+) +(\w+)', (ROOT / 'tests/release/commits.txt').read_text())[-1]
    with tempfile.TemporaryDirectory() as name:
        old = Path(name)
        archive = subprocess.run(['git', '-C', ROOT, 'archive', commit, 'include', 'lib/flotilla'], check=True,
                                 capture_output=True).stdout
        subprocess.run(['tar', '-xC', old], input=archive, check=True)
        print(f'{"source":24}{release:>8}{"now":>8}{"ratio":>8}')
        for source in [Path(one) for one in sys.argv[1:]] or default_sources(old):
            rounds = [(seconds_to_compile(source, old), seconds_to_compile(source, ROOT)) for _ in range(ROUNDS)]
            before, now = map(statistics.median, zip(*rounds, strict=True))
            print(f'{source.name:24}{before:7.1f}s{now:7.1f}s{now / before:8.2f}')


if __name__ == '__main__':
    main()
