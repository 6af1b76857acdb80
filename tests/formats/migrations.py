#!/usr/bin/env python3
"""The golden files of members that were killed while their declared tables were being changed.

usage: migrations.py ACCOUNTS CLOCK_LIBRARY [--record], where ACCOUNTS is a build of accounts.cpp
"""
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest

import contents
import golden
from program import Member, Program, require, wait_until
from record import BEGIN, SOON, anonymous
from tables import DECADES, select

GOLDEN = pathlib.Path(__file__).resolve().with_name('migrations')
ROWS = 600
LARGE = 3_000_000_000
# The program with which each directory was killed.
VERSIONS = {'index': 'first', 'layout': 'wider', 'rule': 'ruled', 'move': 'moved', 'edited': 'edited'}


def program(version, moment, files):
    built = Program(sys.argv[1]).at(moment, sys.argv[2], files)
    built.environment['VERSION'] = version
    return built


def said(member, verb, *words):
    answer = member.program.attempt(verb, '-c', member.address, *words)
    return answer.stdout + answer.stderr


def restart(member, version):
    member.close()
    member.program.environment['VERSION'] = version
    member.start(member.program)
    member.wait()
    member.run('call', 'fill', 0)  # afterwards, the database knows the new program


def begin_slowly(member, step):
    """That step goes on very slowly until the ticks are cancelled."""
    member.run('call', 'tick')
    for pace in '200', '1':
        words = member.program.path, 'migrate', '-c', member.address, '--rows-per-second', pace
        with subprocess.Popen(words, env=member.program.environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True) as caller:
            is_running = any(step in progress for progress in caller.stderr)
            caller.kill()
        require(is_running, f'the step {step} has ended too early')


def interrupt_index(member):
    begin_slowly(member, 'by_name')


def interrupt_layout(member):
    """The releases differ in what they do with a number that does not fit, and with a timer that lacks its index."""
    member.run('migrate')
    restart(member, 'wider')
    said(member, 'call', '--request-id', 'large', 'set_balance', 7, LARGE)
    said(member, 'call', '--request-id', 'count', 'count_city', 'Oslo')
    member.run('call', 'count_soon', 'Oslo')
    wait_until('the timer has found no index', lambda: 'count_city' in member.log.read_text())
    begin_slowly(member, 'widened')


def interrupt_rule(member):
    """The releases differ in whether a check that an old row has failed judges new rows."""
    restart(member, 'ruled')
    member.run('call', 'set_balance', 7, -1)
    require('is_covered' in said(member, 'migrate'), 'the check has passed')
    said(member, 'call', 'set_balance', 8, -1)


def interrupt_move(member):
    restart(member, 'wider')
    member.run('migrate')
    restart(member, 'moved')
    begin_slowly(member, 'customers')


def edit_index(member):
    """The samples of release 1.2 miss that the program computes another key for one row."""
    member.run('call', 'fill', 6000)
    restart(member, 'wider')
    member.run('migrate')
    restart(member, 'edited')
    member.run('call', 'count_city', 'Rome')


def record(files):
    release = Program(sys.argv[1]).run('--version').split()[1]
    stories = {'index': interrupt_index, 'layout': interrupt_layout}
    if release != '1.1.0':
        stories |= {'rule': interrupt_rule, 'move': interrupt_move}
    if release == '1.2.0':
        stories['edited'] = edit_index
    for name, story in stories.items():
        with Member(program('first', BEGIN, files), files / name) as member:
            member.wait()
            member.run('call', 'fill', ROWS)
            member.run('call', 'appoint_later', DECADES, 1, 2)
            member.run('call', '--request-id', 'deposit', 'deposit', 5)
            story(member)
            member.run('backup', files / f'{name}.backup')
            member.run('call', 'deposit', 6)
    GOLDEN.mkdir(exist_ok=True)
    with tarfile.open(GOLDEN / f'{release}.tar.xz', 'x:xz') as archive:
        for name in stories:
            for part in name, f'{name}.backup':
                archive.add(files / part, part, filter=anonymous)


class Golden:
    """The tests for the files of self.release."""

    def setUp(self):
        self.files = golden.unpack(GOLDEN / f'{self.release}.tar.xz', self.enterContext)
        self.names = [name for name in VERSIONS if (self.files / name).exists()]

    def balances(self, name):
        """What the release has acknowledged."""
        if name == 'edited':
            return {number: number for number in range(6000)} | {6: 7}
        expected = {number: number for number in range(ROWS)} | {5: 6, 6: 7}
        if name == 'layout' and self.release == '1.1.0':
            expected[7] = LARGE - 2**32
        if name == 'rule':
            expected |= {7: -1, 8: -1} if self.release == '1.2.0' else {7: -1}
        return expected

    def test_the_log_alone_gives_the_same_data_and_digest(self):
        # The other logs have entries of several programs, which no single one can run.
        for name in set(self.names) - {'edited'}:
            with self.subTest(name):
                expected = contents.of_file(self.files / f'{name}.backup')
                (self.files / name / 'state').unlink()
                shutil.rmtree(self.files / name / 'redo', ignore_errors=True)
                out = self.files / f'{name}.replayed'
                program(VERSIONS[name], SOON, self.files).run('replay', self.files / name, out, '--index',
                                                              expected['index'])
                replayed = contents.of_file(out / 'state/data.mdb')
                self.assertEqual(replayed['digest'], expected['digest'])
                self.assertTrue(replayed == expected)

    def check_start(self, name):
        with Member(program(VERSIONS[name], SOON, self.files), self.files / name) as member:
            member.wait()
            if name in ('index', 'layout', 'move'):
                self.assertIn('running', [step['state'] for step in member.status()['steps']])
                member.run('timers', 'cancel', '--command', 'tick')
            member.run('call', '--request-id', 'deposit', 'deposit', 5)  # it is remembered, and has no effect
            table, expected = 'customers' if name == 'move' else 'accounts', self.balances(name)
            if name == 'rule':
                self.assertEqual(dict(select(member, 'select key, balance from accounts')), expected)
                for number in 7, 8:
                    member.run('call', 'set_balance', number, 0)
                    expected[number] = 0
            if name == 'edited':
                wait_until('the wrong index is refused',
                           lambda: 'differs from' in said(member, 'call', 'count_city', 'Rome'))
            member.run('migrate')
            self.assertEqual(dict(select(member, f'select key, balance from {table}')), expected)
            self.assertEqual(select(member, f"select key from {table} where name = 'name7'"), [[7]])
            self.assertIn(' appoint  [1, ', member.run('timers'))
            if name == 'edited':
                member.run('call', 'count_city', 'Rome')
                self.assertEqual(member.run('get', 'counts', 'Rome').strip(), '1')
            member.close()
            member.program.run('doctor', member.directory)

    def test_a_killed_member_has_its_rows_and_completes_its_steps(self):
        for name in self.names:
            with self.subTest(name):
                self.check_start(name)

    def test_so_does_one_that_has_lost_its_redo_log(self):
        if not (self.files / 'index/redo').exists():
            self.skipTest('this release had no redo log')
        for name in self.names:
            with self.subTest(name):
                shutil.rmtree(self.files / name / 'redo')
                self.check_start(name)


def load_tests(loader, *_):
    releases = sorted(file.name.removesuffix('.tar.xz') for file in GOLDEN.iterdir())
    cases = (type(release, (Golden, unittest.TestCase), {'release': release}) for release in releases)
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))


if __name__ == '__main__':
    golden.main(record, sys.argv[3:])
