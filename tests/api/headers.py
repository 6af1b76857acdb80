#!/usr/bin/env python3
"""Checks what a program gets from the public headers. usage: headers.py COMPILER...

- A header of flotilla/detail is installed if and only if a public header includes it.
- The headers of a program with declared tables include no large library, because every source would compile it.
"""
import re
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COMPILER = sys.argv[1:]
HEADERS = {str(path.relative_to(ROOT / top)): path for top in ('include', 'lib')
           for path in (ROOT / top / 'flotilla').rglob('*.h*')}


def reachable(names):
    found, waiting = set(), list(names)
    while waiting:
        name = waiting.pop()
        if name not in found:
            found.add(name)
            waiting += re.findall(r'(?m)^#include ["<](flotilla/[^">]+)', HEADERS[name].read_text())
    return found


class Headers(unittest.TestCase):
    def test_only_the_needed_ones_are_installed(self):
        listed = re.search(r'(?s)unneeded_headers = .*?: \[(.*?)\]', (ROOT / 'packaging/meson.build').read_text())[1]
        left_out = {f'flotilla/detail/{name}.hpp' for name in re.findall(r'\w+', listed)}
        self.assertEqual(left_out, set(HEADERS) - reachable(name for name in HEADERS if '/detail/' not in name))

    def test_a_model_includes_no_large_library(self):
        program = '#include <flotilla/flotilla.hpp>\n#include <flotilla/model.hpp>\n'
        included = subprocess.run([*COMPILER, '-std=c++20', f'-I{ROOT}/include', '-M', '-xc++', '-'], input=program,
                                  text=True, capture_output=True, check=True).stdout.split()
        self.assertIn(f'{ROOT}/include/flotilla/model/table.hpp', included)
        self.assertEqual([name for name in included if re.search(r'/(msgpack|boost|fmt|nlohmann)[/.]', name)], [])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
