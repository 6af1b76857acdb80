#!/usr/bin/env python3
"""The golden files of a cluster of release 1.3 that was killed while its newest entries were not confirmed.

Only the leader has run three committed deposits. It also has a fourth one, which is not committed.

usage: unconfirmed.py ACCOUNTS [--record], where ACCOUNTS is a build of accounts.cpp
"""
import contextlib
import json
import pathlib
import shutil
import signal
import sys
import tarfile
import unittest

import golden
from program import Member, Program, require, wait_until
from record import anonymous

GOLDEN = pathlib.Path(__file__).with_name('unconfirmed.tar.xz')
# The members have stored these addresses, which no other test uses.
LEADER, *FOLLOWERS = HOSTS = ['127.14.0.1', '127.14.0.2', '127.14.0.3']
PORT = 17814


def start(stack, files, host, **environment):
    addresses = ','.join(f'{one}:{PORT}' for one in HOSTS)
    return stack.enter_context(Member(Program(sys.argv[1], environment), files / host, '--cluster', addresses,
                                      host=host, port=PORT))


def balance(member, number):
    return json.loads(member.run('get', 'accounts', number))['balance']


def deposit_in_vain(leader):
    ran = leader.program.attempt('call', '-c', leader.address, '--timeout', '80ms', 'deposit', 2)
    require(ran.returncode != 0, 'the deposit was answered')


def record(files):
    with contextlib.ExitStack() as stack:
        leader, *followers = members = [start(stack, files, host) for host in HOSTS]
        for member in members:
            member.wait()
        leader.run('call', 'fill', 10)
        leader.run('migrate')
        leader.run('call', 'deposit', 1)
        for follower in followers:
            follower.close()
            follower.start(Program(sys.argv[1], {'HANG': '1'}))
            follower.wait()
        leader.run('transfer', leader.address)
        leader.run('call', 'set_balance', 3, 30)
        for _ in range(2):
            deposit_in_vain(leader)
        leader.run('checkpoint')  # so that data/votes has open votes
        deposit_in_vain(leader)
        for follower in followers:
            follower.process.send_signal(signal.SIGSTOP)
        deposit_in_vain(leader)
        status = leader.status()
        require(status['confirmed_index'] + 3 == status['commit_index'] == status['last_index'] - 1, status)
    with tarfile.open(GOLDEN, 'x:xz') as archive:
        for host in HOSTS:
            archive.add(files / host, host, filter=anonymous)


class Golden(unittest.TestCase):
    def check(self, first, deposits, has_redo_log=True):
        """The members in `first` elect a leader before the third one starts."""
        with contextlib.ExitStack() as stack:
            files = golden.unpack(GOLDEN, stack.enter_context)
            for host in () if has_redo_log else HOSTS:
                shutil.rmtree(files / host / 'redo')
            members = [start(stack, files, host) for host in first]
            members[0].wait()
            members += [start(stack, files, host) for host in HOSTS if host not in first]
            for member in members:
                member.wait()
                member.run('call', 'deposit', 4)
            for member in members:
                self.assertEqual([balance(member, number) for number in range(1, 5)], [2, 2 + deposits, 30, 7])
                wait_until('all is confirmed',
                           lambda one=member: one.status()['confirmed_index'] == one.status()['applied_index'])
                self.assertEqual(member.status()['snapshots_installed'], 0)
            members[0].run('compare')

    def test_the_followers_run_the_committed_entries_and_drop_the_other_one(self):
        self.check(FOLLOWERS, 3)

    def test_the_old_leader_commits_its_last_entry(self):
        self.check([LEADER, FOLLOWERS[0]], 4)

    def test_the_entries_run_again_without_a_redo_log(self):
        self.check(FOLLOWERS, 3, has_redo_log=False)


if __name__ == '__main__':
    golden.main(record, sys.argv[2:])
