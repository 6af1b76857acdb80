#!/usr/bin/env python3
"""The bookkeeping of `./dev release`, in a scratch repository whose stages only note that they ran, and ./dev's checks.

usage: dev_test.py BUILD_DIRECTORY
"""
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(sys.argv.pop(1)).resolve()


class Dev(unittest.TestCase):
    def setUp(self):
        self.work = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.work)
        shutil.copytree(ROOT / 'tests/release', self.work / 'tests/release')
        self.shell('''git init -q; echo /build >.gitignore; mkdir build; touch build/hook page.md
                      mkdir src tests/crash tests/db; touch src/code.cpp; echo "'threads'" >tests/db/meson.build
                      echo "  version: '1.0.0'," >meson.build
                      printf '#!/bin/sh\\necho $1 >>build/calls\\necho $* >build/words\\n. build/hook\\n' >dev
                      chmod +x dev''')

    def shell(self, text):
        return subprocess.run(['bash', '-c', text], cwd=self.work, capture_output=True, text=True)

    def release(self, words, hook=':'):
        (self.work / 'build/hook').write_text(hook)
        (self.work / 'build/calls').write_text('')
        status = self.shell(f'tests/release/run.sh {words}').returncode
        return status, (self.work / 'build/calls').read_text().split()

    def test_a_release_resumes_with_the_stages_that_have_not_passed(self):
        self.assertEqual(self.release('crash chaos fuzz', '[ $1 != chaos ]'), (1, ['crash', 'chaos', 'fuzz']))
        self.assertEqual(self.release('crash chaos fuzz'), (0, ['chaos']))
        self.assertEqual(self.release('crash chaos fuzz'), (0, []))
        self.assertEqual(self.release('--again crash', 'false'), (1, ['crash']))
        self.assertEqual(self.release('--list'), (0, []))
        self.assertEqual(self.release('crash chaoss'), (1, []))

    def test_a_pass_counts_only_for_the_product_and_the_tests_of_its_stage(self):
        self.release('crash tsan')
        for change in ('echo 1 >src/code.cpp', 'touch src/new.cpp', 'rm src/new.cpp'):
            self.shell(change)
            self.assertEqual(self.release('crash tsan'), (0, ['crash', 'test']))
        for change, due in (('page.md', []), ('src/FORMAT.md', []), ('tests/other.cpp', []),
                            ('tests/crash/a.cpp', ['crash']), ('tests/db/a.cpp', ['test'])):
            self.shell(f'echo 1 >{change}')
            self.assertEqual(self.release('crash tsan'), (0, due), change)

    def test_seeds_change_only_with_the_version(self):
        def words_after(change):
            self.shell(change)
            self.assertEqual(self.release('crash'), (0, ['crash']))
            return (self.work / 'build/words').read_text()
        first = words_after(':')
        self.assertEqual(words_after('echo 1 >src/code.cpp'), first)
        self.assertNotEqual(words_after('sed -i s/1.0.0/1.1.0/ meson.build'), first)

    def test_a_release_has_two_hours_and_no_extended_check(self):
        budgets = re.search(r'^budgets=(.*)', (ROOT / 'tests/release/run.sh').read_text(), re.M)[1]
        self.assertLessEqual(sum(map(int, re.findall(r'=(\d+)', budgets))), 120)
        self.assertEqual(set(self.release('')[1]), {'test', 'upgrade', 'sim', 'crash', 'chaos', 'fuzz'})
        self.shell('git add .; git -c user.name=test -c user.email=test@example.org commit -m test')
        self.assertEqual(self.release('mutants'), (0, ['mutants']))
        self.assertRegex(self.shell('tests/release/run.sh --list').stdout, r'mutants .* last passed on .* [0-9a-f]{8}')

    def test_the_weekly_workflow_has_every_check(self):
        known = re.search('There are: (.*), and', self.shell('tests/release/run.sh none').stderr)[1].split()
        weekly = re.findall(r'[\w-]+', (ROOT / '.github/workflows/ci.yml').read_text())
        self.assertEqual(set(known) - set(weekly), {'records'})

    def test_a_pass_does_not_count_if_a_file_changes_meanwhile(self):
        self.assertEqual(self.release('crash', 'echo 1 >src/code.cpp'), (1, ['crash']))
        self.shell(': >src/code.cpp')
        self.assertEqual(self.release('crash'), (0, ['crash']))

    def test_an_old_system_is_refused(self):
        systems = {'ID=debian\nVERSION_ID="11"': 1, 'ID=debian\nVERSION_ID="12"': 0, 'ID=debian': 0,
                   'ID=ubuntu\nVERSION_ID="22.04"': 1, 'ID=ubuntu\nVERSION_ID="24.04"': 0,
                   'ID=linuxmint\nVERSION_ID="21.3"\nUBUNTU_CODENAME=jammy': 1, 'ID=alpine\nVERSION_ID=3.20': 0}
        for text, status in systems.items():
            (self.work / 'system').write_text(text)
            done = self.shell(f'die() {{ exit 1; }}; . "{ROOT}/tests/dev/common/install.sh"; check_release ./system')
            self.assertEqual(done.returncode, status, text)

    def test_a_misspelled_test_is_refused_beside_a_right_one(self):
        select = f'"{ROOT}/tests/dev/common/selection.py" names "{BUILD}"'
        self.assertCountEqual(self.shell(f'{select} log sim -core_sim').stdout.split(),
                              ['member_sim', 'answers_sim', 'lifecycle', 'log'])
        refused = self.shell(f'{select} log stat')
        self.assertEqual((refused.returncode, refused.stdout), (1, ''))
        self.assertIn('Did you mean state?', refused.stderr)


unittest.main()
