#!/usr/bin/env python3
"""Compiles and runs the examples and the tutorial of the previous release with this build. README.md says more.

usage: programs_test.py BUILD_DIRECTORY COMPILER... [-k PART_OF_A_NAME]
"""
import concurrent.futures
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
RELEASE = (ROOT / 'tests/release/commits.txt').read_text().split()[-2]
PATIENCE_SECONDS = 300
# That release built its examples with these.
WARNINGS = ['-Wall', '-Wextra', '-Wpedantic', '-Werror', '-Wno-missing-field-initializers']
INCLUDES = ['-Iexamples/catalog', '-iquote', 'examples']
RECORDS = ''.join(f'Package: p{number}\nVersion: 1\nArchitecture: all\nSection: s{number % 7}\n'
                  f'Depends: p{number // 2}\nDescription: a package\n\n' for number in range(3000))


def package(what):
    environment = {**os.environ, 'PKG_CONFIG_PATH': f'{build}/examples:{os.environ.get("PKG_CONFIG_PATH", "")}'}
    return shlex.split(subprocess.check_output(['pkg-config', what, 'flotilla'], env=environment, text=True))


class Programs(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.work = pathlib.Path(temporary.name)
        (self.work / 'flotilla').symlink_to(ROOT)  # with relative paths, the compiler cache serves every clone
        self.run_program(sys.executable, '-m', 'tarfile', '-e', HERE / f'examples/{RELEASE}.tar.xz', '.')

    def run_program(self, *words, given=''):
        done = subprocess.run(words, cwd=self.work, input=given, capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS)
        self.assertEqual(done.returncode, 0, f'{words}\n{done.stdout}\n{done.stderr}')
        return done.stdout

    def build(self, programs):
        """`programs` has the sources of each program in examples/, without their suffix."""
        ours = [flag.replace(f'-I{ROOT}/', '-Iflotilla/') for flag in package('--cflags')]
        libraries = package('--libs')

        def compile_source(source):
            stem = f'examples/{source}'
            self.run_program(*compiler, '-std=c++20', *WARNINGS, *ours, *INCLUDES, '-MD', '-c', f'{stem}.cpp', '-o',
                             f'{stem}.o')

        def link(name):
            objects = [f'examples/{source}.o' for source in programs[name]]
            self.run_program(*compiler, *objects, *libraries, '-o', f'examples/{name}')

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(compile_source, sorted({source for sources in programs.values() for source in sources})))
            list(pool.map(link, programs))

    def upgrade(self):
        """Makes the edits that the changelog asks for. The patch begins with the rows of its table that apply."""
        patch = HERE / f'examples/{RELEASE}.patch'
        if not patch.exists():
            return
        changelog = (ROOT / 'CHANGELOG.md').read_text()
        for row in re.findall(r'^- (.*)', patch.read_text().split('\n--- ')[0], re.M):
            self.assertIn(f'\n| {row} |', changelog)
        self.run_program('patch', '-p0', '-i', patch)

    def test_tutorial(self):
        self.upgrade()
        self.run_program(sys.executable, ROOT / 'tests/docs/sessions.py', build, 'docs/tutorial.md')

    def test_all_examples(self):
        self.upgrade()
        catalog = [f'catalog/{name}' for name in 'package catalog loader member_process'.split()]
        self.build({**{name: [name] for name in 'hello indexes job_queue locks scores chat protocol web'.split()},
                    'catalogd': ['catalog/catalogd', *catalog], 'demo': ['catalog/demo', *catalog],
                    'bank_demo': ['bank/main'], 'bank_server': ['bank/server'], 'bank_test': ['bank/test'],
                    'redis_bank': ['redis/bank'], 'ledger_demo': ['ledger/main'], 'conduit/conduit': ['conduit/main'],
                    'auction/auction': ['auction/auction'],
                    'tpcc/tpcc': [f'tpcc/{name}' for name in 'main population program terminals workload'.split()]})
        (self.work / 'src').symlink_to(build / 'src')
        (self.work / 'lib').symlink_to(ROOT / 'lib')  # the auction links to the TypeScript client
        (self.work / 'records.txt').write_text(RECORDS)
        self.run_program(sys.executable, ROOT / 'tests/docs/sessions.py', '.', 'examples/README.md')
        self.run_program(sys.executable, ROOT / 'tests/examples/asio.py', 'examples/chat', 'examples/web')
        self.assertEqual(self.run_program('examples/demo', 'records.txt').splitlines()[-1], 'demo: ok')
        self.run_program(sys.executable, ROOT / 'tests/examples/auction_test.py', 'examples/auction/auction')
        self.run_program(sys.executable, ROOT / 'tests/examples/conduit_test.py', 'examples/conduit/conduit')
        for month in '12':
            self.run_program('examples/tpcc/tpcc', '--data', 'shop', '--seconds', '1', '--month', month,
                             '--items', '100', '--customers', '30')

    def test_one_example(self):
        """This one needs no edit. CI runs only this case."""
        self.build({'program': ['ledger/main']})
        self.assertIn('balance: 3500', self.run_program('examples/program').splitlines())


if __name__ == '__main__':
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    end = sys.argv.index('-k') if '-k' in sys.argv else len(sys.argv)
    build, compiler = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:end]
    unittest.main(argv=sys.argv[:1] + sys.argv[end:])
