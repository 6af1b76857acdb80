#!/usr/bin/env python3
"""The golden files of database format 7: rules, a log-structured index, and migration steps that were interrupted.

usage: tables.py ACCOUNTS [--record], where ACCOUNTS is a build of accounts.cpp
"""
import json
import pathlib
import subprocess
import sys
import tarfile
import unittest

import contents
import golden
from program import Member, Program, require, wait_until

GOLDEN = pathlib.Path(__file__).with_name('tables.tar.xz')
ROWS = 3000
DECADES = 2_000_000_000  # seconds


def program(version):
    return Program(sys.argv[1], {'VERSION': version})


def fill(member):
    member.wait()
    member.run('call', 'fill', ROWS)


def interrupt_migration(member, step):
    """Kills the member during that step, which goes on very slowly until the ticks are cancelled."""
    member.run('call', 'tick')
    for pace in '2000', '1':
        words = member.program.path, 'migrate', '-c', member.address, '--rows-per-second', pace
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as caller:
            is_running = any(step in progress for progress in caller.stderr)
            caller.kill()
        require(is_running, f'the step {step} has ended too early')
    member.close()  # so that the checkpoint has the unfinished step
    member.start(member.program)
    member.wait()
    member.run('call', 'set_balance', 7, 70)
    require('running' in [one['state'] for one in member.status()['steps']], f'the step {step} has not resumed')
    member.kill()


def record(files):
    with Member(program('complete'), files / 'complete') as member:
        fill(member)
        member.run('migrate')
        member.run('call', 'fill', 2 * ROWS)
        member.run('call', 'appoint_later', DECADES, 2, 'admin')
        member.run('timers', 'cancel', '--command', 'appoint')
        member.run('call', 'appoint_later', DECADES, 1, 'admin')
        for owner in 3, 5:
            member.run('call', 'issue_card', owner)
        member.run('call', 'close_account', 3)
        member.run('call', 'set_balance', 7, 70)
        member.run('backup', files / 'backup')
        member.run('call', 'fill', 0)
    with Member(program('complete'), files / 'journaled', '--journal', files / 'archive') as member:
        wait_until('the archive has a backup', lambda: any(files.rglob('*.backup')))
        fill(member)
        member.run('migrate')
        member.run('call', 'set_balance', 7, 70)
        member.close()
    with Member(program('first'), files / 'first') as member:
        fill(member)
        interrupt_migration(member, 'by_name')
    with Member(program('wider'), files / 'moved') as member:
        fill(member)
        member.run('migrate')
        member.close()
        member.start(program('moved'))
        member.wait()
        interrupt_migration(member, 'customers')
    with tarfile.open(GOLDEN, 'x:xz') as archive:
        for name in 'archive', 'backup', 'complete', 'first', 'moved':
            archive.add(files / name, name)


def select(member, statement):
    status, body, _ = member.http('POST', '/sql?timeout=60s', json.dumps({'sql': statement}))
    require(status == 200, body)
    return json.loads(body)['result']['rows']


def balances(count):
    return {number: number for number in range(count)} | {7: 70}


class Golden(unittest.TestCase):
    def setUp(self):
        self.files = golden.unpack(GOLDEN, self.enterContext)

    def start(self, version, name=None):
        member = self.enterContext(Member(program(version), self.files / (name or version)))
        member.wait()
        return member

    def check_rows_and_indexes(self, member, table, expected):
        self.assertEqual(dict(select(member, f'select key, balance from {table}')), expected)
        self.assertEqual(select(member, f"select key from {table} where name = 'name7'"), [[7]])
        member.close()
        member.program.run('doctor', member.directory)

    def check_complete(self, member):
        self.assertEqual(member.run('migrate'), 'There is nothing to do.\n')
        self.assertRegex(member.run('timers'), r'\A.* appoint  \[1, "admin"\]\n\Z')
        self.assertEqual(select(member, 'select key, owner from cards'), [[5, 5]])
        self.assertEqual(select(member, 'select key from accounts where balance = 70 order by key'), [[7], [70]])
        for error, *call in ('violated', 'set_balance', 7, -1), ('dangling', 'issue_card', 3):
            self.assertIn(error, member.program.attempt('call', '-c', member.address, *call).stderr)
        member.run('call', 'close_account', 5)
        self.assertEqual(select(member, 'select * from cards'), [])
        expected = {number: balance for number, balance in balances(2 * ROWS).items() if number not in (3, 5)}
        self.assertEqual(select(member, 'select sum(count), sum(sum_balance) from "accounts.deposits"'),
                         [[len(expected), sum(expected.values())]])
        self.check_rows_and_indexes(member, 'accounts', expected)

    def test_a_killed_member_has_its_rows_and_keeps_its_rules(self):
        self.check_complete(self.start('complete'))

    def test_a_restored_backup_has_its_rows_and_keeps_its_rules(self):
        program('complete').run('restore', self.files / 'backup', self.files / 'restored')
        self.check_complete(self.start('complete', 'restored'))

    def test_a_journal_with_rules_is_restored(self):
        program('complete').run('restore', self.files / 'archive', self.files / 'restored')
        member = self.start('complete', 'restored')
        self.assertEqual(member.run('migrate'), 'There is nothing to do.\n')
        self.check_rows_and_indexes(member, 'accounts', balances(ROWS))

    def test_the_log_alone_gives_the_same_bytes(self):
        expected = contents.of_file(self.files / 'backup')
        (self.files / 'complete/state').unlink()
        program('complete').run('replay', self.files / 'complete', self.files / 'out', '--index', expected['index'])
        replayed = contents.of_file(self.files / 'out/state/data.mdb')
        self.assertEqual(replayed['digest'], expected['digest'])
        self.assertTrue(replayed == expected)

    def test_interrupted_steps_complete(self):
        for version, table in ('first', 'accounts'), ('moved', 'customers'):
            with self.subTest(version):
                member = self.start(version)
                member.run('timers', 'cancel', '--command', 'tick')
                member.run('migrate')
                self.check_rows_and_indexes(member, table, balances(ROWS))


if __name__ == '__main__':
    golden.main(record, sys.argv[2:])
