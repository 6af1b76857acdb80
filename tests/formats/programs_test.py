#!/usr/bin/env python3
"""Compiles the unchanged examples of each release against this build, and runs them. README.md says more.

usage: programs_test.py BUILD_DIRECTORY COMPILER... [-k PART_OF_A_NAME]
"""
import concurrent.futures
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
PATIENCE_SECONDS = 300
# Each release built its examples with these.
WARNINGS = ['-Wall', '-Wextra', '-Wpedantic', '-Werror', '-Wno-missing-field-initializers']
INCLUDES = ['-Iexamples/catalog', '-iquote', 'examples', '-iquote', 'examples/bench']
RECORDS = ''.join(f'Package: p{number}\nVersion: 1\nArchitecture: all\nSection: s{number % 7}\n'
                  f'Depends: p{number // 2}\nDescription: a package\n\n' for number in range(3000))


def package(what):
    environment = {**os.environ, 'PKG_CONFIG_PATH': f'{build}/examples:{os.environ.get("PKG_CONFIG_PATH", "")}'}
    return shlex.split(subprocess.check_output(['pkg-config', what, 'flotilla'], env=environment, text=True))


class Programs(unittest.TestCase):
    has_benchmarks = True
    objects = {}  # for each compiler command: the files of the examples that it has read, and the object file

    def setUp(self):
        temporary = tempfile.TemporaryDirectory()
        self.addCleanup(temporary.cleanup)
        self.work = pathlib.Path(temporary.name)
        (self.work / 'flotilla').symlink_to(ROOT)  # with relative paths, the compiler cache serves every clone
        (self.work / 'examples').mkdir()

    def run_program(self, *words, given=''):
        done = subprocess.run(words, cwd=self.work, input=given, capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS)
        self.assertEqual(done.returncode, 0, f'{words}\n{done.stdout}\n{done.stderr}')
        return done.stdout

    def unpack(self, version):
        self.run_program(sys.executable, '-m', 'tarfile', '-e', HERE / f'examples/{version}.tar.xz', '.')
        (self.work / 'records.txt').write_text(RECORDS)
        self.has_benchmarks = (self.work / 'examples/bench').exists()  # until 1.2

    def compile_once(self, stem, *flags):
        """Reuses the object file of another release if the source and its headers are the same."""
        def contents(names):
            return {name: (self.work / name).read_bytes() for name in names if (self.work / name).is_file()}
        words = (*compiler, *flags, '-MD', '-c', f'{stem}.cpp', '-o', f'{stem}.o')
        output = self.work / f'{stem}.o'
        inputs, code = self.objects.get(words, ({}, b''))
        if inputs and contents(inputs) == inputs:
            output.write_bytes(code)
            return
        self.run_program(*words)
        names = [name for name in output.with_suffix('.d').read_text().split() if name.startswith('examples/')]
        self.objects[words] = contents(names), output.read_bytes()

    def build(self, programs, *flags):
        """`programs` has the sources of each program in examples/, without their suffix."""
        ours = [flag.replace(f'-I{ROOT}/', '-Iflotilla/') for flag in package('--cflags')]
        libraries = package('--libs')
        if not self.has_benchmarks:
            programs = {name: sources for name, sources in programs.items() if not sources[0].startswith('bench/')}

        def compile_source(source):
            self.compile_once(f'examples/{source}', '-std=c++20', *WARNINGS, *flags, *ours, *INCLUDES)

        def link(name):
            objects = [f'examples/{source}.o' for source in programs[name]]
            self.run_program(*compiler, *objects, *libraries, '-o', f'examples/{name}')

        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(compile_source, sorted({source for sources in programs.values() for source in sources})))
            list(pool.map(link, programs))

    def build_examples(self, catalog, others, *flags):
        catalog = [f'catalog/{name}' for name in catalog]
        self.build({'catalogd': ['catalog/catalogd', *catalog], 'demo': ['catalog/demo', *catalog],
                    'records': ['bench/records', *catalog], 'restart': ['bench/restart'],
                    'checkpoints': ['bench/checkpoints'], 'worker': ['bench/flotilla_worker', 'bench/workload'],
                    **others}, *flags)

    def check_catalog_and_worker(self):
        self.assertEqual(self.run_program('examples/demo', 'records.txt').splitlines()[-1], 'demo: ok')
        if not self.has_benchmarks:
            return
        self.run_program('examples/records', 'records.txt', 'records.bin')
        answers = self.run_program('examples/worker', '--data', 'worker.data',
                                   given='load records.bin 8\nfill 1000 10 4\nrun cas 4 50 10 1000 1\nquit\n')
        figures = [json.loads(line) for line in answers.splitlines()[1:]]
        self.assertEqual([one['failures'] for one in figures], [0, 0, 0])
        self.assertEqual(figures[0]['operations'], 3000)

    def test_examples_of_0_1_0(self):
        self.unpack('0.1.0')
        self.build_examples(['package', 'catalog', 'wire', 'client', 'loader', 'session', 'member_process'],
                            {'one_member': ['one_member']}, '-DFLOTILLA_API=0')
        for left in (7500, 5000, 2500, 0):
            self.assertEqual(self.run_program('examples/one_member'),
                             f'alice has {left}\nalice {left}\nbob {20000 - left}\n')
        self.assertEqual(self.run_program('examples/one_member'), 'alice has not enough\nalice 0\nbob 20000\n')
        self.check_catalog_and_worker()

    def check_examples_since_1_0(self, added):
        ladder = {name: [name] for name in 'hello indexes job_queue locks scores chat protocol web'.split()}
        ladder.update(bank_demo=['bank/main'], bank_server=['bank/server'], bank_test=['bank/test'],
                      redis_bank=['redis/bank'], timers=['bench/timers'], port=['bench/port'])
        self.build_examples(['package', 'catalog', 'loader', 'member_process'], {**ladder, **added})
        (self.work / 'src').symlink_to(build / 'src')
        self.run_program(sys.executable, ROOT / 'tests/docs/sessions.py', '.', 'examples/README.md')
        self.run_program(sys.executable, ROOT / 'tests/examples/asio.py', 'examples/chat', 'examples/web')
        self.check_catalog_and_worker()

    def test_examples_of_1_0_0(self):
        self.unpack('1.0.0')
        self.check_examples_since_1_0({})

    def check_examples_since_1_1(self, added):
        benchmarks = 'distance import index journal queries domain/on_flotilla'.split()
        self.check_examples_since_1_0({
            'auction/auction': ['auction/auction'],
            'tpcc/tpcc': [f'tpcc/{name}' for name in 'main population program terminals workload'.split()],
            **{f'bench/{name}': [f'bench/{name}'] for name in benchmarks}, **added})
        self.run_program(sys.executable, ROOT / 'tests/examples/auction_test.py', 'examples/auction/auction')
        for month in '12':
            self.run_program('examples/tpcc/tpcc', '--data', 'shop', '--seconds', '1', '--month', month,
                             '--items', '100', '--customers', '30')

    def test_examples_of_1_1_0(self):
        self.unpack('1.1.0')
        self.check_examples_since_1_1({})

    def check_examples_since_1_2(self):
        (self.work / 'lib').symlink_to(ROOT / 'lib')  # the auction links to the TypeScript client
        benchmarks = 'cascade cliffs/cliffs domain/on_ledger typed_files'.split()
        self.check_examples_since_1_1({'ledger_demo': ['ledger/main'], 'conduit/conduit': ['conduit/main'],
                                       **{f'bench/{name}': [f'bench/{name}'] for name in benchmarks}})
        self.run_program(sys.executable, ROOT / 'tests/examples/conduit_test.py', 'examples/conduit/conduit')

    def test_examples_of_1_2_0(self):
        self.unpack('1.2.0')
        self.check_examples_since_1_2()

    def test_examples_of_1_3_0(self):
        self.unpack('1.3.0')
        self.check_examples_since_1_2()

    def test_one_example_of_each_release(self):
        """CI runs only this case. It expects the lines that the release's own pages show."""
        examples = {'0.1.0': ('one_member', 'bob 12500', '-DFLOTILLA_API=0'), '1.0.0': ('bank/main', 'alice 6500'),
                    '1.1.0': ('indexes', 'user 2 lives in Lima'), '1.2.0': ('ledger/main', 'balance: 3500')}
        releases = [line.split()[0] for line in (ROOT / 'tests/release/commits.txt').open() if line[0] != '#']
        self.assertEqual(list(examples), releases)
        for version, (source, line, *flags) in examples.items():
            with self.subTest(version):
                self.setUp()
                self.unpack(version)
                self.build({'program': [source]}, *flags)
                self.assertIn(line, self.run_program('examples/program').splitlines())

    def output_of_program(self, *flags):
        shutil.copy(HERE / '0.1.0/program.cpp', self.work / 'examples')
        self.build({'program': ['program']}, *flags)
        return self.run_program('examples/program', '.')

    def recorded_output(self):
        with tarfile.open(HERE / 'sets/0.1.0.tar.xz') as archive:
            return archive.extractfile('program.txt').read().decode()

    def test_program_of_0_1_0_behaves_as_it_did(self):
        self.assertEqual(self.output_of_program('-DFLOTILLA_API=0'), self.recorded_output())

    def test_deprecated_names_need_no_macro(self):
        self.assertEqual(self.output_of_program('-DWITHOUT_CONTRADICTIONS', '-Wno-deprecated-declarations'),
                         self.recorded_output().split('contradictions\n')[0])

    def test_headers_of_today_work_with_each_api(self):
        headers = sorted(path.name for path in ROOT.glob('*/flotilla/*.hpp'))
        text = ''.join(f'#include <flotilla/{name}>\n' for name in headers if name != 'asio.hpp')
        text += 'bool add(flotilla::WriteTxn& txn) { return flotilla::TableOf<int, int>("t")(txn).insert(1, 2); }\n'
        own_name = 'using namespace flotilla; struct Member {}; Member member;\n'
        for api, more in ((0, ''), (1, own_name)):
            (self.work / 'examples/headers.cpp').write_text(text + more + 'int main() {}\n')
            self.build({'headers': ['headers']}, f'-DFLOTILLA_API={api}')


if __name__ == '__main__':
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    end = sys.argv.index('-k') if '-k' in sys.argv else len(sys.argv)
    build, compiler = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2:end]
    unittest.main(argv=sys.argv[:1] + sys.argv[end:])
