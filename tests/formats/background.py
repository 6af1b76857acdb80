#!/usr/bin/env python3
"""The golden files of database format 9: a waiting job and a failed one, leases, and a feature that was turned on.

usage: background.py SUMS CLOCK_LIBRARY [--record], where SUMS is a build of sums.cpp
"""
import json
import pathlib
import shutil
import sys
import tarfile
import unittest

import contents
import golden
from program import Member, Program, require, wait_until
from record import BEGIN, SOON, anonymous

GOLDEN = pathlib.Path(__file__).with_name('background.tar.xz')
DAY = 86_400  # seconds
RECORDED = {'earned': 1 + 2, 'waiting': sum(range(10)), 'failing': sum(range(10)), 'released': 1}


def program_at(moment, files):
    return Program(sys.argv[1]).at(moment, sys.argv[2], files)


def call(member, *words):
    return json.loads(member.run('call', *words) or 'null')


def sums(member):
    status, body, _ = member.http('POST', '/batch/read', json.dumps({'table': 'sums'}))
    require(status == 200, body)
    return {row['key']: row['value'] for row in json.loads(body)['result']['rows']}


def jobs(member):
    return [(job['id'], job['rows_done'], bool(job['failure'])) for job in member.status()['jobs']]


def record(files):
    program = program_at(BEGIN, files)
    earlier = Program(program.path, program.environment | {'WITHOUT_FEATURE': '1'})
    with Member(earlier, files / 'killed') as member:
        member.wait()
        call(member, 'earn')
        member.close()
        member.start(program)
        member.wait()
        call(member, 'earn')
        for name in 'waiting', 'failing':
            call(member, 'add_up', name, 0)
        lease = call(member, 'grant', 'long', DAY)
        call(member, 'flotilla:end_lease', call(member, 'grant', 'released', DAY))
        wait_until('both jobs stand still', lambda: jobs(member) == [(1, 10, False), (2, 10, True)])
        call(member, 'flotilla:renew_leases', json.dumps([lease]))
        call(member, 'grant', 'short', 3)
        member.run('backup', files / 'backup')
        require(sums(member) == RECORDED, sums(member))
    (files / 'lease.json').write_text(json.dumps(lease))
    with tarfile.open(GOLDEN, 'x:xz') as archive:
        for name in 'killed', 'backup', 'lease.json':
            archive.add(files / name, name, filter=anonymous)


class Golden(unittest.TestCase):
    def setUp(self):
        self.files = golden.unpack(GOLDEN, self.enterContext)
        self.program = program_at(SOON, self.files)

    def check(self, name):
        lease = json.loads((self.files / 'lease.json').read_text())
        with Member(self.program, self.files / name) as member:
            member.wait()
            wait_until('the short lease has run out', lambda: 'short' in sums(member))
            self.assertEqual(sums(member), RECORDED | {'short': 1})
            wait_until('the status has the jobs', lambda: jobs(member))
            self.assertEqual(jobs(member), [(1, 10, False), (2, 10, True)])
            self.assertEqual(call(member, 'flotilla:renew_leases', json.dumps([lease])), [DAY * 1000])
            self.assertTrue(call(member, 'flotilla:end_lease', lease))
            call(member, 'earn')
            call(member, 'count_one', 'go')
            member.run('timers', 'retry', '--command', 'add_up')
            self.assertGreater(call(member, 'add_up', 'new', 0), 2)
            wait_until('all timers have run', lambda: not jobs(member) and 'add_up' not in member.run('timers'))
            totals = dict.fromkeys(('waiting', 'failing', 'new'), sum(range(20)))
            self.assertEqual(sums(member), RECORDED | totals | {'earned': 5, 'go': 1, 'short': 1, 'long': 1})

    def test_a_killed_member_goes_on(self):
        self.check('killed')

    def test_the_entries_run_again_without_a_redo_log(self):
        shutil.rmtree(self.files / 'killed/redo')
        self.check('killed')

    def test_a_restored_backup_goes_on(self):
        self.program.run('restore', self.files / 'backup', self.files / 'restored')
        self.check('restored')

    def test_the_log_alone_gives_the_same_bytes(self):
        expected = contents.of_file(self.files / 'backup')
        (self.files / 'killed/state').unlink()
        shutil.rmtree(self.files / 'killed/redo')
        self.program.run('replay', self.files / 'killed', self.files / 'out', '--index', expected['index'])
        self.assertTrue(contents.of_file(self.files / 'out/state/data.mdb') == expected)


if __name__ == '__main__':
    golden.main(record, sys.argv[3:])
